import { Order, type LeaseRows } from '../../../machine/tables/leases/lease-rows.ts';
import type { LeasedQueue } from '../../../machine/tables/leases/leased-queue.ts';
import type { MessageFilter } from '../../../replica/group-port.ts';
import { dueAt, verdictOn, wasAlone } from '../verdict.ts';
import type { QueueView } from './queue-view.ts';
import type { PlannedQueue, ReceivePlan } from './receive-plan.ts';

/**
 * What has become of a row. `passed`: its message is gone. `waits`: it stays for a later receive. `stop`:
 * this receive can get nothing more from the queue.
 */
type Outcome = 'dispatched' | 'passed' | 'waits' | 'stop';

/**
 * Dispatches the messages of one queue that have a row and are visible, for one round.
 *
 * These are retries, expired leases, and messages that earlier receives have passed over. Nothing is written
 * when a lease expires, so this class is where the master notices it. `verdictOn` decides what happens to
 * each row. With order by key, a row is dispatched only if it is the first of its key, or continues a run of
 * the same receive.
 */
export class RowDispatcher {
  readonly #queue: QueueView;
  readonly #leased: LeasedQueue;
  readonly #rows: LeaseRows;
  /** The slot at which the next receive with each filter goes on. */
  readonly #positions = new Map<MessageFilter | null, number>();
  readonly #dispatched = new Set<number>();
  readonly hasVisible: boolean;

  constructor(queue: QueueView, leased: LeasedQueue) {
    const { round } = queue;
    const visibleFrom = leased.rows.visibleFrom(round.inputs.now);
    this.#queue = queue;
    this.#leased = leased;
    this.#rows = leased.rows;
    this.hasVisible = visibleFrom <= round.inputs.now;
    round.results.lookAgainAt(visibleFrom);
  }

  hasInvisible(): boolean {
    const rows = this.#rows;
    for (let slot = rows.start; slot < rows.end; slot += 1)
      if (this.#leased.isAwaited(slot) && !this.#isVisible(slot)) return true;
    return false;
  }

  /**
   * Calls `visit` for each suspect that is due for this receive, or with null for any receive. `dueAt` is the
   * time since which it is due.
   */
  findSuspects(plan: ReceivePlan | null, visit: (slot: number, dueAt: number) => void): void {
    const rows = this.#rows;
    const { round, order } = this.#queue;
    if (rows.suspectCount === 0 || !this.hasVisible) return;
    const end = order === Order.QUEUE ? Math.min(rows.end, this.#leased.firstAwaitedSlot + 1) : rows.end;
    const orderedEnd = plan === null ? Infinity : this.#queue.orderedEndFor(plan);
    for (let slot = rows.start; slot < end; slot += 1) {
      if (!this.#leased.isAwaited(slot) || !rows.mayBeSuspect(slot) || this.#dispatched.has(slot)) continue;
      if (plan !== null && this.#queue.isLeft(plan, rows.offset(slot))) continue;
      if (this.#overtakes(slot, orderedEnd)) continue;
      const verdict = verdictOn(rows, slot, plan?.rules ?? null, round.inputs.now);
      if (verdict === 'wait') round.results.lookAgainAt(dueAt(rows, slot));
      else if (verdict === 'deliver-alone' && this.#isNext(slot)) visit(slot, dueAt(rows, slot));
    }
  }

  /** Adds a suspect to a plan. Returns whether the receive has got it. */
  dispatchSuspect(plan: ReceivePlan, part: PlannedQueue, slot: number): boolean {
    return !this.#dispatched.has(slot) && this.#dispatchRow(plan, part, slot) === 'dispatched';
  }

  /** Adds visible rows to a plan. Returns whether it has been through all rows, so that later messages may follow. */
  dispatch(plan: ReceivePlan, part: PlannedQueue): boolean {
    const rows = this.#rows;
    const { round, order } = this.#queue;
    if (!this.hasVisible) return true;
    const orderedEnd = this.#queue.orderedEndFor(plan);
    let slot = this.#positions.get(plan.rules.filter) ?? rows.start;
    for (; slot < rows.end && plan.hasRoomIn(part) && !round.budget.spent; slot += 1) {
      if (!this.#leased.isAwaited(slot) || !this.#isVisible(slot) || this.#dispatched.has(slot)) continue;
      const verdict = verdictOn(rows, slot, plan.rules, round.inputs.now);
      if (verdict === 'discard') {
        this.#discard(slot);
        continue;
      }
      if (this.#overtakes(slot, orderedEnd)) continue;
      if (!this.#isNext(slot) && !this.#continuesRun(part, slot)) continue;
      let outcome: Outcome = 'waits';
      if (verdict === 'deliver') outcome = this.#dispatchRow(plan, part, slot);
      else if (verdict === 'dead-letter') outcome = this.#bury(slot);
      if (outcome !== 'dispatched') part.endRun(rows.key(slot));
      if (outcome === 'stop' || (outcome === 'waits' && order === Order.QUEUE)) break;
    }
    this.#positions.set(plan.rules.filter, slot);
    return slot === rows.end;
  }

  /** Adds the messages that are held by the plan's lease. Returns false if one of them cannot be read here yet. */
  dispatchAgain(plan: ReceivePlan, part: PlannedQueue): boolean {
    const rows = this.#rows;
    for (let slot = rows.start; slot < rows.end; slot += 1) {
      if (!rows.isHeld(slot) || rows.lease(slot) !== plan.rules.lease || rows.hasSucceeded(slot)) continue;
      // The lease may have run out since the first attempt.
      if (rows.hasLostItsRun(slot) || this.#queue.runsElsewhere(rows.key(slot))) continue;
      const record = this.#queue.readRow(slot, false);
      if (record === 'cold' || (record === 'gone' && this.#isElsewhere(slot))) return false;
      if (record === 'gone') continue;
      plan.add(part, rows.offset(slot), rows.key(slot), rows.attempts(slot), record, 0);
      plan.suspect ||= wasAlone(rows, slot, plan.rules);
      part.hasRuns ||= rows.follows(slot);
      this.#queue.noteRunning(rows.key(slot));
      this.#dispatched.add(slot);
    }
    return true;
  }

  #dispatchRow(plan: ReceivePlan, part: PlannedQueue, slot: number): Outcome {
    const queue = this.#queue;
    const rows = this.#rows;
    const offset = rows.offset(slot);
    // Releases before 0.5.0 have stored rows with the lease id 0 and one attempt, whose messages were never delivered.
    const attempts = rows.lease(slot) === 0 ? 0 : rows.attempts(slot);
    if (queue.isLeft(plan, offset) || queue.round.inputs.allowance?.yields?.(this.#leased, offset) === true)
      return 'waits';
    if (queue.runsElsewhere(rows.key(slot))) return 'waits';
    const record = this.#queue.readRow(slot);
    if (record === 'cold') return 'stop';
    // `LostLeases` removes the row, or the next master has the message.
    if (record === 'gone') return this.#isElsewhere(slot) ? 'waits' : 'passed';
    const recipient = queue.recipientOf(plan, record, 0);
    if (recipient === 'set-aside') queue.setAside?.marks.offsets.add(offset);
    if (recipient === 'another-member' || recipient === 'set-aside') return 'waits';
    // A retry is never skipped: the group has wanted the message.
    if (recipient === 'nobody' && attempts === 0) {
      this.#discard(slot);
      return 'passed';
    }
    const attempt = (attempts || queue.earlierAttempts(record, 0)) + 1;
    if (!plan.add(part, offset, rows.key(slot), attempt, record, 0)) return 'stop';
    queue.noteRunning(rows.key(slot));
    queue.round.inputs.lapsed.superseded(this.#leased, slot);
    // A message that has failed or was lost before would probably take the rest of its run with it.
    if (attempts > 0) part.endRun(rows.key(slot));
    this.#dispatched.add(slot);
    return 'dispatched';
  }

  #discard(slot: number): void {
    this.#queue.round.results.unwanted(
      this.#queue.groupQueue,
      this.#rows.offset(slot),
      this.#rows.lease(slot),
    );
    this.#dispatched.add(slot);
  }

  #bury(slot: number): Outcome {
    if (this.#queue.messages.placeOf(slot) === null) return this.#isElsewhere(slot) ? 'waits' : 'passed';
    this.#queue.round.inputs.exhausted(
      this.#queue.groupQueue,
      this.#rows.offset(slot),
      this.#rows.lease(slot),
    );
    return 'waits';
  }

  /** Whether a row may belong to the requested topic, and no other message of its key has to end first. */
  #isNext(slot: number): boolean {
    const rows = this.#rows;
    const { order } = this.#queue;
    const key = rows.key(slot);
    if (this.#queue.isOfOtherTopic(slot)) return false;
    if (key === 0 || order !== Order.KEY) return true;
    const offsets = this.#queue.rowsOf(key) ?? [];
    // A consumer may be further on in a run whose first acknowledgements are lost.
    const isInFlight = (other: number): boolean => rows.isHeld(other) && !this.#isVisible(other);
    return offsets[0] === rows.offset(slot) && !offsets.some((offset) => isInFlight(rows.find(offset)));
  }

  /** Whether a row would overtake messages that a backlog still has for the receive; see `QueueView.orderedEndFor`. */
  #overtakes(slot: number, orderedEnd: number): boolean {
    const rows = this.#rows;
    return rows.offset(slot) >= orderedEnd && (rows.key(slot) !== 0 || this.#queue.order === Order.QUEUE);
  }

  #continuesRun(part: PlannedQueue, slot: number): boolean {
    const rows = this.#rows;
    const queue = this.#queue;
    const key = rows.key(slot);
    return (
      part.mayContinue(key) &&
      rows.attempts(slot) === 0 &&
      queue.rowsOf(key)?.[part.runLength(key)] === rows.offset(slot)
    );
  }

  #isVisible(slot: number): boolean {
    const { round } = this.#queue;
    const visibleAt = this.#rows.visibleAt(slot);
    round.results.lookAgainAt(visibleAt);
    return visibleAt <= round.inputs.now;
  }

  /** Whether this master lacks the message, and another replica may have it. */
  #isElsewhere(slot: number): boolean {
    return this.#queue.messages.isMissing(slot) && !this.#queue.round.inputs.replica.timers.leasesLost;
  }
}

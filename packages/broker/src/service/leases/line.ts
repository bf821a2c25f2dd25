import type { TimerHandle } from '@ledgermq/platform';
import { shapeKeeper } from '@ledgermq/platform/internal';
import { retryTopicOf } from '@ledgermq/protocol';
import { LeaseEnding } from '../../machine/leases/lease-table.ts';
import type { CommandOutcome } from '../../replica/outcome.ts';
import { perform } from '../common/operation.ts';
import { quotaOwnerOf } from '../common/quota-owner.ts';
import { NOT_MASTER, notDone, refusalOf, refused, settling } from '../common/refusal.ts';
import type { Done, NotDone } from '../common/refusal.ts';
import type { ServiceContext } from '../common/service-context.ts';
import type { LeasedLetters } from './dead-letters.ts';
import { DealRound } from './deal-round.ts';
import type { LeaseParts } from './lease-parts.ts';
import { leaseRequestLimits, type LeasedMessage, type Taken } from './lease-requests.ts';
import { LineReader } from './line-reader.ts';
import type { OwnerWatch } from './owner-watch.ts';
import { KEYED_LEASES_MAX } from './queue-offer.ts';
import { copyTaken, endangeredIn, storeCopies, type Copies } from './take-copies.ts';
import { TakePlan } from './take-plan.ts';
import { accessFault, startOffsets } from './take-rules.ts';
import { AVAILABLE, FIRST_ROUND_MS_MAX, NOTHING, type Waiter } from './waiter.ts';

/** Resets, deletions and changes of permissions wake nobody, so a line looks at the state at least this often, ms. */
const RECHECK_MS = 1_000;
/** Pause of a take that waits for the quota of its user or for memory, ms. */
const PAUSE_MS = 50;
/** How long a line outlasts its last take, ms. */
const LINGER_MS = 10_000;
/** A take that is older cannot be forwarded to the next master in time, so its client has to ask again, ms. */
const FORWARDED_MS_MAX = 1_000;
const TABLE_FULL = refused(
  'limit',
  '[LIMIT]this broker group holds too many leases (leasesMax, leasedQueuesMax, leaseOwnersMax) or offsets (offsetRowsMax)',
);
/** An empty answer would leave them hidden. */
const NOT_READ: NotDone = {
  type: 'unknown',
  reason: 'the messages of an earlier attempt were not read in time',
};
const NOT_COPIED: NotDone = {
  type: 'unknown',
  reason: 'the messages were taken, but their copies were not stored',
};

export interface LineParts extends LeaseParts {
  readonly letters: LeasedLetters;
  readonly owners: OwnerWatch;
  readonly nextLeaseId: () => number;
  /** Asks for a call of `Line.serve` at the end of this event-loop iteration. */
  readonly due: (line: Line) => void;
  /** The line is no longer used. */
  readonly ended: (line: Line) => void;
}

const keepShape = shapeKeeper();

/**
 * The takes of one group in one topic, in order of arrival. They are served in rounds: a round chooses messages for as many takes as
 * it can, and the next one begins when its entry is applied. So every choice rests on the applied state.
 */
export class Line {
  readonly group: string;
  readonly topic: string;
  readonly #context: ServiceContext;
  readonly #parts: LineParts;
  readonly #reader: LineReader;
  readonly #waiters = new Set<Waiter>();
  /** Those that no round has seen yet, and those whose time is so short that a round has to end them. */
  readonly #fresh = new Set<Waiter>();
  /** Those whose entry is under way. */
  readonly #proposed = new Set<Waiter>();
  readonly #byAttempt = new Map<string, Waiter>();
  #timer: TimerHandle | null = null;
  /** Monotonic times. */
  #timerAt = Infinity;
  #usedAt = 0;
  #turn = 0;
  #hasTakes = false;
  #toldOfKeys = false;
  #limit: string | null = null;

  constructor(context: ServiceContext, parts: LineParts, group: string, topic: string) {
    keepShape(this);
    this.group = group;
    this.topic = topic;
    this.#context = context;
    this.#parts = parts;
    this.#reader = new LineReader(context.replica, parts, (ms) => this.#wakeIn(ms));
  }

  /** False if there have been only watches. */
  get hasTakes(): boolean {
    return this.#hasTakes;
  }

  get waiting(): number {
    return [...this.#waiters].filter(({ poll }) => this.#parts.longPolls.holds(poll)).length;
  }

  add(waiter: Waiter): void {
    const { attemptId } = waiter.request;
    this.#hasTakes ||= !waiter.watches;
    if (attemptId !== null && !waiter.watches) this.#byAttempt.set(attemptId, waiter);
    this.#waiters.add(waiter);
    this.#fresh.add(waiter);
    this.wake();
  }

  /** Something has happened that may give a take a message. */
  wake(): void {
    if (this.#waiters.size > 0 && this.#proposed.size === 0) this.#parts.due(this);
  }

  /** The time of a take is over, or this replica is no longer the master. */
  expire(waiter: Waiter): void {
    const mayRepeat = this.#mayRepeat(waiter) && this.#context.leadership.current().leading;
    if (this.#proposed.has(waiter) || (mayRepeat && this.#proposed.size > 0)) waiter.ended = true;
    else if (mayRepeat && this.#earlierLease(waiter) !== undefined) this.#answer(waiter, NOT_READ);
    else this.#end(waiter);
  }

  /** The take gets no further messages, but still those that an earlier attempt has taken. */
  cancelAttempt(attemptId: string): void {
    const waiter = this.#byAttempt.get(attemptId);
    if (waiter === undefined) return;
    if (this.#mayRepeat(waiter)) waiter.ended = true;
    else this.#cancel(waiter);
  }

  cancelOwner(owner: string): void {
    for (const waiter of this.#waiters) {
      if (waiter.request.owner !== owner) continue;
      waiter.orphaned = true;
      this.#cancel(waiter);
    }
  }

  /** Runs a round, unless one is under way. */
  serve(): void {
    if (this.#proposed.size > 0 || this.#waiters.size === 0) return;
    try {
      const refusal = this.#context.leadership.current().leading
        ? accessFault(this.#context, this.#parts, this)
        : NOT_MASTER;
      if (refusal !== null) for (const waiter of this.#waiters) this.#answer(waiter, refusal);
      else if (!this.#storeStart()) this.#deal();
    } catch (error) {
      for (const waiter of this.#waiters)
        if (!this.#proposed.has(waiter)) this.#answer(waiter, refusalOf(error));
    }
    this.#wakeIn(RECHECK_MS);
  }

  stop(): void {
    if (this.#timer !== null) this.#context.clock.clearTimer(this.#timer);
    this.#timer = null;
    this.#timerAt = -Infinity;
    this.#waiters.clear();
  }

  /** Returns false if the group already has offsets in all queues. */
  #storeStart(): boolean {
    const { offsetAdmission, commitRules } = this.#parts;
    const first = this.#waiters.values().next().value as Waiter;
    const starts = startOffsets(this.#context, this.#parts, first.request);
    if (starts.length === 0) return false;
    const queueIds = starts.map(({ queueId }) => queueId);
    const admission = offsetAdmission.admit(this.group, this.topic, queueIds, first.caller);
    if (admission.type === 'refused') {
      this.#answer(first, admission);
      this.wake();
      return true;
    }
    this.#proposed.add(first);
    commitRules.propose(starts, false, (outcome) => this.#applied(first, failureOf(outcome) ?? NOTHING));
    return true;
  }

  #newRound(): DealRound {
    const { group, topic } = this;
    const creator = quotaOwnerOf((this.#waiters.values().next().value as Waiter).caller);
    return new DealRound({
      replica: this.#context.replica,
      reader: this.#reader,
      group,
      topic,
      turn: (this.#turn += 1),
      nodeRoom: this.#parts.limits.nodeLeasesMax - this.#parts.nodeLeases(),
      exhausted: (place, offset, lease) =>
        this.#parts.letters.buryExpired({ ...place, offset, lease }, creator, () => this.wake()),
    });
  }

  #deal(): void {
    const { clock } = this.#context;
    const round = this.#newRound();
    const plans = new Map<Waiter, TakePlan>();
    const undecided = new Set<Waiter>();
    for (const waiter of this.#fresh) {
      const plan = this.#planAgain(round, waiter);
      if (plan === 'cold') undecided.add(waiter);
      else if (plan !== null && waiter.watches) this.#answer(waiter, AVAILABLE);
      else if (plan !== null) plans.set(waiter, plan);
      else if (waiter.ended) this.#answer(waiter, NOTHING);
    }
    for (const waiter of this.#waiters) {
      if (round.empty || round.spent) break;
      if (plans.has(waiter) || undecided.has(waiter)) continue;
      if (!this.#isReady(waiter)) undecided.add(waiter);
      else if (!waiter.watches) {
        const plan = this.#newPlan(waiter, this.#parts.nextLeaseId());
        round.deal(plan, waiter.request);
        if (plan.count > 0) waiter.caller.quota?.pulled(plan.count, plan.bytes);
        if (plan.queues.length > 0) plans.set(waiter, plan);
      } else if (this.#wouldGet(waiter, round)) this.#answer(waiter, AVAILABLE);
    }
    this.#limit = round.limit;
    if (round.keysBlock && !this.#toldOfKeys) {
      this.#toldOfKeys = true;
      const fields = { group: this.group, topic: this.topic, keyedLeasesMax: KEYED_LEASES_MAX };
      this.#context.logger.warn(
        'so many messages wait for their keys that later keys have to wait too',
        fields,
      );
    }
    for (const waiter of this.#fresh) {
      if (plans.has(waiter) || undecided.has(waiter)) continue;
      const leftMs = waiter.until - clock.monotonic();
      if (leftMs >= FIRST_ROUND_MS_MAX) this.#fresh.delete(waiter);
      else if (leftMs > 0) this.#wakeIn(Math.ceil(leftMs));
      else if (!round.cold && !round.spent) this.#end(waiter);
    }
    this.#propose(plans);
    if (round.spent && plans.size === 0) this.wake();
    this.#wakeIn(Math.max(1, round.nextVisibleAt - round.now));
  }

  /** Tries a take in a round of its own, which is not proposed. */
  #wouldGet(watch: Waiter, round: DealRound): boolean {
    if (!round.mayHaveMessages(watch.request)) return false;
    const { queueId, order, withRetryTopic } = watch.request;
    const key = `${queueId} ${order} ${withRetryTopic}`;
    const known = round.trials.get(key);
    if (known !== undefined) return known;
    const trial = this.#newRound();
    const plan = this.#newPlan(watch, 0);
    trial.deal(plan, watch.request);
    round.include(trial);
    const available = plan.count > 0 || trial.spent;
    round.trials.set(key, available);
    return available;
  }

  /** The plan of a repeated take whose first attempt has taken messages; otherwise null. */
  #planAgain(round: DealRound, waiter: Waiter): TakePlan | 'cold' | null {
    const lease = this.#earlierLease(waiter);
    if (lease === undefined) return null;
    const plan = new TakePlan({
      ...this.#newPlan(waiter, lease).rules,
      countMax: Infinity,
      bytesMax: Infinity,
    });
    if (!round.dealAgain(plan)) return 'cold';
    return plan.count > 0 ? plan : null;
  }

  #newPlan({ request, filter, caller }: Waiter, lease: number): TakePlan {
    const share = caller.quota?.pullShare ?? { messages: Infinity, bytes: Infinity };
    const retriesMax = this.#context.replica.groups.get(this.group)?.retryMaxTimes ?? 0;
    const bytesMax = Math.min(
      request.bytesMax ?? this.#parts.limits.maxTransferBytes,
      leaseRequestLimits.takenBytesMax,
      share.bytes,
    );
    return new TakePlan({
      lease,
      countMax: Math.max(1, Math.min(request.countMax, leaseRequestLimits.takenMax, share.messages)),
      bytesMax: Math.max(1, bytesMax),
      attemptsMax: request.attemptsMax ?? Math.max(0, retriesMax) + 1,
      order: request.order,
      filter,
    });
  }

  /** Whether a take can receive messages now. If not, the line is woken when it can. */
  #isReady(waiter: Waiter): boolean {
    const { connection, quota } = waiter.caller;
    if (this.#isGone(waiter)) {
      this.#remove(waiter);
      return false;
    }
    if (quota?.pullShare === null) {
      this.#wakeIn(PAUSE_MS);
      return false;
    }
    if (!waiter.paused && connection.mustWait) {
      waiter.paused = true;
      connection.later(() => {
        waiter.paused = false;
        this.wake();
      });
    }
    return !waiter.paused;
  }

  #propose(plans: ReadonlyMap<Waiter, TakePlan>): void {
    const { group } = this;
    const bytes = [...plans.values()].reduce((sum, plan) => sum + plan.bytes, 0);
    if (plans.size === 0) return;
    const endangered = endangeredIn(this.#context.replica, group, plans.values());
    if (!this.#parts.memory.take(bytes)) {
      this.#wakeIn(PAUSE_MS);
      return;
    }
    const groupIncarnation = this.#context.replica.groups.incarnationOf(group) ?? 0;
    for (const waiter of plans.keys()) this.#proposed.add(waiter);
    if (endangered.length === 0) {
      this.#proposeTakes(plans, groupIncarnation);
      return;
    }
    perform<Copies | NotDone>(storeCopies(this.#context, group, endangered), (copies) => {
      if (copies.type === 'copies') {
        for (const [waiter, plan] of plans) if (waiter.orphaned) this.#finish(waiter, plan, null);
        this.#proposeTakes(new Map([...plans].filter(([waiter]) => !waiter.orphaned)), groupIncarnation);
        for (const command of copies.commands) this.#context.replica.proposer.propose(command);
      } else for (const [waiter, plan] of plans) this.#finish(waiter, plan, copies);
    });
  }

  #proposeTakes(plans: ReadonlyMap<Waiter, TakePlan>, groupIncarnation: number): void {
    const { proposer, timers } = this.#context.replica;
    const { group } = this;
    const time = timers.stamp();
    for (const [waiter, plan] of plans) {
      const { owner, invisibleMs } = waiter.request;
      const { rules, queues } = plan;
      if (owner !== null) this.#parts.owners.heard(group, owner, waiter.caller);
      const attemptKey = plan.count > 0 ? waiter.attemptKey : '';
      const holder = { group, groupIncarnation, lease: rules.lease, owner: owner ?? '', attemptKey };
      proposer.propose(
        { type: 'takeLeases', ...holder, time, visibleAt: time + invisibleMs, queues },
        (outcome) => this.#takeApplied(waiter, plan, outcome),
      );
    }
  }

  /** Retention may have begun to delete the messages while the entry was under way. */
  #takeApplied(waiter: Waiter, plan: TakePlan, outcome: CommandOutcome): void {
    const failure = failureOf(outcome);
    const endangered = failure === null ? endangeredIn(this.#context.replica, this.group, [plan]) : [];
    if (endangered.length === 0) this.#finish(waiter, plan, failure);
    else {
      perform<Done | NotDone>(copyTaken(this.#context, this.group, endangered), ({ type }) =>
        this.#finish(waiter, plan, type === 'done' ? null : NOT_COPIED),
      );
    }
  }

  #finish(waiter: Waiter, plan: TakePlan, failure: NotDone | null): void {
    this.#parts.memory.give(plan.bytes);
    this.#applied(waiter, failure ?? this.#takenBy(plan));
  }

  /** The planned messages that the table has given to the take. It accepts all of a queue or none. */
  #takenBy({ queues, rules: { lease } }: TakePlan): Taken {
    const { leases } = this.#context.replica.tables;
    const accepted = queues.filter(({ topic, queueId, messages: [first] }) => {
      const rows = leases.of(this.group, topic, queueId)?.rows;
      const slot = first === undefined ? -1 : (rows?.find(first.offset) ?? -1);
      return slot >= 0 && rows?.lease(slot) === lease && rows.isHeld(slot);
    });
    const messages: LeasedMessage[] = [];
    for (const part of accepted) for (const message of part.messages) messages.push(message);
    return { type: 'taken', messages };
  }

  /** A take that has got nothing keeps its place. */
  #applied(waiter: Waiter, taken: Taken | NotDone): void {
    this.#proposed.delete(waiter);
    if (taken.type !== 'taken') this.#answer(waiter, taken);
    else if (taken.messages.length > 0) {
      // A repetition of the take would ask for these messages.
      if (this.#isGone(waiter) && waiter.request.attemptId === null) this.#giveBack(waiter, taken);
      else this.#answer(waiter, taken);
    } else if (waiter.ended) this.#end(waiter);
    this.wake();
  }

  #giveBack(waiter: Waiter, { messages }: Taken): void {
    const { proposer, timers } = this.#context.replica;
    const { group } = this;
    const queues = messages.map(({ retry, queueId, offset, lease }) => ({
      topic: retry ? retryTopicOf(group) : this.topic,
      queueId,
      offsets: [offset],
      leases: [lease],
      endings: [LeaseEnding.RELEASE_UNCOUNTED],
      delays: [0],
    }));
    this.#remove(waiter);
    proposer.propose({ type: 'settleLeases', group, time: timers.stamp(), queues }, () => this.wake());
  }

  #isGone({ caller, poll, ended }: Waiter): boolean {
    return caller.abandoned || (!ended && !this.#parts.longPolls.holds(poll));
  }

  #earlierLease({ attemptKey }: Waiter): number | undefined {
    return attemptKey === '' ? undefined : this.#context.replica.tables.leases.leaseOfAttempt(attemptKey);
  }

  /** Whether it may be the repetition of a take that has messages. Only a round can tell. */
  #mayRepeat(waiter: Waiter): boolean {
    return waiter.request.attemptId !== null && this.#fresh.has(waiter);
  }

  #cancel(waiter: Waiter): void {
    if (this.#proposed.has(waiter)) waiter.ended = true;
    else this.#answer(waiter, NOTHING);
  }

  /** Answers a take that has got nothing in its time. */
  #end(waiter: Waiter): void {
    if (!this.#context.leadership.current().leading) this.#answer(waiter, NOT_MASTER);
    else if (this.#limit === null || waiter.watches) this.#answer(waiter, NOTHING);
    else this.#answer(waiter, refused('limit', `[LIMIT]${this.#limit}`));
  }

  #answer(waiter: Waiter, result: Taken | NotDone): void {
    const { caller, settle } = waiter;
    if (!this.#remove(waiter)) return;
    const isLate = result === NOT_MASTER && this.#usedAt - caller.arrivedAt >= FORWARDED_MS_MAX;
    // After an empty answer nobody would ask for the messages of an earlier attempt.
    const isEmpty = isLate && this.#earlierLease(waiter) === undefined;
    settling(settle, () => settle(isEmpty ? NOTHING : result));
  }

  /** Returns false if it was removed before. */
  #remove(waiter: Waiter): boolean {
    const { attemptId } = waiter.request;
    if (attemptId !== null && this.#byAttempt.get(attemptId) === waiter) this.#byAttempt.delete(attemptId);
    this.#fresh.delete(waiter);
    this.#parts.longPolls.drop(waiter.poll);
    this.#usedAt = this.#context.clock.monotonic();
    return this.#waiters.delete(waiter);
  }

  #wakeIn(ms: number): void {
    const { clock } = this.#context;
    if (ms <= 0) {
      this.wake();
      return;
    }
    const at = clock.monotonic() + Math.min(ms, RECHECK_MS);
    if (at >= this.#timerAt) return;
    if (this.#timer !== null) clock.clearTimer(this.#timer);
    this.#timerAt = at;
    this.#timer = clock.setTimer(Math.min(ms, RECHECK_MS), () => this.#recheck());
  }

  #recheck(): void {
    this.#timer = null;
    this.#timerAt = Infinity;
    for (const waiter of this.#waiters)
      if (!this.#proposed.has(waiter) && this.#isGone(waiter)) this.#remove(waiter);
    if (this.#waiters.size === 0 && this.#context.clock.monotonic() - this.#usedAt >= LINGER_MS) {
      this.stop();
      this.#parts.ended(this);
      return;
    }
    this.wake();
    this.#wakeIn(RECHECK_MS);
  }
}

function failureOf(outcome: CommandOutcome): NotDone | null {
  if (outcome.type === 'applied') return null;
  return outcome.type === 'refused' && outcome.reason === 'table-full' ? TABLE_FULL : notDone(outcome);
}

import { ledgermq } from '#generated/command.js';
import { FIRST_VERSION, rulesOf, type EntryRules } from '../../earlier-rules.ts';
import type { CommandOf, ConsumerOffset } from '../../command.ts';
import type { ConsumerOffsetTable } from '../consumer-offsets.ts';
import type { Incarnations } from '../../incarnation.ts';
import { machineLimits } from '../../machine-limits.ts';
import type { Encodable, Plain } from '../../proto-fields.ts';
import type { QueueLockTable } from '../queue-lock-table.ts';
import { LetterReceipts } from '../letter-receipts.ts';
import { Ending, Receipts } from '../receipts.ts';
import {
  changedIf,
  RowTable,
  type CommandReply,
  type Commands,
  type DecodedRow,
  type Pausing,
  type StateChanges,
} from '../../table.ts';
import { LimitTable } from '../table-limits.ts';
import { spelledOut } from './backlog-digests.ts';
import { DroppedQueues } from './dropped-queues.ts';
import { isWellFormedBacklog } from './filter-backlogs.ts';
import { exceedsLimit } from './held-rows.ts';
import { LeaseOwners, type LeaseOwner } from './lease-owners.ts';
import { cursorIdOf, tagCursorName } from './key-cursors.ts';
import { Order, SUSPECT_AFTER } from './lease-rows.ts';
import { blockOf, blockOfKey, HEAD, isInBlock, LeasedQueue, parseRowKey, rowKey } from './leased-queue.ts';
import { backOffMs } from './suspect-back-off.ts';
import {
  addOrigins,
  addRows,
  ascends,
  growthOf,
  handedOutIn,
  isPossible,
  isWellFormed,
  knownCount,
  type TakenQueue,
} from './taken-queue.ts';

type Row = ledgermq.machine.LeaseRow;
type Take = CommandOf<'takeLeases'>;
type Move = CommandOf<'moveBacklogs'>;
export type SettledQueue = CommandOf<'settleLeases'>['queues'][number];

/** What `SettleLeases` does with a message. The numbers are stored in the log. */
export const LeaseEnding = {
  ACKNOWLEDGE: 0,
  EXTEND: 1,
  RELEASE: 2,
  RELEASE_UNCOUNTED: 3,
  START: 4,
  DISCARD: 5,
  POSTPONE: 6,
  EXPIRE: 7,
  SUCCEED: 8,
} as const;

interface Needs {
  readonly topics: Incarnations;
  readonly groups: Incarnations;
  readonly offsets: Pick<ConsumerOffsetTable, 'get' | 'commit'>;
  readonly queueLocks: Pick<QueueLockTable, 'holderOf'>;
}

/** The queues of one consumer group, by topic and queue id. */
class GroupLeases extends Map<string, Map<number, LeasedQueue>> {
  count = 0;
  bytes = 0;
}

/** Blocks that a checkpoint encodes in one event-loop iteration. */
const BLOCKS_PER_TURN = 32;
/**
 * The blocks that one `ReleaseOwners` changes at most, because a running checkpoint may have to copy each
 * first. Applying an entry depends on this number, so it must not change.
 */
const RELEASED_BLOCKS_MAX = 64;
/**
 * The rows by which messages from backlogs may exceed the limits on leases; see `reserveFor`. Applying an
 * entry depends on this number, so it must not change.
 */
const BACKLOG_RESERVE = 1_024;

/**
 * The replicated state of all leases: for each group and queue, the messages that were passed and are not yet
 * acknowledged.
 *
 * The master chooses messages, and the table accepts its choice if that is still possible when the entry is
 * applied. The table reads no message and no clock, so all replicas reach the same state. Three rules hold:
 * - Every message before a queue's `next` is done, or has a row, or is at a cursor or in a backlog.
 * - A row is handed out with another lease id only when it is visible, and a settlement changes it only with
 *   its present lease id. The exception is a late success, which the master vouches for.
 * - The first unacknowledged offset of a queue is stored as the group's consumer offset, so a queue without
 *   such messages has no state here.
 *
 * See docs/internals/leases.md and docs/decisions/0045-leases.md.
 */
export class LeaseTable extends RowTable<Row> {
  /** The lease ids of recent receives, by their attempt keys. A receipt has its lease id in the field `successor`. */
  readonly attempts: Receipts = new Receipts('take/', machineLimits.leaseAttemptsMax);
  readonly letters: LetterReceipts = new LetterReceipts();
  #groups = new Map<string, GroupLeases>();
  /** The groups with leases in each topic. */
  #byTopic = new Map<string, Set<string>>();
  #owners = new LeaseOwners();
  #dropped = new DroppedQueues();
  #count = 0;
  #bytes = 0;
  #queueCount = 0;
  readonly #limits: LimitTable;
  readonly #rules: () => EntryRules;
  /** The block that `#willChange` announced last, which saves building its key for each message. */
  #announced: { readonly queue: LeasedQueue; readonly block: number } | null = null;

  readonly commands: Commands<
    'takeLeases' | 'settleLeases' | 'releaseOwners' | 'deadLetterLease' | 'copyLeases' | 'moveBacklogs',
    Needs
  > = {
    takeLeases: { apply: (command, tables) => this.#take(command, tables) },
    settleLeases: {
      apply: ({ group, time, queues }, { offsets }) =>
        changedIf(queues.filter((part) => this.#settle(group, part, time, offsets)).length > 0),
    },
    releaseOwners: { apply: (command) => changedIf(this.#releaseOwners(command)) },
    deadLetterLease: {
      apply: (command, { offsets }) => {
        const { group, topic, queueId, offset, lease } = command;
        if (command.receipted === true && this.has(command)) this.letters.note(command);
        const item = { offsets: [offset], leases: [lease], endings: [LeaseEnding.DISCARD], delays: [0] };
        return changedIf(this.#settle(group, { topic, queueId, ...item }, 0, offsets));
      },
    },
    copyLeases: {
      apply: (command, { topics }) =>
        changedIf(topics.incarnationOf(command.topic) === command.topicIncarnation && this.#copy(command)),
    },
    moveBacklogs: {
      apply: (move, { topics, offsets }) =>
        topics.incarnationOf(move.topic) === move.topicIncarnation ? this.#move(move, offsets) : 'unchanged',
    },
  };

  constructor(rules: () => EntryRules = () => rulesOf(FIRST_VERSION), limits: LimitTable = new LimitTable()) {
    super('lease/', ledgermq.machine.LeaseRow, BLOCKS_PER_TURN);
    this.#rules = rules;
    this.#limits = limits;
  }

  /** Queues with rows, counted per group. */
  get queueCount(): number {
    return this.#queueCount;
  }

  /** Clients that hold messages, counted per group. */
  get ownerCount(): number {
    return this.#owners.size;
  }

  /** Rows and cursors of all groups. */
  get count(): number {
    return this.#count;
  }

  countOf(group: string): number {
    return this.#groups.get(group)?.count ?? 0;
  }

  /**
   * How many messages may come back from the backlogs of a queue. They may exceed the limits a little: in order, the retries that fill
   * a limit may have to wait for them.
   */
  reserveFor(queue: LeasedQueue): number {
    return this.#roomIn(queue.group, queue) + BACKLOG_RESERVE;
  }

  /** The size of the messages that have rows, in all groups; see `LeaseRows.bytes`. */
  get bytes(): number {
    return this.#bytes;
  }

  bytesOf(group: string): number {
    return this.#groups.get(group)?.bytes ?? 0;
  }

  /** Whether the group has an unacknowledged message in the topic. */
  hasAny(group: string, topic: string): boolean {
    return this.#count > 0 && this.#groups.get(group)?.has(topic) === true;
  }

  /** The state of a group in a queue. Undefined if the group has no unacknowledged message there. */
  of(group: string, topic: string, queueId: number): LeasedQueue | undefined {
    return this.#groups.get(group)?.get(topic)?.get(queueId);
  }

  queuesIn(group: string, topic: string): Iterable<LeasedQueue> {
    return this.#groups.get(group)?.get(topic)?.values() ?? [];
  }

  *queuesOf(group: string): IterableIterator<LeasedQueue> {
    for (const queues of this.#groups.get(group)?.values() ?? []) yield* queues.values();
  }

  *all(): IterableIterator<LeasedQueue> {
    for (const group of this.#groups.keys()) yield* this.queuesOf(group);
  }

  owners(): Iterable<LeaseOwner> {
    return this.#owners.all();
  }

  isOwner(group: string, name: string): boolean {
    return this.#owners.numberOf(group, name) !== 0;
  }

  /** Whether the message is unacknowledged and was last handed out with this lease id. */
  has({ group, topic, queueId, offset, lease }: Omit<CommandOf<'deadLetterLease'>, 'type'>): boolean {
    const rows = this.of(group, topic, queueId)?.rows;
    const slot = rows?.find(offset) ?? -1;
    return slot >= 0 && rows?.lease(slot) === lease && !rows.hasSucceeded(slot);
  }

  /** The lease id of the last receive with this key. */
  leaseOfAttempt(attemptKey: string): number | undefined {
    return this.attempts.get(attemptKey)?.successor;
  }

  /**
   * Follows the commit of a consumer offset. A reset ends the leases that `slotsKeptBy` does not name, but see
   * `keepsLeases`. Any other commit ends the leases before the offset.
   */
  offsetStored(
    { group, topic, queueId, offset, keepsLeases = false }: ConsumerOffset,
    force: boolean,
    offsets: Needs['offsets'],
  ): void {
    const queue = this.of(group, topic, queueId);
    if (queue === undefined) return;
    if (force) this.#reset(queue, offset, keepsLeases, offsets);
    else {
      this.#removeBefore(queue, offset);
      this.#storeFloor(queue, offsets);
    }
  }

  deleteTopic(topic: string): void {
    for (const group of this.#byTopic.get(topic) ?? []) this.deleteQueuesIn(group, topic);
  }

  deleteQueuesIn(group: string, topic: string): void {
    for (const queue of this.queuesIn(group, topic)) this.#drop(queue);
  }

  deleteGroup(group: string): void {
    for (const queue of this.queuesOf(group)) this.#drop(queue);
  }

  override takeChanges(): void {
    super.takeChanges();
    this.#dropped.claim();
    this.#announced = null;
  }

  override nextChanges(): StateChanges | null {
    const deletes = this.#dropped.nextKeys().map((key) => this.prefix + key);
    return deletes.length > 0 ? { puts: [], deletes } : super.nextChanges();
  }

  override *prepareRestore(rows: readonly DecodedRow<Row>[]): Pausing<() => void> {
    const next = yield* this.fill(new LeaseTable(), rows);
    return () => {
      this.reset();
      this.#groups = next.#groups;
      this.#byTopic = next.#byTopic;
      this.#owners = next.#owners;
      this.#count = next.#count;
      this.#bytes = next.#bytes;
      this.#queueCount = next.#queueCount;
    };
  }

  protected rowOf(key: string): Encodable<Row> | undefined {
    const groupQueue = parseRowKey(key);
    const queue =
      this.#dropped.former(groupQueue) ?? this.of(groupQueue.group, groupQueue.topic, groupQueue.queueId);
    return queue?.toRow(groupQueue.block);
  }

  protected addRow(row: Plain<Row>): void {
    const queue =
      this.of(row.group, row.topic, row.queueId) ?? this.#addQueue(new LeasedQueue(row, 0, this.#owners));
    queue.addRow(row);
    this.#tally(queue);
  }

  protected clear(): void {
    this.#groups.clear();
    this.#byTopic.clear();
    this.#owners = new LeaseOwners();
    this.#dropped = new DroppedQueues();
    this.#count = 0;
    this.#bytes = 0;
    this.#queueCount = 0;
    this.#announced = null;
  }

  #take(take: Take, { topics, groups, offsets, queueLocks }: Needs): CommandReply {
    if (groups.incarnationOf(take.group) !== take.groupIncarnation) return 'unchanged';
    if (exceedsLimit(take, this)) return 'unchanged';
    const isRepeated = this.leaseOfAttempt(take.attemptKey) === take.lease;
    const isLocked = ({ topic, queueId, order }: TakenQueue): boolean =>
      order !== Order.UNSTATED &&
      !isRepeated &&
      queueLocks.holderOf(take.group, topic, queueId) !== undefined;
    const replies = take.queues.map((part) =>
      topics.incarnationOf(part.topic) === part.topicIncarnation && !isLocked(part)
        ? this.#takeFrom(take, part, offsets, isRepeated)
        : 'unchanged',
    );
    if (!replies.includes('changed')) return replies.find((reply) => reply !== 'unchanged') ?? 'unchanged';
    if (take.attemptKey !== '')
      this.attempts.add(take.attemptKey, { ending: Ending.CONTINUED, queueOffset: 0, successor: take.lease });
    return 'changed';
  }

  #takeFrom(take: Take, part: TakenQueue, offsets: Needs['offsets'], isRepeated: boolean): CommandReply {
    const { group, lease, time, visibleAt, excused = false } = take;
    const { topic, queueId, from, to, attempts, order } = part;
    if (!isWellFormed(part)) return 'invalid';
    const known = this.of(group, topic, queueId);
    const stored = offsets.get(group, topic, queueId);
    if (to > from && from !== (known?.next ?? stored ?? 0)) return 'unchanged';
    // A repetition must not take back what its client has released meanwhile: nobody may read its response.
    const visibleBy = isRepeated && order !== Order.UNSTATED ? -Infinity : time;
    if (!isPossible(part, known, lease, visibleBy)) return 'unchanged';
    const backlogs = part.kept.length === 0 ? part.kept : spelledOut(part.kept, known?.backlogs.all ?? []);
    if (backlogs === null) return 'unchanged';
    if (!this.#hasRoom(take, known, growthOf(part, known))) return 'limit-exceeded';
    const groupQueue = { group, topic, queueId };
    const first = stored === undefined ? offsets.commit({ ...groupQueue, offset: from }, false) : 'unchanged';
    if (first === 'invalid' || first === 'limit-exceeded') return first;

    this.willChange(rowKey(groupQueue, HEAD));
    const queue = known ?? this.#addQueue(new LeasedQueue(groupQueue, from, this.#owners));
    const { rows, cursors } = queue;
    for (const taken of [part, ...part.resumed])
      for (const offset of taken.offsets) this.#willChange(queue, offset);
    for (const cursor of [...part.resumed, ...part.deferred])
      this.#willChangeCursor(queue, cursorIdOf(cursor));
    if (to > from) queue.next = to;
    const owner = this.#owners.retain(group, take.owner, handedOutIn(part));
    for (let i = 0, count = knownCount(part); i < count; i += 1)
      if (attempts[i] !== 0) this.#changeOwner(queue, rows.find(part.offsets[i] as number), 0);
    const unreported = !excused && this.#rules().lastAttemptAlone;
    addRows(rows, part, { lease, owner, visibleAt, order, excused, unreported });
    addOrigins(queue, part);
    for (const resumed of part.resumed)
      cursors.advance(cursorIdOf(resumed), resumed.to, resumed.offsets.length);
    for (const deferred of part.deferred) cursors.append(deferred);
    for (const kept of backlogs) queue.backlogs.add(kept);
    if (part.runs && this.#rules().filterBacklogs) this.#markOvertaken(queue, part, lease);
    this.#storeFloor(queue, offsets);
    return 'changed';
  }

  /** Marks the rows that a run has passed. The master lets a run pass only rows that are set aside. */
  #markOvertaken(queue: LeasedQueue, { keys, resumed }: TakenQueue, lease: number): void {
    const { rows } = queue;
    for (const key of new Set([...keys, ...resumed.map((one) => one.key)])) {
      const slots = (rows.offsetsOf(key) ?? []).map((offset) => rows.find(offset));
      for (let at = slots.findLastIndex((slot) => rows.lease(slot) === lease) - 1; at >= 0; at -= 1) {
        const slot = slots[at] as number;
        if (rows.lease(slot) === lease || rows.isOvertaken(slot)) continue;
        this.#willChange(queue, rows.offset(slot));
        rows.setOvertaken(slot);
      }
    }
  }

  #move(move: Move, offsets: Needs['offsets']): CommandReply {
    const queue = this.of(move.group, move.topic, move.queueId);
    if (queue?.backlogs.revision !== move.backlogRevision) return 'unchanged';
    const { rows, cursors, backlogs, next } = queue;
    const isPossibleMove =
      move.advanced.every(({ index }) => index < backlogs.all.length) &&
      move.kept.every((one) => isWellFormedBacklog(one, next)) &&
      ascends(move.offsets, 0, next) &&
      ascends(move.removedRows, 0, next) &&
      move.removedRows
        .map((offset) => rows.find(offset))
        .every((slot) => slot >= 0 && rows.attempts(slot) === 0);
    if (!isPossibleMove) return 'unchanged';
    if (move.offsets.length > Math.max(0, this.reserveFor(queue))) return 'limit-exceeded';

    this.willChange(rowKey(queue, HEAD));
    backlogs.advance(move.advanced);
    for (const kept of move.kept) backlogs.add(kept);
    for (const offset of move.removedRows) {
      this.#willChange(queue, offset);
      this.#remove(queue, rows.find(offset));
    }
    for (const relieved of move.relieved) {
      if (cursors.get(cursorIdOf(relieved)) === undefined) continue;
      this.#willChangeCursor(queue, cursorIdOf(relieved));
      cursors.resize(cursorIdOf(relieved), -relieved.count, 0);
    }
    this.#bringBack(queue, move);
    this.#storeFloor(queue, offsets);
    return 'changed';
  }

  /**
   * Gives rows to messages from a backlog. A message behind the start of a cursor joins that cursor instead.
   * The cursor of a key would wait for its row, and the cursor of a tag would deliver the message again as
   * soon as it grows past it.
   */
  #bringBack(queue: LeasedQueue, { offsets, keys, tags, order }: Move): void {
    const { rows, cursors } = queue;
    const added: { offset: number; key: number }[] = [];
    offsets.forEach((offset, i) => {
      if (rows.find(offset) >= 0) return;
      const key = keys[i] ?? 0;
      const ofTag = cursorIdOf(tagCursorName(tags[i] ?? 0, key !== 0));
      const id = [ofTag, key].find((one) => (cursors.get(one)?.first ?? Infinity) <= offset);
      if (id !== undefined) {
        this.#willChangeCursor(queue, id);
        cursors.resize(id, 1, offset);
      } else {
        this.#willChange(queue, offset);
        added.push({ offset, key });
      }
    });
    const slots = rows.openEach(added.map(({ offset }) => offset));
    added.forEach(({ offset, key }, i) => {
      const slot = slots[i] as number;
      rows.put(slot, offset, key, Math.min(order, Order.QUEUE), 0);
      rows.schedule(slot, 0);
      rows.setOvertaken(slot);
    });
  }

  #hasRoom(
    { group, owner }: Pick<Take, 'group' | 'owner'>,
    queue: LeasedQueue | undefined,
    added: number,
  ): boolean {
    // Backlogs can take the table beyond a limit, and only deliveries bring it back.
    const isExempt = added === 0 && this.#rules().filterBacklogs;
    return (
      (isExempt || added <= this.#roomIn(group, queue)) &&
      (queue !== undefined || this.#queueCount < this.#limits.current.leasedQueuesMax) &&
      (this.#owners.size < this.#limits.current.leaseOwnersMax || owner === '' || this.isOwner(group, owner))
    );
  }

  /** The rows and cursors that a queue may still get. Negative beyond a limit. */
  #roomIn(group: string, queue: LeasedQueue | undefined): number {
    return Math.min(
      machineLimits.leasesMax - this.#count,
      machineLimits.groupLeasesMax - this.countOf(group),
      machineLimits.queueLeasesMax - (queue?.size ?? 0),
    );
  }

  /** Applies the settlements of one queue. Returns whether anything changed. */
  #settle(group: string, part: SettledQueue, now: number, offsets: Needs['offsets']): boolean {
    const queue = this.of(group, part.topic, part.queueId);
    if (queue === undefined) return false;
    const { rows } = queue;
    const overtaken = new Map<number, number>();
    let changed = false;
    part.offsets.forEach((offset, i) => {
      const slot = rows.find(offset);
      const ending = part.endings[i];
      // An overtaken row may be removed now, which would make the counts in `overtaken` wrong.
      if (slot >= 0 && rows.isOvertaken(slot)) overtaken.clear();
      if (slot >= 0 && ending === LeaseEnding.SUCCEED) {
        changed = this.#succeed(queue, slot, part.leases[i], now) || changed;
        return;
      }
      if (slot < 0 || rows.lease(slot) !== part.leases[i]) return;
      // A change would store the outputs of a step a second time.
      if (ending === LeaseEnding.ACKNOWLEDGE && rows.hasSucceeded(slot)) return;
      const isExtension = ending === LeaseEnding.EXTEND || ending === LeaseEnding.START;
      if (isExtension && !rows.isHeld(slot)) return;
      if (ending === LeaseEnding.EXPIRE && (!rows.isHeld(slot) || rows.visibleAt(slot) > now)) return;
      if (
        ending === LeaseEnding.ACKNOWLEDGE &&
        rows.follows(slot) &&
        !this.#endRunBefore(queue, slot, overtaken)
      )
        return;
      changed = true;
      this.#willChange(queue, offset);
      const visibleAt = now + (part.delays[i] ?? 0);
      if (ending === LeaseEnding.START || ending === LeaseEnding.RELEASE) rows.charge(slot);
      if (!isExtension && ending !== LeaseEnding.EXPIRE) rows.setUnreported(slot, false);
      if (ending === LeaseEnding.ACKNOWLEDGE || ending === LeaseEnding.DISCARD) this.#remove(queue, slot);
      else if (!isExtension && rows.hasSucceeded(slot)) this.#remove(queue, slot);
      else if (ending === LeaseEnding.START && this.#rules().lastAttemptAlone) {
        rows.setUnreported(slot, true);
        rows.schedule(slot, Math.max(rows.visibleAt(slot), visibleAt));
      } else if (isExtension) rows.schedule(slot, visibleAt);
      else this.#release(queue, slot, visibleAt, ending !== LeaseEnding.RELEASE_UNCOUNTED);
    });
    this.#storeFloor(queue, offsets);
    return changed;
  }

  /**
   * Applies a late success. The row stays while a later delivery is in flight, so that its key stays blocked.
   * Returns false if the message has succeeded before.
   */
  #succeed(queue: LeasedQueue, slot: number, lease: number | undefined, now: number): boolean {
    const { rows } = queue;
    if (rows.hasSucceeded(slot)) return false;
    this.#willChange(queue, rows.offset(slot));
    if (rows.lease(slot) !== lease && rows.isInFlight(slot, now)) rows.setSucceeded(slot);
    else this.#remove(queue, slot);
    return true;
  }

  /**
   * Acknowledges the predecessors of a message in its run, whose own acknowledgements may be late or lost. Returns false if one of them has
   * been handed out again: the message must then follow it once more.
   *
   * @param overtaken by key, how many of its first rows this command has found to be overtaken, which saves visiting them again
   */
  #endRunBefore(queue: LeasedQueue, slot: number, overtaken: Map<number, number>): boolean {
    const { rows } = queue;
    const key = rows.key(slot);
    for (;;) {
      const at = overtaken.get(key) ?? 0;
      const first = rows.offsetsOf(key)?.[at];
      if (first === undefined || first >= rows.offset(slot)) return true;
      const firstSlot = rows.find(first);
      if (rows.lease(firstSlot) === rows.lease(slot)) {
        this.#willChange(queue, first);
        this.#remove(queue, firstSlot);
      } else if (rows.isOvertaken(firstSlot)) overtaken.set(key, at + 1);
      else return false;
    }
  }

  /** Links rows to the copies of their messages. A copy belongs to the message, so it also serves a later lease. */
  #copy({ group, topic, queueId, offsets, copies }: CommandOf<'copyLeases'>): boolean {
    const queue = this.of(group, topic, queueId);
    let changed = false;
    offsets.forEach((offset, i) => {
      const copy = copies[i];
      if (queue === undefined || copy === undefined || queue.rows.find(offset) < 0) return;
      this.#willChange(queue, offset);
      queue.setCopy(offset, copy);
      changed = true;
    });
    return changed;
  }

  #releaseOwners({ group, owners, time }: CommandOf<'releaseOwners'>): boolean {
    const gone = owners.map((name) => this.#owners.numberOf(group, name)).filter((owner) => owner !== 0);
    if (gone.length === 0) return false;
    const marks = new Uint8Array(gone.reduce((most, owner) => Math.max(most, owner)) + 1);
    for (const owner of gone) marks[owner] = 1;
    // The order of the maps depends on when the replica was restored.
    const queues = [...this.queuesOf(group)].filter(
      ({ rows }) => rows.nextOwned(rows.start, marks) < rows.end,
    );
    queues.sort((a, b) => (a.topic === b.topic ? a.queueId - b.queueId : a.topic < b.topic ? -1 : 1));
    let blocks = 0;
    for (const queue of queues) {
      const { rows } = queue;
      let block = HEAD;
      for (
        let slot = rows.nextOwned(rows.start, marks);
        slot < rows.end;
        slot = rows.nextOwned(slot, marks)
      ) {
        if (blockOf(rows.offset(slot)) !== block && (blocks += 1) > RELEASED_BLOCKS_MAX) return true;
        block = blockOf(rows.offset(slot));
        this.#willChange(queue, block);
        const doublings = this.#rules().lastAttemptAlone
          ? rows.attempts(slot) - SUSPECT_AFTER
          : rows.failures(slot);
        this.#release(queue, slot, time + backOffMs(rows, slot, doublings), true);
      }
    }
    return true;
  }

  #release(queue: LeasedQueue, slot: number, visibleAt: number, counted: boolean): void {
    const { rows } = queue;
    const refunded = !counted && rows.isHeld(slot) ? 1 : 0;
    // An attempt that is taken back must leave the uncounted attempts too.
    if (refunded > 0) rows.charge(slot);
    rows.assign(slot, rows.lease(slot), rows.attempts(slot) - refunded, false);
    rows.schedule(slot, visibleAt);
    this.#changeOwner(queue, slot, 0);
  }

  /** Removes a row. `#storeFloor` must follow. */
  #remove(queue: LeasedQueue, slot: number): void {
    this.#changeOwner(queue, slot, 0);
    queue.copies?.delete(queue.rows.offset(slot));
    queue.origins?.delete(queue.rows.offset(slot));
    queue.cursors.rowRemoved(queue.rows.key(slot));
    queue.rows.remove(slot);
  }

  #removeBefore(queue: LeasedQueue, offset: number): void {
    const { rows, cursors, backlogs } = queue;
    if (backlogs.first < offset) this.willChange(rowKey(queue, HEAD));
    backlogs.removeBefore(offset);
    while (rows.count > 0 && rows.offset(rows.start) < offset) {
      this.#willChange(queue, rows.offset(rows.start));
      this.#remove(queue, rows.start);
    }
    for (const cursor of cursors.first < offset ? cursors.all() : []) {
      if (cursor.first >= offset) continue;
      this.#willChangeCursor(queue, cursorIdOf(cursor));
      cursors.advance(cursorIdOf(cursor), offset, 0);
    }
  }

  #reset(queue: LeasedQueue, offset: number, keepsLeases: boolean, offsets: Needs['offsets']): void {
    const { group, topic, queueId } = queue;
    const slots = keepsLeases ? queue.slotsTakenBefore(offset) : queue.slotsKeptBy(offset);
    const kept = queue.withRows(this.#rules().resetKeepsRetries ? slots : [], offset);
    this.#drop(queue);
    if (kept.count === 0) return;
    // A move that the master has planned before must fail.
    if (this.#rules().filterBacklogs) kept.backlogs.revision = queue.backlogs.revision + 1;
    this.willChange(rowKey(kept, HEAD));
    for (const block of kept.blocks()) this.#willChange(kept, block);
    this.#tally(this.#addQueue(kept));
    offsets.commit({ group, topic, queueId, offset: kept.floor }, true);
  }

  #drop(queue: LeasedQueue): void {
    this.#dropped.add(queue);
    queue.abandon();
    this.#tally(queue, 0, 0);
    this.#forget(queue);
  }

  #changeOwner({ rows }: LeasedQueue, slot: number, owner: number): void {
    this.#owners.release(rows.owner(slot));
    rows.setOwner(slot, owner);
  }

  #storeFloor(queue: LeasedQueue, offsets: Needs['offsets']): void {
    const { group, topic, queueId, floor } = queue;
    offsets.commit({ group, topic, queueId, offset: floor }, false);
    this.#tally(queue);
    this.#tidy(queue);
  }

  #willChange(queue: LeasedQueue, offset: number): void {
    const announced = this.#announced;
    if (announced?.queue === queue && isInBlock(offset, announced.block)) return;
    const block = blockOf(offset);
    this.#announced = { queue, block };
    this.willChangeLazily(rowKey(queue, block), () => {
      const preserved = (this.#dropped.former(queue) ?? queue).preserve(block);
      return () => preserved.toRow(block);
    });
  }

  #willChangeCursor(queue: LeasedQueue, key: number): void {
    this.willChange(rowKey(queue, blockOfKey(key)));
  }

  /** Brings the totals up to date with a queue that has changed. */
  #tally(queue: LeasedQueue, count: number = queue.size, bytes: number = queue.bytes): void {
    const { tallied } = queue;
    const ofGroup = this.#groups.get(queue.group) as GroupLeases;
    ofGroup.count += count - tallied.count;
    ofGroup.bytes += bytes - tallied.bytes;
    this.#count += count - tallied.count;
    this.#bytes += bytes - tallied.bytes;
    tallied.count = count;
    tallied.bytes = bytes;
  }

  #addQueue(queue: LeasedQueue): LeasedQueue {
    const { group, topic, queueId } = queue;
    const topics = this.#groups.get(group) ?? new GroupLeases();
    topics.set(topic, (topics.get(topic) ?? new Map<number, LeasedQueue>()).set(queueId, queue));
    this.#groups.set(group, topics);
    this.#byTopic.set(topic, (this.#byTopic.get(topic) ?? new Set<string>()).add(group));
    this.#queueCount += 1;
    return queue;
  }

  /** Removes a queue that has no rows, cursors or backlogs left. */
  #tidy(queue: LeasedQueue): void {
    if (queue.size > 0) {
      queue.rows.tidy();
      return;
    }
    this.willChange(rowKey(queue, HEAD));
    this.#forget(queue);
  }

  #forget({ group, topic, queueId }: LeasedQueue): void {
    this.#announced = null;
    this.#queueCount -= 1;
    const topics = this.#groups.get(group) as GroupLeases;
    const queues = topics.get(topic) as Map<number, LeasedQueue>;
    queues.delete(queueId);
    if (queues.size > 0) return;
    topics.delete(topic);
    if (topics.size === 0) this.#groups.delete(group);
    const groups = this.#byTopic.get(topic) as Set<string>;
    groups.delete(group);
    if (groups.size === 0) this.#byTopic.delete(topic);
  }
}

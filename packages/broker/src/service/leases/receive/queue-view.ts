import type { Buffer } from 'node:buffer';
import { shapeKeeper } from '@ledgermq/platform';
import { readRecord, recordQueueOffset, retryTopicOf, SystemTopic } from '@ledgermq/protocol';
import { machineLimits } from '../../../machine/machine-limits.ts';
import { purgedEnd } from '../../../machine/purge.ts';
import { endOf, isSameSelection, type Selection } from '../../../machine/tables/leases/filter-backlogs.ts';
import { Order } from '../../../machine/tables/leases/lease-rows.ts';
import type { GroupQueue, LeasedQueue } from '../../../machine/tables/leases/leased-queue.ts';
import type { MessageFilter, ReadLimits } from '../../../replica/group-port.ts';
import { LeasedMessages } from '../../../replica/retention/leased-messages.ts';
import { CopyFilter, isCopyFrom } from '../../filter/copy-filters.ts';
import { copyKeyOf, originKeyOf } from '../../keys/copy-keys.ts';
import { hashOf, shardingKeyOf, type KeyOfRecord } from '../../keys/key-cache.ts';
import type { CopySubscription } from '../subscriptions/copy-subscriptions.ts';
import type { GroupSubscription, Recipient } from '../subscriptions/group-subscription.ts';
import type { Selections } from '../subscriptions/selections.ts';
import { BacklogMover, type HasRoom } from './backlog-mover.ts';
import { PlannedQueue, type ReceivePlan } from './receive-plan.ts';
import type { Records } from './receive-reader.ts';
import type { Round } from './round.ts';
import type { RunningKeys } from './running-keys.ts';
import { SetAside } from './set-aside.ts';

const NO_BACKLOGS = [] as const;
/**
 * The rows of a queue up to which receives add rows that only wait: for a member with another filter, or for
 * their predecessor in a run. The limit exists because each round goes through all such rows.
 */
export const WAITING_ROWS_MAX = 10_000;
const ONE_MESSAGE: ReadLimits = { countMax: 1, bytesMax: 0, filter: null };
/** The number of rows from which messages for other members wait at the cursors of their tags, if they can. */
const TAG_CURSORS_FROM = 256;
/** The work of a filter, and the number of scanned index entries, that take about as long as dispatching one message. */
const MESSAGE_NS = 1_000;
const SCANNED_PER_MESSAGE = 8;

const keepShape = shapeKeeper();

/**
 * One queue as a round sees it: the group's applied state in it, the order in force, and access to its
 * messages.
 *
 * The dispatchers of rows, cursors and new messages share this view. It charges their reads and filters to
 * the round's budget, and counts the rows that they add, so that together they stay within the limits of the
 * lease table.
 */
export class QueueView {
  readonly round: Round;
  readonly groupQueue: GroupQueue;
  /** A number that no other queue has, not even a later one with the same topic and id; see `Queue.identity`. */
  readonly identity: number;
  /** The group's rows, cursors and backlogs in this queue. Undefined if it has no unacknowledged message here. */
  readonly leased: LeasedQueue | undefined;
  /** The `Order` in force: the strictest one that is asked for, or that a row was dispatched with. */
  readonly order: number;
  readonly minOffset: number;
  readonly maxOffset: number;
  /** Whether the queue belongs to the group's retry topic. */
  readonly holdsRetries: boolean;
  /**
   * The hash of the requested topic, if this is a queue of the retry topic that is searched for that topic's
   * messages. Otherwise null.
   */
  readonly topicKey: number | null;
  readonly subscription: GroupSubscription;
  /** The key that the row of a message stores. It is kept without an order too, since a member may ask for one at any time. */
  readonly keyOf: KeyOfRecord;
  /** The number of the queue in the `KeyCache`. Another group may read a retry topic like any topic, by other keys. */
  readonly keyCacheId: number;
  /** Whether a message with a key waits at a cursor even without an order. In a retry topic it may be of a topic that has one. */
  readonly defersKeys: boolean;
  /** The marks of the messages for absent filters. Null unless a filter of the group is set aside. */
  readonly setAside: SetAside | null;
  /** The evaluator of backlogs. Null for a subscription without filters. */
  readonly selections: Selections | null;
  /** The planner of this queue's backlogs. Null unless the queue has backlogs, or may have messages that belong in one. */
  readonly mover: BacklogMover | null = null;
  /** Null unless the queue belongs to the group's retry topic. */
  readonly #copies: CopySubscription | null;
  readonly #running: RunningKeys | null;
  /** The number of rows and cursors, including those that this round adds. */
  #size: number;
  #messages: LeasedMessages | null = null;
  #rowsByKey: Map<number, readonly number[] | undefined> | null = null;

  /** @param running null unless the topic has an order, and the retry topic unfinished messages */
  constructor(round: Round, groupQueue: GroupQueue, identity: number, running: RunningKeys | null) {
    keepShape(this);
    const { group, topic, queueId } = groupQueue;
    const leased = round.inputs.replica.tables.leases.of(group, topic, queueId);
    const bounds = round.inputs.replica.queues.bounds(topic, queueId);
    this.round = round;
    this.groupQueue = groupQueue;
    this.identity = identity;
    this.leased = leased;
    this.minOffset = bounds?.minOffset ?? 0;
    this.maxOffset = bounds?.maxOffset ?? 0;
    this.holdsRetries = topic === retryTopicOf(group);
    this.topicKey = topic === round.inputs.topic ? null : hashOf(round.inputs.topic);
    const copies = this.holdsRetries ? round.inputs.copySubscriptions.of(group, round.inputs.topic) : null;
    this.#copies = copies;
    this.#running = running;
    this.subscription = copies?.subscription ?? round.inputs.subscription;
    this.keyOf = copies === null ? shardingKeyOf : copies.hasKeys ? copyKeyOf : originKeyOf;
    this.keyCacheId = copies === null ? identity : -2 - identity;
    this.defersKeys = copies?.hasKeys === true;
    const { subscription } = this;
    const { wanted } = subscription;
    // Marks of an earlier `CopySubscription` must not stay.
    if (copies !== null && leased !== undefined) leased.setAside = null;
    this.setAside = wanted === null ? null : new SetAside(this);
    this.selections = subscription.setAside.selections;
    if (
      this.selections !== null &&
      leased !== undefined &&
      (wanted !== null || leased.backlogs.all.length > 0)
    ) {
      this.mover = new BacklogMover(this, leased, this.selections, subscription.progressIn(identity));
      // Copies in a backlog stay part of the lag: no tool names the filters that they wait for.
      if (copies === null) leased.awaitedFrom = this.selections.awaitedFrom;
      subscription.noteBacklogs(identity, leased.backlogs.all);
    }
    const asked = round.inputs.order;
    // All topics share a retry queue, so it can have no order of its own, and its rows do not tell that of one topic.
    if (copies !== null) this.order = copies.hasKeys ? Math.min(asked, Order.KEY) : Order.NONE;
    else this.order = leased === undefined ? asked : Math.max(asked, orderOfRows(leased, asked));
    this.#size = leased?.size ?? 0;
  }

  /** Whether the queue has so many rows that no further waiting row may be added; see `WAITING_ROWS_MAX`. */
  get isCrowded(): boolean {
    return this.waitingSize >= WAITING_ROWS_MAX;
  }

  /** The rows and cursors that count towards `WAITING_ROWS_MAX`. The rows of set-aside messages do not. */
  get waitingSize(): number {
    return this.#size - (this.setAside?.marks.offsets.size ?? 0);
  }

  /** The offset from which messages would overtake those that backlogs have for this receive. Infinity without an order. */
  orderedEndFor(plan: ReceivePlan): number {
    if (this.mover === null || this.order === Order.NONE) return Infinity;
    return this.mover.positionOf(this.filterOf(plan));
  }

  /** The filter of a receive, as `subscription` has it. */
  filterOf({ rules: { filter } }: ReceivePlan): MessageFilter | null {
    return this.#copies === null ? filter : this.#copies.filterFor(this.round.inputs.topic, filter);
  }

  /** Makes a question about the filters of receives into one about those of `subscription`. */
  inSubscription(hasRoom: HasRoom): HasRoom {
    if (this.topicKey === null) return hasRoom;
    return (one) => one instanceof CopyFilter && one.topic === this.round.inputs.topic && hasRoom(one.inner);
  }

  /** Whether a row is known to be a copy from another topic, whose receives have their own limit on attempts. */
  isOfOtherTopic(slot: number): boolean {
    const { leased, topicKey } = this;
    if (topicKey === null || leased === undefined || leased.rows.lease(slot) === 0) return false;
    const origin = leased.originOf(slot);
    return origin !== topicKey && origin !== 0 && origin !== hashOf(this.groupQueue.topic);
  }

  /** Whether a message has to wait because its key is in flight in the topic while this is the retry topic, or the other way round. */
  runsElsewhere(key: number): boolean {
    return this.#running?.runsElsewhere(key, this.holdsRetries) === true;
  }

  /** Notes the key of a dispatched message, for `runsElsewhere`. */
  noteRunning(key: number): void {
    this.#running?.note(key, this.holdsRetries);
  }

  isInBacklog(records: Buffer, at: number): boolean {
    const { selections, leased } = this;
    if (selections === null || leased === undefined || leased.backlogs.all.length === 0) return false;
    const workBefore = selections.work;
    const isIn = leased.backlogs.all.some((backlog) => selections.isIn(backlog, records, at));
    this.round.budget.spend((selections.work - workBefore) / MESSAGE_NS, 0);
    return isIn;
  }

  /** Adds a new message to a backlog if it is set aside. Returns whether it does. */
  keepsInBacklog(part: PlannedQueue, records: Buffer, at: number): boolean {
    const { selections, round } = this;
    if (selections === null || !this.isSetAside(records, at)) return false;
    const workBefore = selections.work;
    const selection = selections.of(records, at) as Selection;
    const offset = recordQueueOffset(records, at);
    round.budget.spend((selections.work - workBefore) / MESSAGE_NS, 0);
    part.kept.add(selection, part.kept.endOf(selection) ?? this.#beginKeeping(selection, offset), offset);
    return true;
  }

  /**
   * The offset at which a receive's first range for a backlog begins. That is the end of the backlog, if no
   * message in between was delivered.
   */
  #beginKeeping(selection: Selection, offset: number): number {
    const progress = this.subscription.progressIn(this.identity);
    const known = this.leased?.backlogs.all.findLast((one) => isSameSelection(one, selection));
    const end = known === undefined ? -1 : endOf(known);
    progress.keptSince = Math.min(progress.keptSince, offset);
    // The command repeats the expressions, or has their digest.
    this.round.budget.spend(0, selection.filter.length + selection.served.join().length);
    if (known === undefined) this.useRoom(0);
    return end >= progress.keptSince ? end : offset;
  }

  /** The finder of the records that rows refer to. Only a queue with rows has one. */
  get messages(): LeasedMessages {
    return (this.#messages ??= new LeasedMessages(this.round.inputs.replica, this.leased as LeasedQueue));
  }

  /** The offsets of the rows for which later messages of a key wait; undefined if there is none. */
  rowsOf(key: number): readonly number[] | undefined {
    const { leased } = this;
    const offsets = leased?.rows.offsetsOf(key);
    if (this.setAside === null || leased === undefined || offsets === undefined) return offsets;
    if (!(this.#rowsByKey ??= new Map()).has(key)) {
      const awaited = offsets.filter((offset) => leased.isAwaited(leased.rows.find(offset)));
      this.#rowsByKey.set(key, awaited.length > 0 ? awaited : undefined);
    }
    return this.#rowsByKey.get(key);
  }

  /** Whether a message for another member may begin a cursor of its tag. Such a cursor does not keep the order of keys among tags. */
  takesTagCursor(hasKey: boolean): boolean {
    const { subscription } = this;
    if (this.#size < TAG_CURSORS_FROM || this.isCrowded || this.holdsRetries || this.room() <= 1)
      return false;
    if (this.order === Order.QUEUE) return false;
    const mayKeepOrder = this.order !== Order.NONE || subscription.hadOrder || this.hasKeyCursors;
    return subscription.isByTags && !(hasKey && mayKeepOrder);
  }

  get hasKeyCursors(): boolean {
    return this.leased !== undefined && this.leased.cursors.size > this.leased.cursors.tagCount;
  }

  /** The offset from which the messages of a key wait for earlier ones in other queues. */
  heldFrom(key: number): number {
    const { hold } = this.round.inputs;
    return hold === null || this.topicKey !== null ? Infinity : hold.endFor(this.groupQueue.queueId, key);
  }

  /** The offset up to which new messages may be dispatched, for a read that begins at `offset`. */
  endFrom(offset: number): number {
    const { hold } = this.round.inputs;
    if (hold === null || this.topicKey !== null) return this.maxOffset;
    const end = hold.endOfRead(
      this.groupQueue.queueId,
      Math.max(offset, this.minOffset),
      this.order === Order.KEY,
    );
    return Math.min(this.maxOffset, end);
  }

  /** The offset before which messages were purged, so that their absence is no loss. */
  get purgedEnd(): number {
    return purgedEnd(this.round.inputs.replica.tables, this.groupQueue.topic, this.groupQueue.queueId);
  }

  /** How many rows and cursors may be added. If none, the round notes the reason. */
  room(): number {
    const { round } = this;
    const { group, topic, queueId } = this.groupQueue;
    const ofQueue = machineLimits.queueLeasesMax - this.#size;
    if (round.budget.room <= 0) round.results.limit = round.budget.roomLimit;
    else if (ofQueue <= 0)
      round.results.limit = `group [${group}] has ${this.#size} unacknowledged messages in queue ${queueId} of [${topic}] (queueLeasesMax)`;
    return Math.min(round.budget.room, ofQueue);
  }

  useRoom(bytes: number): void {
    this.#size += 1;
    this.round.budget.useRoom(bytes);
  }

  /** An empty plan for this queue. `from` is the next offset to look at. */
  newPart({ rules }: ReceivePlan, from: number): PlannedQueue {
    const { replica, order } = this.round.inputs;
    const { topic, queueId } = this.groupQueue;
    const retry = this.topicKey !== null;
    const hasRuns = this.order === Order.KEY && !this.isCrowded;
    // Only a consumer that has asked for the order of the queue works through a response in sequence.
    const isSingle =
      this.order === Order.QUEUE && (rules.order !== 'queue' || (this.leased?.cursors.size ?? 0) > 0);
    return new PlannedQueue({
      topic,
      topicIncarnation: replica.topics.incarnationOf(topic) ?? 0,
      queueId,
      retry,
      from,
      backlogs: this.leased?.backlogs.all ?? NO_BACKLOGS,
      backlogRevision: this.leased?.backlogs.revision ?? 0,
      origin: this.#copies?.hasKeys === true ? hashOf(this.round.inputs.topic) : 0,
      askedOrder: this.holdsRetries ? this.order : order,
      isOrdered: this.order !== Order.NONE,
      countMax: isSingle ? 1 : Infinity,
      runMax: this.order === Order.KEY ? (hasRuns ? rules.runMax : 1) : Infinity,
    });
  }

  /** Reads records, and charges the work to the round. Null if the messages cannot be read yet. */
  read(
    offset: number,
    limits: ReadLimits,
    { topic, queueId }: Omit<GroupQueue, 'group'> = this.groupQueue,
    isThrottled: boolean = true,
  ): Records | null {
    const { round } = this;
    const workBefore = limits.filter?.work ?? 0;
    const read = round.inputs.reader.read(topic, queueId, offset, limits, isThrottled);
    const filterWork = ((limits.filter?.work ?? 0) - workBefore) / MESSAGE_NS;
    if (read === null) round.results.cold = true;
    else
      round.budget.spend(
        1 + filterWork + (read.nextOffset - offset) / SCANNED_PER_MESSAGE,
        read.bytes.length,
      );
    return read;
  }

  /** The record of a row. `cold` means that it is being fetched from disk, and `gone` that this master does not have it. */
  readRow(slot: number, isThrottled: boolean = true): Buffer | 'cold' | 'gone' {
    const location = this.messages.placeOf(slot);
    if (location === null) return 'gone';
    const read = this.read(
      location.offset,
      { ...ONE_MESSAGE, end: location.offset + 1 },
      location,
      isThrottled,
    );
    if (read === null) return 'cold';
    if (read.bytes.length === 0 || recordQueueOffset(read.bytes, 0) !== location.offset) return 'gone';
    return location.topic === SystemTopic.LEASED ? readRecord(read.bytes, 0).body : read.bytes;
  }

  /** Whether only filters that are set aside accept a message. The work is charged to the round. */
  isSetAside(records: Buffer, at: number): boolean {
    if (this.setAside === null) return false;
    const { subscription } = this;
    const workBefore = subscription.work;
    const isSetAside = subscription.isSetAside(this.identity, records, at);
    this.round.budget.spend((subscription.work - workBefore) / MESSAGE_NS, 0);
    return isSetAside;
  }

  /** The member that a message is for. Only the receives of its own topic decide about a copy. */
  recipientOf(plan: ReceivePlan, records: Buffer, at: number): Recipient {
    if (this.isSetAside(records, at)) return 'set-aside';
    const filter = this.filterOf(plan);
    if (filter === null) return 'this-receive';
    const { subscription } = this;
    const workBefore = filter.work + (subscription.filter?.work ?? 0);
    const isForeign = this.topicKey !== null && !isCopyFrom(this.round.inputs.topic, records, at);
    const recipient = isForeign ? 'another-member' : subscription.recipientOf(filter, records, at);
    this.round.budget.spend((filter.work + (subscription.filter?.work ?? 0) - workBefore) / MESSAGE_NS, 0);
    if (recipient === 'another-member') subscription.leave(filter, this.identity, records, at);
    return recipient;
  }

  /** Whether `recipientOf` is known to name another member. */
  isLeft(plan: ReceivePlan, offset: number): boolean {
    return this.subscription.isLeft(this.filterOf(plan), this.identity, offset);
  }

  /**
   * The deliveries that a message in the retry topic has had by pulling. The number is capped, because its
   * sender may have set any count.
   */
  earlierAttempts(records: Buffer, at: number): number {
    return this.holdsRetries ? Math.min(Math.max(0, readRecord(records, at).reconsumeTimes), 1_000_000) : 0;
  }
}

/**
 * The strictest order of the rows that are not set aside, if that is stricter than `asked`. Otherwise some
 * order that is not.
 */
function orderOfRows(leased: LeasedQueue, asked: number): number {
  const { rows } = leased;
  if (leased.setAside === null || rows.strictestOrder <= asked) return rows.strictestOrder;
  let order = asked;
  for (let slot = rows.start; slot < rows.end; slot += 1)
    if (rows.order(slot) > order && leased.isAwaited(slot)) order = rows.order(slot);
  return order;
}

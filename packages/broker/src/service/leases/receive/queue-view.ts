import type { Buffer } from 'node:buffer';
import { shapeKeeper } from '@ledgermq/platform/internal';
import { readRecord, recordQueueOffset, retryTopicOf, SystemTopic } from '@ledgermq/protocol';
import { supports } from '../../../machine/cluster-version.ts';
import { machineLimits } from '../../../machine/machine-limits.ts';
import { purgedEnd } from '../../../machine/purge.ts';
import { endOf, isSameSelection, type Selection } from '../../../machine/tables/leases/filter-backlogs.ts';
import { Order } from '../../../machine/tables/leases/lease-rows.ts';
import type { GroupQueue, LeasedQueue } from '../../../machine/tables/leases/leased-queue.ts';
import type { ReadLimits } from '../../../replica/group-port.ts';
import { LeasedMessages } from '../../../replica/retention/leased-messages.ts';
import { hashOf } from '../../keys/key-cache.ts';
import type { Recipient } from '../subscriptions/group-subscription.ts';
import type { Selections } from '../subscriptions/selections.ts';
import { BacklogMover } from './backlog-mover.ts';
import { PlannedQueue, type ReceivePlan } from './receive-plan.ts';
import type { Records } from './receive-reader.ts';
import type { Round } from './round.ts';
import { SetAside } from './set-aside.ts';

const NO_BACKLOGS = [] as const;
/**
 * Rows of a queue up to which takes add rows that wait for something else: a member with another filter, or the predecessor in a run. Each
 * round goes through all of those.
 */
export const WAITING_ROWS_MAX = 10_000;
/** Below cluster version 7, set-aside messages leave this much room to the others. Near it, they get only this many rows of a queue. */
const RESERVE = { room: 100_000, rows: 512 };
const ONE_MESSAGE: ReadLimits = { countMax: 1, bytesMax: 0, filter: null };
/** From this number of rows on, the messages for other members wait at the cursors of their tags if they can. */
const TAG_CURSORS_FROM = 256;
/** Dealing out a message takes about as long as this work of a filter, or as scanning this many entries of the index. */
const MESSAGE_NS = 1_000;
const SCANNED_PER_MESSAGE = 8;

const keepShape = shapeKeeper();

/** One queue as a round sees it: the applied state, the order in force, and reads that count towards the work of the round. */
export class QueueView {
  readonly round: Round;
  readonly groupQueue: GroupQueue;
  /** See `Queue.identity`. */
  readonly identity: number;
  readonly leased: LeasedQueue | undefined;
  /** What is in flight binds as well as what is asked for. */
  readonly order: number;
  readonly minOffset: number;
  readonly maxOffset: number;
  /** Whether it belongs to the group's retry topic. */
  readonly holdsRetries: boolean;
  /** If the takes have asked for another topic than that, the key of its messages; otherwise null. */
  readonly topicKey: number | null;
  /** Null unless a filter of the group is set aside. */
  readonly setAside: SetAside | null;
  /** Null if set-aside messages do not go to backlogs. */
  readonly selections: Selections | null;
  /** Null unless the queue has backlogs, or may have messages that belong in one. */
  readonly mover: BacklogMover | null = null;
  /** Rows and cursors, with those that this round adds. */
  #size: number;
  #messages: LeasedMessages | null = null;
  #rowsByKey: Map<number, readonly number[] | undefined> | null = null;

  constructor(round: Round, groupQueue: GroupQueue, identity: number) {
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
    const { wanted } = round.inputs.subscription;
    this.setAside = wanted === null || this.holdsRetries ? null : new SetAside(this, wanted);
    this.selections = this.holdsRetries ? null : round.inputs.subscription.setAside.selections;
    if (
      this.selections !== null &&
      leased !== undefined &&
      (wanted !== null || leased.backlogs.all.length > 0)
    ) {
      this.mover = new BacklogMover(
        this,
        leased,
        this.selections,
        round.inputs.subscription.progressIn(identity),
      );
      leased.awaitedFrom = this.selections.awaitedFrom;
      round.inputs.subscription.noteBacklogs(identity, leased.backlogs.all);
    }
    // Below version 4 a row cannot say that it has only inherited its order, which would then never end.
    const inFlight =
      round.inputs.hasKeyCursors && !this.holdsRetries
        ? leased && orderOfRows(leased, round.inputs.order)
        : undefined;
    this.order = this.topicKey === null ? Math.max(round.inputs.order, inFlight ?? Order.NONE) : Order.NONE;
    this.#size = leased?.size ?? 0;
  }

  /** See `WAITING_ROWS_MAX`. */
  get isCrowded(): boolean {
    const isScarce =
      this.setAside !== null && this.selections === null && this.round.budget.room < RESERVE.room;
    return this.waitingSize >= (isScarce ? RESERVE.rows : WAITING_ROWS_MAX);
  }

  /** The rows and cursors that count towards `WAITING_ROWS_MAX`. Set-aside retries do so only below cluster version 7. */
  get waitingSize(): number {
    return this.#size - (this.selections === null ? 0 : (this.setAside?.marks.offsets.size ?? 0));
  }

  /** Messages from this offset on would overtake those that backlogs have for the take. Infinity without an order. */
  orderedEndFor({ rules }: ReceivePlan): number {
    return this.mover === null || this.order === Order.NONE ? Infinity : this.mover.positionOf(rules.filter);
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

  /** Returns where the range of a take's first such message begins: at the end of its backlog, if no message between them was delivered. */
  #beginKeeping(selection: Selection, offset: number): number {
    const progress = this.round.inputs.subscription.progressIn(this.identity);
    const known = this.leased?.backlogs.all.findLast((one) => isSameSelection(one, selection));
    const end = known === undefined ? -1 : endOf(known);
    progress.keptSince = Math.min(progress.keptSince, offset);
    // The command repeats the expressions, or has their digest.
    this.round.budget.spend(0, selection.filter.length + selection.served.join().length);
    if (known === undefined) this.useRoom(0);
    return end >= progress.keptSince ? end : offset;
  }

  /** Only for a queue with rows. */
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

  /** Below cluster version 7 the table acknowledges a run from the first row of its key, so there is none behind a row that is set aside. */
  mayBeginRun(key: number): boolean {
    return (
      this.setAside === null ||
      this.selections !== null ||
      this.order !== Order.KEY ||
      this.leased?.rows.offsetsOf(key) === undefined
    );
  }

  /** Whether a message for another member may begin a cursor of its tag. Such a cursor does not keep the order of keys among tags. */
  takesTagCursor(hasKey: boolean): boolean {
    const { subscription, replica } = this.round.inputs;
    if (this.#size < TAG_CURSORS_FROM || this.isCrowded || this.holdsRetries || this.room() <= 1)
      return false;
    if (this.order === Order.QUEUE) return false;
    const mayKeepOrder = this.order !== Order.NONE || subscription.hadOrder || this.hasKeyCursors;
    return subscription.isByTags && !(hasKey && mayKeepOrder) && supports(replica, 'absentFilters');
  }

  get hasKeyCursors(): boolean {
    return this.leased !== undefined && this.leased.cursors.size > this.leased.cursors.tagCount;
  }

  /** The offset from which the messages of a key wait for earlier ones in other queues. */
  heldFrom(key: number): number {
    const { hold } = this.round.inputs;
    return hold === null || this.topicKey !== null ? Infinity : hold.endFor(this.groupQueue.queueId, key);
  }

  /** How far new messages may be dealt out from an offset. */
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

  /** Messages before this offset were purged, so their absence is no loss. */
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

  /** What a take changes in this queue. `from` is the next offset to look at. */
  newPart({ rules }: ReceivePlan, from: number): PlannedQueue {
    const { replica, hasKeyCursors, order } = this.round.inputs;
    const { topic, queueId } = this.groupQueue;
    const retry = this.topicKey !== null;
    const hasRuns = hasKeyCursors && this.order === Order.KEY && !this.holdsRetries && !this.isCrowded;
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
      askedOrder: retry ? Order.NONE : order,
      isOrdered: this.order !== Order.NONE,
      countMax: isSingle ? 1 : Infinity,
      runMax: this.order === Order.KEY ? (hasRuns ? rules.runMax : 1) : Infinity,
    });
  }

  /** Null if the messages cannot be read yet. */
  read(
    offset: number,
    limits: ReadLimits,
    { topic, queueId }: Omit<GroupQueue, 'group'> = this.groupQueue,
  ): Records | null {
    const { round } = this;
    const workBefore = limits.filter?.work ?? 0;
    const read = round.inputs.reader.read(topic, queueId, offset, limits);
    const filterWork = ((limits.filter?.work ?? 0) - workBefore) / MESSAGE_NS;
    if (read === null) round.results.cold = true;
    else
      round.budget.spend(
        1 + filterWork + (read.nextOffset - offset) / SCANNED_PER_MESSAGE,
        read.bytes.length,
      );
    return read;
  }

  readRow(slot: number): Buffer | 'cold' | 'gone' {
    const location = this.messages.placeOf(slot);
    if (location === null) return 'gone';
    const read = this.read(location.offset, { ...ONE_MESSAGE, end: location.offset + 1 }, location);
    if (read === null) return 'cold';
    if (read.bytes.length === 0 || recordQueueOffset(read.bytes, 0) !== location.offset) return 'gone';
    return location.topic === SystemTopic.LEASED ? readRecord(read.bytes, 0).body : read.bytes;
  }

  /** See `GroupSubscription.isSetAside`. */
  isSetAside(records: Buffer, at: number): boolean {
    if (this.setAside === null) return false;
    const { subscription } = this.round.inputs;
    const workBefore = subscription.work;
    const isSetAside = subscription.isSetAside(this.identity, records, at);
    this.round.budget.spend((subscription.work - workBefore) / MESSAGE_NS, 0);
    return isSetAside;
  }

  /** A message in the retry topic has passed a filter before. */
  recipientOf({ rules: { filter } }: ReceivePlan, records: Buffer, at: number): Recipient {
    if (this.isSetAside(records, at)) return 'set-aside';
    if (filter === null || this.topicKey !== null) return 'this-receive';
    const { subscription } = this.round.inputs;
    const workBefore = filter.work + (subscription.filter?.work ?? 0);
    const recipient = subscription.recipientOf(filter, records, at);
    this.round.budget.spend((filter.work + (subscription.filter?.work ?? 0) - workBefore) / MESSAGE_NS, 0);
    if (recipient === 'another-member') subscription.leave(filter, this.identity, records, at);
    return recipient;
  }

  /** Whether `recipientOf` is known to name another member. */
  isLeft({ rules }: ReceivePlan, offset: number): boolean {
    return this.round.inputs.subscription.isLeft(rules.filter, this.identity, offset);
  }

  /** Deliveries by pulling. Its sender may have set any count. */
  earlierAttempts(records: Buffer, at: number): number {
    return this.holdsRetries ? Math.min(Math.max(0, readRecord(records, at).reconsumeTimes), 1_000_000) : 0;
  }
}

/** The strictest order of the rows that are not set aside. It is exact only above `asked`. */
function orderOfRows(leased: LeasedQueue, asked: number): number {
  const { rows } = leased;
  if (leased.setAside === null || rows.strictestOrder <= asked) return rows.strictestOrder;
  let order = asked;
  for (let slot = rows.start; slot < rows.end; slot += 1)
    if (rows.order(slot) > order && leased.isAwaited(slot)) order = rows.order(slot);
  return order;
}

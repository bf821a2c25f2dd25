import type { Buffer } from 'node:buffer';
import { shapeKeeper } from '@ledgermq/platform/internal';
import { readRecord, recordQueueOffset, retryTopicOf, SystemTopic } from '@ledgermq/protocol';
import { supports } from '../../../machine/cluster-version.ts';
import { machineLimits } from '../../../machine/machine-limits.ts';
import { purgedEnd } from '../../../machine/purge.ts';
import { endOf, isSameSelection, type Selection } from '../../../machine/tables/leases/filter-backlogs.ts';
import { Order } from '../../../machine/tables/leases/lease-rows.ts';
import type { GroupQueue, LeasedQueue } from '../../../machine/tables/leases/leased-queue.ts';
import type { GroupPort, ReadLimits } from '../../../replica/group-port.ts';
import { LeasedMessages } from '../../../replica/retention/leased-messages.ts';
import { hashOf, type KeyCache } from '../../keys/key-cache.ts';
import type { KeyHold } from '../../keys/key-holds.ts';
import type { LapsedLeases } from '../settle/lapsed-leases.ts';
import type { GroupSubscription, Recipient } from '../subscriptions/group-subscription.ts';
import type { Selections } from '../subscriptions/selections.ts';
import { BacklogMover, type PlannedMove } from './backlog-mover.ts';
import { PlannedQueue, type ReceivePlan } from './receive-plan.ts';
import type { ReceiveReader, Records } from './receive-reader.ts';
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

/** What the queues of one round share. */
export interface Round {
  readonly replica: GroupPort;
  readonly reader: ReceiveReader;
  readonly keys: KeyCache;
  readonly lapsed: LapsedLeases;
  readonly subscription: GroupSubscription;
  /** The topic that the takes have asked for. */
  readonly topic: string;
  /** The strictest `Order` that the topic, the group or a live member asks for. */
  readonly order: number;
  /** Null unless the group consumes in order, and has messages left from before keys moved. */
  readonly hold: KeyHold | null;
  /** Whether the cluster version allows cursors, runs and excused attempts. */
  readonly hasKeyCursors: boolean;
  /** By the group clock, ms. */
  readonly now: number;
  /** Rows and cursors that the table still accepts from this group. */
  readonly room: number;
  /** The limit from which `room` follows, as a clause. */
  readonly roomLimit: string;
  /** A limit that has held back messages, as a clause. */
  limit: string | null;
  /** Whether `WAITING_ROWS_MAX` has held back messages. That passes by itself, so no take is refused. */
  crowded: boolean;
  /** Whether that limit has cost a message that was set aside, which it can only below cluster version 7. */
  skipped: boolean;
  /** Set-aside messages that have to leave their cursors; see `passOverCommands`. */
  readonly passedOver: PlannedQueue[];
  /** At most one for each queue. They are proposed after the takes. */
  readonly moves: PlannedMove[];
  /** Whether some messages have to be read from disk first. */
  cold: boolean;
  /** Whether the round has read enough for one event-loop iteration. */
  readonly spent: boolean;
  spend(messages: number, bytes: number): void;
  /** A row or cursor is added. */
  useRoom(bytes: number): void;
  /** A message may be available at this time. */
  lookAgainAt(time: number): void;
  /** The message has had its last attempt. */
  exhausted(groupQueue: GroupQueue, offset: number, lease: number): void;
  /** The message has a row, but has succeeded, or was never attempted and is no longer wanted. */
  unwanted(groupQueue: GroupQueue, offset: number, lease: number): void;
}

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
    const leased = round.replica.tables.leases.of(group, topic, queueId);
    const bounds = round.replica.queues.bounds(topic, queueId);
    this.round = round;
    this.groupQueue = groupQueue;
    this.identity = identity;
    this.leased = leased;
    this.minOffset = bounds?.minOffset ?? 0;
    this.maxOffset = bounds?.maxOffset ?? 0;
    this.holdsRetries = topic === retryTopicOf(group);
    this.topicKey = topic === round.topic ? null : hashOf(round.topic);
    const { wanted } = round.subscription;
    this.setAside = wanted === null || this.holdsRetries ? null : new SetAside(this, wanted);
    this.selections = this.holdsRetries ? null : round.subscription.setAside.selections;
    if (
      this.selections !== null &&
      leased !== undefined &&
      (wanted !== null || leased.backlogs.all.length > 0)
    ) {
      this.mover = new BacklogMover(this, leased, this.selections, round.subscription.progressIn(identity));
      leased.awaitedFrom = this.selections.awaitedFrom;
      round.subscription.noteBacklogs(identity, leased.backlogs.all);
    }
    // Below version 4 a row cannot say that it has only inherited its order, which would then never end.
    const inFlight =
      round.hasKeyCursors && !this.holdsRetries ? leased && orderOfRows(leased, round.order) : undefined;
    this.order = this.topicKey === null ? Math.max(round.order, inFlight ?? Order.NONE) : Order.NONE;
    this.#size = leased?.size ?? 0;
  }

  /** See `WAITING_ROWS_MAX`. */
  get isCrowded(): boolean {
    const isScarce = this.setAside !== null && this.selections === null && this.round.room < RESERVE.room;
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
    this.round.spend((selections.work - workBefore) / MESSAGE_NS, 0);
    return isIn;
  }

  /** Adds a new message to a backlog if it is set aside. Returns whether it does. */
  keepsInBacklog(part: PlannedQueue, records: Buffer, at: number): boolean {
    const { selections, round } = this;
    if (selections === null || !this.isSetAside(records, at)) return false;
    const workBefore = selections.work;
    const selection = selections.of(records, at) as Selection;
    const offset = recordQueueOffset(records, at);
    round.spend((selections.work - workBefore) / MESSAGE_NS, 0);
    part.kept.add(selection, part.kept.endOf(selection) ?? this.#beginKeeping(selection, offset), offset);
    return true;
  }

  /** Returns where the range of a take's first such message begins: at the end of its backlog, if no message between them was delivered. */
  #beginKeeping(selection: Selection, offset: number): number {
    const progress = this.round.subscription.progressIn(this.identity);
    const known = this.leased?.backlogs.all.findLast((one) => isSameSelection(one, selection));
    const end = known === undefined ? -1 : endOf(known);
    progress.keptSince = Math.min(progress.keptSince, offset);
    // The command repeats the expressions, or has their digest.
    this.round.spend(0, selection.filter.length + selection.served.join().length);
    if (known === undefined) this.useRoom(0);
    return end >= progress.keptSince ? end : offset;
  }

  /** Only for a queue with rows. */
  get messages(): LeasedMessages {
    return (this.#messages ??= new LeasedMessages(this.round.replica, this.leased as LeasedQueue));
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
    const { subscription, replica } = this.round;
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
    const { hold } = this.round;
    return hold === null || this.topicKey !== null ? Infinity : hold.endFor(this.groupQueue.queueId, key);
  }

  /** How far new messages may be dealt out from an offset. */
  endFrom(offset: number): number {
    const { hold } = this.round;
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
    return purgedEnd(this.round.replica.tables, this.groupQueue.topic, this.groupQueue.queueId);
  }

  /** How many rows and cursors may be added. If none, the round notes the reason. */
  room(): number {
    const { round } = this;
    const { group, topic, queueId } = this.groupQueue;
    const ofQueue = machineLimits.queueLeasesMax - this.#size;
    if (round.room <= 0) round.limit = round.roomLimit;
    else if (ofQueue <= 0)
      round.limit = `group [${group}] has ${this.#size} unacknowledged messages in queue ${queueId} of [${topic}] (queueLeasesMax)`;
    return Math.min(round.room, ofQueue);
  }

  useRoom(bytes: number): void {
    this.#size += 1;
    this.round.useRoom(bytes);
  }

  /** What a take changes in this queue. `from` is the next offset to look at. */
  newPart({ rules }: ReceivePlan, from: number): PlannedQueue {
    const { replica, hasKeyCursors, order } = this.round;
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
    const read = round.reader.read(topic, queueId, offset, limits);
    const filterWork = ((limits.filter?.work ?? 0) - workBefore) / MESSAGE_NS;
    if (read === null) round.cold = true;
    else round.spend(1 + filterWork + (read.nextOffset - offset) / SCANNED_PER_MESSAGE, read.bytes.length);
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
    const { subscription } = this.round;
    const workBefore = subscription.work;
    const isSetAside = subscription.isSetAside(this.identity, records, at);
    this.round.spend((subscription.work - workBefore) / MESSAGE_NS, 0);
    return isSetAside;
  }

  /** A message in the retry topic has passed a filter before. */
  recipientOf({ rules: { filter } }: ReceivePlan, records: Buffer, at: number): Recipient {
    if (this.isSetAside(records, at)) return 'set-aside';
    if (filter === null || this.topicKey !== null) return 'this-receive';
    const { subscription } = this.round;
    const workBefore = filter.work + (subscription.filter?.work ?? 0);
    const recipient = subscription.recipientOf(filter, records, at);
    this.round.spend((filter.work + (subscription.filter?.work ?? 0) - workBefore) / MESSAGE_NS, 0);
    if (recipient === 'another-member') subscription.leave(filter, this.identity, records, at);
    return recipient;
  }

  /** Whether `recipientOf` is known to name another member. */
  isLeft({ rules }: ReceivePlan, offset: number): boolean {
    return this.round.subscription.isLeft(rules.filter, this.identity, offset);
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

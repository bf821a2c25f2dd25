import { Buffer } from 'node:buffer';
import { crc32 } from 'node:zlib';
import { shapeKeeper } from '@ledgermq/platform/internal';
import {
  findProperty,
  locateRecord,
  MessageProperty,
  readRecord,
  recordQueueOffset,
  recordTotalSize,
  retryTopicOf,
  SystemTopic,
} from '@ledgermq/protocol';
import type { LeaseRows } from '../../machine/leases/lease-rows.ts';
import type { GroupQueue, LeasedQueue } from '../../machine/leases/leased-queue.ts';
import { machineLimits } from '../../machine/machine-limits.ts';
import type { GroupPort, ReadLimits } from '../../replica/group-port.ts';
import { LeasedMessages, type RecordPlace } from '../../replica/storage/leased-messages.ts';
import type { LeaseOrder } from './lease-requests.ts';
import type { LineReader } from './line-reader.ts';
import type { PlannedQueue, TakePlan } from './take-plan.ts';

/** Unacknowledged messages of a queue up to which takes look for other keys. Each round goes through all of them. */
export const KEYED_LEASES_MAX = 10_000;
/** Messages that are read at least when the last ones were all passed over. */
const LOOKAHEAD = 64;
/** Dealing out a message takes about as long as this work of a filter, or as scanning this many entries of the index. */
const MESSAGE_NS = 1_000;
const SCANNED_PER_MESSAGE = 8;
const SHARDING_KEY: Buffer = Buffer.from(MessageProperty.SHARDING_KEY);
const RETRY_TOPIC: Buffer = Buffer.from(MessageProperty.RETRY_TOPIC);
const ONE_MESSAGE: ReadLimits = { countMax: 1, bytesMax: 0, filter: null };

/** What the offers of one round share. */
export interface Round {
  readonly replica: GroupPort;
  readonly reader: LineReader;
  /** The topic that the takes have asked for. */
  readonly topic: string;
  /** By the group clock, ms. */
  readonly now: number;
  /** The earliest time at which an invisible message becomes visible. */
  nextVisibleAt: number;
  /** Messages that the table still accepts from this group. */
  room: number;
  /** The limit from which `room` follows, as a clause. */
  readonly roomLimit: string;
  /** A limit that has held back messages, as a clause. */
  limit: string | null;
  /** Whether `KEYED_LEASES_MAX` has held back messages. That is usual in a backlog with few keys, so no take is refused. */
  keysBlock: boolean;
  /** Whether some messages have to be read from disk first. */
  cold: boolean;
  /** Whether the round has read enough for one event-loop iteration. */
  readonly spent: boolean;
  spend(messages: number, bytes: number): void;
  /** The message has had its last attempt. */
  exhausted(place: GroupQueue, offset: number, lease: number): void;
}

const keepShape = shapeKeeper();

/**
 * Deals out the messages of one queue to the takes of one round: first those that are visible again, then new ones. It starts from
 * the applied state and remembers what it has dealt out.
 */
export class QueueOffer {
  readonly place: GroupQueue;
  readonly #round: Round;
  readonly #leased: LeasedQueue | undefined;
  readonly #rows: LeaseRows | undefined;
  readonly #visibleFrom: number;
  readonly #incarnation: number;
  readonly #minOffset: number;
  readonly #maxOffset: number;
  /** In the group's retry topic, the key of the messages that the takes want; otherwise null. */
  readonly #wantedKey: number | null;
  readonly #countsRetries: boolean;
  /** The keys of all unacknowledged messages before `#slot`, and of those dealt out or passed over. */
  readonly #busyKeys = new Set<number>();
  #messages: LeasedMessages | null = null;
  #slot: number;
  #next: number;
  #count: number;
  #closed = false;

  /** @param onlyOld whether to deal out no new messages */
  constructor(round: Round, place: GroupQueue, onlyOld: boolean) {
    keepShape(this);
    const { tables, offsets, queues, topics } = round.replica;
    const { group, topic, queueId } = place;
    const leased = tables.leases.of(group, topic, queueId);
    const bounds = queues.bounds(topic, queueId);
    this.place = place;
    this.#round = round;
    this.#leased = leased;
    this.#rows = leased?.rows;
    this.#visibleFrom = leased?.rows.visibleFrom(round.now) ?? Infinity;
    this.#incarnation = topics.incarnationOf(topic) ?? 0;
    this.#minOffset = bounds?.minOffset ?? 0;
    this.#maxOffset = onlyOld ? 0 : (bounds?.maxOffset ?? 0);
    this.#wantedKey = topic === round.topic ? null : hashOf(round.topic);
    this.#countsRetries = topic === retryTopicOf(group);
    this.#slot = leased?.rows.start ?? 0;
    this.#next = leased?.next ?? offsets.get(group, topic, queueId) ?? 0;
    this.#count = leased?.count ?? 0;
  }

  get retry(): boolean {
    return this.#wantedKey !== null;
  }

  /** Whether the queue has nothing more for this round. */
  get closed(): boolean {
    return this.#closed;
  }

  /** Whether `deal` may find a message. */
  mayHaveMessages(order: LeaseOrder): boolean {
    if (order === 'queue' && !this.retry && this.#hasInvisible()) return false;
    this.#noteVisibleAt(this.#visibleFrom);
    return this.#visibleFrom <= this.#round.now || this.#next < this.#maxOffset;
  }

  deal(plan: TakePlan): void {
    const order = this.retry ? 'none' : plan.rules.order;
    this.#closed ||= !this.mayHaveMessages(order);
    if (this.#closed) return;
    const part = this.#newPart(this.#next);
    if (this.#dealOld(plan, part, order)) this.#dealNew(plan, part, order);
    this.#closed ||= order === 'queue' && part.messages.length > 0;
    if (part.offsets.length > 0 || part.to > part.from) plan.queues.push(part);
  }

  /** Adds the messages that are held by the plan's lease. Returns false if one of them cannot be read here yet. */
  dealAgain(plan: TakePlan): boolean {
    const rows = this.#rows;
    if (rows === undefined) return true;
    const part = this.#newPart(0);
    for (let slot = rows.start; slot < rows.end; slot += 1) {
      if (!rows.isHeld(slot) || rows.lease(slot) !== plan.rules.lease) continue;
      const record = this.#readOne(rows.offset(slot));
      if (record === 'cold' || (record === 'gone' && this.#isElsewhere(slot))) return false;
      if (record !== 'gone') plan.add(part, rows.offset(slot), rows.attempts(slot), record);
    }
    if (part.offsets.length > 0) plan.queues.push(part);
    return true;
  }

  #newPart(from: number): PlannedQueue {
    const { topic, queueId } = this.place;
    const identity = { topic, topicIncarnation: this.#incarnation, queueId, retry: this.retry };
    return { ...identity, from, to: from, offsets: [], attempts: [], keys: [], messages: [], passedOver: [] };
  }

  /** Returns whether it has been through all rows, so that new messages may follow. */
  #dealOld(plan: TakePlan, part: PlannedQueue, order: LeaseOrder): boolean {
    const round = this.#round;
    const rows = this.#rows;
    if (rows === undefined || (order === 'none' && this.#visibleFrom > round.now)) return true;
    for (; this.#slot < rows.end; this.#slot += 1) {
      if (plan.full || round.spent) return false;
      const slot = this.#slot;
      if (!rows.isUsed(slot)) continue;
      const key = rows.key(slot);
      if (rows.visibleAt(slot) > round.now) this.#noteVisibleAt(rows.visibleAt(slot));
      else if (this.#mayDeal(key, order) && !this.#dealRow(plan, part, rows, slot, order)) return false;
      if (key !== 0) this.#busyKeys.add(key);
    }
    return true;
  }

  /** Returns false if the take must stop at this message. */
  #dealRow(plan: TakePlan, part: PlannedQueue, rows: LeaseRows, slot: number, order: LeaseOrder): boolean {
    const offset = rows.offset(slot);
    const attempts = rows.attempts(slot);
    if (attempts >= plan.rules.attemptsMax && this.#placeOf(offset) !== null) {
      this.#round.exhausted(this.place, offset, rows.lease(slot));
      this.#closed = order === 'queue';
      return !this.#closed;
    }
    const record = this.#readOne(offset);
    if (record === 'gone') {
      // `lostLeases` removes its row, or the next master has the message.
      this.#closed ||= order === 'queue' && this.#isElsewhere(slot);
      return !this.#closed;
    }
    if (record === 'cold') return false;
    if (!plan.add(part, offset, (attempts || this.#earlierAttempts(record)) + 1, record)) return false;
    if (order === 'key' || this.retry) part.keys.push(0);
    return true;
  }

  #dealNew(plan: TakePlan, part: PlannedQueue, order: LeaseOrder): void {
    const round = this.#round;
    const { topic, queueId } = this.place;
    const { countMax, bytesMax } = plan.rules;
    // A message in the retry topic has passed the filter before.
    const filter = this.retry ? null : plan.rules.filter;
    const keyName = this.retry ? RETRY_TOPIC : order === 'key' ? SHARDING_KEY : null;
    let atLeast = 1;
    while (!plan.full && !round.spent) {
      const room = this.#next < this.#maxOffset ? this.#room(keyName !== null) : 0;
      const limits = { countMax: Math.min(room, Math.max(atLeast, countMax - plan.count)), bytesMax, filter };
      const read =
        room > 0 ? this.#read(topic, queueId, Math.max(this.#next, this.#minOffset), limits) : null;
      if (read === null) {
        this.#closed = true;
        return;
      }
      const stoppedAt = this.#dealRecords(plan, part, read.bytes, keyName, order);
      this.#next = part.to = stoppedAt ?? read.nextOffset;
      atLeast = LOOKAHEAD;
    }
  }

  /** Returns the offset of the first record that did not fit; null if there is none. */
  #dealRecords(
    plan: TakePlan,
    part: PlannedQueue,
    bytes: Buffer,
    keyName: Buffer | null,
    order: LeaseOrder,
  ): number | null {
    for (let at = 0; at < bytes.length; at += recordTotalSize(bytes, at)) {
      const offset = recordQueueOffset(bytes, at);
      const key = keyName === null ? 0 : keyOf(bytes, at, keyName);
      if (!this.#mayDeal(key, order)) plan.passOver(part, offset, bytes, at);
      else if (!plan.add(part, offset, this.#earlierAttempts(bytes, at) + 1, bytes, at)) return offset;
      if (keyName !== null) part.keys.push(key);
      if (key !== 0) this.#busyKeys.add(key);
      this.#count += 1;
      this.#round.room -= 1;
      this.#round.spend(1, 0);
    }
    return null;
  }

  #mayDeal(key: number, order: LeaseOrder): boolean {
    if (key === 0) return true;
    if (this.#wantedKey !== null) return key === this.#wantedKey;
    return order !== 'key' || !this.#busyKeys.has(key);
  }

  /** How many rows may be added. If none, the round notes the reason. */
  #room(keyed: boolean): number {
    const round = this.#round;
    const { group, topic, queueId } = this.place;
    const ofQueue = (keyed ? KEYED_LEASES_MAX : machineLimits.queueLeasesMax) - this.#count;
    if (round.room <= 0) round.limit = round.roomLimit;
    else if (ofQueue <= 0 && keyed) round.keysBlock = true;
    else if (ofQueue <= 0)
      round.limit = `group [${group}] has ${this.#count} unacknowledged messages in queue ${queueId} of [${topic}] (queueLeasesMax)`;
    return Math.min(round.room, ofQueue);
  }

  #read(topic: string, queueId: number, offset: number, limits: ReadLimits): ReturnType<LineReader['read']> {
    const workBefore = limits.filter?.work ?? 0;
    const read = this.#round.reader.read(topic, queueId, offset, limits);
    const filterWork = ((limits.filter?.work ?? 0) - workBefore) / MESSAGE_NS;
    if (read === null) this.#round.cold = true;
    else
      this.#round.spend(1 + filterWork + (read.nextOffset - offset) / SCANNED_PER_MESSAGE, read.bytes.length);
    return read;
  }

  #readOne(offset: number): Buffer | 'cold' | 'gone' {
    const place = this.#placeOf(offset);
    if (place === null) return 'gone';
    const read = this.#read(place.topic, place.queueId, place.offset, ONE_MESSAGE);
    if (read === null) {
      this.#closed = true;
      return 'cold';
    }
    if (read.bytes.length === 0 || recordQueueOffset(read.bytes, 0) !== place.offset) return 'gone';
    return place.topic === SystemTopic.LEASED ? readRecord(read.bytes, 0).body : read.bytes;
  }

  /** Only for a message that has a row. */
  #placeOf(offset: number): RecordPlace | null {
    return this.#leasedMessages().placeOf(offset);
  }

  /** Whether this master lacks the message, and another member may have it. */
  #isElsewhere(slot: number): boolean {
    return this.#leasedMessages().isMissing(slot) && !this.#round.replica.timers.leasesLost;
  }

  #leasedMessages(): LeasedMessages {
    return (this.#messages ??= new LeasedMessages(this.#round.replica, this.#leased as LeasedQueue));
  }

  /** Deliveries by pulling. Its sender may have set any count. */
  #earlierAttempts(records: Buffer, at = 0): number {
    return this.#countsRetries ? Math.min(Math.max(0, readRecord(records, at).reconsumeTimes), 1_000_000) : 0;
  }

  #hasInvisible(): boolean {
    const rows = this.#rows;
    for (let slot = rows?.start ?? 0; rows !== undefined && slot < rows.end; slot += 1) {
      if (!rows.isUsed(slot) || rows.visibleAt(slot) <= this.#round.now) continue;
      this.#noteVisibleAt(rows.visibleAt(slot));
      return true;
    }
    return false;
  }

  #noteVisibleAt(time: number): void {
    if (time > this.#round.now && time < this.#round.nextVisibleAt) this.#round.nextVisibleAt = time;
  }
}

/** Two keys with the same hash wait for each other, which keeps the order of both. */
function hashOf(key: Buffer | string): number {
  return crc32(key) || 1;
}

function keyOf(records: Buffer, at: number, name: Buffer): number {
  const { propertiesAt, propertiesBytes } = locateRecord(records, at);
  const found = findProperty(records, propertiesAt, propertiesBytes, name);
  return found === null ? 0 : hashOf(records.subarray(found.at, found.at + found.bytes));
}

import { isRetryTopic, SystemTopic } from '@ledgermq/protocol';
import type { DeletedOffsets } from '../../machine/deleted-letters.ts';
import type { LeasedQueue } from '../../machine/leases/leased-queue.ts';
import type { Tables } from '../../machine/tables.ts';
import type { QueueEntry, QueueReader } from '../read-ports.ts';

export interface LeasedMessagesPorts {
  readonly tables: Pick<Tables, 'topics' | 'deletedLetters' | 'leases'>;
  readonly queues: Pick<QueueReader, 'bounds' | 'entries'>;
  completeFrom(): number;
}

/** A record in a queue. In `SystemTopic.LEASED`, the record of the message is its body. */
export interface RecordPlace {
  readonly topic: string;
  readonly queueId: number;
  readonly offset: number;
}

export interface KeptMessage extends QueueEntry {
  /** In its own queue. */
  readonly offset: number;
}

/** Finds the unacknowledged messages of one queue, or their copies, in the log of this replica. Valid for one event-loop iteration. */
export class LeasedMessages {
  /** Later messages are in their own queue, unless `hasDeleted`. */
  readonly minOffset: number;
  readonly #queues: LeasedMessagesPorts['queues'];
  readonly #queue: LeasedQueue;
  readonly #minCopy: number;
  readonly #expiredBefore: number;
  /** Whether all messages of the topic that this replica cannot read have expired. */
  readonly #deletedExpired: boolean;
  readonly #deleted: DeletedOffsets | undefined;

  constructor(ports: LeasedMessagesPorts, queue: LeasedQueue) {
    const { tables, queues } = ports;
    const { topic, queueId, copies } = queue;
    const ofTopic = tables.topics.topic(topic)?.queues;
    const number = ofTopic?.get(queueId)?.number;
    this.#expiredBefore = ofTopic?.expiredBefore ?? 0;
    this.#deletedExpired = this.#expiredBefore > 0 && this.#expiredBefore >= ports.completeFrom();
    this.#queues = queues;
    this.#queue = queue;
    this.minOffset = queues.bounds(topic, queueId)?.minOffset ?? 0;
    this.#minCopy = copies === null ? 0 : (queues.bounds(SystemTopic.LEASED, 0)?.minOffset ?? 0);
    this.#deleted = number === undefined ? undefined : tables.deletedLetters.of(number);
  }

  /** Whether an operator has deleted dead letters in this queue. */
  get hasDeleted(): boolean {
    return this.#deleted !== undefined;
  }

  /** Null if the message has expired or was deleted. */
  placeOf(offset: number): RecordPlace | null {
    const { topic, queueId, copies } = this.#queue;
    const copy = copies?.get(offset);
    if (this.#deleted?.has(offset) === true) return null;
    if (copy === undefined) return offset >= this.minOffset ? { topic, queueId, offset } : null;
    return copy >= this.#minCopy ? { topic: SystemTopic.LEASED, queueId: 0, offset: copy } : null;
  }

  entryOf(offset: number): QueueEntry | undefined {
    const place = this.placeOf(offset);
    return place === null ? undefined : this.#queues.entries(place.topic, place.queueId, place.offset, 1)[0];
  }

  /** The messages that retention must keep, among `count` slots from this offset on, and where to continue; null at the end. */
  list(from: number, count: number): { readonly kept: KeptMessage[]; readonly next: number | null } {
    const { rows } = this.#queue;
    const kept: KeptMessage[] = [];
    const start = rows.seek(from);
    const end = Math.min(rows.end, start + count);
    for (let slot = start; slot < end; slot += 1) {
      const offset = rows.offset(slot);
      const entry = this.#isKept(slot) ? this.entryOf(offset) : undefined;
      if (entry !== undefined) kept.push({ ...entry, offset });
    }
    return { kept, next: end < rows.end ? rows.offset(end) : null };
  }

  /** The first of the kept messages without a copy. */
  firstOriginal(): KeptMessage | null {
    const { rows, copies } = this.#queue;
    for (let slot = rows.seek(this.minOffset); slot < rows.end; slot += 1) {
      const offset = rows.offset(slot);
      const entry = this.#isKept(slot) && copies?.has(offset) !== true ? this.entryOf(offset) : undefined;
      if (entry !== undefined) return { ...entry, offset };
    }
    return null;
  }

  /** The log address of the first copy; Infinity if there is none. */
  firstCopy(): number {
    let first = Infinity;
    for (const copy of this.#queue.copies?.values() ?? [])
      if (copy < first && copy >= this.#minCopy) first = copy;
    return first === Infinity
      ? first
      : (this.#queues.entries(SystemTopic.LEASED, 0, first, 1)[0]?.address ?? Infinity);
  }

  /** Whether the message in this slot should be kept, and precedes what this replica can read. Another member may have it. */
  isMissing(slot: number): boolean {
    const offset = this.#queue.rows.offset(slot);
    if (!this.#isKept(slot) || this.#deleted?.has(offset) === true) return false;
    return this.placeOf(offset) === null && !this.#hasExpired(offset);
  }

  /** Whether `isMissing` holds for any slot. */
  lacksSome(): boolean {
    const { rows, copies } = this.#queue;
    for (const copy of copies?.values() ?? []) if (copy < this.#minCopy) return true;
    for (let slot = rows.start, end = rows.seek(this.minOffset); slot < end; slot += 1) {
      const offset = rows.offset(slot);
      // If this one has only expired, no later one is missing.
      if (this.#isKept(slot) && copies?.has(offset) !== true && this.#deleted?.has(offset) !== true)
        return !this.#hasExpired(offset);
    }
    return false;
  }

  /** False also if this replica cannot tell. */
  #hasExpired(offset: number): boolean {
    const { topic, queueId, copies } = this.#queue;
    if (this.#expiredBefore === 0 || copies?.has(offset) === true) return false;
    const [entry] = this.#queues.entries(topic, queueId, offset, 1);
    return entry === undefined ? this.#deletedExpired : entry.address < this.#expiredBefore;
  }

  /** Takes pass over what a retry topic has for other topics, which the group may never take. */
  #isKept(slot: number): boolean {
    const { rows, topic } = this.#queue;
    return rows.isUsed(slot) && (rows.lease(slot) !== 0 || !isRetryTopic(topic));
  }
}

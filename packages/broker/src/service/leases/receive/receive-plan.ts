import type { Buffer } from 'node:buffer';
import { recordTotalSize } from '@ledgermq/protocol';
import { abbreviated } from '../../../machine/tables/leases/backlog-digests.ts';
import type { FilterBacklog } from '../../../machine/tables/leases/filter-backlogs.ts';
import { CursorKind, cursorIdOf, type CursorName } from '../../../machine/tables/leases/key-cursors.ts';
import type { TakenQueue } from '../../../machine/tables/leases/taken-queue.ts';
import type { MessageFilter } from '../../../replica/group-port.ts';
import type { LeasedMessage, LeaseOrder } from '../lease-requests.ts';
import type { Allowance } from '../limits/delivery-limits.ts';
import { KeptMessages } from '../subscriptions/backlog-progress.ts';
import type { AttemptPolicy } from '../verdict.ts';

/** The limits and the filter of one receive, and the id that its lease will have. */
export interface PlanRules extends AttemptPolicy {
  readonly lease: number;
  readonly countMax: number;
  readonly bytesMax: number;
  readonly order: LeaseOrder;
  readonly runMax: number;
  readonly filter: MessageFilter | null;
}

/** A planned move of a cursor from `from` to `to`, with the messages that it delivers on the way. */
export interface ResumedKey extends CursorName {
  readonly from: number;
  to: number;
  readonly offsets: number[];
  readonly sizes: number[];
}

interface PartRules extends Pick<
  TakenQueue,
  'topic' | 'topicIncarnation' | 'queueId' | 'from' | 'backlogRevision' | 'origin'
> {
  /** The backlogs that the queue has now. */
  readonly backlogs: readonly FilterBacklog[];
  readonly retry: boolean;
  /** The `Order` that the group asks for, which the rows store. */
  readonly askedOrder: number;
  readonly isOrdered: boolean;
  readonly countMax: number;
  /** The longest run of one key; Infinity unless the order is by key. */
  readonly runMax: number;
}

/** What a receive changes in one queue, and the messages that it gets if the table accepts that. */
export class PlannedQueue {
  readonly topic: string;
  readonly topicIncarnation: number;
  readonly queueId: number;
  readonly retry: boolean;
  readonly isOrdered: boolean;
  readonly countMax: number;
  readonly runMax: number;
  to: number;
  hasRuns = false;
  /** Messages that retention has deleted while they waited at the resumed cursors. */
  lost = 0;
  /** The offset of the first new message, if the receive skips it because it has expired; otherwise null. */
  expiredFrom: number | null = null;
  readonly offsets: number[] = [];
  readonly resumed: ResumedKey[] = [];
  /** The ids of the cursors that end with this receive. */
  readonly finishedKeys: Set<number> = new Set();
  /** The messages for the receive. The messages of one key are in the order of their offsets. */
  readonly messages: PlannedMessage[] = [];
  #kept: KeptMessages | null = null;
  readonly #backlogs: readonly FilterBacklog[];
  readonly #backlogRevision: number;
  readonly #from: number;
  readonly #askedOrder: number;
  readonly #origin: number;
  readonly #attempts: number[] = [];
  readonly #keys: number[] = [];
  readonly #sizes: number[] = [];
  readonly #deferred = new Map<number, CursorName & { first: number; last: number; count: number }>();
  /** The length of each key's run so far; `runMax` if no further message may follow. */
  readonly #runs = new Map<number, number>();

  constructor(rules: PartRules) {
    this.topic = rules.topic;
    this.topicIncarnation = rules.topicIncarnation;
    this.queueId = rules.queueId;
    this.retry = rules.retry;
    this.isOrdered = rules.isOrdered;
    this.countMax = rules.countMax;
    this.runMax = rules.runMax;
    this.#from = this.to = rules.from;
    this.#askedOrder = rules.askedOrder;
    this.#origin = rules.origin;
    this.#backlogs = rules.backlogs;
    this.#backlogRevision = rules.backlogRevision;
  }

  /** The new messages that go to backlogs. */
  get kept(): KeptMessages {
    return (this.#kept ??= new KeptMessages());
  }

  get isEmpty(): boolean {
    return this.offsets.length + this.resumed.length === 0 && this.to === this.#from;
  }

  runLength(key: number): number {
    return this.#runs.get(key) ?? 0;
  }

  /** Whether the receive has messages of this key, and may have another. */
  mayContinue(key: number): boolean {
    return (this.#runs.get(key) ?? Infinity) < this.runMax;
  }

  endRun(key: number): void {
    if (this.#runs.has(key)) this.#runs.set(key, this.runMax);
  }

  addMessage(message: PlannedMessage): void {
    const { key } = message;
    this.messages.push(message);
    if (key === 0 || this.runMax === Infinity) return;
    const length = this.runLength(key);
    this.hasRuns ||= length > 0;
    this.#runs.set(key, length + 1);
  }

  addRow(offset: number, key: number, attempt: number, size: number): void {
    this.offsets.push(offset);
    this.#keys.push(key);
    this.#attempts.push(attempt);
    this.#sizes.push(size);
  }

  /** Gives a message a row in which it waits for a later receive. */
  passOver(offset: number, key: number): void {
    this.addRow(offset, key, 0, 0);
  }

  /** Adds a message to the cursor of its key or tag. */
  defer(name: CursorName, offset: number): void {
    const id = cursorIdOf(name);
    const known = this.#deferred.get(id);
    if (known === undefined) this.#deferred.set(id, { ...name, first: offset, last: offset, count: 1 });
    else {
      known.last = offset;
      known.count += 1;
    }
  }

  /** For each message, the distance back to its predecessor in a run, or 0 if it has none. */
  follows(): number[] {
    const latest = new Map<number, number>();
    return this.messages.map(({ key }, at) => {
      const before = latest.get(key) ?? at;
      if (key !== 0 && this.hasRuns) latest.set(key, at);
      return at - before;
    });
  }

  /** This queue's part of a `takeLeases` command. */
  toCommand(): TakenQueue {
    const { topic, topicIncarnation, queueId, to, offsets, resumed } = this;
    const keys = this.#keys.some((key) => key !== 0) ? this.#keys : [];
    const deferred = [...this.#deferred.values()];
    return {
      topic,
      topicIncarnation,
      queueId,
      from: this.#from,
      to,
      offsets,
      attempts: this.#attempts,
      keys,
      resumed,
      deferred,
      kept: this.#kept?.toBacklogs().map((one) => abbreviated(one, this.#backlogs)) ?? [],
      backlogRevision: this.#backlogRevision,
      sizes: this.#sizes,
      order: this.#askedOrder,
      runs: this.hasRuns,
      origin: this.#origin,
    };
  }
}

class PlannedMessage implements LeasedMessage {
  readonly retry: boolean;
  readonly queueId: number;
  readonly offset: number;
  /** The hash of the sharding key; see `LeaseRows.key`. */
  readonly key: number;
  readonly lease: number;
  readonly attempt: number;
  readonly records: Buffer;
  readonly at: number;
  readonly size: number;

  constructor(
    queue: PlannedQueue,
    offset: number,
    key: number,
    lease: number,
    attempt: number,
    records: Buffer,
    at: number,
  ) {
    this.retry = queue.retry;
    this.queueId = queue.queueId;
    this.offset = offset;
    this.key = key;
    this.lease = lease;
    this.attempt = attempt;
    this.records = records;
    this.at = at;
    this.size = recordTotalSize(records, at);
  }

  get record(): Buffer {
    return this.records.subarray(this.at, this.at + this.size);
  }
}

/**
 * The messages that the master has chosen for one receive, by queue. A plan is only a proposal: the lease
 * table accepts or rejects each queue's part when it applies the command.
 */
export class ReceivePlan {
  readonly rules: PlanRules;
  readonly queues: PlannedQueue[] = [];
  count = 0;
  bytes = 0;
  /** Whether the plan's only message is a suspect. */
  suspect = false;
  /** The time from the arrival of the receive to its proposal, ms. */
  waitedMs = 0;
  /**
   * The concurrency that the lease table has to check. Null without one, and for a repeated receive, which adds no lease.
   */
  limit: Allowance['limit'] = null;
  #full = false;

  constructor(rules: PlanRules) {
    this.rules = rules;
  }

  get full(): boolean {
    return this.#full || this.count >= this.rules.countMax || this.bytes >= this.rules.bytesMax;
  }

  hasRoomIn(queue: PlannedQueue): boolean {
    return !this.full && queue.messages.length < queue.countMax;
  }

  /** Adds a new message, or one that has a row. Returns false if it does not fit. The first message always fits. */
  add(
    queue: PlannedQueue,
    offset: number,
    key: number,
    attempt: number,
    records: Buffer,
    at: number,
  ): boolean {
    const message = new PlannedMessage(queue, offset, key, this.rules.lease, attempt, records, at);
    if (!this.#fit(queue, message)) return false;
    queue.addRow(offset, key, attempt, message.size);
    return true;
  }

  /** Adds a message that waits at a cursor. Returns false if it does not fit. */
  addResumed(queue: PlannedQueue, resumed: ResumedKey, offset: number, records: Buffer, at: number): boolean {
    const key = resumed.kind === CursorKind.KEY ? resumed.key : 0;
    const message = new PlannedMessage(queue, offset, key, this.rules.lease, 1, records, at);
    if (!this.#fit(queue, message)) return false;
    resumed.offsets.push(offset);
    resumed.sizes.push(message.size);
    return true;
  }

  #fit(queue: PlannedQueue, message: PlannedMessage): boolean {
    this.#full = this.full || (this.count > 0 && this.bytes + message.size > this.rules.bytesMax);
    if (this.#full) return false;
    this.count += 1;
    this.bytes += message.size;
    queue.addMessage(message);
    return true;
  }
}

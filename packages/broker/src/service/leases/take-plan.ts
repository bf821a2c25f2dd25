import type { Buffer } from 'node:buffer';
import { recordTotalSize } from '@ledgermq/protocol';
import type { TakenQueue } from '../../machine/leases/lease-table.ts';
import type { MessageFilter } from '../../replica/group-port.ts';
import type { LeasedMessage, LeaseOrder } from './lease-requests.ts';

export interface PlanRules {
  readonly lease: number;
  readonly countMax: number;
  readonly bytesMax: number;
  readonly attemptsMax: number;
  readonly order: LeaseOrder;
  readonly filter: MessageFilter | null;
}

/** What a take changes in one queue, and the messages that it gets if the table accepts that. */
export interface PlannedQueue extends TakenQueue {
  to: number;
  readonly offsets: number[];
  readonly attempts: number[];
  readonly keys: number[];
  readonly retry: boolean;
  readonly messages: LeasedMessage[];
  /** Those that get a row and wait for their key. */
  readonly passedOver: LeasedMessage[];
}

class PlannedMessage implements LeasedMessage {
  readonly retry: boolean;
  readonly queueId: number;
  readonly offset: number;
  readonly lease: number;
  readonly attempt: number;
  readonly records: Buffer;
  readonly at: number;
  readonly size: number;

  constructor(
    queue: PlannedQueue,
    offset: number,
    lease: number,
    attempt: number,
    records: Buffer,
    at: number,
  ) {
    this.retry = queue.retry;
    this.queueId = queue.queueId;
    this.offset = offset;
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

/** The messages that the master has chosen for one take. */
export class TakePlan {
  readonly rules: PlanRules;
  readonly queues: PlannedQueue[] = [];
  count = 0;
  bytes = 0;
  #full = false;

  constructor(rules: PlanRules) {
    this.rules = rules;
  }

  get full(): boolean {
    return this.#full || this.count >= this.rules.countMax || this.bytes >= this.rules.bytesMax;
  }

  /** Returns false if the message does not fit. The first one always does. */
  add(queue: PlannedQueue, offset: number, attempt: number, records: Buffer, at = 0): boolean {
    const message = new PlannedMessage(queue, offset, this.rules.lease, attempt, records, at);
    this.#full = this.full || (this.count > 0 && this.bytes + message.size > this.rules.bytesMax);
    if (this.#full) return false;
    this.count += 1;
    this.bytes += message.size;
    queue.offsets.push(offset);
    queue.attempts.push(attempt);
    queue.messages.push(message);
    return true;
  }

  /** The message waits for a later take. In a retry topic it is one of another topic, which retention does not keep. */
  passOver(queue: PlannedQueue, offset: number, records: Buffer, at: number): void {
    queue.offsets.push(offset);
    queue.attempts.push(0);
    if (!queue.retry) queue.passedOver.push(new PlannedMessage(queue, offset, 0, 0, records, at));
  }
}

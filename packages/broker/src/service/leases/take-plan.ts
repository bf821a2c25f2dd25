import type { Buffer } from 'node:buffer';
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
  add(queue: PlannedQueue, offset: number, attempt: number, record: Buffer): boolean {
    this.#full = this.full || (this.count > 0 && this.bytes + record.length > this.rules.bytesMax);
    if (this.#full) return false;
    this.count += 1;
    this.bytes += record.length;
    queue.offsets.push(offset);
    queue.attempts.push(attempt);
    const { retry, queueId } = queue;
    queue.messages.push({ retry, queueId, offset, lease: this.rules.lease, attempt, record });
    return true;
  }
}

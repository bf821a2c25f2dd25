import type { MessageQueue } from '@ledgermq/protocol';
import type { MessageExt } from '../message/message-ext.ts';
import type { ProcessQueue } from './process-queue.ts';

/** Where the messages of a listener call come from. */
export interface CallSource {
  readonly queue: MessageQueue;
  /** Aborted when this member no longer owns the queue or the lease. */
  readonly signal: AbortSignal;
}

/** The queue that messages were pulled from. */
export interface MessageSource extends CallSource {
  /** False if the queue was revoked or restarted at another offset: results for `processQueue` are then ignored. */
  holds(processQueue: ProcessQueue): boolean;
  finish(processQueue: ProcessQueue, slot: number): void;
}

/** Messages of one pull, in consecutive slots of their process queue. */
export interface Delivery {
  readonly source: MessageSource;
  readonly processQueue: ProcessQueue;
  readonly messages: readonly MessageExt[];
  /** Slot of `messages[0]`. */
  readonly firstSlot: number;
}

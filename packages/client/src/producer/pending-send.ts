import type { MessageQueue } from '@ledgermq/protocol';
import type { MQError } from '../errors.ts';
import type { TopicRoute } from '../network/route-cache.ts';
import type { OutgoingMessage } from './outgoing-message.ts';
import type { SendStatus } from './send-answer.ts';
import type { Deadline } from './send-deadline.ts';

/** Where and how a message was stored. */
export interface SendResult {
  /** `SEND_OK` unless a group with a fixed master could not wait for its disk or its slave. */
  readonly sendStatus: SendStatus;
  /** The id of the message: equal for all attempts and all consumers. */
  readonly msgId: string;
  /** The id assigned by the broker: its address and the physical offset. */
  readonly offsetMsgId: string;
  /** The queue that has the message. */
  readonly messageQueue: MessageQueue;
  /** Position in the queue, from 0. */
  readonly queueOffset: number;
  /** Number of attempts, from 1. */
  readonly attempts: number;
  /** The handle for `recall`, if the message has an individual delivery time. */
  readonly recallHandle?: string;
  /**
   * Set for a message whose key was looked up. True if another message had the key first: this one was not stored, and `offsetMsgId`,
   * `messageQueue` and `queueOffset` are those of the other. If the key has moved to another broker group since, `queueOffset` is -1.
   */
  readonly duplicate?: boolean;
}

/** The state of a send that has a signal. */
export interface Abortable {
  readonly signal: AbortSignal;
  /** Until then, an abort reports the send as not stored, so it must never be written afterwards. */
  wasWritten: boolean;
  /** Set while the frame of the send waits for a window. */
  leaveQueue: (() => void) | null;
}

/** A pending message, and the callbacks for its result. */
export interface PendingSend {
  readonly message: OutgoingMessage;
  readonly queueFixed: boolean;
  readonly deadline: Deadline;
  /** Asks the caller's `messageQueueSelector` again, if there is one. */
  readonly select?: ((route: TopicRoute) => MessageQueue) | undefined;
  readonly abortable?: Abortable | undefined;
  resolve(result: SendResult): void;
  reject(error: MQError): void;
}

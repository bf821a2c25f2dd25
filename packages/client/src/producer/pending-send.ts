import type { MessageQueue } from '@ledgermq/protocol';
import type { MQError } from '../errors.ts';
import type { TopicRoute } from '../network/route-cache.ts';
import type { OutgoingMessage } from './outgoing-message.ts';
import type { SendStatus } from './send-answer.ts';
import type { Deadline } from './send-deadline.ts';

/** Where and how a message was stored. */
export interface SendResult {
  /**
   * How safely the message is stored. It is `SEND_OK` unless a broker group with a fixed master got no
   * confirmation from its disk or its slave.
   */
  readonly sendStatus: SendStatus;
  /** The id that the producer has given the message. It is the same in all attempts and for all consumers. */
  readonly msgId: string;
  /**
   * The id that the broker has given the stored message. It encodes the broker's address and the offset in
   * its log.
   */
  readonly offsetMsgId: string;
  /** The queue that has the message. */
  readonly messageQueue: MessageQueue;
  /** The offset of the message in its queue, from 0. */
  readonly queueOffset: number;
  /** The number of attempts that the send has taken, from 1. */
  readonly attempts: number;
  /**
   * The handle with which `recall` cancels a message that was sent with `delayTimeMs` or `deliverTimeMs`. A
   * duplicate has that of the first message. A message in a transaction has none, and one that is due at once
   * may have none.
   */
  readonly recallHandle?: string;
  /**
   * Whether the topic already had a message with this deduplication key. Absent if no key was looked up.
   *
   * A duplicate is not stored: `offsetMsgId`, `messageQueue` and `queueOffset` are those of the first
   * message. If the key has moved to another broker group since, `offsetMsgId` is empty and `queueOffset` is
   * -1.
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

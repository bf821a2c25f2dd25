import { createHash } from 'node:crypto';
import { DeadLetterResend, decodeProperties, MessageProperty, REPLAY_PROPERTY } from '@ledgermq/protocol';
import type { OutgoingMessage } from '../producer/outgoing-message.ts';
import type { Lease } from './lease.ts';

/** A message that a handler has emitted. */
export interface Output extends OutgoingMessage {
  /** The properties that carry the trace context of one attempt. They are no part of its content. */
  readonly traceProperties?: readonly string[];
  readonly hasLastingId?: boolean;
}

const ID_CHARS = 32;
/** An `offsetMsgId` ends with the log address. */
const ADDRESS_CHARS = 16;

/**
 * Gives the outputs of one attempt ids that equal outputs of other attempts get too, so that brokers store them once. An id follows from
 * the input, the content of the output and the number of equal outputs before it. A position would not do: attempts may emit other
 * messages, or in another order.
 */
export class OutputIds {
  readonly #group: string;
  readonly #lease: Lease;
  /** The number of outputs so far, by the digest of their content. */
  readonly #counts = new Map<string, number>();
  #input: string | null = null;

  constructor(group: string, lease: Lease) {
    this.#group = group;
    this.#lease = lease;
  }

  lasting(output: Output): Output {
    if (output.hasLastingId === true) return output;
    const content = digestOf(output);
    const count = this.#counts.get(content) ?? 0;
    this.#counts.set(content, count + 1);
    this.#input ??= identityOf(this.#lease) + passOf(this.#lease);
    const hash = createHash('sha256').update(`${this.#group} ${this.#input} ${content} ${count}`);
    const uniqKey = hash.digest('hex').slice(0, ID_CHARS).toUpperCase();
    const properties = output.properties.replace(output.uniqKey, uniqKey);
    return { ...output, uniqKey, properties, hasLastingId: true };
  }
}

/**
 * A text that identifies an input in each of its deliveries, also from the retry topic of another broker
 * group. RocketMQ's clients may send one `msgId` several times in a millisecond, so only the log address of
 * the first copy tells such inputs apart.
 */
function identityOf({ message, isFromRetryTopic }: Lease): string {
  const { topic, msgId, bornTimestamp, bornHost, offsetMsgId } = message;
  const origin = isFromRetryTopic ? message.properties.get(MessageProperty.ORIGIN_MESSAGE_ID) : undefined;
  return `${topic} ${msgId} ${bornTimestamp} ${bornHost} ${(origin ?? offsetMsgId).slice(-ADDRESS_CHARS)}`;
}

/**
 * What tells a delivery that an operator has asked for, by a reset, a resend or a replay, from earlier ones. All its attempts share it.
 * Empty for the first delivery.
 */
function passOf({ message: { properties, offsetMsgId }, isFromRetryTopic, resetAt }: Lease): string {
  // One letter may be resent several times, so only the copy tells which resend this is.
  const resend = properties.has(DeadLetterResend.LETTER_ID) && offsetMsgId.slice(-ADDRESS_CHARS);
  const marks = isFromRetryTopic ? [resend, properties.get(REPLAY_PROPERTY)] : [];
  return [resetAt, ...marks].map((mark) => (mark ? ` ${mark}` : '')).join('');
}

function digestOf({ topic, flag, sysFlag, properties, traceProperties = [], body }: Output): string {
  const pairs = [...decodeProperties(properties)]
    .filter(
      ([name]) => name !== MessageProperty.UNIQ_CLIENT_MESSAGE_ID_KEYIDX && !traceProperties.includes(name),
    )
    .sort(([one], [other]) => (one < other ? -1 : 1));
  const fields = JSON.stringify([topic, flag, sysFlag, pairs]);
  return createHash('sha256').update(fields).update(body).digest('hex');
}

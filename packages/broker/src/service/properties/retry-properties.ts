import { Buffer } from 'node:buffer';
import {
  createOffsetMsgId,
  DeadLetterFailure,
  failureText,
  MessageProperty,
  type DeadLetterReason,
  type MessageRecord,
  type PropertyChanges,
} from '@ledgermq/protocol';
import { ownPropertyBytes, rewriteProperties, SENT_PROPERTIES_BYTES_MAX } from './rewritten-properties.ts';
import { valueOf } from './stored-properties.ts';

/** Why a message becomes a dead letter. */
export interface LetterFailure {
  readonly reason: DeadLetterReason;
  /** The words of its consumer, of any length; null if it gave none. */
  readonly error: string | null;
}

/** What a dead letter says if its consumer has said nothing. */
export const WITHOUT_ERROR: Readonly<Record<DeadLetterReason, string>> = {
  exhausted: 'no retry was left, and its consumer asked for another delivery without giving an error',
  rejected: 'its consumer rejected it without giving an error',
};
/** RocketMQ's clients send a message to the retry topic themselves when they consume in order, or when a send-back has failed. */
const GIVEN_UP: LetterFailure = {
  reason: 'exhausted',
  error: 'its consumer gave it up after its last attempt, and sent no error',
};

/**
 * Properties of a redelivered message, including its original topic and id.
 *
 * @param retryTopic of the group that could not process the message.
 * @param delay see `delayProperties`; null for a message that becomes a dead letter.
 * @param failure stored only in a dead letter.
 */
export function retryProperties(
  original: MessageRecord,
  retryTopic: string,
  delay: PropertyChanges | null,
  failure: LetterFailure,
): Buffer {
  const text = original.properties.toString();
  // In any other topic these properties describe an earlier message, which an application has forwarded.
  const retried = original.topic === retryTopic;
  const topic = retried ? valueOf(text, MessageProperty.RETRY_TOPIC) : null;
  const origin: [name: string, value: string][] = [];
  if (topic === null) origin.push([MessageProperty.RETRY_TOPIC, original.topic]);
  if (!retried || valueOf(text, MessageProperty.ORIGIN_MESSAGE_ID) === null) {
    const { host, port } = original.storeHost;
    origin.push([MessageProperty.ORIGIN_MESSAGE_ID, createOffsetMsgId(host, port, original.physicalOffset)]);
  }
  const next = delay ?? deadLetterChanges(text, topic ?? original.topic, failure);
  return rewriteProperties(original.properties, [...origin, ...next]);
}

/** The properties of a message that its consumer sent to its retry topic and that becomes a dead letter. */
export function deadLetterProperties(text: string): Buffer {
  return rewriteProperties(
    text,
    deadLetterChanges(text, valueOf(text, MessageProperty.RETRY_TOPIC), GIVEN_UP),
  );
}

/** The origin of a dead letter, in the properties that RocketMQ's gRPC clients read. */
function deadLetterChanges(text: string, topic: string | null, failure: LetterFailure): PropertyChanges {
  return [
    [MessageProperty.DELAY_TIME_LEVEL, null],
    [MessageProperty.DLQ_ORIGIN_TOPIC, topic],
    [MessageProperty.DLQ_ORIGIN_MESSAGE_ID, valueOf(text, MessageProperty.UNIQ_CLIENT_MESSAGE_ID_KEYIDX)],
    ...failureChanges(text, failure),
  ];
}

/**
 * No room is reserved for these, and a dead letter must pass the check of a send like any message that was received. So the
 * error is shortened to the room that is left. Those of an earlier failure are always removed.
 */
function failureChanges(text: string, { reason, error }: LetterFailure): PropertyChanges {
  const room =
    roomIn(text) - pairBytes(DeadLetterFailure.REASON, reason) - pairBytes(DeadLetterFailure.ERROR, '');
  const wanted = [
    [DeadLetterFailure.REASON, reason],
    [DeadLetterFailure.ERROR, shortened(failureText(error || WITHOUT_ERROR[reason]), room)],
    [DeadLetterFailure.SINCE, ''],
    [DeadLetterFailure.CONSUMED_BY, ''],
  ] as const;
  return fitting(text, wanted);
}

/** The properties of a dead letter that another broker group takes over, where it gets a new store time. */
export function movedLetterProperties(
  { properties, storeTimestamp }: MessageRecord,
  consumedBy: readonly string[],
): Buffer {
  const text = properties.toString();
  const wanted: [string, string][] = [[DeadLetterFailure.CONSUMED_BY, consumedBy.join(' ')]];
  if (valueOf(text, DeadLetterFailure.SINCE) === null)
    wanted.unshift([DeadLetterFailure.SINCE, String(storeTimestamp)]);
  return rewriteProperties(properties, fitting(text, wanted));
}

/** Sets those that fit, and removes the others and the empty ones. */
function fitting(text: string, wanted: readonly (readonly [string, string])[]): PropertyChanges {
  let room = roomIn(text);
  return wanted.map(([name, value]) => {
    room -= pairBytes(name, value);
    return [name, room >= 0 && value !== '' ? value : null];
  });
}

function roomIn(text: string): number {
  return SENT_PROPERTIES_BYTES_MAX - ownPropertyBytes(text);
}

/** One separator may be missing after the last property. */
function pairBytes(name: string, value: string): number {
  return Buffer.byteLength(name + value) + 3;
}

/** The text, or as much of it as fits into `bytes` with an ellipsis; empty if nothing does. */
function shortened(text: string, bytes: number): string {
  if (Buffer.byteLength(text) <= bytes) return text;
  const { read } = new TextEncoder().encodeInto(
    text,
    new Uint8Array(Math.max(0, bytes - Buffer.byteLength('…'))),
  );
  return read === 0 ? '' : `${text.slice(0, read)}…`;
}

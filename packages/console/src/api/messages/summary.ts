import { sentTopicOf, type StoredMessage } from '@ledgermq/client/internal';
import type { Display } from '../../display/display.ts';
import type { MessageSummary } from '../schemas/messages.ts';
import type { NewMessage } from '../schemas/messaging.ts';
import { bodyOf, PREVIEW, type BodyLimits } from './body.ts';

/** Short properties and keys grow by this factor when they become objects. */
export const PROPERTY_GROWTH = 16;
/** Longer bodies are left out of a command. */
const COMMAND_CHARS_MAX = 1_000;

export function copyOf(message: StoredMessage): Omit<MessageSummary, 'body'> {
  const { offsetMsgId: id, msgId, topic: storedIn, brokerName, queueId, queueOffset } = message;
  return {
    ...{ id, msgId, topic: sentTopicOf(message), storedIn, brokerName, queueId, queueOffset },
    ...{ storedAt: message.storeTimestamp, tag: message.tags, keys: [...message.keys] },
  };
}

/** It keeps no reference to the record, so a page of large messages takes little memory. */
export async function summaryOf(
  message: StoredMessage,
  display: Display,
  limits: BodyLimits = PREVIEW,
): Promise<MessageSummary> {
  const copy = copyOf(message);
  const body = await bodyOf(message.record, limits, display, copy.topic);
  display.reserve?.(2 * body.content.length + message.record.properties.length * PROPERTY_GROWTH);
  return { ...copy, body };
}

/** The options of a command for those values that are given. */
export function flagsOf(values: Readonly<Record<string, string | boolean | undefined>>): string[] {
  return Object.entries(values).flatMap(([name, value]) => {
    if (value === undefined || value === false) return [];
    return value === true ? [`--${name}`] : [`--${name}`, value];
  });
}

/** The options of a command for the content of a message; null if its body does not fit on a command line. */
export function contentFlags(message: NewMessage): string[] | null {
  const { body, encoding, tag, keys = [], properties = {}, priority } = message;
  if (encoding === 'base64' || body.length > COMMAND_CHARS_MAX) return null;
  return [
    ...flagsOf({ body, tag, keys: keys.join(' ') || undefined, priority: priority?.toString() }),
    ...Object.entries(properties).flatMap(([name, value]) => ['--property', `${name}=${value}`]),
  ];
}

export function momentOf(time: number | undefined): string | undefined {
  return time === undefined ? undefined : new Date(time).toISOString();
}

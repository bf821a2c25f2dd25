import { MessageExt } from '../message/message-ext.ts';
import type { Topic } from '../message/topic.ts';
import { copyOf } from './message-input.ts';
import { badMessage, type MessageInit, type ValueInit } from './outgoing-message.ts';
import type { SendOptions } from './producer-options.ts';

/** @throws MQClientException ERR_MQ_BAD_MESSAGE if the codec of the topic rejects the value. */
export function encodeValue<T>({ name, codec }: Topic<unknown, T>, init: ValueInit<T>): MessageInit {
  try {
    const { value = init.value, ...message } = copyOf(init);
    // The priority and the key of a received message belong to its own topic, and another may refuse them.
    const own = init instanceof MessageExt && { priority: undefined, deduplicationKey: undefined };
    return { ...message, ...own, topic: name, body: codec.encode(value) };
  } catch (cause) {
    throw badMessage(`cannot encode a value for ${name}: ${String(cause)}`, cause);
  }
}

/** For JavaScript callers: null if the first argument can be a message or a typed topic. */
export function argumentFault(first: unknown): Error | null {
  if (typeof first === 'object' && first !== null) return null;
  return badMessage(`expected a message, { topic, body }, or a typed topic, not ${String(first)}`);
}

/** The arguments of a method that accepts a message, or a typed topic and a value. */
export function messageOf<T>(
  first: MessageInit | Topic<unknown, T>,
  second?: SendOptions | ValueInit<T>,
  third?: SendOptions,
): { readonly message: MessageInit; readonly options: SendOptions } {
  const fault = argumentFault(first);
  if (fault !== null) throw fault;
  if ('codec' in first) return { message: encodeValue(first, second as ValueInit<T>), options: third ?? {} };
  return { message: first, options: (second ?? {}) as SendOptions };
}

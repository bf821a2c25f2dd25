// A dry run of a send returns a `sendId`. It fixes the id of the message and its broker group, which then recognises a repetition.
import type { MessageInit, MessageQueue, SendResult } from '@ledgermq/client';
import { sendWithId } from '@ledgermq/client/internal';
import { JobProperty, queueOfShardingKey } from '@ledgermq/protocol';
import { hash } from 'node:crypto';
import { Problem } from '../../errors.ts';
import type { Call } from '../route.ts';
import type { NewMessage } from '../schemas/messaging.ts';

type SendCall = Call<{ readonly topic: string }, unknown, NewMessage>;

const RESULTS_MAX = 1_000;
/** By user and `sendId`. A busy broker group forgets an id sooner than a person tries again. */
const results = new Map<string, SendResult>();

/** The key from which the queue of a message follows. */
export function routingKeyOf({ shardingKey, deduplicationKey, properties }: MessageInit): string | undefined {
  return shardingKey ?? deduplicationKey ?? properties?.[JobProperty.DEDUPLICATION_KEY];
}

export function sendIdOf(call: SendCall, msgId: string, brokerName: string): string {
  return [msgId, digestOf(call), Buffer.from(brokerName).toString('base64url')].join('.');
}

/** Stores the message, unless a request with this `sendId` has stored it. @throws Problem */
export async function sendOnce(call: SendCall, sendId: string, message: MessageInit): Promise<SendResult> {
  const { caller, signal } = call;
  const [msgId = '', digest, broker = ''] = sendId.split('.');
  // The broker would drop another message under a used id.
  if (digest !== digestOf(call))
    throw new Problem(
      'invalid-request',
      'The parameter sendId belongs to another message; make a new dry run.',
    );
  const name = `${sendId} ${caller.user}`;
  const known = results.get(name);
  if (known !== undefined) return known;
  const brokerName = Buffer.from(broker, 'base64url').toString();
  const select = (queues: readonly MessageQueue[]): MessageQueue => {
    const own = queues.filter((queue) => queue.brokerName === brokerName);
    // The topic may have moved since the dry run.
    const queue = queueOfShardingKey(
      own.length > 0 || call.body.brokerName !== undefined ? own : queues,
      msgId,
    );
    if (queue === undefined) throw noQueueIn(brokerName);
    return queue;
  };
  const messageQueueSelector = routingKeyOf(message) === undefined ? select : undefined;
  const result = await sendWithId(caller.producer, msgId, message, { signal, messageQueueSelector });
  results.set(name, result);
  if (results.size > RESULTS_MAX) results.delete(results.keys().next().value as string);
  return result;
}

export function noQueueIn(brokerName: string): Problem {
  return new Problem('refused', `the topic has no writable queue in ${brokerName} now`);
}

/** Does not depend on the order of fields. */
function digestOf({ params, body: { properties = {}, ...fields } }: SendCall): string {
  const sorted = (values: object): unknown => Object.entries(values).sort(([a], [b]) => (a < b ? -1 : 1));
  return hash('sha256', JSON.stringify([params.topic, sorted(fields), sorted(properties)])).slice(0, 16);
}

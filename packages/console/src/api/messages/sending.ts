// A dry run of a send returns a `sendId`. It fixes the id of the message and its broker group, which then recognises a repetition.
import { MQError, type MessageInit, type MessageQueue, type SendResult } from '@ledgermq/client';
import { sendWithId } from '@ledgermq/client/internal';
import { JobProperty, queueOfShardingKey } from '@ledgermq/protocol';
import { hash } from 'node:crypto';
import { Problem } from '../../errors.ts';
import type { Call } from '../route.ts';
import type { NewMessage } from '../schemas/messaging.ts';

type SendCall = Call<{ readonly topic: string }, unknown, NewMessage>;

/** What is known of a `sendId`. */
interface Sending {
  /** The send that is running or has succeeded. */
  result: Promise<SendResult> | null;
  /** The broker group that may have stored the message, although its send has failed. */
  doubtfulIn: string | null;
}

const SENDINGS_MAX = 1_000;
/** By user and `sendId`. A busy broker group forgets an id sooner than a person tries again. */
const sendings = new Map<string, Sending>();

/** The key from which the queue of a message follows. */
export function routingKeyOf({ shardingKey, deduplicationKey, properties }: MessageInit): string | undefined {
  return shardingKey ?? deduplicationKey ?? properties?.[JobProperty.DEDUPLICATION_KEY];
}

export function sendIdOf(call: SendCall, msgId: string, brokerName: string): string {
  return [msgId, digestOf(call), Buffer.from(brokerName).toString('base64url')].join('.');
}

/** Stores the message, unless a request with this `sendId` has stored it. @throws Problem */
export async function sendOnce(
  call: SendCall,
  sendId: string,
  message: MessageInit,
  send: typeof sendWithId = sendWithId,
): Promise<SendResult> {
  const { caller } = call;
  const [msgId = '', digest, broker = ''] = sendId.split('.');
  // The broker would drop another message under a used id.
  if (digest !== digestOf(call))
    throw new Problem(
      'invalid-request',
      'The parameter sendId belongs to another message; make a new dry run.',
    );
  const sending = sendings.getOrInsert(`${sendId} ${caller.user}`, { result: null, doubtfulIn: null });
  if (sendings.size > SENDINGS_MAX) sendings.delete(sendings.keys().next().value as string);
  const { doubtfulIn } = sending;
  const brokerName = doubtfulIn ?? Buffer.from(broker, 'base64url').toString();
  let selected: string | undefined;
  const select = (queues: readonly MessageQueue[]): MessageQueue => {
    const own = queues.filter((queue) => queue.brokerName === brokerName);
    // The topic may have moved since the dry run.
    const mayMove = own.length === 0 && doubtfulIn === null && call.body.brokerName === undefined;
    const queue = queueOfShardingKey(mayMove ? queues : own, msgId);
    if (queue === undefined) throw noQueueIn(brokerName);
    selected = queue.brokerName;
    return queue;
  };
  const start = async (): Promise<SendResult> => {
    const key = routingKeyOf(message);
    if (key !== undefined && doubtfulIn !== null) {
      const route = await caller.cluster.routes.refresh(call.params.topic);
      if (queueOfShardingKey(route?.keyQueues ?? [], key)?.brokerName !== doubtfulIn)
        throw noQueueIn(doubtfulIn);
    }
    // The send outlives a connection that breaks, so that its repetition gets the result.
    return send(caller.producer, msgId, message, {
      messageQueueSelector: key === undefined ? select : undefined,
    });
  };
  sending.result ??= start().catch((error: unknown) => {
    sending.result = null;
    if (error instanceof MQError && error.outcome === 'unknown')
      sending.doubtfulIn ??= selected ?? (error.attempts.at(-1)?.brokerName || brokerName);
    throw error;
  });
  return sending.result;
}

export function noQueueIn(brokerName: string): Problem {
  return new Problem('refused', `the topic has no writable queue in ${brokerName} now`);
}

/** Does not depend on the order of fields. */
function digestOf({ params, body: { properties = {}, ...fields } }: SendCall): string {
  const sorted = (values: object): unknown => Object.entries(values).sort(([a], [b]) => (a < b ? -1 : 1));
  return hash('sha256', JSON.stringify([params.topic, sorted(fields), sorted(properties)])).slice(0, 16);
}

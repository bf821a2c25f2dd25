import type { MessageInit } from '@ledgermq/client';
import { brokersOf, isUnknownRequest, prepareSend } from '@ledgermq/client/internal';
import type { PreparedSend, TopicRoute } from '@ledgermq/client/internal';
import { countOf } from '@ledgermq/platform';
import { isSystemGroup, queueOfShardingKey, RequestCode } from '@ledgermq/protocol';
import { setTimeout as delay } from 'node:timers/promises';
import { Problem } from '../../errors.ts';
import type { Call } from '../route.ts';
import { noQueueIn, routingKeyOf } from './sending.ts';

const NAMED_MAX = 5;
const RECHECK_MS_MAX = 100;

/** Whether a name server says that there is no such topic. A send to a known topic does not depend on its answer. */
export function isNewTopic({ caller: { cluster } }: Call, topic: string): Promise<boolean> {
  const asking = cluster.routes.refresh(topic).then(
    (route) => route === null,
    () => false,
  );
  if (cluster.routes.peek(topic) === null) return asking;
  return Promise.race([asking, delay(RECHECK_MS_MAX, false, { ref: false })]);
}

interface SendPreview {
  readonly isNew: boolean;
  /** Who would get the message, as the end of a sentence. */
  readonly readers: string;
  readonly warnings: string[];
  readonly msgId: string;
  /** Would store the message. */
  readonly brokerName: string;
}

/** Lets the producer and a broker check a message as they do in its send. @throws the error of that send */
export async function previewSend(call: Call, message: MessageInit, chosen?: string): Promise<SendPreview> {
  const { topic, priority, deduplicationKey } = message;
  const { cluster, producer } = call.caller;
  const { msgId, header } = prepareSend(producer, message);
  const route = await cluster.routes.refresh(topic);
  if (route === null && (priority ?? deduplicationKey) !== undefined)
    throw new Problem(
      'not-found',
      `there is no topic ${topic}, and a message with a priority or a deduplication key creates none`,
    );
  const candidates = route === null ? await cluster.brokers() : candidatesOf(route, message);
  if (chosen !== undefined && !candidates.includes(chosen)) throw noQueueIn(chosen);
  const checks = (chosen === undefined ? candidates : [chosen]).map((name) => checkAt(call, name, header));
  // A send, too, goes on to another broker group.
  const { brokerName, warnings } = await Promise.any(checks).catch(({ errors }: AggregateError) => {
    throw errors[0] ?? new Problem('unavailable', `no broker group takes sends to ${topic} now`);
  });
  const preview = { isNew: route === null, readers: '', warnings, msgId, brokerName };
  if (route === null) {
    warnings.push(`there is no topic ${topic}; the send creates it`);
    return preview;
  }
  const groups = await consumersOf(call, topic, brokersOf(route.subscribeQueues));
  if (groups?.length === 0) warnings.push(`no group consumes ${topic} yet`);
  if (groups === null || groups.length === 0) return preview;
  const readers = groups.length > NAMED_MAX ? countOf(groups.length, 'consumer group') : groups.join(', ');
  return { ...preview, readers: `, for ${readers}` };
}

/** The broker groups to which a producer could send a message. Those of a topic that takes no sends tell why. */
function candidatesOf(
  route: Pick<TopicRoute, 'keyQueues' | 'subscribeQueues'>,
  message: MessageInit,
): readonly string[] {
  const key = routingKeyOf(message);
  const keyed = key === undefined ? undefined : queueOfShardingKey(route.keyQueues, key);
  if (keyed !== undefined) return [keyed.brokerName];
  return brokersOf(route.keyQueues.length > 0 ? route.keyQueues : route.subscribeQueues);
}

async function checkAt(
  { caller, signal }: Call,
  brokerName: string,
  header: PreparedSend['header'],
): Promise<Pick<SendPreview, 'brokerName' | 'warnings'>> {
  try {
    await caller.cluster.call(brokerName, RequestCode.LEDGERMQ_CHECK_SEND, header, { hedged: true, signal });
    return { brokerName, warnings: [] };
  } catch (error) {
    if (!isUnknownRequest(error)) throw error;
    return { brokerName, warnings: [`${brokerName} cannot check a message in advance, and may refuse it`] };
  }
}

/** The warnings of a dry run of a receive. */
export async function previewReceive(
  call: Call,
  { group, topic }: { readonly group: string; readonly topic: string },
  brokers: readonly string[],
): Promise<string[]> {
  const groups = await consumersOf(call, topic, brokers);
  if (groups === null) return [];
  return groups.includes(group)
    ? [`other consumers of ${group} will not get what you acknowledge`]
    : [`${group} has not consumed ${topic} before; from then on its lag counts`];
}

/** Null if some are not known: a user who may send need not have `Get` on the topic. */
async function consumersOf(
  { caller, gaps }: Call,
  topic: string,
  brokers: readonly string[],
): Promise<string[] | null> {
  const found = await gaps.optional('consumer groups', () =>
    gaps.fromBrokers((name) => caller.admin.topics.consumers(topic, [name]), brokers),
  );
  if (found === null || found.length < brokers.length) return null;
  return [...new Set(found.flat())].filter((group) => !isSystemGroup(group)).sort();
}

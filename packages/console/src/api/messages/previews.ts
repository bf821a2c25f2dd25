import { brokersOf } from '@ledgermq/client/internal';
import { countOf } from '@ledgermq/platform';
import { isSystemGroup, validateTopic } from '@ledgermq/protocol';
import { setTimeout as delay } from 'node:timers/promises';
import type { Call } from '../route.ts';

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

/** What a dry run adds to the effect of a send: who would get the message. */
export async function previewSend(
  call: Call,
  topic: string,
): Promise<{ isNew: boolean; readers: string; warnings: string[] }> {
  validateTopic(topic);
  const route = await call.caller.cluster.routes.refresh(topic);
  if (route === null)
    return {
      isNew: true,
      readers: '',
      warnings: [`there is no topic ${topic}; the send creates it, if the nodes allow that`],
    };
  const groups = await consumersOf(call, topic, brokersOf(route.subscribeQueues));
  if (groups === null || groups.length === 0)
    return { isNew: false, readers: '', warnings: groups === null ? [] : [`no group consumes ${topic} yet`] };
  const readers = groups.length > NAMED_MAX ? countOf(groups.length, 'consumer group') : groups.join(', ');
  return { isNew: false, readers: `, for ${readers}`, warnings: [] };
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

import { mapConcurrently } from '@ledgermq/client/internal';
import { listed } from '@ledgermq/platform';
import { TopicPerm } from '@ledgermq/protocol';
import { usablePerm } from '../survey/topic-places.ts';
import { dependsOn, groupToCopy, topicToCopy } from './plans.ts';
import { AT_ONCE, findGroup, otherGroups, type Scaling } from './scaling.ts';

// Each function lists what is not as a task of `ledgermq brokers` promises.

export async function unlessActive({ admin, state }: Scaling, name: string): Promise<string[]> {
  if (findGroup(state, name)?.state !== 'active') return [`${name} is not active`];
  return (await admin.brokers.retirement(name)).retiring ? [`the master of ${name} is still retiring`] : [];
}

export async function unlessRemoved({ admin, state }: Scaling, name: string): Promise<string[]> {
  if (findGroup(state, name) !== undefined) return [`${name} is still part of the cluster`];
  return (await admin.cluster.info()).brokerAddrTable.has(name) ? [`${name} still has routes`] : [];
}

/** The group has these topics like the others, and clients find them there. */
export async function unlessSpread(
  { admin, state }: Scaling,
  name: string,
  topics: readonly string[],
): Promise<string[]> {
  const known = new Map(await admin.topics.list('application', [name, ...otherGroups(state, name)]));
  const isServed = await mapConcurrently(topics, AT_ONCE, async (topic) => {
    const places = known.get(topic) ?? [];
    const own = places.find(({ brokerName }) => brokerName === name)?.config;
    if (own === undefined || topicToCopy(places, name) !== null) return false;
    if ((usablePerm(own) & TopicPerm.read) === 0) return true;
    const route = await admin.cluster.routes.refresh(topic);
    return route?.subscribeQueues.some(({ brokerName }) => brokerName === name);
  });
  const missing = topics.filter((_, i) => isServed[i] !== true);
  return missing.length === 0 ? [] : [`clients find no queues of ${listed(missing)} on ${name}`];
}

export async function unlessGroupsCopied({ admin, state }: Scaling, name: string): Promise<string[]> {
  const groups = await admin.groups.list('application', [name, ...otherGroups(state, name)]);
  const missing = [...groups.values()].flatMap((places) => groupToCopy(places, name, false)?.groupName ?? []);
  return missing.length === 0 ? [] : [`${name} lacks the settings of ${listed(missing)}`];
}

/** Every topic of the group is served by another, whose own master says that it stays. */
export async function unlessDispensable({ admin, state }: Scaling, name: string): Promise<string[]> {
  const active = otherGroups(state, name, 'active');
  const statuses = await mapConcurrently(active, AT_ONCE, (other) => admin.brokers.retirement(other));
  const staying = active.filter((_, i) => statuses[i]?.retiring === false);
  const topics = await admin.topics.list('application', [name, ...staying]);
  const orphans = topics.flatMap(([topic, places]) => (dependsOn(places, name) ? topic : []));
  return orphans.length === 0 ? [] : [`no active broker group serves ${listed(orphans)}`];
}

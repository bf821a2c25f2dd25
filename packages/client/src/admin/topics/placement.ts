import { createHash } from 'node:crypto';
import { staysInOneBrokerGroup } from '@ledgermq/protocol';
import { brokersOf, type Brokers, type Cluster } from '../cluster.ts';
import { groupsAreDown, type NoResponseError, NotFoundError, notPossible } from '../errors.ts';
import type { Topics } from './topics.ts';

/**
 * The broker group for a name. All callers choose the same one, and a group that comes or goes changes the choice only for its own
 * names (rendezvous hashing). There must be a group.
 */
export function brokerGroupFor(name: string, brokerNames: Brokers): string {
  const scoreOf = (brokerName: string): number =>
    createHash('sha256').update(`${brokerName} ${name}`).digest().readUIntBE(0, 6);
  return brokerNames.reduce((best, one) => (scoreOf(one) > scoreOf(best) ? one : best));
}

/** The broker groups among these that are not retiring. */
export async function withoutRetiring(cluster: Cluster, brokers: Brokers): Promise<string[]> {
  const views = await Promise.all(brokers.map((name) => cluster.viewOf(name)));
  return brokers.filter(
    (name, at) => views[at]?.groups.find(({ brokerName }) => brokerName === name)?.state !== 'retiring',
  );
}

/**
 * The broker groups of a topic with which another is to be colocated. During a retirement it is writable in two.
 *
 * @throws MQError unless it stays in one broker group
 */
export async function homesOf(
  { cluster, topics }: { readonly cluster: Cluster; readonly topics: Topics },
  topic: string,
): Promise<Brokers> {
  const { route, absent } = await cluster.routes.lookUp(topic);
  const writable = brokersOf(route?.publishQueues ?? []);
  if (writable.length === 0 && absent.size > 0) throw mayBeDown(topic, [...absent.keys()]);
  if (route === null) throw new NotFoundError('topic', topic);
  const single = (await topics.find(topic, writable)).filter(({ config }) =>
    staysInOneBrokerGroup(config.attributes),
  );
  if (single.length > 0) return brokersOf(single);
  throw notPossible(
    `colocateWith needs a writable topic with oneBrokerGroup, and ${topic} is none of those, so no topic can be colocated with it: ` +
      `first give ${topic} oneBrokerGroup, which moves it while it is in use`,
  );
}

export function mayBeDown(topic: string, down: Brokers): NoResponseError {
  return groupsAreDown(`${topic} may be in a broker group that is down: ${down.join(', ')}`, down);
}

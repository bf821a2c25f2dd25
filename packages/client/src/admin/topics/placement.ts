import { createHash } from 'node:crypto';
import type { Brokers, Cluster } from '../cluster.ts';

/**
 * The broker group for a name. All callers choose the same one, and a group that comes or goes changes the choice only for its own
 * names (rendezvous hashing). There must be a group.
 */
export function brokerGroupFor(name: string, brokerNames: Brokers): string {
  const scoreOf = (brokerName: string): number =>
    createHash('sha256').update(`${brokerName} ${name}`).digest().readUIntBE(0, 6);
  return brokerNames.reduce((best, one) => (scoreOf(one) > scoreOf(best) ? one : best));
}

/**
 * The broker group for a new topic that stays in one. Groups that are down count too, so that the choice does not depend on the moment.
 *
 * @param running those that are registered
 * @param retiring those that have refused the topic
 */
export async function homeOfTopic(
  cluster: Cluster,
  topic: string,
  running: Brokers,
  retiring: Brokers = [],
): Promise<string> {
  const view = await cluster.viewOf(brokerGroupFor(topic, running));
  const known = view?.groups ?? [];
  // Groups with a fixed master are in no view but their own.
  const all = new Set([...running, ...known.map(({ brokerName }) => brokerName)]);
  for (const { brokerName, state } of known) if (state !== 'active') all.delete(brokerName);
  const candidates = [...all].filter((brokerName) => !retiring.includes(brokerName));
  return brokerGroupFor(topic, candidates.length > 0 ? candidates : running);
}

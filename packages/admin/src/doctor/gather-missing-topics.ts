import { refusalBy, type Administration } from '@ledgermq/client/internal';
import { nearestName } from '@ledgermq/platform';
import { decodeMissingTopics, RequestCode, ResponseCode, type MissingTopic } from '@ledgermq/protocol';
import type { Asking } from './asking.ts';
import type { BrokerFacts, MissingTopicFacts, NameServerFacts } from './facts.ts';

/** The topics that clients keep asking for, and that no broker group has. Never rejects. */
export async function askMissingTopics(
  { cluster, topics }: Administration,
  asking: Asking,
  nameServers: readonly NameServerFacts[],
  brokers: readonly BrokerFacts[],
): Promise<MissingTopicFacts[]> {
  const ofNameServer = async (address: string): Promise<readonly MissingTopic[]> => {
    const response = await cluster.askServer(address, RequestCode.LEDGERMQ_LIST_MISSING_TOPICS);
    if (response.code !== ResponseCode.SUCCESS) throw refusalBy(address, response);
    return decodeMissingTopics(response.body).missingTopics;
  };
  const running = nameServers.filter(({ problem }) => problem === null);
  const told = await Promise.all(
    running.map(({ address }) => asking.ask(['missing-topic'], address, () => ofNameServer(address))),
  );
  // gRPC clients ask a gateway, which asks the brokers.
  const reported = brokers.flatMap(({ reports }) => reports.flatMap(({ missingTopics }) => missingTopics));
  const asked = [...told.flatMap((some) => some ?? []), ...reported].sort((a, b) => b.askedMs - a.askedMs);
  if (asked.length === 0) return [];
  const silent = brokers.find(({ state }) => state.master === null);
  if (silent !== undefined) {
    asking.skip(['missing-topic'], silent.state.brokerName, 'it has no master');
    return [];
  }
  const names = brokers.map(({ state }) => state.brokerName);
  const listed = await asking.ask(['missing-topic'], 'topics', () => topics.list('all', names));
  if (listed === null) return [];
  const existing = new Set(listed.map(([topic]) => topic));
  return [...Map.groupBy(asked, ({ topic }) => topic).values()]
    .map((ofTopic) => ofTopic[0]!)
    .filter(({ topic }) => !existing.has(topic))
    .map((longest) => ({ ...longest, similar: nearestName(longest.topic, existing) }));
}

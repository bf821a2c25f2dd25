import { brokersOf, type Administration, type BrokerState } from '@ledgermq/client/internal';
import { deduplicationWindowMs, hasPriorities, staysInOneBrokerGroup } from '@ledgermq/protocol';
import { limitedTopics } from '../survey/limit-parts.ts';
import type { Asking } from './asking.ts';
import type { FeatureFacts } from './facts.ts';
import type { Check } from './finding.ts';

const OF_TOPICS: readonly Check[] = ['topic-placement', 'limits'];

/** Reads schedules, limits, and the topics whose features depend on their broker groups. Never rejects. */
export async function askFeatures(
  admin: Administration,
  asking: Asking,
  states: readonly BrokerState[],
): Promise<FeatureFacts> {
  const brokers = brokersOf(states.filter(({ master }) => master !== null));
  const askedAt = admin.cluster.ports.clock.now();
  const missing = states.filter(({ master }) => master === null);
  for (const { brokerName } of missing)
    asking.skip(['schedules', ...OF_TOPICS], brokerName, 'it has no master');
  if (brokers.length === 0) return { askedAt, schedules: [], topics: [], limits: [] };
  const [schedules, topics, groups] = await Promise.all([
    asking.ask(['schedules'], 'schedules', () => admin.schedules.list(undefined, brokers)),
    asking.ask(OF_TOPICS, 'topics', () => admin.topics.list('all', brokers)),
    // The parts of a limit can be judged only together.
    missing.length > 0
      ? null
      : asking.ask(['limits'], 'consumer groups', () => admin.groups.list('application', brokers)),
  ]);
  const limits = groups === null ? [] : limitedTopics(groups);
  const limited = new Set(limits.map(({ topic }) => topic));
  return {
    askedAt,
    schedules: schedules ?? [],
    topics: (topics ?? [])
      .map(([topic, places]) => ({ topic, places }))
      .filter(
        ({ topic, places }) =>
          limited.has(topic) || places.some(({ config }) => hasFeatures(config.attributes)),
      ),
    limits,
  };
}

function hasFeatures(attributes: Readonly<Record<string, string>>): boolean {
  return (
    staysInOneBrokerGroup(attributes) ||
    hasPriorities(attributes) ||
    deduplicationWindowMs(attributes) !== null
  );
}

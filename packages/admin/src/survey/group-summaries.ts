import type { Cluster } from '@ledgermq/client/internal';
import {
  decodeGroupSummaries,
  missedByTopic,
  RequestCode,
  SUMMARY_TOPICS_MAX,
  type BrokerGroupSummary,
} from '@ledgermq/protocol';

/** A consumer group in all broker groups. */
export type GroupSummary = BrokerGroupSummary;

/**
 * All consumer groups of one broker group, in one request for each thousand.
 *
 * @throws MQBrokerException if it cannot tell, such as a broker of RocketMQ.
 */
export async function groupSummariesOn(cluster: Cluster, brokerName: string): Promise<BrokerGroupSummary[]> {
  const found: BrokerGroupSummary[] = [];
  for (;;) {
    const header = { after: found.at(-1)?.group ?? '' };
    const { body } = await cluster.call(brokerName, RequestCode.LEDGERMQ_LIST_GROUPS, header, {
      hedged: true,
    });
    const { groups, more } = decodeGroupSummaries(body);
    found.push(...groups);
    if (!more || groups.length === 0) return found;
  }
}

/** Joins those of several broker groups. Sorted by name. */
export function joinedSummaries(parts: readonly BrokerGroupSummary[]): GroupSummary[] {
  return [...Map.groupBy(parts, ({ group }) => group).values()]
    .map((same) => same.reduce(join))
    .sort((a, b) => (a.group < b.group ? -1 : 1));
}

function join(a: GroupSummary, b: GroupSummary): GroupSummary {
  const setAside = (a.setAside ?? 0) + (b.setAside ?? 0);
  const missed = missedByTopic([...(a.missed ?? []), ...(b.missed ?? [])]).slice(0, SUMMARY_TOPICS_MAX);
  const unattendedLag = (a.unattendedLag ?? 0) + (b.unattendedLag ?? 0);
  const idleInB = b.idleMembers && new Set(b.idleMembers);
  return {
    group: a.group,
    exists: a.exists || b.exists,
    consumeEnable: a.consumeEnable && b.consumeEnable,
    broadcasting: a.broadcasting || b.broadcasting,
    members: Math.max(a.members, b.members),
    idleMembers: a.idleMembers?.filter((member) => idleInB?.has(member) ?? true) ?? b.idleMembers,
    leasing: a.leasing || b.leasing,
    topics: [...new Set([...a.topics, ...b.topics])].slice(0, SUMMARY_TOPICS_MAX),
    lag: a.lag + b.lag,
    oldestAgeMs: Math.max(a.oldestAgeMs, b.oldestAgeMs),
    stalledMs: Math.max(a.stalledMs, b.stalledMs),
    inFlight: a.inFlight + b.inFlight,
    waitingForRetry: a.waitingForRetry + b.waitingForRetry,
    ...(setAside > 0 && { setAside }),
    ...(missed.length > 0 && { missed }),
    ...(unattendedLag > 0 && { unattendedLag }),
    deadLetters: a.deadLetters + b.deadLetters,
    lastLetterAt: Math.max(a.lastLetterAt, b.lastLetterAt),
  };
}

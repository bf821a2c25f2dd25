import type { Capacity } from '@ledgermq/protocol';
import type { ClusterFacts } from './facts.ts';
import type { Finding } from './finding.ts';

const OF_GROUPS = 'delete unused consumer groups, or raise memoryBudgetBytes or limits.subscriptionGroupsMax';
const OF_MEMBERSHIPS = 'raise limits.membershipsMax, or memoryBudgetBytes if that setting is 0';
const OF_ROUTES = 'delete unused topics and consumer groups, or raise its memory or --topics-max';

const WORDING: Readonly<Record<Capacity['kind'], readonly [what: string, remedy: string]>> = {
  topics: ['topics', 'delete unused topics, or raise memoryBudgetBytes or limits.topicsMax'],
  groups: ['consumer groups', OF_GROUPS],
  'offset-rows': ['pairs of consumer group and topic with offsets', OF_GROUPS],
  'locked-queues': ['locked queues', OF_GROUPS],
  'leased-queues': ['queues with leases', OF_GROUPS],
  'lease-owners': ['consumers with leases', OF_GROUPS],
  queues: ['queues that have received a message', 'delete unused topics, or add broker groups'],
  memberships: ['memberships of clients in groups', OF_MEMBERSHIPS],
  'owner-memberships': [
    'memberships of the clients of one user or address',
    `${OF_MEMBERSHIPS}; one user or address gets half of what the others leave free`,
  ],
  'routed-topics': ['topics', OF_ROUTES],
  routes: ['pairs of topic and broker group', OF_ROUTES],
};

/** The broker groups and name servers that have used 80 % of a limit. */
export function checkCapacity({ brokers, nameServers }: ClusterFacts): Finding[] {
  return [
    ...brokers.flatMap(({ state, reports }) =>
      findingsOf(
        state.brokerName,
        reports.flatMap(({ capacities }) => capacities),
      ),
    ),
    ...nameServers.flatMap(({ address, capacities = [] }) => findingsOf(address, capacities)),
  ];
}

/** One for each kind, from the replica that is fullest. */
function findingsOf(subject: string, capacities: readonly Capacity[]): Finding[] {
  return Object.entries(WORDING).flatMap(([kind, [what, remedy]]): Finding[] => {
    const [fullest] = capacities
      .filter((one) => one.kind === kind)
      .sort((a, b) => b.used * a.max - a.used * b.max);
    if (fullest === undefined) return [];
    const { used, max } = fullest;
    const isFull = used >= max;
    const cause = `it has ${used} ${what}, and may have ${max}; ${isFull ? 'so' : 'then'} it takes no further ones`;
    const severity = isFull ? 'critical' : 'warning';
    return [{ severity, check: 'capacity', subject, cause, remedy, command: null }];
  });
}

import {
  brokersOf,
  mapConcurrently,
  type Administration,
  type Brokers,
  type BrokerState,
  type GroupLetters,
} from '@ledgermq/client/internal';
import { groupActivity, STUCK_MS } from '../survey/group-activity.ts';
import { groupSummariesOn, joinedSummaries, type GroupSummary } from '../survey/group-summaries.ts';
import type { Asking } from './asking.ts';
import type { ClusterFacts, GroupFacts } from './facts.ts';
import type { Check } from './finding.ts';

type ConsumerFacts = Pick<ClusterFacts, 'groups' | 'unattendedGroups' | 'misses' | 'deadLetters'>;

interface Inspected {
  readonly group: string;
  readonly consumeEnable: boolean;
  readonly brokers: Brokers;
}

export const OF_GROUPS: readonly Check[] = [
  'no-consumers',
  'missed-messages',
  'throttled',
  'stuck-queue',
  'blocked-keys',
  'absent-filter',
  'idle-members',
];
const GROUPS_AT_ONCE = 16;

/** Reads the summaries of all groups, and the queues of only those that may have a problem. Never rejects. */
export async function askConsumers(
  admin: Administration,
  asking: Asking,
  states: readonly BrokerState[],
  known?: readonly GroupSummary[],
): Promise<ConsumerFacts> {
  const brokers = brokersOf(states.filter(({ master }) => master !== null));
  const read = async (): Promise<GroupSummary[]> =>
    joinedSummaries((await Promise.all(brokers.map((name) => groupSummariesOn(admin.cluster, name)))).flat());
  // Whatever the failure is, the other way records it.
  const summaries = known ?? (await asking.inTime(read).catch(() => null));
  if (summaries === null) return askEachGroup(admin, asking, brokers);
  const groups = summaries.filter(({ exists, broadcasting }) => exists && !broadcasting);
  const suspects = groups
    .filter(isAttended)
    .filter(
      ({ stalledMs, idleMembers, waitingForRetry, setAside = 0, unattendedLag = 0 }) =>
        stalledMs >= STUCK_MS ||
        waitingForRetry + setAside + unattendedLag > 0 ||
        (idleMembers ?? []).length > 0,
    )
    .map(({ group, consumeEnable }) => ({ group, consumeEnable, brokers }));
  return {
    groups: await inspect(admin, asking, suspects),
    unattendedGroups: groups.filter((one) => !isAttended(one)),
    misses: groups.flatMap(({ group, missed }) =>
      missed === undefined || suspects.some((one) => one.group === group) ? [] : { group, missed },
    ),
    deadLetters: summaries
      .filter(({ deadLetters }) => deadLetters > 0)
      .map(({ group, deadLetters, lastLetterAt }) => ({
        group,
        letters: deadLetters,
        lastTimestamp: lastLetterAt,
      })),
  };
}

function isAttended({ consumeEnable, members, leasing }: GroupSummary): boolean {
  return consumeEnable && (members > 0 || leasing);
}

/** For brokers that give no summaries. */
async function askEachGroup(admin: Administration, asking: Asking, brokers: Brokers): Promise<ConsumerFacts> {
  const [found, deadLetters] = await Promise.all([
    asking.ask(OF_GROUPS, 'consumer groups', () => admin.groups.list('application', brokers)),
    asking.ask(['dead-letters'], 'consumer groups', () => lettersOf(admin)),
  ]);
  const all = Array.from(found ?? [], ([group, places]) => ({
    group,
    consumeEnable: places.every(({ config }) => config.consumeEnable),
    brokers: brokersOf(places),
  }));
  return { groups: await inspect(admin, asking, all), deadLetters: deadLetters ?? [] };
}

async function inspect(
  { cluster }: Administration,
  asking: Asking,
  groups: readonly Inspected[],
): Promise<GroupFacts[]> {
  const facts = await mapConcurrently(groups, GROUPS_AT_ONCE, async ({ group, consumeEnable, brokers }) => {
    const activity = await asking.ask(OF_GROUPS, group, () => groupActivity(cluster, group, brokers));
    return activity === null ? [] : { ...activity, consumeEnable };
  });
  return facts.flat();
}

async function lettersOf({ deadLetters }: Administration): Promise<GroupLetters[]> {
  const letters: GroupLetters[] = [];
  for await (const one of deadLetters.groups()) letters.push(one);
  return letters;
}

import { Turns } from '@ledgermq/platform';
import {
  DLQ_TOPIC_PREFIX,
  dlqTopicOf,
  isRetryTopic,
  isSystemGroup,
  missedInQueues,
  SUMMARY_TOPICS_MAX,
  type BrokerGroupSummary,
  type GroupQueues,
  type GroupSummaryPage,
} from '@ledgermq/protocol';
import type { GroupPort } from '../../replica/group-port.ts';
import { consumedTopics } from '../offsets/counted-topics.ts';
import type { QueueStatistics } from '../offsets/queue-statistics.ts';
import { deletedLettersIn } from '../topics/deleted-letters.ts';
import { queueHolders, type QueueHolderParts } from './queue-holders.ts';

/** A page ends after this many groups, or after the group with which it has seen this many queues and members. */
const GROUPS_MAX = 1_024;
const ITEMS_MAX = 16_384;
const ITEMS_PER_TURN = 256;
const NAMES_PER_TURN = 20_000;

/** The consumer groups of applications whose names come after `after`. */
export function* groupSummaries(
  parts: QueueHolderParts,
  statistics: QueueStatistics,
  after: string,
): Generator<void, GroupSummaryPage> {
  const { replica, clock } = parts.context;
  const turns = new Turns(clock);
  const names = yield* firstNames(replica, after, turns);
  const groups: BrokerGroupSummary[] = [];
  let items = 0;
  let pauseAt = 0;
  for (const group of names) {
    if (groups.length === GROUPS_MAX || items >= ITEMS_MAX) break;
    if (items >= pauseAt || turns.isOver) {
      pauseAt = items + ITEMS_PER_TURN;
      yield* turns.pause();
    }
    const queues = statistics.consumedQueues(group, consumedTopics(replica, group));
    const held = yield* queueHolders(parts, group, queues, turns);
    const config = replica.groups.get(group);
    const topics = statistics.topicsOf(group).filter((topic) => !isRetryTopic(topic));
    const missed = missedInQueues(held.queues).slice(0, SUMMARY_TOPICS_MAX);
    groups.push({
      group,
      exists: config !== undefined,
      consumeEnable: config?.consumeEnable ?? true,
      topics: topics.slice(0, SUMMARY_TOPICS_MAX),
      ...summed(held),
      ...(missed.length > 0 && { missed }),
      ...lettersOf(replica, statistics, group),
    });
    items += 1 + queues.length + held.members.length;
  }
  return { groups, more: groups.length < names.length };
}

/** The lowest names after `after`, sorted: one more than a page can have, or all. */
function* firstNames(replica: GroupPort, after: string, turns: Turns): Generator<void, string[]> {
  const lowestOf = (names: Iterable<string>): string[] => [...names].sort().slice(0, GROUPS_MAX + 1);
  let candidates = new Set<string>();
  let bound: string | undefined;
  let seen = 0;
  for (const name of namesIn(replica)) {
    seen += 1;
    if (seen % NAMES_PER_TURN === 0) yield* turns.pause();
    if (name === null || name <= after || (bound !== undefined && name >= bound)) continue;
    if (candidates.add(name).size < 2 * GROUPS_MAX) continue;
    const lowest = lowestOf(candidates);
    candidates = new Set(lowest);
    bound = lowest.at(-1);
  }
  return lowestOf(candidates);
}

/** One item for each group and topic: the name of the application's group that it stands for, or null. */
function* namesIn({ groups, topics }: GroupPort): Generator<string | null> {
  for (const { groupName } of groups.all()) yield isSystemGroup(groupName) ? null : groupName;
  for (const { topicName } of topics.all())
    yield topicName.startsWith(DLQ_TOPIC_PREFIX) ? topicName.slice(DLQ_TOPIC_PREFIX.length) : null;
}

type Sums = Omit<BrokerGroupSummary, 'group' | 'exists' | 'consumeEnable' | 'topics' | keyof Letters>;
type Letters = Pick<BrokerGroupSummary, 'deadLetters' | 'lastLetterAt'>;

function summed({ members, broadcasting, queues }: GroupQueues): Sums {
  const sums = {
    lag: 0,
    oldestAgeMs: 0,
    stalledMs: 0,
    inFlight: 0,
    waitingForRetry: 0,
    setAside: 0,
    leasing: false,
  };
  const holders = new Set<string | null>();
  let unattendedLag = 0;
  for (const { topic, holder, lag, oldestAgeMs, stalledMs, leases, unattended } of queues) {
    sums.lag += lag;
    if (unattended === true) unattendedLag += lag;
    sums.oldestAgeMs = Math.max(sums.oldestAgeMs, oldestAgeMs);
    sums.stalledMs = Math.max(sums.stalledMs, stalledMs);
    if (leases === null) {
      if (!isRetryTopic(topic) && unattended !== true) holders.add(holder);
      continue;
    }
    sums.inFlight += leases.inFlight;
    sums.waitingForRetry += leases.waitingForRetry;
    sums.setAside += leases.setAside ?? 0;
    sums.leasing ||= leases.active || leases.inFlight > 0;
  }
  const idleMembers = holders.size === 0 ? null : members.filter((member) => !holders.has(member));
  const { setAside, ...always } = sums;
  return {
    ...always,
    ...(setAside > 0 && { setAside }),
    ...(unattendedLag > 0 && { unattendedLag }),
    broadcasting,
    members: members.length,
    idleMembers,
  };
}

function lettersOf(replica: GroupPort, statistics: QueueStatistics, group: string): Letters {
  const topic = dlqTopicOf(group);
  const config = replica.topics.get(topic);
  if (config === undefined) return { deadLetters: 0, lastLetterAt: 0 };
  const queues = statistics
    .queuesOf(topic, Math.max(config.readQueueNums, config.writeQueueNums))
    .map((queue) => statistics.ofQueue(queue));
  const stored = queues.reduce((sum, { minOffset, maxOffset }) => sum + maxOffset - minOffset, 0);
  return {
    deadLetters: Math.max(0, stored - deletedLettersIn(replica, topic)),
    lastLetterAt: queues.reduce((last, queue) => Math.max(last, queue.lastUpdateTimestamp), 0),
  };
}

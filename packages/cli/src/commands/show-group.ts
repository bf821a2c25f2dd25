import {
  blocksKeys,
  checkGroup,
  deliverySettingsOf,
  dividesQueues,
  groupActivity,
  hasConsumers,
  isStuck,
  limitsText,
  nextMessageOf,
  refusingBacklogs,
  settingsInForce,
  subscribedQueues,
  withPriorities,
  type GroupQueue,
} from '@ledgermq/admin';
import {
  brokersOf,
  mapConcurrently,
  MQError,
  problemOf,
  type Administration,
  type Cluster,
} from '@ledgermq/client/internal';
import { bytesText, countOf, countText, durationText } from '@ledgermq/platform';
import {
  fromFields,
  givenOptions,
  GROUP_OPTIONS,
  missedInQueues,
  optionLabel,
  type ClientConnectionInfo,
  type GivenOption,
  type SubscriptionData,
} from '@ledgermq/protocol';
import process from 'node:process';
import { retryDelaysText } from '../options/retry-delays.ts';
import { printFindings } from '../screen/findings.ts';
import { print, warn } from '../screen/output.ts';
import { printFields, printJson } from '../screen/results.ts';
import { printTable, type Column } from '../screen/table.ts';
import type { ClusterOptions } from './cluster-command.ts';
import { columnsFor, LAG_COLUMNS, PRIORITY_COLUMN, setAsideText } from './lag.ts';

interface Member extends ClientConnectionInfo {
  /** Number of queues that it holds, without those of retries; null if unknown. */
  readonly queues: number | null;
}

interface ShownQueue extends GroupQueue {
  readonly priority: number | null;
  readonly stuck: boolean;
  /** The message that the group has not got past; null if the queue moves, or the message cannot be read. */
  readonly blockedBy: {
    readonly msgId: string;
    /** The id by which `messages explain` and the console name it. */
    readonly offsetMsgId: string;
    readonly queueOffset: number;
    readonly keys: readonly string[];
  } | null;
}

/** Two intervals between the commits of a consumer. */
const BLOCKED_MS = 10_000;
/** Blocking messages that are read, each of which may have megabytes. */
const BLOCKED_MAX = 100;
const READS_AT_ONCE = 8;

const MEMBERS: readonly Column<Member>[] = [
  { title: 'MEMBER', cell: ({ clientId }) => clientId, long: true },
  { title: 'ADDRESS', cell: ({ clientAddr }) => clientAddr },
  { title: 'LANGUAGE', cell: ({ language }) => language },
  { title: 'QUEUES', cell: ({ queues }) => (queues === null ? '-' : countText(queues)), right: true },
];

const LEASES: readonly Column<ShownQueue>[] = [
  { title: 'IN FLIGHT', cell: ({ leases }) => (leases ? countText(leases.inFlight) : '-'), right: true },
  {
    title: 'TO RETRY',
    cell: ({ leases }) => (leases ? countText(leases.waitingForRetry) : '-'),
    right: true,
  },
];

const QUEUES: readonly Column<ShownQueue>[] = [
  { title: 'TOPIC', cell: ({ topic }) => topic, long: true },
  { title: 'BROKER GROUP', cell: ({ brokerName }) => brokerName, long: true },
  { title: 'QUEUE', cell: ({ queueId }) => String(queueId), right: true },
  PRIORITY_COLUMN,
  {
    title: 'HELD BY',
    cell: holderText,
    long: true,
  },
  { title: 'OFFSET', cell: ({ nextOffset }) => String(nextOffset), right: true },
  { title: 'LAG', cell: ({ lag }) => countText(lag), right: true },
  { title: 'SET ASIDE', cell: ({ leases }) => setAsideText(leases ?? {}), right: true, rare: true },
  ...LEASES,
  {
    title: 'THROTTLED FOR',
    cell: ({ leases }) => (leases?.throttle?.leftMs ? durationText(leases.throttle.leftMs) : ''),
    optional: true,
  },
  {
    title: 'UNMOVED FOR',
    cell: ({ stalledMs }) => (stalledMs < BLOCKED_MS ? '' : durationText(stalledMs)),
    optional: true,
  },
  {
    title: 'BLOCKED BY',
    cell: ({ blockedBy }) => (blockedBy === null ? '' : [blockedBy.offsetMsgId, ...blockedBy.keys].join(' ')),
    optional: true,
  },
];

export async function showGroup(
  admin: Administration,
  group: string,
  { json }: ClusterOptions,
): Promise<void> {
  const { cluster, groups, offsets } = admin;
  const places = await groups.require(group);
  const brokers = brokersOf(places);
  const { connections, messageModel, subscriptions: subscribed } = await groups.members(group);
  const progress = await offsets.byTopic(group, undefined, brokers);
  const activity = await groupActivity(cluster, group, brokers).catch(unknown('who holds the queues'));
  const settings = await settingsInForce(
    cluster,
    places,
    [...subscribed, ...progress].map(({ topic }) => topic),
  );
  const { retryMaxTimes, retryPolicy, consumeEnable, fifo, popTopics } = settings;
  const delivery = deliverySettingsOf(places);
  const differences = [...settings.differences, ...delivery.differences];
  const subscriptions = subscribed.map(({ topic, subString }) => ({ topic, expression: subString }));
  const held =
    activity !== null && dividesQueues(activity)
      ? Map.groupBy(subscribedQueues(activity), ({ holder }) => holder ?? '')
      : null;
  const members = connections.map((one) => ({
    ...one,
    queues: held && (held.get(one.clientId)?.length ?? 0),
  }));
  const queues =
    activity && (await withPriorities(admin, await withBlockers(cluster, activity.queues, subscribed)));
  const findings = activity === null ? [] : checkGroup({ ...activity, consumeEnable });
  const missed = activity && missedInQueues(activity.queues);
  const refusing = await refusingBacklogs(cluster, group, brokers);
  if (json) {
    printJson({
      group,
      brokerNames: brokers,
      ...settings,
      ...delivery,
      differences,
      messageModel,
      members,
      subscriptions,
      progress,
      missed,
      refusing,
      queues,
      findings,
    });
    return;
  }
  printFields([
    ['group', group],
    ['broker groups', brokers.join(', ')],
    ['retries', `${retryMaxTimes}, then the message becomes a dead letter`],
    ['retry delays', retryDelaysText(retryPolicy)],
    ['consumes', consumeEnable ? null : 'no: it is switched off (`ledgermq groups update --consume`)'],
    ['fifo', fifo ? 'yes, for consumers that take leases' : null],
    ['POP mode', popTopics.join(', ') || null],
    ...givenOptions(GROUP_OPTIONS, fromFields(GROUP_OPTIONS, delivery)).map(
      (given) => [optionLabel(given.row), optionText(given)] as const,
    ),
    ...delivery.limits.map((one) => ['limits', `${one.topic}: ${limitsText(one)}`] as const),
    ...differences.map(
      (text) => ['differs', `${text} (\`ledgermq groups update\` sets it everywhere)`] as const,
    ),
    ['model', messageModel?.toLowerCase() ?? null],
    ...subscriptions
      .filter(({ topic }) => isOwnTopic(topic))
      .map(({ topic, expression }) => ['subscribes to', `${topic} (${expression})`] as const),
    ...(missed ?? []).map(
      ({ topic, count }) =>
        ['missed', `${countOf(count, 'message')} of ${topic}, which retention removed first`] as const,
    ),
    ...refusing.map(({ topic, brokerName, bytes }) => {
      const sources = isOwnTopic(topic) ? topic : 'its topics';
      const cause = `${bytesText(bytes)} of ${topic} are unfinished (\`ledgermq doctor\` has the remedies)`;
      return ['backlog', `${brokerName} refuses sends to ${sources}, because ${cause}`] as const;
    }),
  ]);
  print();
  const isConsumed = messageModel !== null || (activity !== null && hasConsumers(activity));
  if (messageModel !== null) await printTable(members, MEMBERS, process.stdout);
  else
    print(
      isConsumed
        ? 'its latest consumers send no heartbeats: they use HTTP or a proxy, or have just ended'
        : 'no member is connected',
    );
  print();
  if (progress.length === 0) print('it has no offsets in any topic');
  else await printTable(progress, LAG_COLUMNS, process.stdout);
  if (!isConsumed) return;
  const shown = queues?.filter(({ topic, lag }) => isOwnTopic(topic) || lag > 0) ?? [];
  if (shown.length > 0) print();
  const hasLeases = shown.some(({ leases }) => leases !== null);
  const columns = columnsFor(shown, QUEUES).filter((column) => hasLeases || !LEASES.includes(column));
  await printTable(shown, columns, process.stdout);
  if (findings.length > 0) print();
  // The command that shows more about a stuck queue is this one.
  printFindings(
    findings.map((one) =>
      ['stuck-queue', 'blocked-keys'].includes(one.check) ? { ...one, command: null } : one,
    ),
  );
}

/** Null for the default, which is not shown. */
function optionText({ row, value }: GivenOption): string | null {
  if (value === row.default) return null;
  if (typeof value !== 'number') return 'yes';
  return row.shown?.(value) ?? (row.range?.unit === 'ms' ? durationText(value) : countText(value));
}

function holderText({ holder, ordered, leases }: GroupQueue): string {
  if (leases !== null) return holder === null ? 'all' : `all (the oldest: ${holder})`;
  return `${holder ?? '-'}${ordered ? ' (in order)' : ''}`;
}

/** False for the retry topic, which every group has. */
export function isOwnTopic(topic: string): boolean {
  return !topic.startsWith('%');
}

async function withBlockers(
  cluster: Cluster,
  queues: readonly GroupQueue[],
  subscriptions: readonly SubscriptionData[],
): Promise<Omit<ShownQueue, 'priority'>[]> {
  // Once retention has passed a blocked key, its first message cannot be read from the queue.
  const blocked = queues
    .filter(
      (one) => (one.stalledMs >= BLOCKED_MS || blocksKeys(one)) && one.leases?.deletedBehindKey === undefined,
    )
    .slice(0, BLOCKED_MAX);
  const read = mapConcurrently(blocked, READS_AT_ONCE, async (queue) => {
    const { expressionType, subString = '*' } =
      subscriptions.find(({ topic }) => topic === queue.topic) ?? {};
    const type = expressionType === 'SQL92' ? 'SQL92' : 'TAG';
    const message = await nextMessageOf(cluster, queue, { type, expression: subString });
    if (message === null) return [queue, null] as const;
    const { msgId, offsetMsgId, queueOffset, keys } = message;
    return [queue, { msgId, offsetMsgId, queueOffset, keys }] as const;
  });
  const blockers = new Map(await read.catch(unknown('which messages block the queues')));
  return queues.map((queue) => ({ ...queue, stuck: isStuck(queue), blockedBy: blockers.get(queue) ?? null }));
}

/** The rest is worth showing even if a broker or a permission does not allow this part. */
function unknown(what: string): (error: unknown) => null {
  return (error) => {
    if (!(error instanceof MQError)) throw error;
    warn(`cannot tell ${what}: ${problemOf(error)}`);
    return null;
  };
}

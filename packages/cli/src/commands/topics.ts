import {
  createTopic,
  deleteTopic,
  purgeTopic,
  featuresOf,
  featureWords,
  permText,
  placeJson,
  QUEUES_PER_BROKER,
  shapeOf,
  updateTopic,
  UsageError,
  type TopicFeatures,
  type TopicSettings,
} from '@ledgermq/admin';
import {
  brokersOf,
  concurrently,
  type Administration,
  type BrokerSelection,
  type TopicOnBroker,
} from '@ledgermq/client/internal';
import { countText, durationText } from '@ledgermq/platform';
import { leavesFor, reserveTimeValue, TOPIC_OPTIONS, type TopicQueueStats } from '@ledgermq/protocol';
import { InvalidArgumentError } from 'commander';
import { addAttributeFlags, attributeChanges } from '../options/attributes.ts';
import { duration, positiveNumber, wholeNumber } from '../options/values.ts';
import { print, warn } from '../screen/output.ts';
import { printFields, printJson, printResults } from '../screen/results.ts';
import { printTable, timeColumn, type Column } from '../screen/table.ts';
import { runChange, runQuietly, type TaskOptions } from '../tasks/task.ts';
import type { ClusterCommand, ClusterOptions } from './cluster-command.ts';

interface ListOptions extends ClusterOptions, BrokerSelection {
  readonly all: boolean;
  readonly names: boolean;
}

type ChangeOptions = TaskOptions & BrokerSelection & Omit<TopicSettings, keyof typeof TOPIC_OPTIONS>;

/** A topic in the list. */
interface TopicSummary extends TopicFeatures {
  readonly topic: string;
  readonly brokerNames: readonly string[];
  /** Those that get new messages, in all broker groups. */
  readonly queues: number;
  readonly perm: string;
  readonly messages: number;
  /** Store time of the newest message; null if there is none. */
  readonly lastUpdateTimestamp: number | null;
}

const LIST: readonly Column<TopicSummary>[] = [
  { title: 'TOPIC', cell: ({ topic }) => topic, long: true },
  { title: 'QUEUES', cell: ({ queues }) => countText(queues), right: true },
  { title: 'PERM', cell: ({ perm }) => perm },
  { title: 'MESSAGES', cell: ({ messages }) => countText(messages), right: true },
  timeColumn('LAST MESSAGE', ({ lastUpdateTimestamp }) => lastUpdateTimestamp),
  { title: 'BROKER GROUPS', cell: ({ brokerNames }) => brokerNames.join(','), long: true },
  { title: 'FEATURES', cell: (topic) => featureWords(topic).join(', '), long: true, optional: true },
];

const QUEUES: readonly Column<TopicQueueStats>[] = [
  { title: 'BROKER GROUP', cell: ({ queue }) => queue.brokerName, long: true },
  { title: 'QUEUE', cell: ({ queue }) => String(queue.queueId), right: true },
  { title: 'FIRST OFFSET', cell: ({ minOffset }) => countText(minOffset), right: true },
  { title: 'NEXT OFFSET', cell: ({ maxOffset }) => countText(maxOffset), right: true },
  { title: 'MESSAGES', cell: ({ minOffset, maxOffset }) => countText(maxOffset - minOffset), right: true },
  timeColumn('LAST MESSAGE', ({ lastUpdateTimestamp: last }) => (last === 0 ? null : last)),
];

const TOPICS_AT_ONCE = 32;
const MESSAGE_TYPES = ['normal', 'fifo', 'delay', 'transaction', 'priority', 'mixed', 'unspecified'];

export function addTopics(program: ClusterCommand): void {
  const topics = program.command('topics').description('list, show, create, change and delete topics');
  topics
    .command('list')
    .description('list topics with their messages')
    .option('--all', 'also those of the system, and of retries and dead letters', false)
    .option('--names', 'print only names, which is faster', false)
    .selects('cluster', 'broker')
    .examples('ledgermq topics list', 'ledgermq topics list --names | grep ^order')
    .administer(list);
  topics
    .command('show')
    .description('show the queues of a topic, and who consumes it')
    .requires('topic')
    .examples('ledgermq topics show orders')
    .administer(show);
  addChangeOptions(topics.command('create').description('create a topic'))
    .examples(
      'ledgermq topics create orders --queues 16',
      'ledgermq topics create payments --type fifo',
      'ledgermq topics create jobs --priority-levels 3 --deduplication-window 24h',
      'ledgermq topics create results --colocate-with jobs',
    )
    .administer(create);
  addChangeOptions(
    topics
      .command('update')
      .description('change the queues, permission, retention, type or features of a topic'),
  )
    .task()
    .examples(
      'ledgermq topics update orders --queues 32',
      'ledgermq topics update orders --one-broker-group',
      'ledgermq topics update orders --perm r',
      'ledgermq topics update quotes --retention 10m',
    )
    .administer(update);
  topics
    .command('purge')
    .description(
      'remove the messages of a topic, with delayed ones and waiting retries; the topic and its groups stay',
    )
    .requires('topic')
    .task()
    .selects('cluster')
    .examples('ledgermq topics purge orders --dry-run', 'ledgermq topics purge orders')
    .administer(purge);
  topics
    .command('delete')
    .description('delete a topic, its messages and its consumer offsets')
    .requires('topic')
    .confirms()
    .selects('cluster')
    .examples('ledgermq topics delete orders')
    .administer(remove);
}

function addChangeOptions(command: ClusterCommand): ClusterCommand {
  command
    .requires('topic')
    .option(
      '-q, --queues <n>',
      `queues in each broker group (${QUEUES_PER_BROKER} for a new topic)`,
      positiveNumber,
    )
    .option('-r, --read-queues <n>', 'queues that consumers read, if not all', wholeNumber)
    .option('-w, --write-queues <n>', 'queues that producers write, if not all', wholeNumber)
    .option('-p, --perm <perm>', 'r, w or rw (4, 2 or 6)', parsePerm)
    .option('--order', 'producers and consumers keep to the configured number of queues')
    .option(
      '--retention <time>',
      'messages expire after 10m, 6h or 2d, consumed or not; "broker" to keep them until they are finished',
      parseRetention,
    )
    .option(
      '--type <type>',
      `the messages that gRPC clients may send: ${MESSAGE_TYPES.join(', ')}`,
      parseType,
    );
  addAttributeFlags(command, 'topic', TOPIC_OPTIONS, {
    priorityLevels: ['queues', 'readQueues', 'writeQueues'],
  });
  return command
    .option('--colocate-with <topic>', 'keeps it in the one broker group of this topic, and moves it there')
    .selects('cluster', 'broker');
}

async function list({ cluster, topics }: Administration, options: ListOptions): Promise<void> {
  const found = await topics.list(options.all ? 'all' : 'application', await cluster.brokers(options));
  const none =
    'there are no topics; `ledgermq topics create NAME` creates one, and so does the first message';
  if (options.names) {
    for (const [topic] of found) {
      if (options.json) printJson({ topic });
      else print(topic);
    }
    if (found.length === 0) warn(none);
    return;
  }
  const rows = concurrently(found, TOPICS_AT_ONCE, async ([topic, places]): Promise<TopicSummary> => {
    const { messages, lastUpdateTimestamp } = await topics.stats(topic, brokersOf(places));
    // A topic that has moved keeps only its old messages in the other broker groups.
    const staying = places.filter(({ config }) => leavesFor(config.attributes) === null);
    const homes = staying.length > 0 ? staying : places;
    const brokerNames = brokersOf(homes);
    const queues = staying.reduce((sum, { config }) => sum + config.writeQueueNums, 0);
    const perm = permText(homes.reduce((bits, { config }) => bits | config.perm, 0));
    const features = featuresOf((homes[0] as TopicOnBroker).config);
    return { topic, brokerNames, queues, perm, messages, lastUpdateTimestamp, ...features };
  });
  await printResults(rows, { columns: LIST, json: options.json, none });
}

async function show({ topics }: Administration, topic: string, { json }: ClusterOptions): Promise<void> {
  const places = await topics.require(topic);
  const { queues, messages, keptWindows } = await topics.detailedStats(topic, brokersOf(places));
  const groups = await topics.consumers(topic, brokersOf(places));
  if (json) {
    printJson({
      topic,
      brokers: places.map((place) => ({
        ...placeJson(place),
        deduplicationWindowKeptMs: keptWindows.get(place.brokerName) ?? null,
      })),
      groups,
      queues: queues.map(({ queue, ...stats }) => ({
        brokerName: queue.brokerName,
        queueId: queue.queueId,
        ...stats,
      })),
    });
    return;
  }
  printFields([
    ['topic', topic],
    ['messages', countText(messages)],
    ['consumed by', groups.length === 0 ? 'no group' : groups.join(', ')],
    ...places.map(({ brokerName, config }) => {
      const keptMs = keptWindows.get(brokerName) ?? Infinity;
      const isShort = keptMs < (featuresOf(config).deduplicationWindowMs ?? 0);
      const kept = isShort ? `; it has room for the keys of only ${durationText(keptMs)}` : '';
      return [brokerName, shapeOf(config) + kept] as const;
    }),
  ]);
  print();
  await printTable(queues, QUEUES, process.stdout);
}

function settingsOf(options: ChangeOptions): TopicSettings {
  const { queues, readQueues, writeQueues, perm, order, retention, type, colocateWith } = options;
  const changes = attributeChanges(TOPIC_OPTIONS, options);
  return { queues, readQueues, writeQueues, perm, order, retention, type, colocateWith, ...changes };
}

function create(admin: Administration, topic: string, options: ChangeOptions): Promise<void> {
  return runQuietly(createTopic(admin, topic, settingsOf(options), options), options);
}

function update(admin: Administration, topic: string, options: ChangeOptions): Promise<void> {
  const settings = settingsOf(options);
  if (Object.values(settings).every((value) => value === undefined))
    throw new UsageError('what should change? give --queues, --perm or another option');
  return runChange(updateTopic(admin, topic, settings, options), options);
}

function purge(admin: Administration, topic: string, options: ChangeOptions): Promise<void> {
  return runChange(purgeTopic(admin, topic, options), options);
}

function remove(admin: Administration, topic: string, options: ChangeOptions): Promise<void> {
  return runQuietly(deleteTopic(admin, topic, options), options);
}

function parsePerm(text: string): number {
  const perms: Readonly<Record<string, number>> = { r: 4, w: 2, rw: 6, '4': 4, '2': 2, '6': 6 };
  const perm = Object.hasOwn(perms, text) ? perms[text] : undefined;
  if (perm === undefined) throw new InvalidArgumentError('expected r, w or rw.');
  return perm;
}

function parseType(text: string): string {
  if (!MESSAGE_TYPES.includes(text.toLowerCase()))
    throw new InvalidArgumentError(`expected one of ${MESSAGE_TYPES.join(', ')}.`);
  return text.toUpperCase();
}

function parseRetention(text: string): string {
  if (text === 'broker') return reserveTimeValue(null);
  const seconds = /\d[smhd]$/.test(text) ? Math.round(duration(text) / 1_000) : 0;
  if (seconds < 1) throw new InvalidArgumentError('expected a time such as 90s, 10m, 6h or 2d, or "broker".');
  return reserveTimeValue(seconds * 1_000);
}

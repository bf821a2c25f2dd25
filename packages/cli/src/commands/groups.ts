import {
  createGroup,
  deleteGroup,
  dropFilter,
  dropTopic,
  execute,
  resetGroup,
  updateGroup,
  UsageError,
  type DroppedFilter,
  type DroppedTopic,
  type GroupUpdate,
  type LimitChange,
  type Rate,
} from '@ledgermq/admin';
import {
  concurrently,
  NotFoundError,
  type Administration,
  type BrokerSelection,
} from '@ledgermq/client/internal';
import { listed } from '@ledgermq/platform';
import { GROUP_OPTIONS, type RetryPolicy } from '@ledgermq/protocol';
import { Option } from 'commander';
import { addAttributeFlags, attributeChanges } from '../options/attributes.ts';
import { topicOption } from '../options/common-options.ts';
import { rate } from '../options/rate.ts';
import { retryDelays } from '../options/retry-delays.ts';
import { noneAsNull, orNone, parseNames, positiveNumber, wholeNumber } from '../options/values.ts';
import { printOutcome, printResults } from '../screen/results.ts';
import type { Column } from '../screen/table.ts';
import { quietObserver, runQuietly } from '../tasks/task.ts';
import type { ClusterCommand, ClusterOptions, ConfirmOptions } from './cluster-command.ts';
import { addReplay } from './replay.ts';
import { addReset } from './reset.ts';
import { isOwnTopic, showGroup } from './show-group.ts';

interface ChangeOptions extends ConfirmOptions, BrokerSelection {
  readonly retries?: number;
  readonly retryDelays?: RetryPolicy | 'default';
  readonly consume?: boolean;
  readonly fifo?: boolean;
  readonly pop?: readonly string[];
  readonly pull?: readonly string[];
  readonly topic?: string;
  readonly concurrency?: number | 'none';
  readonly rate?: Rate | 'none';
  readonly atEnd?: readonly string[];
  readonly deadLetters: boolean;
}

interface GroupSummary {
  readonly group: string;
  /** Connected consumers. */
  readonly members: number;
  /** CLUSTERING or BROADCASTING; null without members. */
  readonly messageModel: string | null;
  readonly topics: readonly string[];
  readonly retryMaxTimes: number;
}

const LIST: readonly Column<GroupSummary>[] = [
  { title: 'GROUP', cell: ({ group }) => group, long: true },
  { title: 'MEMBERS', cell: ({ members }) => String(members), right: true },
  { title: 'MODEL', cell: ({ messageModel }) => messageModel?.toLowerCase() ?? '-' },
  { title: 'RETRIES', cell: ({ retryMaxTimes }) => String(retryMaxTimes), right: true },
  { title: 'TOPICS', cell: ({ topics }) => topics.join(',') || '-', long: true },
];
const GROUPS_AT_ONCE = 32;

export function addGroups(program: ClusterCommand): void {
  const groups = program
    .command('groups')
    .description('list, show, create, change, reset and delete consumer groups');
  groups
    .command('list')
    .description('list consumer groups with their members; `ledgermq lag` shows how far they are')
    .selects('cluster', 'broker')
    .examples('ledgermq groups list')
    .administer(list);
  groups
    .command('show')
    .description('show the settings and members of a group, who holds each queue, and what blocks it')
    .requires('group')
    .examples('ledgermq groups show billing')
    .administer(showGroup);
  for (const verb of ['create', 'update'] as const) {
    const command = groups
      .command(verb)
      .description(verb === 'create' ? 'create a group, which the first consumer does too' : 'change a group')
      .requires('group')
      .addOption(
        new Option('-r, --retries <n>', 'attempts after the first, before a message becomes a dead letter')
          .argParser(wholeNumber)
          .default(undefined, '16 for a new group'),
      )
      .option(
        '--retry-delays <delays>',
        'for consumers of @ledgermq/client: a list (1s,10s,1m), a range that doubles (5s..2h) or triples (5s..2h:3), or "default"',
        retryDelays,
      )
      .option('--consume', 'deliver messages to the group again')
      .option('--no-consume', 'deliver no messages to the group')
      .option('--fifo', 'consumers that take leases get the messages of each key in order')
      .option('--no-fifo', 'the order is left to the consumers and the topic')
      .option(
        '--pop <topics>',
        "Java's push consumers with setClientRebalance(false) share all queues of these topics",
        parseNames,
      )
      .addOption(
        new Option('--pull <topics>', 'they divide the queues of these topics again')
          .argParser(parseNames)
          .conflicts('pop'),
      )
      .addOption(topicOption('the topic of --concurrency and --rate'))
      .option(
        '--concurrency <n>',
        'messages that all its consumers may have on lease at once, or "none"',
        orNone(positiveNumber),
      )
      .option(
        '--rate <rate>',
        'deliveries to all its consumers, such as 100/s or 5/10m, or "none"',
        orNone(rate),
      );
    if (verb === 'create')
      command.option(
        '--at-end <topics>',
        'the group skips the messages that these topics have now',
        parseNames,
      );
    addAttributeFlags(command, 'group', GROUP_OPTIONS);
    command
      .selects('cluster', 'broker')
      .examples(
        `ledgermq groups ${verb} billing --retries 5 --retry-delays 1s,10s,1m`,
        `ledgermq groups ${verb} billing --topic orders --concurrency 5 --rate 100/s`,
      )
      .administer((admin, group: string, options: ChangeOptions) => put(admin, verb, group, options));
  }
  groups
    .command('delete')
    .description('delete a group, its offsets and its retry topic')
    .requires('group')
    .option('--dead-letters', 'also delete its dead letters', false)
    .confirms()
    .selects('cluster')
    .examples('ledgermq groups delete billing')
    .administer(remove);
  groups
    .command('drop-filter')
    .description('end a filter that has no member, and skip the messages that wait for it')
    .requires('group')
    .addOption(topicOption('topic of the filter').makeOptionMandatory())
    .requiredOption('--filter <expression>', 'the filter, as `groups show` prints it')
    .confirms()
    .selects('cluster')
    .examples('ledgermq groups drop-filter workers --topic Jobs --filter pdf')
    .administer(drop);
  groups
    .command('drop-topic')
    .description('delete the offsets of a group in a topic that it no longer reads, which ends its lag there')
    .requires('group')
    .addOption(topicOption('the topic').makeOptionMandatory())
    .confirms()
    .selects('cluster')
    .examples('ledgermq groups drop-topic workers --topic Exports')
    .administer((admin, group: string, options: ChangeOptions & DroppedTopic) =>
      runQuietly(dropTopic(admin, group, options), options),
    );
  addReplay(groups);
  addReset(groups);
}

async function list(
  { cluster, groups }: Administration,
  options: ClusterOptions & BrokerSelection,
): Promise<void> {
  const brokers = await cluster.brokers(options);
  const found = [...(await groups.list('application', brokers))].sort(([a], [b]) => a.localeCompare(b));
  const rows = concurrently(found, GROUPS_AT_ONCE, async ([group, places]): Promise<GroupSummary> => {
    const { connections, messageModel, subscriptions } = await groups.members(group, brokers);
    const topics = subscriptions
      .map(({ topic }) => topic)
      .filter(isOwnTopic)
      .sort();
    const retryMaxTimes = places[0]?.config.retryMaxTimes ?? 0;
    return { group, members: connections.length, messageModel, topics, retryMaxTimes };
  });
  const none = 'there are no consumer groups; the first consumer of a group creates it';
  await printResults(rows, { columns: LIST, json: options.json, none });
}

async function put(
  admin: Administration,
  verb: 'create' | 'update',
  group: string,
  options: ChangeOptions,
): Promise<void> {
  const retryPolicy = options.retryDelays === 'default' ? null : options.retryDelays;
  const mode = options.pop === undefined ? 'PULL' : 'POP';
  const changes: GroupUpdate = {
    retryMaxTimes: options.retries,
    retryPolicy,
    consumeEnable: options.consume,
    consumeMessageOrderly: options.fifo,
    requestModes: new Map((options.pop ?? options.pull)?.map((topic) => [topic, mode])),
    ...attributeChanges(GROUP_OPTIONS, options),
    limitChanges: limitChangesOf(options),
  };
  const { atEnd = [] } = options;
  // A second run would find that the group exists.
  for (const topic of atEnd)
    if ((await admin.topics.routedBrokers(topic)).length === 0) throw new NotFoundError('topic', topic);
  const change = (verb === 'create' ? createGroup : updateGroup)(admin, group, changes, options);
  const { fields, sentence } = await (await execute(change, quietObserver(options))).result();
  for (const topic of atEnd) await execute(resetGroup(admin, { group, topic, to: 'end' }, options), {});
  const start = atEnd.length === 0 ? '' : `; it starts at the end of ${listed(atEnd)}`;
  printOutcome(options, fields, sentence + start);
}

function limitChangesOf({ topic, concurrency, rate: perPeriod }: ChangeOptions): LimitChange[] {
  const hasLimit = (concurrency ?? perPeriod) !== undefined;
  if (hasLimit !== (topic !== undefined))
    throw new UsageError('limits are per topic: give --topic together with --concurrency or --rate');
  return topic === undefined
    ? []
    : [{ topic, concurrency: noneAsNull(concurrency), rate: noneAsNull(perPeriod) }];
}

function remove(admin: Administration, group: string, options: ChangeOptions): Promise<void> {
  return runQuietly(deleteGroup(admin, group, options), options);
}

function drop(admin: Administration, group: string, options: ChangeOptions & DroppedFilter): Promise<void> {
  return runQuietly(dropFilter(admin, group, options), options);
}

import {
  reachOf,
  deleteSchedule,
  listSchedules,
  pauseSchedule,
  requireSchedule,
  scheduledMessageOf,
  scheduleSummary,
  setSchedule,
  timingText,
  UsageError,
  type ScheduleSummary,
} from '@ledgermq/admin';
import { asError, Gaps, type Administration } from '@ledgermq/client/internal';
import { countText, durationArgument } from '@ledgermq/platform';
import { Option } from 'commander';
import { isUtf8 } from 'node:buffer';
import { priorityOption, propertyOption } from '../options/common-options.ts';
import { duration } from '../options/values.ts';
import { printBody, warn } from '../screen/output.ts';
import { printFields, printJson, printResults } from '../screen/results.ts';
import { timeColumn, type Column } from '../screen/table.ts';
import { timeText } from '../screen/text.ts';
import { runQuietly } from '../tasks/task.ts';
import type { ClusterCommand, ClusterOptions, ConfirmOptions } from './cluster-command.ts';

interface SetOptions extends ClusterOptions {
  readonly cron?: string;
  readonly every?: number;
  readonly timeZone?: string;
  readonly catchUp?: number;
  readonly afterOutage?: 'one' | 'none';
  readonly paused?: boolean;
  readonly body: string;
  readonly tag?: string;
  readonly keys?: string;
  readonly property: Readonly<Record<string, string>>;
  readonly priority?: number;
  readonly shardingKey?: string;
}

const COLUMNS: readonly Column<ScheduleSummary>[] = [
  { title: 'TOPIC', cell: ({ topic }) => topic, long: true },
  { title: 'NAME', cell: ({ name }) => name, long: true },
  { title: 'STATE', cell: stateOf },
  timeColumn('NEXT', ({ nextAt }) => nextAt),
  timeColumn('LAST', ({ lastAt }) => lastAt),
  { title: 'WHEN', cell: timingText, long: true },
  { title: 'PROBLEM', cell: ({ problem }) => problem ?? '', long: true, optional: true },
];

export function addSchedules(program: ClusterCommand): void {
  const schedules = program
    .command('schedules')
    .description('list, show, set, pause, resume and delete schedules, which send messages at planned times');
  const named = (verb: string, description: string): ClusterCommand =>
    schedules.command(verb).description(description).argument('<topic>').argument('<name>');
  schedules
    .command('list')
    .description('list schedules with their next and last planned times')
    .argument('[topic]', 'all topics if it is missing')
    .examples('ledgermq schedules list', 'ledgermq schedules list reports --json')
    .administer(list);
  named('show', 'show a schedule and its message')
    .examples('ledgermq schedules show reports nightly')
    .administer(show);
  named('set', 'create a schedule, or replace all its settings; a pause stays')
    .option('--cron <pattern>', 'five fields, or six with seconds first')
    .addOption(
      new Option('--every <time>', 'an interval, such as 10m; the planned times are its multiples since 1970')
        .argParser(duration)
        .conflicts(['cron', 'timeZone']),
    )
    .option('--time-zone <zone>', 'the zone of the pattern, such as Europe/Berlin; UTC if it is missing')
    .option('--catch-up <time>', 'each planned time is still sent if it is up to this late (60s)', duration)
    .addOption(
      new Option('--after-outage <messages>', 'messages for all planned times that are later (one)').choices([
        'one',
        'none',
      ]),
    )
    .option('--paused', 'send nothing until `schedules resume`')
    .requiredOption('-p, --body <body>', 'body of the message')
    .option('--tag <tag>', 'tag of the message')
    .option('-k, --keys <keys>', 'keys by which the message can be found, separated by spaces')
    .addOption(propertyOption())
    .addOption(priorityOption())
    .option('--sharding-key <key>', 'sharding key of the message; the topic must be in one broker group')
    .examples(
      'ledgermq schedules set reports nightly --cron "0 3 * * *" --time-zone Europe/Berlin --body run',
      'ledgermq schedules set probes ping --every 30s --after-outage none --body ping',
    )
    .administer(set);
  for (const verb of ['pause', 'resume'] as const)
    named(
      verb,
      verb === 'pause' ? 'send nothing, even if it is declared again' : 'go on with the next planned time',
    )
      .examples(`ledgermq schedules ${verb} reports nightly`)
      .administer((admin, topic: string, name: string, options: ClusterOptions) =>
        runQuietly(pauseSchedule(admin, { topic, name }, verb === 'pause'), options),
      );
  named('delete', 'delete a schedule; the messages that it has sent stay')
    .confirms()
    .examples('ledgermq schedules delete reports nightly')
    .administer((admin, topic: string, name: string, options: ConfirmOptions) =>
      runQuietly(deleteSchedule(admin, { topic, name }), options),
    );
}

function stateOf({ paused, problem }: ScheduleSummary): string {
  if (paused) return 'paused';
  return problem === null ? 'active' : 'blocked';
}

async function list(
  admin: Administration,
  topic: string | undefined,
  { json }: ClusterOptions,
): Promise<void> {
  const gaps = new Gaps(admin.cluster);
  const rows = await listSchedules(admin, gaps, topic);
  const none = 'there are no schedules; `ledgermq schedules set` creates one';
  await printResults(rows, { columns: COLUMNS, json, none });
  for (const { source, reason } of gaps.list) warn(`${source} is missing: ${reason}`);
  // Name servers forget a broker group whose replicas are all down.
  if (topic !== undefined || gaps.list.length > 0) return;
  const { warnings } = await reachOf(admin.cluster).catch((error: unknown) => ({
    warnings: [asError(error).message],
  }));
  for (const text of warnings) warn(`schedules may be missing: ${text}`);
}

async function show(
  admin: Administration,
  topic: string,
  name: string,
  { json }: ClusterOptions,
): Promise<void> {
  const stored = await requireSchedule(admin, topic, name);
  const schedule = scheduleSummary(stored);
  const { body, ...message } = scheduledMessageOf(stored);
  if (json) {
    const content = isUtf8(body)
      ? { body: body.toString() }
      : { body: null, bodyBase64: body.toString('base64') };
    printJson({ ...schedule, message: { ...message, ...content } });
    return;
  }
  const { tags, keys, shardingKey, priority, properties } = message;
  const { nextAt, lastAt, catchUpMs, afterOutage } = schedule;
  printFields([
    ['schedule', name],
    ['topic', `${topic} on ${schedule.brokerName}`],
    ['when', timingText(schedule)],
    ['state', stateOf(schedule)],
    ['problem', schedule.problem],
    ['warning', schedule.warning],
    ['next', nextAt === null ? null : timeText(nextAt)],
    ['last', lastAt === null ? 'it has sent nothing yet' : timeText(lastAt)],
    [
      'if late',
      `each planned time up to ${durationArgument(catchUpMs)}, and ${afterOutage} for all later ones`,
    ],
    ['changed by', schedule.changedBy],
    ['tag', tags],
    ['keys', keys.join(' ') || null],
    ['sharding key', shardingKey],
    ['priority', priority === null ? null : String(priority)],
    ...Object.entries(properties),
    ['body', `${countText(body.length)} bytes`],
  ]);
  await printBody([body.toString(isUtf8(body) ? 'utf8' : 'hex')]);
}

function set(admin: Administration, topic: string, name: string, options: SetOptions): Promise<void> {
  const { cron, every, timeZone, catchUp, afterOutage, paused } = options;
  if (cron === undefined && every === undefined) throw new UsageError('when? give --cron or --every');
  const { body, tag: tags, keys, property: properties, priority, shardingKey } = options;
  const message = { body, tags, keys, properties, priority, shardingKey };
  const settings = { cron, every, timeZone, catchUp, afterOutage, paused, message };
  return runQuietly(setSchedule(admin, { topic, name }, settings), options);
}

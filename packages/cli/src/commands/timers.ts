import { cancelByKey, CommandError, endWait, execute, UsageError } from '@ledgermq/admin';
import {
  Gaps,
  concurrently,
  retriedGroupOf,
  sentTopicOf,
  type Administration,
} from '@ledgermq/client/internal';
import { countText } from '@ledgermq/platform';
import { limitOption, topicOption } from '../options/common-options.ts';
import { warn } from '../screen/output.ts';
import { printOutcome, printResults } from '../screen/results.ts';
import { timeColumn, type Column } from '../screen/table.ts';
import { quietObserver, runQuietly } from '../tasks/task.ts';
import type { ClusterCommand, ClusterOptions, ConfirmOptions } from './cluster-command.ts';

interface TimerRow {
  readonly id: string;
  readonly dueTimestamp: number;
  readonly topic: string;
  readonly retryOf: string | null;
  readonly keys: readonly string[];
}

interface CancelOptions extends ConfirmOptions {
  readonly topic?: string;
  readonly deduplicationKey?: string;
}

const COLUMNS: readonly Column<TimerRow>[] = [
  { title: 'ID', cell: ({ id }) => id },
  timeColumn('DUE', ({ dueTimestamp }) => dueTimestamp),
  { title: 'TOPIC', cell: ({ topic }) => topic, long: true },
  { title: 'RETRY OF', cell: ({ retryOf }) => retryOf ?? '', long: true, optional: true },
  { title: 'KEYS', cell: ({ keys }) => keys.join(' '), long: true, optional: true },
];
const MESSAGES_AT_ONCE = 8;

export function addTimers(program: ClusterCommand): void {
  const timers = program
    .command('timers')
    .description('list, deliver and cancel delayed messages, and the retries of consumers that pull');
  timers
    .command('list')
    .description('list those that are due first')
    .addOption(limitOption(20, 'messages'))
    .examples('ledgermq timers list --limit 100')
    .administer(list);
  timers
    .command('deliver')
    .description('deliver one now')
    .argument('<id>', 'from the list')
    .examples('ledgermq timers deliver 7F00000100002A9F00000000000001F4')
    .administer((admin, id: string, options: ClusterOptions) =>
      runQuietly(endWait(admin, 'timers deliver', id), options),
    );
  timers
    .command('cancel')
    .description('drop one, so that it is never delivered')
    .argument('[id]', 'from the list')
    .addOption(topicOption('with --deduplication-key, in place of the id: the topic of the message'))
    .option('--deduplication-key <key>', 'the key with which the message was sent')
    .examples(
      'ledgermq timers cancel 7F00000100002A9F00000000000001F4',
      'ledgermq timers cancel --topic reminders --deduplication-key order-8',
    )
    .confirms()
    .administer(cancel);
}

async function cancel(admin: Administration, id: string | undefined, options: CancelOptions): Promise<void> {
  const { topic, deduplicationKey: key } = options;
  if (id !== undefined && topic === undefined && key === undefined)
    return runQuietly(endWait(admin, 'timers cancel', id), options);
  if (id !== undefined || topic === undefined || key === undefined)
    throw new UsageError('give either an id, or both --topic and --deduplication-key');
  const task = await execute(cancelByKey(admin, topic, key), quietObserver(options));
  const { fields, sentence } = await task.result();
  if (task.facts.outcome !== 'recalled') throw new CommandError(sentence);
  printOutcome(options, fields, sentence);
}

async function list(
  admin: Administration,
  { limit, json }: ClusterOptions & { readonly limit: number },
): Promise<void> {
  const gaps = new Gaps(admin.cluster);
  const { total, timers } = await admin.timers.earliest(limit, gaps);
  const [gap] = gaps.list;
  if (gap !== undefined && gaps.list.length >= (await admin.cluster.brokers()).length)
    throw new CommandError(`no broker group has listed its timers; ${gap.source}: ${gap.reason}`);
  async function* rows(): AsyncGenerator<TimerRow> {
    const found = concurrently(timers, MESSAGES_AT_ONCE, async ({ brokerName, address, dueAt }) => {
      return { message: await admin.messages.at(brokerName, address), dueTimestamp: dueAt };
    });
    for await (const { message, dueTimestamp } of found) {
      if (message === null) continue;
      const { offsetMsgId: id, keys } = message;
      yield { id, dueTimestamp, topic: sentTopicOf(message), retryOf: retriedGroupOf(message), keys };
    }
  }
  await printResults(rows(), { columns: COLUMNS, json, none: 'no message waits for its time' });
  if (total > timers.length) warn(`Only the first ${countText(timers.length)} of ${countText(total)}.`);
  for (const { source, reason } of gaps.list) warn(`${source} is missing: ${reason}`);
}

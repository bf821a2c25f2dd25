import { CommandError, endWait } from '@ledgermq/admin';
import {
  Gaps,
  concurrently,
  retriedGroupOf,
  sentTopicOf,
  type Administration,
} from '@ledgermq/client/internal';
import { countText } from '@ledgermq/platform';
import { limitOption } from '../options/common-options.ts';
import { warn } from '../screen/output.ts';
import { printResults } from '../screen/results.ts';
import { timeColumn, type Column } from '../screen/table.ts';
import { runQuietly } from '../tasks/task.ts';
import type { ClusterCommand, ClusterOptions, ConfirmOptions } from './cluster-command.ts';

interface TimerRow {
  readonly id: string;
  readonly dueTimestamp: number;
  readonly topic: string;
  readonly retryOf: string | null;
  readonly keys: readonly string[];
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
    .description('list, deliver and cancel delayed messages and retries');
  timers
    .command('list')
    .description('list those that are due first')
    .addOption(limitOption(20, 'messages'))
    .examples('ledgermq timers list --limit 100')
    .administer(list);
  for (const action of ['deliver', 'cancel'] as const) {
    const command = timers
      .command(action)
      .description(action === 'deliver' ? 'deliver one now' : 'drop one, so that it is never delivered')
      .argument('<id>', 'from the list')
      .examples(`ledgermq timers ${action} 7F00000100002A9F00000000000001F4`);
    if (action === 'cancel') command.confirms();
    command.administer((admin, id: string, options: ConfirmOptions) =>
      runQuietly(endWait(admin, `timers ${action}`, id), options),
    );
  }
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

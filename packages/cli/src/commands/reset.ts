import { execute, resetGroup, UsageError, type DescribedTask, type ResetFacts } from '@ledgermq/admin';
import {
  readResetPosition,
  type Administration,
  type BrokerSelection,
  type QueueReset,
} from '@ledgermq/client/internal';
import { countText } from '@ledgermq/platform';
import { InvalidArgumentError } from 'commander';
import { topicOption } from '../options/common-options.ts';
import { wholeNumber } from '../options/values.ts';
import { print, warn } from '../screen/output.ts';
import { printResults } from '../screen/results.ts';
import type { Column } from '../screen/table.ts';
import { printWarnings, quietObserver } from '../tasks/task.ts';
import type { ClusterCommand, ConfirmOptions } from './cluster-command.ts';

interface ResetOptions extends ConfirmOptions, BrokerSelection {
  readonly topic: string;
  readonly toStart?: true;
  readonly toEnd?: true;
  readonly toTime?: 'start' | 'end' | number;
  readonly toOffset?: number;
  readonly queue?: number;
  readonly skip?: boolean;
  readonly dryRun: boolean;
}

const COLUMNS: readonly Column<QueueReset>[] = [
  { title: 'BROKER GROUP', cell: ({ brokerName }) => brokerName, long: true },
  { title: 'QUEUE', cell: ({ queueId }) => String(queueId), right: true },
  { title: 'FROM OFFSET', cell: ({ fromOffset }) => countText(fromOffset), right: true },
  { title: 'TO OFFSET', cell: ({ toOffset }) => countText(toOffset), right: true },
  { title: 'EFFECT', cell: effectOf },
];

export function addReset(groups: ClusterCommand): void {
  groups
    .command('reset')
    .description('let a group continue elsewhere in a topic: consume messages again, or skip them')
    .requires('group')
    .addOption(topicOption('the topic').makeOptionMandatory())
    .option('--to-start', 'to the oldest stored message')
    .option('--to-end', 'skip everything that is stored now')
    .option(
      '-s, --to-time <time>',
      'to the first message since then: 10m, 2h, or "2026-12-24 18:00"',
      positionOption,
    )
    .option('--to-offset <offset>', 'to this offset, usually with --broker and --queue', wholeNumber)
    .option('--queue <id>', 'only this queue of each broker group', wholeNumber)
    .option('--skip', 'drop the unfinished messages before a time in the past, instead of refusing')
    .option('--no-skip', 'refuse to drop unfinished messages, also for --to-end and --to-offset')
    .selects('broker')
    .option('--dry-run', 'only show what would change', false)
    .confirms()
    .examples(
      'ledgermq groups reset billing -t orders --to-time 2h --dry-run',
      'ledgermq groups reset billing -t orders --to-end',
      'ledgermq groups reset billing -t orders --to-offset 120 --broker broker-a --queue 3',
    )
    .administer(reset);
}

function positionOption(text: string): 'start' | 'end' | number {
  const reading = readResetPosition(text, Date.now());
  if (reading.type === 'invalid') throw new InvalidArgumentError(`${reading.problem}.`);
  return reading.to;
}

async function reset(admin: Administration, group: string, options: ResetOptions): Promise<void> {
  const { topic, toStart, toEnd, toTime, toOffset: offset, queue: queueId, skip } = options;
  const place = offset === undefined ? undefined : { offset };
  const targets = [toStart && ('start' as const), toEnd && ('end' as const), toTime, place];
  const [to, ...others] = targets.filter((target) => target !== undefined);
  if (to === undefined || others.length > 0) {
    throw new UsageError('where to? give one of --to-start, --to-end, --to-time and --to-offset');
  }
  const change = resetGroup(admin, { group, topic, to, queueId, skip }, options);
  const printQueues = ({ facts }: DescribedTask<ResetFacts>): Promise<void> =>
    printResults(facts.queues, { columns: COLUMNS, json: options.json, none: '' });
  if (options.dryRun) {
    const plan = await change.plan();
    await printQueues(plan);
    printWarnings(plan);
    warn(`nothing was changed; without --dry-run, ${plan.effect}`);
    return;
  }
  const observer = quietObserver(options);
  const task = await execute(change, {
    grown: observer.grown,
    async planned(plan) {
      // The user must see what the question is about, even if the output is redirected.
      if (!options.yes) await printQueues(plan);
      await observer.planned?.(plan);
    },
  });
  if (options.json && options.yes) await printQueues(task);
  else print((await task.result()).sentence);
}

function effectOf({ repeated, skipped, kept, restarted, estimated }: QueueReset): string {
  const parts = Object.entries({ again: repeated, skipped, restarted, kept })
    .filter(([, count]) => count > 0)
    .map(([what, count]) => `${countText(count)} ${what}`);
  return parts.length === 0 ? 'none' : `${estimated ? 'about ' : ''}${parts.join(', ')}`;
}

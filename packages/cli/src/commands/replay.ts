import { execute, replayGroup, UsageError } from '@ledgermq/admin';
import { asError, readReplay, type Administration, type Replay } from '@ledgermq/client/internal';
import { topicOption } from '../options/common-options.ts';
import { print, warn } from '../screen/output.ts';
import { printWarnings, quietObserver } from '../tasks/task.ts';
import type { ClusterCommand, ConfirmOptions } from './cluster-command.ts';

interface ReplayFlags extends ConfirmOptions {
  readonly topic: string;
  readonly from?: string;
  readonly to?: string;
  readonly key?: string;
  readonly dryRun: boolean;
}

export function addReplay(groups: ClusterCommand): void {
  groups
    .command('replay')
    .description('give a group messages again that it has finished; it skips nothing')
    .requires('group')
    .addOption(topicOption('the topic').makeOptionMandatory())
    .option('--from <time>', 'messages stored since then: 10m, 2h, "2026-12-24 18:00", or start for all')
    .option('--to <time>', 'messages stored before then (default: now)')
    .option('-k, --key <key>', 'only messages with this key, sharding key or deduplication key')
    .option('--dry-run', 'only count the messages', false)
    .confirms()
    .examples(
      'ledgermq groups replay billing -t orders --from 2h --dry-run',
      'ledgermq groups replay billing -t orders --key customer-17',
    )
    .administer(replay);
}

function selectionOf(group: string, { topic, from, to, key }: ReplayFlags): Replay {
  try {
    return readReplay(group, topic, { from, to, key }, Date.now());
  } catch (error) {
    throw new UsageError(asError(error).message);
  }
}

async function replay(admin: Administration, group: string, options: ReplayFlags): Promise<void> {
  const change = replayGroup(admin, selectionOf(group, options));
  const task = options.dryRun ? await change.plan() : await execute(change, quietObserver(options));
  const { fields, sentence } = await task.result();
  if (options.json) print(JSON.stringify(fields));
  else if (!options.dryRun) print(sentence);
  if (!options.dryRun) return;
  printWarnings(task);
  warn(`nothing was changed; without --dry-run, ${task.effect}`);
}

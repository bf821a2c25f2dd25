import { mentions, recentChanges, type ClusterChange } from '@ledgermq/admin';
import { type Administration } from '@ledgermq/client/internal';
import { limitOption } from '../options/common-options.ts';
import { warn } from '../screen/output.ts';
import { printResults } from '../screen/results.ts';
import { timeColumn, type Column } from '../screen/table.ts';
import { timeText } from '../screen/text.ts';
import type { ClusterCommand, ClusterOptions } from './cluster-command.ts';

const COLUMNS: readonly Column<ClusterChange>[] = [
  timeColumn('TIME', ({ time }) => time),
  {
    title: 'BY',
    cell: ({ user, address }) => (user === null ? address : `${user} at ${address}`),
    long: true,
  },
  { title: 'BROKER GROUP', cell: ({ brokerName }) => brokerName ?? '-', long: true },
  { title: 'ACTION', cell: ({ action }) => action },
  { title: 'RESOURCE', cell: ({ resource }) => resource ?? '-', long: true },
  { title: 'OUTCOME', cell: ({ outcome }) => outcome },
];

export function addChanges(program: ClusterCommand): void {
  program
    .command('changes')
    .description(
      'list the latest administrative changes, oldest first; --json adds what was before and after',
    )
    .option('--search <text>', 'only those whose action, resource, user or address contains this')
    .addOption(limitOption(20, 'of the newest changes'))
    .examples('ledgermq changes --search billing')
    .administer(list);
}

async function list(
  { cluster }: Administration,
  { search = '', limit, json }: ClusterOptions & { readonly search?: string; readonly limit: number },
): Promise<void> {
  const { changes, completeSince, missing } = await recentChanges(cluster);
  const found = changes.filter((change) => mentions(change, search)).slice(0, limit);
  await printResults(found.reverse(), { columns: COLUMNS, json, none: 'no such change is known' });
  for (const { source, reason } of missing) warn(`the changes of ${source} are missing: ${reason}`);
  if (completeSince !== null && (found.length < limit || (found[0]?.time ?? 0) <= completeSince))
    warn(`changes until ${timeText(completeSince)} may be only in the logs of the nodes`);
}

import { AdminPorts, changeMode, UsageError, type AdminPortOptions } from '@ledgermq/admin';
import type { Administration } from '@ledgermq/client/internal';
import { GROUP_MODES, type GroupMode } from '@ledgermq/cluster';
import { Argument } from 'commander';
import { runQuietly } from '../tasks/task.ts';
import type { ClusterCommand, ConfirmOptions } from './cluster-command.ts';

export function addMode(program: ClusterCommand): void {
  program
    .command('mode')
    .description('make a broker group elect its master (raft), or fix the current one (classic)')
    .usage('[options] <broker> <mode>')
    .argument('<broker>', 'as in the column BROKER GROUP of `ledgermq status`')
    // Declared optional, because the parser's error for `mode raft` would not say that the broker is missing.
    .addArgument(
      new Argument(
        '[mode]',
        'the master is elected (raft), or it is fixed and waits for a slave (classic-sync) or does not (classic-async)',
      ).choices(GROUP_MODES),
    )
    .confirms()
    .examples('ledgermq mode broker-a classic-sync')
    .administer(run)
    .usesAdminPorts();
}

async function run(
  { cluster }: Administration,
  brokerName: string,
  mode: GroupMode | undefined,
  options: ConfirmOptions & AdminPortOptions,
): Promise<void> {
  if (mode === undefined) throw missingArgument(brokerName);
  const ports = await AdminPorts.find(cluster, options);
  await runQuietly(changeMode({ cluster, ports }, brokerName, mode), options);
}

function missingArgument(given: string): UsageError {
  return new UsageError(
    GROUP_MODES.some((mode) => mode === given)
      ? `which broker group? for example: ledgermq mode broker-a ${given}`
      : `which mode? one of ${GROUP_MODES.join(', ')}`,
  );
}

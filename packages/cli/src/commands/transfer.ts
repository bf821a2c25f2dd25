import { AdminPorts, transferMaster, UsageError, type AdminPortOptions } from '@ledgermq/admin';
import type { Administration } from '@ledgermq/client/internal';
import { runQuietly } from '../tasks/task.ts';
import type { ClusterCommand, ClusterOptions } from './cluster-command.ts';

export function addTransfer(program: ClusterCommand): void {
  program
    .command('transfer')
    .description('make another node the master of a broker group; the role returns to it after each failure')
    .argument('<broker>')
    .argument('[node]', 'a voter of the broker group')
    .option('--prefer', 'make it the preferred master (preferredLeader), which is the default')
    .option('--no-prefer', 'keep the preferred master, to which the role returns after some seconds')
    .option('--auto', 'in place of a node: prefer the voter that spreads the masters most evenly', false)
    .examples('ledgermq transfer broker-a n2', 'ledgermq transfer broker-a --auto')
    .administer(transfer)
    .usesAdminPorts();
}

async function transfer(
  { cluster }: Administration,
  brokerName: string,
  to: string | undefined,
  options: ClusterOptions & AdminPortOptions & { readonly prefer?: boolean; readonly auto: boolean },
): Promise<void> {
  const { prefer = true, auto } = options;
  if (auto === (to !== undefined)) throw new UsageError('name a node, or give --auto');
  if (auto && !prefer)
    throw new UsageError('--auto changes the preferred master, so it excludes --no-prefer');
  const ports = await AdminPorts.find(cluster, options);
  await runQuietly(transferMaster(ports, brokerName, to ?? null, prefer), options);
}

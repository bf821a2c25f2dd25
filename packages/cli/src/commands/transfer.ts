import { AdminPorts, transferMaster, type AdminPortOptions } from '@ledgermq/admin';
import type { Administration } from '@ledgermq/client/internal';
import { runQuietly } from '../tasks/task.ts';
import type { ClusterCommand, ClusterOptions } from './cluster-command.ts';

export function addTransfer(program: ClusterCommand): void {
  program
    .command('transfer')
    .description('make another node the master of a broker group')
    .argument('<broker>')
    .argument('<node>', 'a voter of the broker group')
    .option(
      '--prefer',
      'also make it the preferred master (preferredLeader), to which the role returns',
      false,
    )
    .examples('ledgermq transfer broker-a n2 --prefer')
    .administer(transfer)
    .usesAdminPorts();
}

async function transfer(
  { cluster }: Administration,
  brokerName: string,
  to: string,
  options: ClusterOptions & AdminPortOptions & { readonly prefer: boolean },
): Promise<void> {
  const ports = await AdminPorts.find(cluster, options);
  await runQuietly(transferMaster(ports, brokerName, to, options.prefer), options);
}

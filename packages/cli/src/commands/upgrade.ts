import { AdminPorts, finalizeUpgrade, type AdminPortOptions } from '@ledgermq/admin';
import type { Administration } from '@ledgermq/client/internal';
import { runQuietly } from '../tasks/task.ts';
import type { ClusterCommand, ClusterOptions } from './cluster-command.ts';

export function addUpgrade(program: ClusterCommand): void {
  program
    .command('upgrade')
    .description('complete an upgrade of the nodes')
    .examples('ledgermq upgrade finalize')
    .command('finalize')
    .description('raise the cluster version now; afterwards no node can go back to the release before')
    .argument('[broker]', 'default: all')
    .examples('ledgermq upgrade finalize', 'ledgermq upgrade finalize broker-a')
    .administer(finalize)
    .usesAdminPorts();
}

async function finalize(
  { cluster }: Administration,
  only: string | undefined,
  options: ClusterOptions & AdminPortOptions,
): Promise<void> {
  const ports = await AdminPorts.find(cluster, options);
  for (const brokerName of only === undefined ? await ports.brokers() : [only])
    await runQuietly(finalizeUpgrade(ports, brokerName), options);
}

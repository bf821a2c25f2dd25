import { AdminPorts, recoverChange, UsageError, type AdminPortOptions } from '@ledgermq/admin';
import type { Administration } from '@ledgermq/client/internal';
import { runChange, type TaskOptions } from '../tasks/task.ts';
import type { ClusterCommand } from './cluster-command.ts';

interface RecoverOptions extends TaskOptions, AdminPortOptions {
  readonly node?: string;
}

export function addRecover(program: ClusterCommand): void {
  program
    .command('recover')
    .description('let a surviving node continue alone, after a broker group has lost its majority for good')
    .argument('[broker]', 'default: all broker groups of --node that have lost their majority')
    .option('--node <id>', 'the survivor; default: the node with the longest log')
    .task()
    .examples(
      'ledgermq recover broker-a --dry-run              what may be missing',
      'ledgermq recover --node n3 -a 127.0.0.1:18083    all broker groups of n3; needs no name server',
    )
    .administer(recover)
    .usesAdminPorts();
}

async function recover(
  { cluster }: Administration,
  broker: string | undefined,
  options: RecoverOptions,
): Promise<void> {
  const { node = null } = options;
  if (broker === undefined && node === null)
    throw new UsageError('name a broker group, or a node with --node');
  const ports = await AdminPorts.find(cluster, options);
  await runChange(recoverChange(cluster, ports, { broker: broker ?? null, node }), options);
}

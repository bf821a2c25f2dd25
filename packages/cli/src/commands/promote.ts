import { AdminPorts, execute, promoteChange, type AdminPortOptions } from '@ledgermq/admin';
import type { Administration } from '@ledgermq/client/internal';
import { confirm } from '../screen/confirmation.ts';
import { warn } from '../screen/output.ts';
import { printOutcome } from '../screen/results.ts';
import { progressOn } from '../tasks/task.ts';
import type { ClusterCommand, ConfirmOptions } from './cluster-command.ts';

export function addPromote(program: ClusterCommand): void {
  program
    .command('promote')
    .description('make a slave the master of a broker group with a fixed master, also if that one is lost')
    .argument('<broker>')
    .argument('<node>', 'a slave of the broker group, as in the column NODE of `ledgermq status`')
    .confirms()
    .examples(
      'ledgermq promote broker-a n2            in a cluster of `ledgermq up`',
      'ledgermq promote broker-a broker-a-1    the slave with brokerId=1 in its properties file',
    )
    .administer(promote)
    .usesAdminPorts();
}

async function promote(
  { cluster }: Administration,
  brokerName: string,
  target: string,
  options: ConfirmOptions & AdminPortOptions,
): Promise<void> {
  const ports = await AdminPorts.find(cluster, options);
  const task = await execute(promoteChange(cluster, ports, brokerName, target), {
    waiting: progressOn(),
    async planned({ warnings = [], question = null }) {
      for (const warning of warnings) warn(warning);
      if (question !== null) await confirm(question, options.yes);
    },
  });
  const { fields, sentence } = await task.result();
  printOutcome(options, fields, sentence);
}

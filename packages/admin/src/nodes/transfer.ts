import { shellWord } from '@ledgermq/platform';
import { HANDOVER_MS_MAX, type AdminPorts } from '../admin-ports/admin-ports.ts';
import { preferLeader } from '../admin-ports/cluster-state.ts';
import { stallOf } from '../admin-ports/membership.ts';
import { refusalOf } from '../admin-ports/refusals.ts';
import { CommandError } from '../errors.ts';
import type { Change } from '../task/execute.ts';
import type { Step, Task } from '../task/task.ts';

/**
 * Makes a voter the master. It takes no lock, because every task must expect an election anyway.
 *
 * @param prefer also makes the node the `preferredLeader`
 */
export function transferMaster(
  ports: AdminPorts,
  brokerName: string,
  to: string,
  prefer: boolean = false,
): Change {
  return {
    name: 'transfer',
    clock: ports.clock,
    locks: [],
    plan: () => taskOf(ports, brokerName, to, prefer),
  };
}

async function taskOf(ports: AdminPorts, brokerName: string, to: string, prefer: boolean): Promise<Task> {
  const { address, node, status } = await ports.masterOf(brokerName);
  if (status.mode !== 'raft' && status.leader !== to)
    throw new CommandError(
      `${brokerName} has a fixed master; \`ledgermq promote ${shellWord(brokerName)} ${shellWord(to)}\` replaces it`,
    );
  if (!status.voters.includes(to)) throw refusalOf(brokerName, 'no-such-voter');
  const [known] = await ports.at([address]).views();
  if (status.leader !== to && known?.view.nodes.some(({ id, drained }) => id === to && drained) === true)
    throw new CommandError(`${to} is drained; \`ledgermq nodes resume ${shellWord(to)}\` lets it be master`);
  const stall = status.leader === to ? null : stallOf(to, status, await ports.replicaOn(to, brokerName));
  if (stall !== null) throw new CommandError(stall);
  const steps: Step[] = [];
  if (prefer)
    steps.push({
      description: `prefer ${to} as master of ${brokerName}`,
      run: () => preferLeader(ports, brokerName, to),
    });
  if (node.nodeId !== to)
    steps.push({
      description: `make ${to} the master of ${brokerName} in place of ${node.nodeId}`,
      run: () => orderTransfer(ports, brokerName, to, address),
    });
  return {
    title: `transfer ${brokerName} to ${to}`,
    steps,
    unmet: async () =>
      (await ports.replicaOn(to, brokerName))?.role === 'leader'
        ? []
        : [`${to} did not become master of ${brokerName}; \`ledgermq status\` shows how far it is behind`],
    result: () => ({ fields: { brokerName, master: to }, sentence: `${to} is master of ${brokerName}` }),
  };
}

/** The role may be moving already, for example back to the preferred leader. The next master is asked then. */
async function orderTransfer(
  ports: AdminPorts,
  brokerName: string,
  to: string,
  master: string,
): Promise<void> {
  let address = master;
  await ports.poll(HANDOVER_MS_MAX, async (last) => {
    const { accepted, reason } = await ports.order(address, brokerName, 'leader', { to });
    if (accepted || reason === 'already-leader') return true;
    if (last || (reason !== 'transferring' && reason !== 'not-leader')) throw refusalOf(brokerName, reason);
    ({ address } = await ports.masterOf(brokerName));
    return false;
  });
}

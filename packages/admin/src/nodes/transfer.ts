import { shellWord } from '@ledgermq/platform';
import { HANDOVER_MS_MAX, type AdminPorts } from '../admin-ports/admin-ports.ts';
import { preferLeader, readClusterState } from '../admin-ports/cluster-state.ts';
import { stallOf } from '../admin-ports/membership.ts';
import { refusalOf } from '../admin-ports/refusals.ts';
import { CommandError } from '../errors.ts';
import type { Change } from '../task/execute.ts';
import type { Step, Task } from '../task/task.ts';

/**
 * Makes a voter the master. It takes no lock, because every task must expect an election anyway.
 *
 * @param to null lets the broker group prefer the voter that spreads the masters most evenly
 * @param prefer makes the node the `preferredLeader`. Otherwise the role soon returns to the node that is.
 */
export function transferMaster(
  ports: AdminPorts,
  brokerName: string,
  to: string | null,
  prefer: boolean = true,
): Change {
  return {
    name: 'transfer',
    clock: ports.clock,
    locks: [],
    plan: () => (to === null ? placementOf(ports, brokerName) : taskOf(ports, brokerName, to, prefer)),
  };
}

/** Only sets the preference. The master hands over by itself when that node is fit for the role. */
async function placementOf(ports: AdminPorts, brokerName: string): Promise<Task> {
  const { status } = await ports.masterOf(brokerName);
  if (status.mode !== 'raft') throw new CommandError(`${brokerName} has a fixed master`);
  const others = (await readClusterState(ports)).state.groups.filter((one) => one.brokerName !== brokerName);
  const load = (id: string): number => others.filter(({ preferredLeader }) => preferredLeader === id).length;
  const [node = ''] = status.voters.toSorted().sort((a, b) => load(a) - load(b));
  const outlook =
    node === status.leader ? '' : '; it becomes master when it has been healthy for some seconds';
  return {
    title: `place the master of ${brokerName}`,
    steps: [
      {
        description: `prefer ${node} as master of ${brokerName}, which spreads the masters most evenly${outlook}`,
        run: () => preferLeader(ports, brokerName, node),
      },
    ],
    unmet: async () => {
      const { groups } = (await readClusterState(ports)).state;
      const isSet = groups.some((one) => one.brokerName === brokerName && one.preferredLeader === node);
      return isSet ? [] : [`${brokerName} does not prefer ${node}`];
    },
    result: () => ({
      fields: { brokerName, master: status.leader, preferredMaster: node },
      sentence: `${brokerName} prefers ${node}${outlook}`,
    }),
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
  const group = known?.view.groups.find((one) => one.brokerName === brokerName);
  const steps: Step[] = [];
  if (prefer)
    steps.push({
      description: `prefer ${to} as master of ${brokerName} from now on`,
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
    result: () => ({
      fields: { brokerName, master: to, preferredMaster: prefer ? to : (group?.preferredLeader ?? null) },
      sentence: `${to} is master of ${brokerName}`,
    }),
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

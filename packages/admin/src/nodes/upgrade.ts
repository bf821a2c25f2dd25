import type { AdminPorts } from '../admin-ports/admin-ports.ts';
import { refusalOf } from '../admin-ports/refusals.ts';
import { CommandError } from '../errors.ts';
import type { Change } from '../task/execute.ts';
import type { Task } from '../task/task.ts';
import { nodesToUpgrade } from './upgrade-plan.ts';

/** Longer than a master needs to hear from all members after an election or a restart. */
const FINALIZE_MS_MAX = 5_000;

/** Raises the cluster version of a broker group. The master checks the preconditions, so no lock is needed. */
export function finalizeUpgrade(ports: AdminPorts, brokerName: string): Change {
  const title = `raise the cluster version of ${brokerName}`;
  let clusterVersion = 0;
  const task: Task = {
    title,
    steps: [
      {
        description: title,
        async run() {
          clusterVersion = await raise(ports, brokerName);
        },
      },
    ],
    async unmet() {
      const { status } = await ports.masterOf(brokerName);
      return status.clusterVersion === clusterVersion
        ? []
        : [`it has cluster version ${status.clusterVersion}`];
    },
    result: () => ({
      fields: { brokerName, clusterVersion },
      sentence: `${brokerName} has cluster version ${clusterVersion}`,
    }),
  };
  return { name: 'upgrade finalize', clock: ports.clock, locks: [], plan: () => Promise.resolve(task) };
}

/** Returns the version in force when it is the one that the master supports. */
function raise(ports: AdminPorts, brokerName: string): Promise<number> {
  return ports.poll(FINALIZE_MS_MAX, async (last) => {
    const { address, status, node } = await ports.masterOf(brokerName);
    const { clusterVersion } = status;
    const behind = nodesToUpgrade(status, await ports.statuses());
    const isRaised = clusterVersion === node.supportedClusterVersion;
    if (isRaised && !behind.includes(node.nodeId)) return clusterVersion;
    if (behind.length > 0) throw new CommandError(`${brokerName}: upgrade ${behind.join(', ')} first`);
    const { accepted, reason } = await ports.order(address, brokerName, 'upgrade', {});
    if (!accepted && reason !== 'needs-upgrade' && reason !== 'not-leader')
      throw refusalOf(brokerName, reason);
    if (!last) return null;
    throw new CommandError(
      `${brokerName} still has cluster version ${clusterVersion}; all its members must be running: see \`ledgermq status\``,
    );
  });
}

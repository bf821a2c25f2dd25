import { asError, MQError, type Cluster } from '@ledgermq/client/internal';
import { Problem, type AdminPortTasks, type PlannedChange } from '@ledgermq/console/internal';
import { AdminPorts } from '../admin-ports/admin-ports.ts';
import { readClusterState } from '../admin-ports/cluster-state.ts';
import { probesWith } from '../admin-ports/probes.ts';
import { planTransfer } from '../admin-ports/transfer.ts';
import { CommandError } from '../errors.ts';
import { planDrain, planResume } from './nodes/drain-plan.ts';
import { stepOf } from './nodes/node-steps.ts';
import { overviewOf } from './nodes/overview.ts';

/** How admin ports refuse a user. */
const FORBIDDEN = /User:\S+ needs \S+ on Cluster:/;

/**
 * `ledgermq transfer` and `nodes drain` for the console.
 *
 * @param adminToken only for a cluster without access control: a user must not get its rights
 */
export function consoleTasks(tls: Cluster['ports']['tls'], adminToken?: string): AdminPortTasks {
  const portsOf = (cluster: Cluster): Promise<AdminPorts> =>
    AdminPorts.find(cluster, cluster.credentials === null && adminToken ? { adminToken } : {});
  return {
    probes: probesWith(tls),
    transfer: (cluster, brokerName, to) =>
      withProblems(async () => {
        const transfer = await planTransfer(await portsOf(cluster), brokerName, to);
        const step = `make ${to} the master of ${brokerName} in place of ${transfer.from}`;
        return { steps: transfer.from === to ? [] : [step], warnings: [], run: () => transfer.run() };
      }),
    drain: (cluster, nodeId, drained) =>
      withProblems(async () => {
        const { state, statuses, ports } = await readClusterState(await portsOf(cluster));
        const { actions, warnings, risks } = (drained ? planDrain : planResume)(
          overviewOf(state, statuses),
          nodeId,
        );
        const responding = ports.at(statuses.map(({ address }) => address));
        const steps = actions.map((action) => stepOf(action, responding, responding));
        return {
          steps: steps.map(({ description }) => description),
          warnings: [...warnings, ...risks],
          async run() {
            for (const step of steps) await step.run(() => undefined);
          },
        };
      }),
  };
}

async function withProblems(plan: () => Promise<PlannedChange>): Promise<PlannedChange> {
  const planned = await plan().catch(asProblem);
  return { ...planned, run: () => planned.run().catch(asProblem) };
}

function asProblem(error: unknown): never {
  if (error instanceof MQError || error instanceof TypeError) throw error;
  const { message } = asError(error);
  if (error instanceof CommandError)
    throw new Problem(FORBIDDEN.test(message) ? 'forbidden' : 'refused', message);
  throw new Problem('unknown-outcome', `an admin port did not respond: ${message}`);
}

import { durationArgument, sleep } from '@ledgermq/platform';
import type { Administration } from '@ledgermq/client/internal';
import type { BrokerGroupView, ClusterView } from '@ledgermq/protocol';
import type { AdminPorts } from '../admin-ports/admin-ports.ts';
import { changeCluster, readClusterState } from '../admin-ports/cluster-state.ts';
import { CommandError, IncompleteError } from '../errors.ts';
import { brokersLock, topicLock } from '../locks/locks.ts';
import { PausableLock } from '../locks/pausable-lock.ts';
import type { Change } from '../task/execute.ts';
import type { Step, Task } from '../task/task.ts';

/** What the tasks that add and retire broker groups work with. */
export interface ScalingAccess {
  readonly admin: Administration;
  readonly ports: AdminPorts;
  /** The time in which all clients learn new routes. */
  readonly graceMs: number;
}

export interface Scaling extends ScalingAccess {
  /** When the task was planned. */
  readonly state: ClusterView;
}

/** For what takes an election at most. */
export const WAIT_MS = 60_000;
/** Between two looks at what a task waits for. */
export const CHECK_MS = 1_000;
export const AT_ONCE = 16;
/** Name servers keep the registration of a machine that has lost power for two minutes. */
const EXPIRY_MS = 150_000;

/** @param topics those whose queues the task changes or relies on */
export function scalingChange(
  access: ScalingAccess,
  name: Change['name'],
  topics: (scaling: Scaling) => Promise<readonly string[]>,
  plan: (scaling: Scaling, topicsLock: PausableLock) => Promise<Task>,
): Change {
  const { cluster } = access.admin;
  const topicsLock = new PausableLock(topicLock(cluster, async () => topics(await readScaling(access))));
  return {
    name,
    clock: access.ports.clock,
    locks: [brokersLock(cluster, access.ports), topicsLock],
    plan: async () => plan(await readScaling(access), topicsLock),
  };
}

export async function readScaling(access: ScalingAccess): Promise<Scaling> {
  access.admin.cluster.forgetInfo();
  const { state, ports } = await readClusterState(access.ports);
  return { ...access, state, ports };
}

export function findGroup({ groups }: ClusterView, name: string): BrokerGroupView | undefined {
  return groups.find(({ brokerName }) => brokerName === name);
}

export function requireGroup(state: ClusterView, name: string): BrokerGroupView {
  const group = findGroup(state, name);
  if (group !== undefined) return group;
  throw new CommandError(`there is no broker group "${name}"; known: ${otherGroups(state, name).join(', ')}`);
}

/** The names of the groups besides one, sorted. */
export function otherGroups(
  { groups }: ClusterView,
  name: string,
  only?: BrokerGroupView['state'],
): string[] {
  const others = groups.filter(({ brokerName, state }) => brokerName !== name && state === (only ?? state));
  return others.map(({ brokerName }) => brokerName).sort();
}

export function pathOf(name: string): string {
  return `/groups/${encodeURIComponent(name)}`;
}

/** Resolves when the master of the group acts on it. */
export async function setState(
  { admin, ports }: Scaling,
  name: string,
  state: BrokerGroupView['state'],
): Promise<void> {
  await changeCluster(ports, 'POST', `${pathOf(name)}/state`, { state });
  await ports.poll(WAIT_MS, async (last) => {
    if ((await admin.brokers.retirement(name)).retiring === (state === 'retiring')) return true;
    if (last)
      throw new CommandError(
        `the master of ${name} has not learned that it is ${state}; run the command again`,
      );
    return false;
  });
}

export function routesGoneStep({ admin: { cluster }, ports }: Scaling, name: string): Step {
  return {
    description: `wait until the name servers have dropped the removed ${name}`,
    async run(progress) {
      await ports.poll(EXPIRY_MS, async (last) => {
        cluster.forgetInfo();
        const left = (await cluster.info()).brokerAddrTable.get(name);
        if (left === undefined) return true;
        const addresses = [...left.brokerAddrs.values()].join(', ');
        if (last)
          throw new IncompleteError(
            `${name} is removed, but a member that has not heard of it still registers: ${addresses}`,
          );
        progress(`waiting for the registration of ${addresses} to expire`);
        return false;
      });
    },
  };
}

/** @param who the clients that must learn the routes */
export function graceStep({ graceMs, ports }: Scaling, who: string): Step {
  return {
    description: `wait ${durationArgument(graceMs)} for ${who} to learn the new routes`,
    async run(progress) {
      for (let leftMs = graceMs; leftMs > 0; leftMs -= 1_000) {
        progress(`${Math.ceil(leftMs / 1_000)} s left`);
        await sleep(ports.clock, Math.min(leftMs, 1_000));
      }
    },
  };
}

/** Whether the members of a consumer group keep their offsets themselves. Known only while they are connected. */
export async function broadcasts(
  { groups }: Administration,
  group: string,
  brokers: readonly string[],
): Promise<boolean> {
  return (await groups.members(group, brokers)).messageModel === 'BROADCASTING';
}

import { fetchNodeStatus } from '@ledgermq/cluster';
import { setTimeout as delay } from 'node:timers/promises';
import { CLIENTS } from '../network/network.ts';
import type { ChaosCluster } from '../run/chaos-cluster.ts';
import { majorityOf, NO_MASTER, pickOne, rolesOf, rotate, type Fault, type FaultPlanner } from './fault.ts';

const STATUS_MS_MAX = 300;

function kill(cluster: ChaosCluster, targets: readonly string[]): Fault {
  let ended = 0;
  return {
    targets,
    async begin() {
      const running = targets.filter((id) => cluster.process(id).running);
      await Promise.all(running.map((id) => cluster.kill(id)));
      ended = running.length;
    },
    async end() {
      const from = performance.now();
      await Promise.all(targets.map((id) => cluster.revive(id)));
      const ms = Math.round(performance.now() - from);
      return {
        effective: ended === targets.length,
        text: `${ended} of ${targets.length} processes killed, ready again ${ms} ms after their start`,
      };
    },
  };
}

async function answers({ layout }: ChaosCluster, id: string): Promise<boolean> {
  const node = layout.nodes.find((one) => one.id === id);
  if (node !== undefined) return (await fetchNodeStatus(node.adminAddress, STATUS_MS_MAX)) !== null;
  const signal = AbortSignal.timeout(STATUS_MS_MAX);
  return fetch(`http://${layout.gatewayMetricsAddress}/metrics`, { signal }).then(
    () => true,
    () => false,
  );
}

function pause(cluster: ChaosCluster, id: string): Fault {
  return {
    targets: [id],
    async begin() {
      cluster.process(id).signal('SIGSTOP');
    },
    async end() {
      const answered = await answers(cluster, id);
      cluster.process(id).signal('SIGCONT');
      return { effective: !answered, text: answered ? 'it still answered' : 'it answered nothing' };
    },
  };
}

export const killMaster: FaultPlanner = async (cluster, scheduled) => {
  const roles = await rolesOf(cluster, scheduled);
  return roles === null ? NO_MASTER : kill(cluster, [roles.master]);
};

export const killFollower: FaultPlanner = async (cluster, scheduled) => {
  const roles = await rolesOf(cluster, scheduled);
  return roles === null ? NO_MASTER : kill(cluster, [pickOne(roles.followers, scheduled.pick)]);
};

export const killMajority: FaultPlanner = async (cluster, { pick }) =>
  kill(cluster, rotate(cluster.nodes, pick).slice(0, majorityOf(cluster.nodes.length)));

export const killAll: FaultPlanner = async (cluster) => kill(cluster, cluster.nodes);

/** Time in which the master appends what it cannot replicate. */
const LONE_MS = 400;

/**
 * The master is isolated for a moment, then all members are killed, and the master restarts last. Entries that only it had must not have
 * been acknowledged, and it must discard them.
 */
export const killLoneMaster: FaultPlanner = async (cluster, scheduled) => {
  const roles = await rolesOf(cluster, scheduled);
  if (roles === null) return NO_MASTER;
  const { master, followers } = roles;
  const killed = kill(cluster, cluster.nodes);
  return {
    targets: cluster.nodes,
    detail: { master },
    async begin() {
      for (const id of followers) cluster.process(id).signal('SIGSTOP');
      await delay(LONE_MS);
      await killed.begin();
      await Promise.all(followers.map((id) => cluster.revive(id)));
    },
    end: () => killed.end(),
  };
};

export const killNameServer: FaultPlanner = async (cluster, { pick }) =>
  kill(cluster, [pickOne(cluster.nameServers, pick)]);

export const pauseMaster: FaultPlanner = async (cluster, scheduled) => {
  const roles = await rolesOf(cluster, scheduled);
  return roles === null ? NO_MASTER : pause(cluster, roles.master);
};

export const pauseFollower: FaultPlanner = async (cluster, scheduled) => {
  const roles = await rolesOf(cluster, scheduled);
  return roles === null ? NO_MASTER : pause(cluster, pickOne(roles.followers, scheduled.pick));
};

export const pauseGateway: FaultPlanner = async (cluster) => pause(cluster, 'gateway');

/** Longer than the timeout of a request, and than a lease of the workloads. */
const BLOCKED_MS = 4_000;

/** Blocks the event loop of the workloads. In a run with proxies, their connections stand still too. */
export const blockClients: FaultPlanner = async () => ({
  targets: [CLIENTS],
  async begin() {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, BLOCKED_MS);
  },
  end: async () => ({ effective: true, text: `their event loop stood still for ${BLOCKED_MS} ms` }),
});

/** Restarts one node after the other. */
export const rollingRestart: FaultPlanner = async (cluster, { pick }) => {
  const nodes = rotate(cluster.nodes, pick);
  let restarted = 0;
  return {
    targets: nodes,
    async begin() {
      for (const id of nodes) {
        await cluster.shutDown(id);
        await cluster.revive(id);
        await cluster.caughtUp();
        restarted += 1;
      }
    },
    async end() {
      return { effective: restarted === nodes.length, text: `${restarted} nodes restarted` };
    },
  };
};

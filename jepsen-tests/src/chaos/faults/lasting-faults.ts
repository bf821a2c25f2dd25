/** Faults that last until the cluster has recovered from them by itself. */
import { holdsWithin } from '@ledgermq/harness';
import { rmSync, writeFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { CLIENTS, type LinkFilter, type NetworkFault } from '../network/network.ts';
import { hangFileOf } from '../nodes/node-orders.ts';
import type { ChaosCluster } from '../run/chaos-cluster.ts';
import { NO_MASTER, rolesOf, type Effect, type Fault, type FaultPlanner } from './fault.ts';
import { around } from './network-faults.ts';

/** A cluster that has not recovered by then has failed. The checker's limits are shorter. */
const RECOVERY_MS_MAX = 45_000;
/** The recovered cluster works for this long beside the fault. */
const WORK_MS = 1_500;

/** No sync of the node returns, and one on the event loop freezes it. Ends when other nodes lead the groups and serve the clients. */
export function hungDisk(cluster: ChaosCluster, node: string, groups: readonly string[]): Fault {
  const file = hangFileOf(cluster.dataDirectory(node));
  const control = cluster.control(node);
  const isReplaced = async (): Promise<boolean> => {
    const masters = await Promise.all(groups.map((group) => cluster.masterOf(group)));
    return masters.every((master) => master !== null && master !== node);
  };
  let before = Infinity;
  return {
    targets: [node],
    async begin() {
      writeFileSync(file, '');
      before = (await control.order({ type: 'hang-syncs' }))?.slowSyncs ?? 0;
    },
    async end() {
      // Of fewer than three nodes, the others are no majority.
      const recovered =
        cluster.nodes.length < 3 ||
        ((await holdsWithin(RECOVERY_MS_MAX, isReplaced)) && (await servesAgain(cluster)));
      rmSync(file);
      const after = (await control.order({ type: 'heal-disk' }))?.slowSyncs ?? 0;
      return effectOf(Math.max(0, after - before), 'syncs hung', recovered);
    },
  };
}

/**
 * The open connections of these links carry nothing any more, for ever. Those of RocketMQ's clients are spared: only the side that has
 * opened a connection can replace it.
 */
export function forgottenConnections(
  cluster: ChaosCluster,
  targets: readonly string[],
  links: LinkFilter,
): Fault {
  let forgotten: NetworkFault | undefined;
  return {
    targets,
    async begin() {
      forgotten = cluster.network.forget?.(
        (from, to) => links(from, to) && !(from === CLIENTS && cluster.hasOfficialClients),
      );
    },
    async end() {
      const recovered = await servesAgain(cluster);
      return effectOf((await forgotten?.end()) ?? 0, 'connections were forgotten', recovered);
    },
  };
}

export const hangMasterDisk: FaultPlanner = async (cluster, scheduled) => {
  const roles = await rolesOf(cluster, scheduled);
  return roles === null ? NO_MASTER : hungDisk(cluster, roles.master, [roles.group]);
};

/** All connections, or those of a master. */
export const forgetConnections: FaultPlanner = async (cluster, scheduled) => {
  if (scheduled.pick % 2 === 0) return forgottenConnections(cluster, cluster.nodes, () => true);
  const roles = await rolesOf(cluster, scheduled);
  return roles === null ? NO_MASTER : forgottenConnections(cluster, [roles.master], around(roles.master));
};

async function servesAgain(cluster: ChaosCluster): Promise<boolean> {
  const serves = await cluster.servesClients(RECOVERY_MS_MAX);
  await delay(WORK_MS);
  return serves;
}

function effectOf(count: number, what: string, recovered: boolean): Effect {
  const outcome = recovered ? '' : ', and THE CLUSTER DID NOT RECOVER';
  return { effective: count > 0, recovered, text: `${count} ${what}${outcome}` };
}

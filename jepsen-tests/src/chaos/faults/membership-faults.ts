import { rmSync } from 'node:fs';
import type { ChaosCluster } from '../run/chaos-cluster.ts';
import { NO_MASTER, pickOne, rolesOf, type Fault, type FaultPlanner } from './fault.ts';

export const transferLeadership: FaultPlanner = async (cluster, scheduled) => {
  const roles = await rolesOf(cluster, scheduled);
  if (roles === null) return NO_MASTER;
  const { group, master } = roles;
  const to = pickOne(roles.followers, scheduled.pick);
  if (cluster.isSlave(group, to)) return promotion(cluster, group, master, to);
  let accepted = false;
  return {
    targets: [master, to],
    detail: { group, to },
    async begin() {
      accepted = await cluster.transfer(group, to);
    },
    async end() {
      const now = await cluster.masterOf(group);
      return {
        effective: accepted && now !== master,
        text: `${group} moved from ${master} to ${now ?? '?'}`,
      };
    },
  };
};

/** The old master is promoted in turn at the end, because workloads rely on the configured roles. */
function promotion(cluster: ChaosCluster, group: string, master: string, to: string): Fault {
  let promoted = false;
  return {
    targets: [master, to],
    detail: { group, to },
    async begin() {
      promoted = await cluster.promote(group, to);
    },
    async end() {
      const returned = await cluster.promote(group, master);
      const text = `${to} was ${promoted ? '' : 'not '}promoted in ${group}, and ${master} ${returned ? 'is' : 'is not'} master again`;
      return { effective: promoted && returned, text };
    },
  };
}

/** A machine is removed from all groups, and a new one without data takes its place. */
export const replaceMember: FaultPlanner = async (cluster, scheduled) => {
  const roles = await rolesOf(cluster, scheduled);
  if (roles === null) return NO_MASTER;
  const node = pickOne(roles.followers, scheduled.pick);
  const rest = cluster.nodes.filter((id) => id !== node);
  const changes: boolean[] = [];
  const change = async (voters: readonly string[]): Promise<void> => {
    for (const group of cluster.groups) changes.push(await cluster.changeVoters(group, voters));
  };
  return {
    targets: [node],
    async begin() {
      await change(rest);
      // A voter must not lose its data.
      if (!changes.includes(false)) {
        await cluster.shutDown(node);
        rmSync(cluster.dataDirectory(node), { recursive: true, force: true });
        await cluster.revive(node);
      }
      await change(cluster.nodes);
      await cluster.caughtUp();
    },
    async end() {
      const done = changes.filter((accepted) => accepted).length;
      return { effective: done === changes.length, text: `${done} of ${changes.length} changes accepted` };
    },
  };
};

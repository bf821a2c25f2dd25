import type { ChaosCluster } from '../run/chaos-cluster.ts';
import type { FaultPlanner } from './fault.ts';

/**
 * Upgrades one node after the other, in any order. The first of them is made master beside nodes of the earlier build. When
 * all are upgraded, the last one goes back, must lead with what the others wrote, and is upgraded again. Then the cluster
 * version is raised.
 */
export const rollingUpgrade: FaultPlanner = async (cluster, { pick }) => {
  const nodes = permutation(cluster.nodes, pick);
  const [first = '', last = ''] = [nodes[0], nodes.at(-1)];
  let finalized = false;
  let wasUnfinalized: boolean | null = null;
  return {
    targets: nodes,
    async begin() {
      wasUnfinalized = await cluster.isUnfinalized();
      for (const id of nodes) {
        await restart(cluster, id, 'this');
        if (id === first) await lead(cluster, id);
      }
      await restart(cluster, last, 'earlier');
      await lead(cluster, last);
      await restart(cluster, last, 'this');
      finalized = await cluster.finalizeUpgrade();
    },
    async end() {
      if (wasUnfinalized === false)
        return { effective: false, text: 'the upgrade before was already finalized' };
      const text = `${nodes.length} nodes upgraded, the cluster version was ${finalized ? '' : 'not '}raised`;
      return { effective: finalized, text };
    },
  };
};

async function restart(cluster: ChaosCluster, id: string, build: 'this' | 'earlier'): Promise<void> {
  await cluster.shutDown(id);
  if (build === 'this') cluster.upgrade(id);
  else cluster.rollBack(id);
  await cluster.revive(id);
  await cluster.caughtUp();
}

/** Fixed masters stay where they are. */
async function lead(cluster: ChaosCluster, id: string): Promise<void> {
  for (const group of cluster.groups) {
    if (!cluster.nodes.some((node) => cluster.isSlave(group, node))) await cluster.makeMaster(group, id);
  }
}

/** Each order for some `pick`. */
export function permutation<T>(from: readonly T[], pick: number): T[] {
  if (from.length === 0) return [];
  const at = pick % from.length;
  return [...from.slice(at, at + 1), ...permutation(from.toSpliced(at, 1), Math.floor(pick / from.length))];
}

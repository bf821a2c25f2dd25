import { addNodes, changeMembers, changeMode, execute, type Change, type NodeAccess } from '@ledgermq/admin';
import test from 'ava';
import { AdminCluster } from './admin-cluster.ts';

function make(cluster: AdminCluster, change: (access: NodeAccess) => Change): Promise<unknown> {
  return cluster.command(({ admin, ports }) => execute(change({ cluster: admin.cluster, ports })));
}

/** On slow disks, joint consensus lasts long enough for a command to end in the middle of it. */
async function survivesMasterAfter(
  cluster: AdminCluster,
  change: (access: NodeAccess) => Change,
): Promise<void> {
  const master = cluster.master()?.status().leader ?? '';
  for (const node of cluster.world.nodes) if (node.id !== master) node.setDiskLatency(200);
  await make(cluster, change);
  cluster.world.node(master).kill('lose');
  for (const node of cluster.world.nodes) node.setDiskLatency(null);
  await cluster.until('the others have elected a master', () => cluster.master() !== undefined);
}

test.serial('a group survives its fixed master from the moment that `mode raft` succeeds', (t) =>
  AdminCluster.run(async (cluster) => {
    await make(cluster, (access) => changeMode(access, 'broker-a', 'classic-sync'));
    await t.notThrowsAsync(survivesMasterAfter(cluster, (access) => changeMode(access, 'broker-a', 'raft')));
  }),
);

test.serial('a group survives its founder from the moment that `nodes add` succeeds', (t) =>
  AdminCluster.run(
    async (cluster) => {
      await cluster.start('n2', 'n3');
      await t.notThrowsAsync(survivesMasterAfter(cluster, (access) => addNodes(access, ['n2', 'n3'])));
    },
    { founders: 1 },
  ),
);

test.serial('a fixed master that has lost its slaves can be changed to `raft`, and then gets voters', (t) =>
  AdminCluster.run(async (cluster) => {
    await make(cluster, (access) => changeMode(access, 'broker-a', 'classic-sync'));
    const slaves = cluster.master()?.status().configuration.learners ?? [];
    await make(cluster, (access) => changeMembers(access, 'broker-a', { remove: slaves }));
    await make(cluster, (access) => changeMode(access, 'broker-a', 'raft'));
    await make(cluster, (access) => addNodes(access, slaves));
    t.is(cluster.master()?.status().configuration.voters.length, 3);
  }),
);

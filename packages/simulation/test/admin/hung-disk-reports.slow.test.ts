import { checkAvailability, overviewOf, transferMaster } from '@ledgermq/admin';
import { brokerState } from '@ledgermq/client/internal';
import test from 'ava';
import { AdminCluster } from './admin-cluster.ts';

/** Appends one entry, which the disk of this node does not sync. */
async function hang(cluster: AdminCluster, id: string): Promise<void> {
  cluster.world.node(id).setSyncDelay(Infinity);
  cluster.master()?.settings.change({ fileReservedTime: '70' }, () => undefined);
  await cluster.pass(12_000);
}

async function heal(cluster: AdminCluster, id: string): Promise<void> {
  cluster.world.node(id).setSyncDelay(0);
  await cluster.pass(2_000);
}

/** According to the master, as in `ledgermq_follower_in_sync`. */
function outOfSync(cluster: AdminCluster): string[] {
  return cluster
    .master()!
    .monitor.followers()
    .flatMap(({ id, inSync }) => (inSync ? [] : id));
}

/** According to `nodes list`, as of the last call of `reports`. */
let hungNodes: string[] = [];

/** The copies according to `status` and to the tasks, and the findings. */
function reports(cluster: AdminCluster): Promise<unknown[]> {
  return cluster.command(async ({ admin, ports }) => {
    const state = await brokerState(admin.cluster, 'broker-a');
    const { groups, nodes } = overviewOf((await ports.views())[0]!.view, await ports.statuses());
    hungNodes = nodes.filter(({ diskHangs }) => diskHangs).map(({ id }) => id);
    const findings = checkAvailability(state).map(
      ({ severity, cause }) => `${severity}: ${cause.split(',')[0]!}`,
    );
    return [state.copies, groups[0]?.healthy.length, ...findings];
  });
}

for (const flushDiskType of ['SYNC_FLUSH', 'ASYNC_FLUSH'] as const) {
  test.serial(`with ${flushDiskType}, a follower is no copy while its disk hangs`, (t) =>
    AdminCluster.run(
      async (cluster) => {
        const id = cluster.master()?.memberId === 'n3' ? 'n2' : 'n3';
        await hang(cluster, id);
        t.deepEqual(await reports(cluster), [2, 2, `warning: the disk of ${id} hangs`]);
        t.deepEqual(hungNodes, [id]);
        t.deepEqual(outOfSync(cluster), [id]);
        await t.throwsAsync(
          cluster.command(async ({ ports }) => transferMaster(ports, 'broker-a', id).plan()),
          { message: /makes no progress/ },
        );
        await heal(cluster, id);
        t.deepEqual(await reports(cluster), [3, 3]);
        t.deepEqual(outOfSync(cluster), []);
      },
      { flushDiskType },
    ),
  );
}

test.serial('a hung slave is not in sync, and a hung fixed master says so', (t) =>
  AdminCluster.run(
    async (cluster) => {
      await hang(cluster, 'n2');
      t.false(cluster.master()?.replication.enoughInSync);
      await heal(cluster, 'n2');
      t.true(cluster.master()?.replication.enoughInSync);
      await hang(cluster, 'n1');
      t.deepEqual(await reports(cluster), [1, 1, 'critical: the disk of n1 hangs']);
      await heal(cluster, 'n1');
      t.deepEqual(await reports(cluster), [2, 2]);
    },
    { founders: 2, masters: 'sync', minInSyncReplicas: 2, flushDiskType: 'SYNC_FLUSH' },
  ),
);

test.serial('with ASYNC_FLUSH, a slave with a hung disk is not in sync, but suffices for sends', (t) =>
  AdminCluster.run(
    async (cluster) => {
      await hang(cluster, 'n2');
      t.deepEqual(outOfSync(cluster), ['n2']);
      t.true(cluster.master()?.replication.enoughInSync);
    },
    { founders: 2, masters: 'sync', minInSyncReplicas: 2, flushDiskType: 'ASYNC_FLUSH' },
  ),
);

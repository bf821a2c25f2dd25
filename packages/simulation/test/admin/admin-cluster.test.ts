import { changeCluster } from '@ledgermq/admin';
import { createProducer } from '@ledgermq/client/ports';
import test from 'ava';
import { AdminCluster } from './admin-cluster.ts';

test('simulated nodes serve their admin routes, with the same trace in every run', async (t) => {
  const traces = new Set<string>();
  const play = async (cluster: AdminCluster): Promise<void> => {
    await cluster.start('n4');
    cluster.world.node('n3').kill('lose');
    await cluster.command(async ({ ports, options, client }) => {
      t.deepEqual(
        (await ports.statuses()).map(({ nodeId }) => nodeId),
        ['n1', 'n2', 'n4'],
      );
      await createProducer('shop', options, client).send({ topic: 'orders', body: 'one' });
      await changeCluster(ports, 'POST', '/groups', { brokerName: 'broker-b', members: ['n4'] });
    });
    await cluster.until('the new group has a master', () => cluster.master('broker-b') !== undefined);
    traces.add(cluster.world.scheduler.trace.digest());
  };
  await AdminCluster.run(play, { groupThreads: 2 });
  await AdminCluster.run(play, { groupThreads: 2 });
  t.is(traces.size, 1);
});

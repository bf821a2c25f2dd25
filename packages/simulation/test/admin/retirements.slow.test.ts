import { cancelRetirement, changeRetention, execute, IncompleteError } from '@ledgermq/admin';
import { RequestCode } from '@ledgermq/protocol';
import test from 'ava';
import { AdminCluster } from './admin-cluster.ts';
import { add, createOrders, retire } from './scaling.ts';

function writableOn(cluster: AdminCluster): Promise<string[] | undefined> {
  return cluster.command(async ({ admin }) =>
    (await admin.cluster.routes.refresh('orders'))?.publishQueues.map(({ brokerName }) => brokerName),
  );
}

test.serial('two retirements at once keep the topic that only their groups have', (t) =>
  AdminCluster.run(
    async (cluster) => {
      await cluster.command(createOrders('broker-b', 'broker-c'));
      for (const command of ['broker-b', 'broker-c'].map((name) => cluster.begin(retire(name))))
        await cluster.finish(command);
      t.deepEqual(await writableOn(cluster), ['broker-a']);
    },
    { groups: 3 },
  ),
);

for (const step of ['open orders', 'make the routes', 'refuse sends', 'remove broker-b']) {
  test.serial(
    `a topic outlasts the retirement of its successor, after the first one was killed at "${step}"`,
    (t) =>
      AdminCluster.run(
        async (cluster) => {
          await cluster.command(createOrders('broker-b'));
          const begun: string[] = [];
          const first = cluster.begin(retire('broker-b', { to: 'broker-c' }, begun));
          await cluster.until(step, () => begun.some((text) => text.startsWith(step)));
          const second = cluster.begin(retire('broker-c'));
          first.kill();
          await cluster.finish(second);
          await cluster.command(retire('broker-b'));
          t.deepEqual(await writableOn(cluster), ['broker-a']);
        },
        { groups: 3 },
      ),
  );
}

test.serial('a group is not removed if a tool without locks has deleted its topic elsewhere', (t) =>
  AdminCluster.run(
    async (cluster) => {
      await cluster.command(createOrders('broker-a', 'broker-b'));
      const begun: string[] = [];
      const retiring = cluster.begin(retire('broker-b', {}, begun));
      await cluster.until('it closes', () => begun.includes('refuse sends at broker-b'));
      await cluster.command(({ admin }) =>
        admin.cluster.call('broker-a', RequestCode.DELETE_TOPIC_IN_BROKER, { topic: 'orders' }),
      );
      await t.throwsAsync(cluster.finish(retiring), {
        instanceOf: IncompleteError,
        message: /serves orders/,
      });
      await cluster.command(({ admin, ports }) =>
        execute(cancelRetirement({ admin, ports, graceMs: 0 }, 'broker-b')),
      );
      t.deepEqual(await writableOn(cluster), ['broker-b']);
    },
    { groups: 2 },
  ),
);

test.serial('a new group gets the retention and the chosen topics', (t) =>
  AdminCluster.run(async (cluster) => {
    await cluster.command(createOrders('broker-a'));
    await cluster.command(({ admin }) => execute(changeRetention(admin, ['broker-a'], 100)));
    await cluster.command(add('broker-b', ['orders']));
    t.deepEqual(await writableOn(cluster), ['broker-a', 'broker-b']);
    t.is(
      (await cluster.command(({ admin }) => admin.brokers.settings('broker-b'))).get('fileReservedTime'),
      '100',
    );
  }),
);

test.serial('a retirement outwaits the registration of a member that is cut off', (t) =>
  AdminCluster.run(
    async (cluster) => {
      const id = cluster.master('broker-b')?.status().leader === 'n3' ? 'n2' : 'n3';
      for (const other of cluster.world.layout.nameServers) cluster.world.network.block(id, other);
      const startedAt = cluster.world.now;
      await cluster.command(retire('broker-b'));
      t.true(cluster.world.now - startedAt > 70_000);
    },
    { groups: 2 },
  ),
);

test.serial('a retirement that was killed in that wait can be repeated', (t) =>
  AdminCluster.run(
    async (cluster) => {
      const id = cluster.master('broker-b')?.status().leader === 'n3' ? 'n2' : 'n3';
      for (const other of cluster.world.layout.nameServers) cluster.world.network.block(id, other);
      const first = cluster.begin(retire('broker-b'));
      await cluster.until('the group is removed', () => cluster.master('broker-b') === undefined);
      await cluster.pass(2_000);
      first.kill();
      await t.notThrowsAsync(cluster.command(retire('broker-b')));
    },
    { groups: 2 },
  ),
);

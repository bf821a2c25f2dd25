import { addUser, brokersLock, changeCluster, deleteUser, execute } from '@ledgermq/admin';
import { BackupDirectory, parseConfig, planRestore, RestoreTarget } from '@ledgermq/broker';
import { createProducer } from '@ledgermq/client/ports';
import test from 'ava';
import { AdminCluster } from './admin-cluster.ts';
import { BACKUP, BackupSite } from './backup-site.ts';
import { add, createOrders } from './scaling.ts';

test.serial('a copy from the time of a migration never calls the name servers of the original', (t) =>
  AdminCluster.run(async (cluster) => {
    const { layout } = cluster.world;
    const site = new BackupSite(cluster);
    const extraNamesrvAddr = layout.peerAddress('n8');
    cluster
      .master()
      ?.settings.change({ extraNamesrvAddr, inSyncReplicas: '3', timerMaxDelaySec: '60' }, () => undefined);
    await site.send('broker-a', 20);
    await site.backUp();
    await t.throwsAsync(site.restore({}, { namesrvAddr: extraNamesrvAddr }), {
      message: /original cluster is running/,
    });

    const task = await site.restore();
    t.regex(task.findings().join(), /had inSyncReplicas=3.* was in a migration/);
    await cluster.start('n4');
    await cluster.pass(35_000);
    const callers = cluster.log
      .filter((line) => line.includes(extraNamesrvAddr))
      .map((line) => line.slice(0, 2));
    t.deepEqual([...new Set(callers)].sort(), ['n1', 'n2', 'n3']);
  }),
);

test.serial('a restore refuses every address that its running original uses', (t) =>
  AdminCluster.run(
    async (cluster) => {
      const { layout } = cluster.world;
      const site = new BackupSite(cluster);
      await site.backUp();
      cluster.world.node('n3').kill('kill');
      const members = [{ id: 'n4', listenAddress: layout.listenAddress('broker-a', 'n4') }];
      const files = [
        {
          groups: [
            {
              brokerName: 'broker-a',
              members,
              advertisedAddress: layout.listenAddress('broker-a', 'gateway'),
            },
          ],
        },
        layout.listing(['n3', 'n4'], ['broker-a']),
        { join: layout.peerAddress('n1') },
        { namesrvAddr: layout.namesrvAddress('ns1') },
        { extraNamesrvAddr: layout.namesrvAddress('ns1') },
      ];
      for (const file of files)
        await t.throwsAsync(site.restore({}, file), { message: /original cluster is running/ });
      for (const id of ['n1', 'n2']) cluster.world.node(id).kill('kill');
      t.regex((await site.restore()).warnings?.join() ?? '', /must stay off/);
    },
    { gateway: true },
  ),
);

test.serial('the name server of the original takes no routes from a renamed copy', (t) =>
  AdminCluster.run(async (cluster) => {
    const { layout } = cluster.world;
    const site = new BackupSite(cluster);
    await site.backUp();
    await site.restore({ rename: new Map([['broker-a', 'broker-c']]) }, layout.listing(['n4'], ['broker-c']));
    layout.edit('n4', { namesrvAddr: layout.topology().namesrvAddresses.join(';') });
    await cluster.start('n4');
    await cluster.pass(15_000);
    t.deepEqual(await cluster.command(({ admin }) => admin.cluster.brokers()), ['broker-a']);
    t.regex(cluster.log.join('\n'), /n4: .*registered by another cluster/);
  }),
);

test.serial('a copy that replays its log has neither the members nor the task locks of the original', (t) =>
  AdminCluster.run(async (cluster) => {
    const site = new BackupSite(cluster);
    const added = { brokerName: 'broker-b', members: ['n1', 'n2', 'n3'] };
    await cluster.command(({ ports }) => changeCluster(ports, 'POST', '/groups', added));
    await cluster.pass(3_000);
    await site.send('broker-b', 40);
    await cluster.command(({ admin, ports }) =>
      brokersLock(admin.cluster, ports).take('brokers retire', () => undefined),
    );
    await site.backUp();
    t.is(cluster.master()?.queueLocks.count, 1);
    await site.restore();
    for (const id of added.members) cluster.world.node(id).kill('kill');
    await cluster.start('n4');
    await cluster.pass(3_000);
    t.is(cluster.master('broker-b')?.memberId, 'n4');
    t.is(cluster.master()?.queueLocks.count, 0);
  }),
);

test.serial('what the name servers remember does not reach a restored cluster, twice over', (t) =>
  AdminCluster.run(
    async (cluster) => {
      const { world } = cluster;
      const site = new BackupSite(cluster);
      const file = world.layout.brokerConfig('n1');
      await cluster.command(createOrders('broker-a'));
      await cluster.command(({ admin }) =>
        execute(addUser(admin, 'shop', { password: 'a secret of the shop' })),
      );
      await site.backUp();
      for (let round = 0; round < 2; round += 1) {
        await cluster.command(add('broker-b', ['orders']));
        await cluster.command(({ admin }) => execute(deleteUser(admin, 'shop')));
        await cluster.pass(2_000);
        world.node('n1').kill('kill');
        await cluster.pass(2_000);
        await site.restore({}, file, 'n1');
        await cluster.start('n1');
        await cluster.pass(5_000);
        await cluster.command(async ({ admin, options, client }) => {
          const producer = createProducer('shop', options, client);
          for (let key = 0; key < 10; key += 1)
            await producer.send({ topic: 'orders', body: 'a', shardingKey: `k${key}` });
          t.like(await admin.users.list(), [{ username: 'shop' }]);
        });
      }
    },
    { founders: 1, settings: { adminFrom: ['10.0.0.0/8'] } },
  ),
);

test.serial(
  'a node that starts empty before the restored ones does not bring them later changes of users',
  (t) =>
    AdminCluster.run(
      async (cluster) => {
        const { world } = cluster;
        const site = new BackupSite(cluster);
        await cluster.command(({ admin }) =>
          execute(addUser(admin, 'shop', { password: 'a secret of the shop' })),
        );
        await site.backUp();
        await cluster.command(({ admin }) => execute(deleteUser(admin, 'shop')));
        await cluster.pass(2_000);
        for (const id of ['n1', 'n2', 'n3']) world.node(id).kill('kill');
        await cluster.pass(2_000);
        for (const id of ['n1', 'n2']) await site.restore({}, world.layout.brokerConfig(id), id);
        world.node('n3').wipe();
        await cluster.start('n3');
        await cluster.pass(5_000);
        await cluster.start('n1', 'n2');
        await cluster.pass(20_000);
        t.like(await cluster.command(({ admin }) => admin.users.list()), [{ username: 'shop' }]);
      },
      { settings: { adminFrom: ['10.0.0.0/8'] } },
    ),
);

test.serial('the same restore is complete until its node has run, and is then refused', (t) =>
  AdminCluster.run(
    async (cluster) => {
      const site = new BackupSite(cluster);
      const node = cluster.world.node('n1');
      const file = cluster.world.layout.brokerConfig('n1');
      await site.backUp();
      node.kill('kill');
      await site.restore({}, file, 'n1');
      const config = parseConfig(file);
      const { manifest } = BackupDirectory.open(site.terminal.host.disk, BACKUP);
      const plan = planRestore(manifest, config, { time: null, renames: new Map() });
      const again = () =>
        cluster.command(async ({ life }) =>
          new RestoreTarget(config, plan, { ...life, disk: node.disk }).pending(),
        );
      t.is(await again(), null);
      await cluster.start('n1');
      await cluster.until('it is master', () => cluster.master() !== undefined);
      node.kill('kill');
      await t.throwsAsync(again, { message: /its node has run since/ });
    },
    { founders: 1, settings: { adminFrom: ['10.0.0.0/8'] } },
  ),
);

import test from 'ava';
import { A, FOUNDERS, GrowingCluster, ipOf, listing } from './growing-cluster.ts';

const B = 'broker-b';
const NEW_GROUP = {
  brokerName: B,
  members: ['n1', 'n2', 'n3'],
  port: null,
  advertisedAddress: null,
  preferredLeader: null,
  state: 'active',
} as const;

const nodesAt = (cluster: GrowingCluster, id: string): string[] =>
  cluster
    .view(id)
    .nodes.map((node) => node.id)
    .sort();

test.serial(
  'a node joins and replaces another, and all find each other after a power failure, with old files and no name server',
  (t) =>
    GrowingCluster.run(async (cluster) => {
      t.true(await cluster.sendTo('n1'));
      t.is(await cluster.join('n4'), null);
      t.like(cluster.broker('n4').status(), { started: true, notReady: [], groups: [] });
      await cluster.pass(100);
      const members = ['n1', 'n2', 'n4'];
      await cluster.setVoters(members);
      await cluster.until('n3 has closed its replica', () => cluster.replica('n3') === undefined);
      await cluster.pass(500);
      t.regex(await cluster.registered(), /10\.0\.0\.4:10911/, 'it has learned the name server');
      t.notRegex(await cluster.registered(), /10\.0\.0\.3/);
      t.is(await cluster.order('n1', (admin) => admin.removeNode('n4')), 'node-is-member');
      t.is(await cluster.order('n1', (admin) => admin.removeNode('n3')), null);
      await cluster.pass(1_000);
      t.regex(cluster.broker('n3').status().notReady?.[0] ?? '', /n3 was removed/);

      for (const id of ['ns', ...FOUNDERS, 'n4']) cluster.host(id).kill('lose');
      for (const id of ['n2', 'n3', 'n4']) cluster.start(id);
      await cluster.until('n2 and n4 have a master', () => typeof cluster.replica('n4')?.leader === 'string');
      for (const id of ['n2', 'n4']) t.true(await cluster.sendTo(id), id);
      cluster.start('n1');
      await cluster.until('n1 is back', () => cluster.isSettled(A, members));
      t.is(cluster.replica('n4')?.messages, 3);
      t.like(cluster.broker('n3').status(), { groups: [] });
      for (const id of members) t.deepEqual(nodesAt(cluster, id), members);
      t.deepEqual(cluster.view('n1').removed, { nodes: ['n3'], groups: [] });
      const shown = await cluster.publicView('n1');
      t.regex(shown, /10\.0\.0\.4:10911/);
      t.notRegex(shown, /:20000/, 'peer ports are not shown to clients');
    }),
);

test.serial('a node that was away while all others were replaced is found by their successors', (t) =>
  GrowingCluster.run(async (cluster) => {
    cluster.host('n1').kill('kill');
    for (const id of ['n4', 'n5']) t.is(await cluster.join(id), null);
    await cluster.pass(100);
    await cluster.setVoters(['n4', 'n5']);
    await cluster.pass(500);
    t.notRegex(await cluster.registered(), /10\.0\.0\.[23]/);
    t.regex(await cluster.registered(), /10\.0\.0\.4.*10\.0\.0\.5|10\.0\.0\.5.*10\.0\.0\.4/);
    for (const id of ['n2', 'n3']) cluster.host(id).kill('kill');
    cluster.start('n1');
    await cluster.until(
      'n1 knows them',
      () => cluster.host('n1').state === 'up' && nodesAt(cluster, 'n1').length === 5,
    );
    await cluster.until('n1 has closed its replica', () => cluster.replica('n1') === undefined);
    await cluster.setVoters(['n1', 'n4', 'n5']);
    t.true(await cluster.sendTo('n1'));
  }),
);

test.serial('a removed member votes until the remaining one has learned of the change', (t) =>
  GrowingCluster.run(async (cluster) => {
    await cluster.setVoters(['n1', 'n2']);
    const master = cluster.replica('n1')?.leader ?? '';
    const other = master === 'n1' ? 'n2' : 'n1';
    await cluster.pass(200);
    const { lastIndex = 0 } = cluster.replica(other) ?? {};
    cluster.broker(master).administration.groups.changeMembers(A, { voters: [other], learners: [] });
    while (cluster.replica(other)?.lastIndex === lastIndex) await cluster.pass(0.1);
    cluster.network.block(master, other);
    await cluster.until('the master has applied it', () => cluster.replica(master)?.voters.length !== 2);
    t.is(cluster.replica(other)?.voters.length, 2);
    await cluster.pass(5_000);
    cluster.network.unblock(master, other);
    await cluster.until('the remaining member is master', () => cluster.isSettled(A, [other]));
    await cluster.until('the removed one has closed', () => cluster.replica(master) === undefined);
  }),
);

for (const losesDisk of [false, true]) {
  test.serial(
    `a node is found at a new address that only its own file has${losesDisk ? ', also without its disk' : ''}`,
    (t) =>
      GrowingCluster.run(async (cluster) => {
        const moved = JSON.parse(
          JSON.stringify(listing(FOUNDERS)).replaceAll(ipOf('n3'), '10.1.0.3'),
        ) as Record<string, unknown>;
        cluster.host('n3').kill('kill');
        await cluster.pass(100);
        cluster.network.move('n3', '10.1.0.3');
        await cluster.restart('n3', { ...moved, ...(losesDisk && { dataDir: '/new' }) });
        await cluster.until('n3 is back', () => cluster.isSettled(A, FOUNDERS));
        await cluster.restart('n1');
        cluster.host('n2').kill('kill');
        await cluster.until('n1 and n3 have a master', () =>
          ['n1', 'n3'].includes(cluster.replica('n1')?.leader ?? ''),
        );
        for (const id of ['n1', 'n3']) t.true(await cluster.sendTo(id), id);
        t.like(cluster.view('n1').groups[0]?.members[2], { id: 'n3', listenAddress: '10.1.0.3:10911' });
      }),
  );
}

test.serial('a node that does not belong is refused with the reason', (t) =>
  GrowingCluster.run(async (cluster) => {
    const refusals: readonly [Readonly<Record<string, unknown>>, RegExp][] = [
      [{ clusterSecret: 'the secret of another cluster' }, /does not know the cluster secret/],
      [{ clusterSecret: null }, /requires the cluster secret/],
      [{ brokerClusterName: 'Other' }, /belongs to the cluster "DefaultCluster"/],
      [{ nodeId: 'n2' }, /a node n2.* at 10\.0\.0\.2:20000/],
    ];
    for (const [at, [settings, reason]] of refusals.entries())
      t.regex((await cluster.join(`n${4 + at}`, settings)) ?? '', reason);
    cluster.host('n3').kill('kill');
    await cluster.pass(100);
    t.regex((await cluster.join('n8', { nodeId: 'n3' })) ?? '', /already has a node n3/);

    cluster.start('n9', { ...listing(['n9']), namesrvAddr: 'nowhere:9876' });
    await cluster.pass(500);
    cluster.start('n10', { join: `${ipOf('n9')}:20000` });
    await cluster.pass(1_000);
    cluster.host('n9').kill('kill');
    await cluster.restart('n10', { join: `${ipOf('n1')}:20000` });
    await cluster.pass(500);
    t.regex(cluster.broker('n10').status().notReady?.[0] ?? '', /belongs to another cluster/);
    t.deepEqual(nodesAt(cluster, 'n1'), [...FOUNDERS]);
  }),
);

test.serial('the id of a removed node can be taken by an empty one, and its old directory stays out', (t) =>
  GrowingCluster.run(async (cluster) => {
    await cluster.join('n4');
    await cluster.pass(100);
    cluster.host('n4').kill('kill');
    t.is(await cluster.order('n2', (admin) => admin.removeNode('n4')), null);
    t.is(await cluster.order('n3', (admin) => admin.removeNode('n4')), null);
    t.is(await cluster.join('n5', { nodeId: 'n4' }), null);
    await cluster.pass(500);
    t.deepEqual(cluster.broker('n5').status().notReady, []);
    cluster.host('n5').kill('kill');
    await cluster.restart('n4');
    await cluster.pass(1_000);
    t.regex(cluster.broker('n4').status().notReady?.[0] ?? '', /n4 was removed/);
    t.like(cluster.view('n1').nodes[3], { id: 'n4', peerAddress: `${ipOf('n5')}:20000` });
  }),
);

test.serial(
  'a group is created, removed and created again, and a node that missed that does not bring the old messages back',
  (t) =>
    GrowingCluster.run(async (cluster) => {
      for (const id of ['n1', 'n2'])
        t.is(await cluster.order(id, (admin) => admin.createGroup(NEW_GROUP)), null);
      t.is(
        await cluster.order('n1', (admin) => admin.createGroup({ ...NEW_GROUP, members: ['n1'] })),
        'group-exists',
      );
      await cluster.until('it has a master', () => cluster.isSettled(B, FOUNDERS));
      for (const id of FOUNDERS) t.true(await cluster.sendTo(id, B), id);
      t.is(cluster.replica('n3', B)?.listenAddress, `${ipOf('n3')}:11011`);

      cluster.host('n3').kill('kill');
      t.is(await cluster.order('n1', (admin) => admin.removeGroup(B)), null);
      await cluster.pass(3_000);
      t.notRegex(await cluster.registered(), /broker-b/);
      t.is(await cluster.order('n1', (admin) => admin.createGroup(NEW_GROUP)), 'nodes-unreachable');
      t.is(
        await cluster.order('n1', (admin) => admin.createGroup({ ...NEW_GROUP, members: ['n1', 'n2'] })),
        null,
      );
      await cluster.until('it has a master again', () => cluster.isSettled(B, ['n1', 'n2']));
      t.true(await cluster.sendTo('n1', B));
      await cluster.restart('n3');
      await cluster.setVoters(FOUNDERS, B);
      for (const id of FOUNDERS) t.is(cluster.replica(id, B)?.messages, 1, id);
      t.true(
        cluster
          .host('n3')
          .disk.process()
          .list('/data')
          .some((name) => name.startsWith(`${B}.before-`)),
      );
    }),
);

test.serial('replicas that no file lists have addresses for the clients of another network', (t) =>
  GrowingCluster.run(async (cluster) => {
    const file = JSON.stringify(listing(FOUNDERS)).replace(
      ':10911"',
      ':10911","advertisedAddresses":["host=one:20921"]',
    );
    await cluster.restart('n1', JSON.parse(file) as Record<string, unknown>);
    await cluster.join('n4', { advertisedBase: ['host=four:30911'] });
    await cluster.pass(100);
    const members = ['n1', 'n2', 'n4'];
    t.is(await cluster.order('n1', (admin) => admin.createGroup({ ...NEW_GROUP, members })), null);
    await cluster.until('it has a master', () => cluster.isSettled(B, members));
    await cluster.pass(100);
    const outside = await cluster.registered(19_876);
    for (const address of ['one:20921', 'one:21021', 'four:31011', '10.0.0.2:11011'])
      t.true(outside.includes(address), address);
  }),
);

test.serial('a node is given no more replicas than its memory holds', (t) =>
  GrowingCluster.run(async (cluster) => {
    const create = (brokerName: string): Promise<string | null> =>
      cluster.order('n2', (admin) => admin.createGroup({ ...NEW_GROUP, brokerName, members: ['n1'] }));
    t.deepEqual([await create('b'), await create('c'), await create('d')], [null, null, 'node-full']);
    t.is(await create('../b'), 'invalid-name');
  }),
);

test.serial(
  'a group that is added to the files does not hold up a rolling update, and one that is left out stays',
  (t) =>
    GrowingCluster.run(async (cluster) => {
      for (const id of ['n1', 'n2']) {
        await cluster.restart(id, listing(FOUNDERS, [A, B]));
        await cluster.until(`${id} is back`, () => cluster.isSettled(A, FOUNDERS));
        t.deepEqual(
          [A, B].map((group) => cluster.replica(id, group)?.founding),
          [false, true],
        );
      }
      await cluster.restart('n3', listing(FOUNDERS, [A, B]));
      await cluster.until('it has a master', () => cluster.isSettled(B, FOUNDERS));
      await cluster.pass(500);
      await cluster.restart('n1', listing(FOUNDERS));
      await cluster.until('n1 still has it', () => cluster.isSettled(B, FOUNDERS));
      t.true(cluster.log.includes('n1: the file does not list a replica that this node has; it stays open'));

      t.is(await cluster.order('n1', (admin) => admin.removeGroup(B)), null);
      await cluster.restart('n2');
      t.is(cluster.replica('n2', B), undefined, 'the file does not bring it back');
      t.deepEqual(cluster.broker('n2').status().strayGroups, []);
    }),
);

test.serial('a directory counts as stray only until the node learns that it is a member', (t) =>
  GrowingCluster.run(async (cluster) => {
    for (const id of FOUNDERS) await cluster.restart(id, listing(FOUNDERS, [A, B]));
    await cluster.until('it has a master', () => cluster.isSettled(B, FOUNDERS));
    await cluster.pass(500);
    for (const id of FOUNDERS) cluster.host(id).kill('kill');
    cluster.host('n1').disk.rename('/data/cluster-state.json', '/data/lost');
    cluster.start('n1', listing(FOUNDERS));
    await cluster.until('n1 is up', () => cluster.host('n1').state === 'up');
    t.deepEqual(cluster.broker('n1').status().strayGroups, [B]);

    for (const id of ['n2', 'n3']) cluster.start(id);
    await cluster.until('n1 serves it', () => cluster.isSettled(B, FOUNDERS));
    t.deepEqual(cluster.broker('n1').status().strayGroups, []);
  }),
);

test.serial('a drained node gives up the role of master, also if it is the preferred one', (t) =>
  GrowingCluster.run(async (cluster) => {
    await cluster.order('n3', (admin) => admin.changeGroup(A, { preferredLeader: 'n2' }));
    await cluster.until('n2 is master', () => cluster.replica('n1')?.leader === 'n2');
    await cluster.order('n1', (admin) => admin.drainNode('n2', true));
    await cluster.until('another is', () => ['n1', 'n3'].includes(cluster.replica('n2')?.leader ?? ''));
    await cluster.restart('n2');
    t.like(cluster.view('n2'), {
      nodes: [{ drained: false }, { drained: true }],
      groups: [{ preferredLeader: 'n2' }],
    });
  }),
);

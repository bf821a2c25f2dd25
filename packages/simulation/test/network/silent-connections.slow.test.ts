import test from 'ava';
import { NamedCluster, NODES } from './named-cluster.ts';

const RETURN_MS_MAX = 3_000;

for (const [id, role] of [
  ['n1', 'master'],
  ['n3', 'follower'],
] as const) {
  for (const downMs of [0, 10_000]) {
    test.serial(`a ${role} that returns with a new address after ${downMs} ms is back within 3 s`, (t) =>
      NamedCluster.run({}, async (cluster) => {
        await cluster.move(id, downMs);
        t.true((await cluster.timeUntil(() => cluster.masterOf() !== null)) <= RETURN_MS_MAX);
        // Each pair of nodes can elect a master.
        await cluster.pass(RETURN_MS_MAX);
        const master = cluster.masterOf() ?? '';
        cluster.host(master).kill('kill');
        const others = NODES.filter((other) => other !== master);
        t.true((await cluster.timeUntil(() => cluster.masterOf(others) !== null)) <= 1_000);
      }),
    );
  }

  test.serial(`a ${role} is back within 3 s after a minute of silence`, (t) =>
    NamedCluster.run({}, async (cluster) => {
      cluster.isolate(id, true);
      cluster.network.sever(id);
      await cluster.pass(60_000);
      cluster.isolate(id, false);
      t.true((await cluster.timeUntil(() => cluster.masterOf() !== null)) <= RETURN_MS_MAX);
    }),
  );
}

test.serial('a slave that announces a new address is back within 3 s', (t) =>
  NamedCluster.run({ fixedMaster: true, announcing: true }, async (cluster) => {
    await cluster.move('n3', 0);
    t.true((await cluster.timeUntil(() => cluster.masterOf() !== null)) <= RETURN_MS_MAX);
  }),
);

test.serial('requests are forwarded to a fixed master at its new address', (t) =>
  NamedCluster.run({ fixedMaster: true }, async (cluster) => {
    t.true(await cluster.sendTo('n2'));
    await cluster.move('n1', 0);
    await cluster.pass(RETURN_MS_MAX);
    t.true(await cluster.sendTo('n2'));
  }),
);

test.serial('nodes and clients find a name server at its new address', (t) =>
  NamedCluster.run({ fixedMaster: true }, async (cluster) => {
    await cluster.move('ns', 0);
    await cluster.pass(7_000);
    t.is(await cluster.registeredCount(), NODES.length);
    // The client can learn the new addresses from the name server only.
    for (const id of NODES) await cluster.move(id, 0);
    const from = cluster.now;
    while (!(await cluster.send()) && cluster.now - from < 30_000);
    t.true(cluster.now - from < 15_000);
  }),
);

test.serial('all groups of a node find a name server at its new address, although only one pings it', (t) =>
  NamedCluster.run({ moreGroups: true }, async (cluster) => {
    // The first repetition of the registrations would find it too.
    await cluster.pass(10_000);
    await cluster.move('ns', 0);
    await cluster.pass(7_000);
    t.is(await cluster.registeredCount(), 3 * NODES.length);
  }),
);

test.serial('a connection that is dead although its address accepts new ones is replaced within 3 s', (t) =>
  NamedCluster.run({}, async (cluster) => {
    cluster.network.sever('n3');
    t.true(await cluster.sendTo('n1'));
    await cluster.pass(RETURN_MS_MAX);
    t.not(cluster.masterOf(), null);
  }),
);

test.serial('an idle cluster neither opens nor closes connections', (t) =>
  NamedCluster.run({}, async (cluster) => {
    t.true(await cluster.sendTo('n2'));
    await cluster.pass(1_000);
    const nextPorts = (): number[] => [...NODES, 'app'].map((id) => cluster.host(id).machine.ephemeralPort());
    const before = nextPorts();
    const sockets = cluster.sockets();
    await cluster.pass(70_000);
    t.deepEqual(
      nextPorts(),
      before.map((port) => port + 1),
    );
    t.false(sockets.some(({ destroyed }) => destroyed));
  }),
);

for (const id of ['n1', 'n2', 'ns']) {
  test.serial(`no connection is closed while the process ${id} is stalled`, (t) =>
    NamedCluster.run({ fixedMaster: true }, async (cluster) => {
      t.true(await cluster.sendTo('n2'));
      await cluster.pass(1_000);
      const sockets = cluster.sockets();
      cluster.host(id).pause();
      const until = cluster.now + 5_500;
      await cluster.send();
      await cluster.pass(Math.max(0, until - cluster.now));
      cluster.host(id).resume();
      await cluster.pass(RETURN_MS_MAX);
      t.false(sockets.some(({ destroyed }) => destroyed));
    }),
  );
}

test.serial('no connection is closed while slow links carry a large message', (t) =>
  NamedCluster.run({ fixedMaster: true }, async (cluster) => {
    const sockets = cluster.sockets();
    // Each link carries one socket buffer of 16 KiB in this time.
    cluster.network.slow('app', 'n1', 200);
    cluster.network.slow('n1', 'n2', 200);
    const from = cluster.now;
    t.true(await cluster.sendTo('n1', 500_000));
    t.true(cluster.now - from > 5_000);
    await cluster.pass(100);
    const replicationMs = await cluster.timeUntil(() => cluster.masterOf() !== null);
    t.true(replicationMs > 5_000 && replicationMs < 30_000);
    t.false(sockets.some(({ destroyed }) => destroyed));
  }),
);

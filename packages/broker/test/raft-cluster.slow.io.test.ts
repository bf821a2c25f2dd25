import test from 'ava';
import { createRequest } from '@ledgermq/protocol';
import { CONNECTION_DEFAULTS, connect, freePorts, type Connection } from '@ledgermq/protocol/net';
import { IDS, pullAll, sendRequest, sendStored, SocketCluster } from './socket-cluster.ts';

test('three nodes elect, store and forward, survive the loss of the master, and accept it again', async (t) => {
  const cluster = await SocketCluster.start(t);
  const connections = await Promise.all(IDS.map((id) => cluster.connectTo(id)));
  const [first, second, third] = connections as [Connection, Connection, Connection];

  // Sent at the start: the node waits for the first election, then stores or forwards the message.
  for (const [i, connection] of connections.entries()) {
    const answer = await sendStored(connection, `m${i}`);
    t.is(answer.code, 0, answer.remark ?? '');
    t.is(answer.extFields['queueOffset'], String(i));
  }
  t.deepEqual(await pullAll(second, 3), ['m0', 'm1', 'm2']);

  const again = await third.request(sendRequest('sent again', 'm1'), 20_000);
  t.is(again.extFields['queueOffset'], '1', 'the id is known, so the first position is the answer');

  const commit = { consumerGroup: 'g', topic: 'T', queueId: '0' };
  t.is((await second.request(createRequest(15, { ...commit, commitOffset: '2' }), 20_000)).code, 0);

  const master = cluster.leader();
  t.not(master, null);
  await cluster.stopNode(master ?? 'n1');
  const survivors = IDS.filter((id) => id !== master).map((id) => connections[IDS.indexOf(id)] ?? first);
  const [survivor = first, other = first] = survivors;
  const answer = await sendStored(survivor, 'after the loss');
  t.is(answer.code, 0, answer.remark ?? '');
  t.is(answer.extFields['queueOffset'], '3');
  t.is((await other.request(createRequest(14, commit), 20_000)).extFields['offset'], '2');
  t.deepEqual(await pullAll(other, 4), ['m0', 'm1', 'm2', 'after the loss']);

  await cluster.startNode(master ?? 'n1');
  const returned = await cluster.connectTo(master ?? 'n1');
  t.is((await sendStored(returned, 'welcome back')).extFields['queueOffset'], '4');
  t.deepEqual((await pullAll(returned, 5)).at(-1), 'welcome back');
  t.deepEqual(cluster.fatal, []);
});

test('all data is available after all nodes have been restarted', async (t) => {
  const cluster = await SocketCluster.start(t);
  const before = await cluster.connectTo('n2');
  for (let i = 0; i < 50; i += 1) {
    t.is((await sendStored(before, `m${i}`)).code, 0);
  }
  await Promise.all(IDS.map((id) => cluster.stopNode(id)));
  await Promise.all(IDS.map((id) => cluster.startNode(id)));
  const after = await cluster.connectTo('n3');
  t.is((await sendStored(after, 'one more')).extFields['queueOffset'], '50');
  const bodies = await pullAll(after, 51);
  t.deepEqual(bodies, [...Array.from({ length: 50 }, (_, i) => `m${i}`), 'one more']);
  t.deepEqual(cluster.fatal, []);
});

test('with a cluster secret, clients can use any node as without', async (t) => {
  const cluster = await SocketCluster.start(t, { clusterSecret: 'the secret of the cluster' });
  for (const [i, id] of IDS.entries()) {
    const answer = await sendStored(await cluster.connectTo(id), `m${i}`);
    t.is(answer.code, 0, answer.remark ?? '');
  }
  t.deepEqual(await pullAll(await cluster.connectTo('n3'), 3), ['m0', 'm1', 'm2']);
});

test('slaves of a fixed master forward sends to it, and serve reads while it is away', async (t) => {
  const cluster = await SocketCluster.start(t, {}, ['SYNC_MASTER', 'SLAVE', 'SLAVE']);
  const slave = await cluster.connectTo('n2');
  const stored = await sendStored(slave, 'm0');
  t.is(stored.code, 0, stored.remark ?? '');
  t.is(cluster.leader(), 'n1');
  const commit = { consumerGroup: 'g', topic: 'T', queueId: '0' };
  t.is((await slave.request(createRequest(15, { ...commit, commitOffset: '1' }), 20_000)).code, 0);

  await cluster.sameState();
  await cluster.stopNode('n1');
  t.deepEqual(await pullAll(slave, 1), ['m0']);
  t.is((await slave.request(createRequest(14, commit), 20_000)).extFields['offset'], '1');
  t.is(cluster.leader(), null);

  await cluster.startNode('n1');
  t.is((await sendStored(slave, 'm1')).extFields['queueOffset'], '1');
  t.deepEqual(await pullAll(slave, 2), ['m0', 'm1']);
  t.deepEqual(cluster.fatal, []);
});

test('one node hosts an elected group and one with a fixed master, and only the first replaces its master', async (t) => {
  const ports = await freePorts('127.0.0.1', 2 * IDS.length);
  const members = (first: number, roles: readonly string[]): object[] =>
    IDS.map((id, i) => ({
      id,
      listenAddress: `127.0.0.1:${ports[first + i]}`,
      brokerRole: roles[i] ?? null,
    }));
  const groups = [
    { brokerName: 'broker-a', members: members(0, []), preferredLeader: 'n1' },
    { brokerName: 'broker-b', members: members(3, ['SYNC_MASTER', 'SLAVE', 'SLAVE']) },
  ];
  const cluster = await SocketCluster.start(t, { groups });
  const connectTo = async (port = 0): Promise<Connection> => {
    const quiet = { onFrames: () => undefined, onClose: () => undefined };
    const connection = await connect('127.0.0.1', port, CONNECTION_DEFAULTS, quiet, 2_000);
    t.teardown(() => connection.close());
    return connection;
  };
  const [elected, fixed] = [await connectTo(ports[1]), await connectTo(ports[4])];
  t.is((await sendStored(elected, 'a0')).code, 0);
  t.is((await sendStored(fixed, 'b0')).code, 0);
  t.deepEqual(await pullAll(fixed, 1), ['b0']);

  await cluster.stopNode('n1');
  t.is((await sendStored(elected, 'a1')).extFields['queueOffset'], '1');
  t.is(cluster.nodes.get('n2')?.status().groups[1]?.leader, null);

  await cluster.startNode('n1');
  t.is((await sendStored(fixed, 'b1')).extFields['queueOffset'], '1');
  t.deepEqual(await pullAll(elected, 2), ['a0', 'a1']);
  t.deepEqual(cluster.fatal, []);
});

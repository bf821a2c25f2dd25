import { RequestCode } from '@ledgermq/protocol';
import test from 'ava';
import { DefaultMQProducer } from '../src/index.ts';
import { append, Inbox, newConsumer, offsetOf } from './consumer-fixture.ts';
import { onlyGroup, startFakeCluster } from './fake-cluster.ts';
import type { FakeGroup } from './fake-group.ts';
import { turns } from './signals.ts';

/** Longer than any of these tests may take, so a test fails if the client waits for a silent server to time out. */
const PATIENT = { sendMsgTimeout: 600_000, retryDeadline: 600_000, logger: false } as const;

/** From now on the replica responds to nothing, but its connections stay open. */
function pause(group: FakeGroup, paused: number): void {
  group.intervene = (_command, replica) => (replica === paused ? { type: 'silence' } : null);
}

function sendsTo(group: FakeGroup, replica: number): number {
  return group.received.filter(
    (received) =>
      received.replica === replica &&
      (received.command.code === RequestCode.SEND_MESSAGE_V2 ||
        received.command.code === RequestCode.SEND_BATCH_MESSAGE),
  ).length;
}

test('a send does not wait for an unresponsive master, and later ones do not use it', async (t) => {
  const cluster = await startFakeCluster(t, { replicas: 3, topics: { Orders: 1 } });
  const group = onlyGroup(cluster);
  await using producer = new DefaultMQProducer('producers', { namesrvAddr: cluster.namesrvAddr, ...PATIENT });
  await producer.send({ topic: 'Orders', body: '0' });
  pause(group, 0);
  const hedged = await producer.send({ topic: 'Orders', body: '1' });
  t.deepEqual([hedged.queueOffset, hedged.attempts], [1, 2]);
  t.is(sendsTo(group, 0), 2);
  const direct = await producer.send({ topic: 'Orders', body: '2' });
  t.deepEqual([direct.queueOffset, direct.attempts], [2, 1]);
  t.is(sendsTo(group, 0), 2);
  t.deepEqual(group.storage.bodies('Orders', 0), ['0', '1', '2']);
});

test('sends without a fixed queue use another group while a master is unresponsive', async (t) => {
  const cluster = await startFakeCluster(t, { groups: 2, topics: { Orders: 1 } });
  const [a, b] = cluster.groups;
  await using producer = new DefaultMQProducer('producers', { namesrvAddr: cluster.namesrvAddr, ...PATIENT });
  const messageQueue = { topic: 'Orders', brokerName: 'broker-a', queueId: 0 };
  await producer.send({ topic: 'Orders', body: 'first', messageQueue });
  pause(a!, 0);
  const abort = new AbortController();
  const stuck = producer.send({ topic: 'Orders', body: 'stuck', messageQueue }, { signal: abort.signal });
  // The route is refreshed as soon as the client notices that the server is silent.
  const looks = cluster.nameServer.asked.get('Orders') ?? 0;
  await cluster.nameServer.watch.until(() => (cluster.nameServer.asked.get('Orders') ?? 0) > looks);
  // With round robin, every second send would go to the silent group.
  for (let i = 0; i < 4; i += 1) await producer.send({ topic: 'Orders', body: `${i}` });
  await t.throwsAsync(
    () => {
      abort.abort();
      return stuck;
    },
    { code: 'ERR_MQ_ABORTED' },
  );
  t.true(b!.storage.bodies('Orders', 0).length >= 3);
});

test('many sends waiting at a former master follow the new route at once', async (t) => {
  const cluster = await startFakeCluster(t, { replicas: 2, topics: { Orders: 1 } });
  const group = onlyGroup(cluster);
  const [former = '', next = ''] = group.addresses;
  const options = { namesrvAddr: cluster.namesrvAddr, batch: false, ...PATIENT } as const;
  await using producer = new DefaultMQProducer('producers', options);
  await producer.send({ topic: 'Orders', body: 'first' });
  pause(group, 0);
  const sends = Array.from({ length: 200 }, (_, i) => producer.send({ topic: 'Orders', body: `${i}` }));
  // There are more sends than the client may duplicate while it only suspects that the master has failed.
  await group.watch.until(() => sendsTo(group, 1) === 10);
  await turns();
  t.is(sendsTo(group, 1), 10);
  cluster.nameServer.setBroker('broker-a', next, [former]);
  await Promise.all(sends);
  t.is(new Set(group.storage.bodies('Orders', 0)).size, 201);
  t.is(group.storage.bodies('Orders', 0).length, 201);
});

test('pulls, commits and offset queries leave an unresponsive master, whatever the route says', async (t) => {
  const cluster = await startFakeCluster(t, { replicas: 2, topics: { Orders: 1 } });
  const group = onlyGroup(cluster);
  group.intervene = ({ code }, replica) =>
    code === RequestCode.PULL_MESSAGE && replica === 0 ? { type: 'silence' } : null;
  const inbox = new Inbox();
  const consumer = newConsumer(t, cluster).subscribe('Orders', inbox.take);
  await consumer.start();
  await group.watch.until(() => group.count(RequestCode.PULL_MESSAGE) > 0);
  pause(group, 0);
  const startedAt = performance.now();
  append(group, 'Orders', 0, 'x');
  t.deepEqual(await inbox.first(1), ['x']);
  await consumer.shutdown();
  const ms = performance.now() - startedAt;
  t.true(ms < 10_000, `${ms} ms, and a pull's time-out is 30000`);
  t.is(offsetOf(group, 'Orders', 0), 1);
});

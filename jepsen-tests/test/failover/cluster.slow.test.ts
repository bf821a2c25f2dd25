import { DefaultMQProducer, DefaultMQPushConsumer } from '@ledgermq/client';
import { until } from '@ledgermq/harness';
import {
  ensureTopic,
  masterOf,
  startCluster,
  waitForCatchUp,
  waitForMasters,
  type TestCluster,
} from '@ledgermq/harness/cluster';
import test, { type ExecutionContext } from 'ava';
import { administer } from '../../src/cluster/first-user.ts';
import { idsIn, placeOf, storedLogs, summaryOf, Traffic } from '../../src/history/traffic.ts';

/** Covers an election on a busy machine. */
const retryDeadline = 60_000;
const TOPIC = 'Numbers';

/** Consumes the whole topic, and asserts that no acknowledged message is lost and that none is stored twice. */
async function judge(t: ExecutionContext, cluster: TestCluster, traffic: Traffic): Promise<void> {
  const options = {
    namesrvAddr: cluster.namesrvAddr,
    consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET',
  } as const;
  await using consumer = new DefaultMQPushConsumer('readers', options);
  consumer.subscribe(TOPIC, '*', (message) => traffic.deliver('readers', placeOf(message)));
  await consumer.start();
  const admin = administer(cluster);
  t.teardown(() => admin.cluster.close());
  await until(() => traffic.hasConsumed('readers', traffic.acknowledged), 'all is received');
  const stored = await storedLogs(admin, TOPIC);
  await until(() => traffic.hasConsumed('readers', idsIn(stored)), 'the rest is received');
  t.is(summaryOf(traffic.anomalies(stored, [['readers', TOPIC]])), null);
}

test('a node killed with SIGKILL comes back and catches up; nothing acknowledged is lost or stored twice', async (t) => {
  const cluster = await startCluster({ nodes: 3, groups: 3 }, t);
  const { namesrvAddr } = cluster;
  await using producer = new DefaultMQProducer('kill_producer', { namesrvAddr, retryDeadline });
  await ensureTopic(namesrvAddr, TOPIC, 12);
  const traffic = new Traffic();
  let sent = 0;
  const sendSome = (length: number): Promise<unknown> =>
    Promise.all(Array.from({ length }, () => traffic.send(producer, { topic: TOPIC, body: `${sent++}` })));
  await sendSome(500);
  for (const brokerName of ['broker-a', 'broker-b', 'broker-c']) {
    const victim = await masterOf(cluster, brokerName);
    const sending = sendSome(500);
    await cluster.killNode(victim);
    await sending;
    await sendSome(200);
    await cluster.startNode(victim);
    await waitForCatchUp(cluster);
  }
  t.deepEqual(traffic.failed, []);
  t.is(traffic.acknowledged.length, 2600);
  await judge(t, cluster, traffic);
});

test('all nodes killed at once: every acknowledged message is there after the restart', async (t) => {
  const cluster = await startCluster({ nodes: 3, groups: 2 }, t);
  const { namesrvAddr } = cluster;
  await using producer = new DefaultMQProducer('power_producer', { namesrvAddr, retryDeadline });
  await ensureTopic(namesrvAddr, TOPIC, 4);
  const traffic = new Traffic();
  const sending = Array.from({ length: 2000 }, async (_, i) => {
    await new Promise((resolve) => setTimeout(resolve, i / 4));
    await traffic.send(producer, { topic: TOPIC, body: String(i) });
  });
  await until(() => traffic.acknowledged.length > 500, 'some are acknowledged');
  const ids = cluster.layout.nodes.map((node) => node.id);
  await Promise.all(ids.map((id) => cluster.killNode(id)));
  await Promise.all(ids.map((id) => cluster.startNode(id)));
  await waitForMasters(cluster);
  await Promise.all(sending);
  await judge(t, cluster, traffic);
});

test('a consumer offset committed before a failover is where the group goes on', async (t) => {
  const cluster = await startCluster({ nodes: 3, groups: 1 }, t);
  const { namesrvAddr } = cluster;
  await using producer = new DefaultMQProducer('offset_producer', { namesrvAddr, retryDeadline });
  await ensureTopic(cluster.namesrvAddr, 'Offsets', 2);
  const consume = async (count: number): Promise<string[]> => {
    const bodies: string[] = [];
    await using consumer = new DefaultMQPushConsumer('offset_consumer', {
      namesrvAddr,
      consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET',
    });
    consumer.subscribe('Offsets', '*', (message) => void bodies.push(message.body.toString()));
    await consumer.start();
    await until(() => bodies.length >= count, `${count} messages are consumed`);
    return bodies;
  };
  for (let i = 0; i < 100; i++) await producer.send({ topic: 'Offsets', body: `before ${i}` });
  await consume(100);
  await cluster.killNode(await masterOf(cluster, 'broker-a'));
  await waitForMasters(cluster);
  for (let i = 0; i < 50; i++) await producer.send({ topic: 'Offsets', body: `after ${i}` });
  const bodies = await consume(50);
  t.deepEqual(
    bodies.filter((body) => body.startsWith('before')),
    [],
  );
  t.is(new Set(bodies).size, 50);
});

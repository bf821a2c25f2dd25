import { DefaultMQProducer } from '@ledgermq/client';
import { fetchNodeStatus } from '@ledgermq/cluster';
import { until } from '@ledgermq/harness';
import { ensureTopic, masterOf, startCluster } from '@ledgermq/harness/cluster';
import test from 'ava';

const BROKER = 'broker-a';
const TOPIC = 'Paused';
/** The client's time-out is 3000 ms; an election takes 1000 to 2000. */
const WITHOUT_TIMEOUT_MS = 700;

test('sends go on as soon as a paused master has a successor', async (t) => {
  const cluster = await startCluster({ nodes: 3, groups: 1, patientFollowers: false }, t);
  await using producer = new DefaultMQProducer('producers', { namesrvAddr: cluster.namesrvAddr });
  await ensureTopic(cluster.namesrvAddr, TOPIC, 1);
  await producer.send({ topic: TOPIC, body: 'before' });
  const master = await masterOf(cluster, BROKER);
  const others = cluster.layout.nodes.filter(({ id }) => id !== master);
  await cluster.node(master).pause();
  try {
    const sent = producer
      .send({ topic: TOPIC, body: 'after' })
      .then((result) => ({ result, at: performance.now() }));
    await until(async () => {
      const statuses = await Promise.all(
        others.map(({ adminAddress }) => fetchNodeStatus(adminAddress, WITHOUT_TIMEOUT_MS)),
      );
      return statuses.some((status) => status?.groups.some(({ role }) => role === 'leader') === true);
    }, 'another node is master');
    const electedAt = performance.now();
    const { result, at } = await sent;
    t.log(`acknowledged ${Math.round(at - electedAt)} ms after the new master was seen`);
    t.true(at - electedAt < WITHOUT_TIMEOUT_MS);
    t.is(result.queueOffset, 1);
  } finally {
    cluster.node(master).signal('SIGCONT');
  }
});

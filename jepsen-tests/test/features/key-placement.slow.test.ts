// Three broker groups, each on a node of its own. The tests follow each other through one outage of broker-b.
import test from 'ava';
import { Admin, Producer, type MQError } from '@ledgermq/client';
import { until } from '@ledgermq/harness';
import { createCluster } from '@ledgermq/harness/cluster';
import {
  createRequest,
  decodeTopicRoute,
  queueOfShardingKey,
  RequestCode,
  type MessageQueue,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { responseOf } from '../../src/cluster/node-request.ts';

const KEYS = Array.from({ length: 60 }, (_, i) => `order-${i}`);
const ALL = ['broker-a', 'broker-b', 'broker-c'];
const RUNNING = ['broker-a', 'broker-c'];
const UNAVAILABLE = 'unavailable';

const cluster = await createCluster({
  nodes: 3,
  groups: 3,
  arrange: (layout) => ({
    ...layout,
    groups: layout.groups.map((group) => ({
      ...group,
      members: group.members.filter(({ id }) => id === group.preferredLeader),
    })),
  }),
});
const newProducer = (): Producer => new Producer('shop', { namesrvAddr: cluster.namesrvAddr, logger: false });
const running = newProducer();

function askNameServer(code: number, fields: Record<string, string>): Promise<RemotingCommand> {
  return responseOf(cluster.namesrvAddr, createRequest(code, fields));
}

async function untilRouted(count: number, topic = 'T'): Promise<void> {
  await until(async () => {
    const { code, body } = await askNameServer(RequestCode.GET_ROUTEINFO_BY_TOPIC, { topic });
    return code === 0 && decodeTopicRoute(body).queueDatas.length === count;
  }, `${count} broker groups have ${topic}`);
}

/** For each key the queue that has stored its message, or the outcome of the failure. */
function send(producer: Producer, timeout = 2_500): Promise<string[]> {
  const sendOne = (shardingKey: string): Promise<string> =>
    producer.send({ topic: 'T', body: 'x', shardingKey }, { timeout }).then(
      ({ messageQueue }) => `${messageQueue.brokerName}/${messageQueue.queueId}`,
      (error: MQError) => error.outcome,
    );
  return Promise.all(KEYS.map(sendOne));
}

function placesIn(brokerNames: readonly string[]): string[] {
  const queues = brokerNames.flatMap((brokerName) =>
    [0, 1, 2, 3].map((queueId) => ({ topic: 'T', brokerName, queueId })),
  );
  return KEYS.map((key) => queueOfShardingKey(queues, key)).map(
    (queue) => `${queue?.brokerName}/${queue?.queueId}`,
  );
}

const DURING_OUTAGE = placesIn(ALL).map((place) => (place.startsWith('broker-b') ? UNAVAILABLE : place));

test.before(async () => {
  await cluster.start();
  await untilRouted(3, 'TBW102');
  await using admin = new Admin({ namesrvAddr: cluster.namesrvAddr, logger: false });
  await admin.ensureTopic('T', { queues: 12 });
  await untilRouted(3);
});

test.after.always(async () => {
  await running.shutdown();
  await cluster.stop();
});

test.serial(
  'no key moves while a broker group is down, also for a producer that starts meanwhile',
  async (t) => {
    t.deepEqual(await send(running), placesIn(ALL));
    await cluster.killNode('n2');
    await untilRouted(2);
    await using started = newProducer();
    t.deepEqual(await Promise.all([send(running), send(started)]), [DURING_OUTAGE, DURING_OUTAGE]);
  },
);

test.serial(
  'a selector gets all queues, and sends that wait for the group leave slots for others',
  async (t) => {
    await using small = new Producer('shop', {
      namesrvAddr: cluster.namesrvAddr,
      logger: false,
      maxInFlight: 4,
    });
    const sendTo = (at: number, timeout: number) =>
      small.send(
        { topic: 'T', body: 'x' },
        { timeout, messageQueueSelector: (queues) => queues[at] as MessageQueue },
      );
    t.like(await sendTo(8, 3_000), { messageQueue: { brokerName: 'broker-c', queueId: 0 } });
    const waiting = Promise.allSettled(Array.from({ length: 8 }, () => sendTo(4, 4_000)));
    await t.notThrowsAsync(sendTo(0, 3_000));
    t.true((await waiting).every(({ status }) => status === 'rejected'));
  },
);

test.serial('a topic that only the stopped group has is not created on the others', async (t) => {
  await using started = newProducer();
  const sending = started.send({ topic: 'broker-b', body: 'x', shardingKey: 'k' }, { timeout: 1_000 });
  await t.throwsAsync(sending, { message: /that are down: broker-b/ });
});

test.serial(
  'after a restart of the name server no key moves, and only those of the stopped group wait',
  async (t) => {
    await cluster.namesrv(0).kill();
    await cluster.namesrv(0).start();
    await untilRouted(2);
    await using started = newProducer();
    t.deepEqual(await Promise.all([send(running), send(started)]), [DURING_OUTAGE, DURING_OUTAGE]);
    t.deepEqual(await send(running), DURING_OUTAGE, 'with the route that its failures have made it ask for');
    t.like(await started.send({ topic: 'T', body: 'without a key' }), { sendStatus: 'SEND_OK' });
    await t.throwsAsync(started.send({ topic: 'broker-b', body: 'x' }, { timeout: 1_000 }), {
      message: /that are down/,
    });
  },
);

test.serial('an operator can give the keys to the other groups', async (t) => {
  await askNameServer(RequestCode.WIPE_WRITE_PERM_OF_BROKER, { brokerName: 'broker-b' });
  await using started = newProducer();
  t.deepEqual(await send(started), placesIn(RUNNING));
  await askNameServer(RequestCode.ADD_WRITE_PERM_OF_BROKER, { brokerName: 'broker-b' });
});

test.serial('sends that wait reach their queues when the group returns', async (t) => {
  await using started = newProducer();
  const waiting = Promise.all([send(running, 30_000), send(started, 30_000)]);
  await cluster.startNode('n2');
  t.deepEqual(await waiting, [placesIn(ALL), placesIn(ALL)]);
});

test.serial('a group that is removed while it is down gives up its keys', async (t) => {
  await cluster.killNode('n2');
  await untilRouted(2);
  const removal = await fetch(`http://${cluster.layout.nodes[0]?.adminAddress}/groups/broker-b`, {
    method: 'DELETE',
  });
  t.true(removal.ok, await removal.text());
  // These sends still have the old route.
  await send(running);
  t.deepEqual(await send(running), placesIn(RUNNING));
});

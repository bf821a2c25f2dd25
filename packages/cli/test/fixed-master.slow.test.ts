import { setTimeout as delay } from 'node:timers/promises';
import { DefaultMQProducer, DefaultMQPushConsumer, MQError } from '@ledgermq/client';
import { Cluster } from '@ledgermq/client/internal';
import {
  fetchClusterStatus,
  type ClusterLayout,
  type GroupMode,
  type ReplicaStatus,
} from '@ledgermq/cluster';
import { runCli, startCli, until } from '@ledgermq/harness';
import {
  ensureTopic,
  masterOf,
  PATIENT_FOLLOWERS,
  startCluster,
  type TestCluster,
} from '@ledgermq/harness/cluster';
import { encodeSendHeaderV2, RequestCode, ResponseCode } from '@ledgermq/protocol';
import test, { type ExecutionContext } from 'ava';

const GROUP = 'broker-a';
/** Timeouts are long, so that a process that stalls for seconds causes no election and no failed or unconfirmed send. */
const WAIT_MS_MAX = 60_000;

/** Three processes with one group, whose first fixed master is n1. */
async function start(t: ExecutionContext, mode: GroupMode): Promise<TestCluster> {
  const arrange = (layout: ClusterLayout): ClusterLayout => ({
    ...layout,
    groups: layout.groups.map((group) => ({ ...group, slaveTimeout: WAIT_MS_MAX })),
  });
  const broker = mode === 'raft' ? PATIENT_FOLLOWERS : {};
  const cluster = await startCluster({ nodes: 3, groups: 1, mode, broker, arrange }, t);
  await level(cluster);
  return cluster;
}

/** Runs an admin command against this cluster. */
async function ledgermq(cluster: TestCluster, ...args: string[]): Promise<string> {
  const admin = cluster.layout.nodes.map(({ adminAddress }) => adminAddress).join(';');
  const { code, stdout, stderr } = await cluster.run([...args, '--admin', admin]);
  if (code !== 0) throw new Error(stderr);
  return stderr + stdout;
}

async function replicas(cluster: TestCluster): Promise<(ReplicaStatus | undefined)[]> {
  const nodes = [...(await fetchClusterStatus(cluster.layout, WAIT_MS_MAX)).values()];
  return nodes.map((node) => node?.groups.find(({ brokerName }) => brokerName === GROUP));
}

async function level(cluster: TestCluster): Promise<void> {
  await until(async () => {
    const [first, ...others] = await replicas(cluster);
    return others.every((other) => other !== undefined && other.appliedIndex === first?.appliedIndex);
  }, 'all replicas have the same');
}

/** The slave that `promote` accepts. An entry that was under way when a node was killed may have reached only one of them. */
async function slaveWithLongestLog(cluster: TestCluster): Promise<string> {
  const [, n2, n3] = await replicas(cluster);
  return (n3?.lastIndex ?? 0) > (n2?.lastIndex ?? 0) ? 'n3' : 'n2';
}

/** Sends one request. A producer repeats a slow send at another replica, and that copy may reach the log after the response. */
async function sendOnce(cluster: TestCluster, topic: string, body: string): Promise<number> {
  using client = new Cluster([cluster.namesrvAddr]);
  const header = encodeSendHeaderV2({
    ...{ producerGroup: 'once', topic, defaultTopic: 'TBW102', defaultTopicQueueNums: 1, queueId: 0 },
    ...{ sysFlag: 0, bornTimestamp: 1, flag: 0, properties: '', unitMode: false, batch: false },
    ...{ reconsumeTimes: 0, maxReconsumeTimes: null, brokerName: GROUP },
  });
  const options = { body: Buffer.from(body), timeoutMs: WAIT_MS_MAX };
  return (await client.askBroker(GROUP, RequestCode.SEND_MESSAGE_V2, header, options)).code;
}

/** Counts how often each message is stored. */
async function stored(
  cluster: TestCluster,
  topic: string,
  wanted: ReadonlySet<string>,
): Promise<Map<string, number>> {
  const counts = new Map<string, number>();
  await using consumer = new DefaultMQPushConsumer(`read_${topic}`, {
    namesrvAddr: cluster.namesrvAddr,
    consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET',
  });
  const places = new Set<string>();
  consumer.subscribe(topic, '*', ({ body, queueId, queueOffset }) => {
    const place = `${queueId}@${queueOffset}`;
    if (!places.has(place)) counts.set(body.toString(), (counts.get(body.toString()) ?? 0) + 1);
    places.add(place);
  });
  await consumer.start();
  await until(() => [...wanted].every((body) => counts.has(body)), 'all acknowledged messages are read');
  return counts;
}

test('a slave takes the place of a killed master, which follows it when it returns', async (t) => {
  const cluster = await start(t, 'classic-sync');
  t.is(await masterOf(cluster, GROUP), 'n1');
  await using producer = new DefaultMQProducer('promotion', {
    namesrvAddr: cluster.namesrvAddr,
    retryDeadline: WAIT_MS_MAX,
  });
  await ensureTopic(cluster.namesrvAddr, 'Promotion', 1);
  const acknowledged = new Set<string>();
  const send = async (body: string): Promise<void> => {
    const { sendStatus } = await producer.send({ topic: 'Promotion', body });
    if (sendStatus === 'SEND_OK') acknowledged.add(body);
  };
  for (let i = 0; i < 200; i += 1) await send(`before ${i}`);
  t.is(acknowledged.size, 200);
  await level(cluster);

  await cluster.killNode('n1');
  await until(
    async () => (await replicas(cluster)).slice(1).every((replica) => replica?.leader === null),
    'the slaves have lost their master',
  );
  for (const { id, adminAddress } of cluster.layout.nodes.slice(1)) {
    await until(
      async () => (await fetch(`http://${adminAddress}/readyz`)).status === 200,
      `${id} is ready to serve reads`,
    );
  }
  const { stdout } = await runCli(['status', '-n', cluster.namesrvAddr]);
  t.regex(stdout, /2 of 3 .*classic-sync[^]*ledgermq promote broker-a n[23]`/);
  const slave = await slaveWithLongestLog(cluster);
  await t.throwsAsync(ledgermq(cluster, 'promote', GROUP, slave), { message: /Add --yes/ });
  t.regex(
    await ledgermq(cluster, 'promote', GROUP, slave, '--yes'),
    new RegExp(`No message that was answered with SEND_OK is missing[^]*${slave} is master`),
  );
  await until(async () => {
    try {
      await send('after');
      return true;
    } catch (error) {
      if (!(error instanceof MQError)) throw error;
      return false;
    }
  }, 'the producer reaches the new master');
  await cluster.startNode('n1');
  await until(async () => {
    const [n1] = await replicas(cluster);
    return n1?.leader === slave && n1.memberState === 'full';
  }, 'the old master follows the new one and has everything');
  await until(async () => (await masterOf(cluster, GROUP)) === slave, `${slave} is master`);

  t.regex(await ledgermq(cluster, 'promote', GROUP, 'n1', '--yes'), /No message is lost[^]*n1 is master/);
  const counts = await stored(cluster, 'Promotion', acknowledged);
  t.deepEqual(
    [...counts].filter(([, count]) => count !== 1),
    [],
  );

  for (const id of ['n2', 'n3']) await cluster.killNode(id);
  const alone = await runCli(['send', 'Promotion', 'alone', '--json', '-n', cluster.namesrvAddr]);
  t.regex(alone.stdout, /"sendStatus":"(SLAVE_NOT_AVAILABLE|FLUSH_SLAVE_TIMEOUT)"/);
  t.regex(alone.stderr, /1 message may be lost if the master is lost/);
});

test('messages that only the old master has are quarantined while its node runs, and `tail` goes back', async (t) => {
  const cluster = await start(t, 'classic-async');
  await using producer = new DefaultMQProducer('surplus', {
    namesrvAddr: cluster.namesrvAddr,
    retryDeadline: WAIT_MS_MAX,
  });
  await ensureTopic(cluster.namesrvAddr, 'Surplus', 1);
  t.is(await sendOnce(cluster, 'Surplus', 'on all'), ResponseCode.SUCCESS);
  await level(cluster);
  for (const id of ['n2', 'n3']) await cluster.killNode(id);
  for (let i = 0; i < 10; i += 1) await producer.send({ topic: 'Surplus', body: `only on n1 ${i}` });
  const tail = startCli(['tail', 'Surplus', '--from-start', '-n', cluster.namesrvAddr], {}, t);
  await until(() => tail.stdout.includes('only on n1 9'), 'tail has read what only n1 has');
  await cluster.killNode('n1');
  for (const id of ['n2', 'n3']) await cluster.startNode(id);
  const slave = await slaveWithLongestLog(cluster);
  t.regex(
    await ledgermq(cluster, 'promote', GROUP, slave, '--yes'),
    new RegExp(`Messages that n1 accepted[^]*${slave} is master`),
  );
  await until(() => tail.stderr.includes('lost messages'), 'tail notices the loss');
  t.regex(tail.stderr, /queue 0 of broker-a has lost messages before offset 11.*continuing at offset 1\n/);
  await tail.stop('SIGTERM');

  await cluster.startNode('n1');
  const [n1] = cluster.layout.nodes;
  const address = n1?.adminAddress ?? '';
  await until(
    async () =>
      /^ledgermq_surplus_messages_total.* 10$/m.test(await (await fetch(`http://${address}/metrics`)).text()),
    'the surplus is counted',
  );
  await level(cluster);
  await until(
    async () => (await replicas(cluster))[0]?.memberState === 'full',
    'the old master has everything',
  );
  await until(
    async () => (await fetch(`http://${address}/readyz`)).status === 200,
    'the old master is ready',
  );
  await producer.send({ topic: 'Surplus', body: 'later' });
  const counts = await stored(cluster, 'Surplus', new Set(['on all', 'later']));
  t.deepEqual([...counts.keys()], ['on all', 'later']);
});

test('a group changes between fixed and elected masters while it receives messages', async (t) => {
  const cluster = await start(t, 'raft');
  await using producer = new DefaultMQProducer('modes', {
    namesrvAddr: cluster.namesrvAddr,
    retryDeadline: WAIT_MS_MAX,
  });
  await ensureTopic(cluster.namesrvAddr, 'Modes', 4);
  const acknowledged = new Set<string>();
  const statuses = new Set<string>();
  let running = true;
  const sending = Array.from({ length: 4 }, async (_, lane) => {
    for (let i = 0; running; i += 1) {
      const body = `${lane} ${i}`;
      const { sendStatus } = await producer.send({ topic: 'Modes', body });
      statuses.add(sendStatus);
      acknowledged.add(body);
      await delay(2);
    }
  });
  const master = await masterOf(cluster, GROUP);
  await t.throwsAsync(ledgermq(cluster, 'mode', GROUP, 'classic-async'), {
    message: /may be lost.*Add --yes/,
  });
  for (const mode of ['classic-sync', 'classic-async', 'raft'] as const) {
    const printed = await ledgermq(cluster, 'mode', GROUP, mode, '--yes', '--json');
    t.deepEqual(JSON.parse(printed), { brokerName: GROUP, mode, master });
    await until(
      async () => (await replicas(cluster)).every((replica) => replica?.mode === mode),
      `all replicas are in mode ${mode}`,
    );
    const before = acknowledged.size;
    await until(() => acknowledged.size > before + 100, 'more messages are acknowledged');
    t.is(await masterOf(cluster, GROUP), master);
  }
  running = false;
  await Promise.all(sending);
  t.deepEqual([...statuses], ['SEND_OK']);

  await cluster.killNode(master);
  await until(async () => (await masterOf(cluster, GROUP)) !== master, 'another master is elected');
  const counts = await stored(cluster, 'Modes', acknowledged);
  t.is(counts.size, acknowledged.size);
});

import { spawnSync } from 'node:child_process';
import { get } from 'node:https';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import ava, { type ExecutionContext } from 'ava';
import {
  DefaultMQAdmin,
  DefaultMQPushConsumer,
  DefaultMQProducer,
  SimpleConsumer,
  TransactionMQProducer,
  UnrecoverableError,
  type ClientOptions,
} from '@ledgermq/client';
import type { LocalCluster } from '@ledgermq/cluster';
import { holdsWithin, testIf, until } from '@ledgermq/harness';
import { clientOptions, masterOf, PATIENT_FOLLOWERS, startCluster } from '@ledgermq/harness/cluster';
import { ResponseCode } from '@ledgermq/protocol';
import { readPage } from '../docs/pages.ts';
import { CheckedLoad } from './checked-load.ts';
import { operatorWith } from './operator.ts';
import { hasPrometheus, Prometheus, targetsOf } from './prometheus.ts';
import { environmentOf } from '../../src/cluster/first-user.ts';
import { responseOf } from '../../src/cluster/node-request.ts';
import { pullRequest } from '../../src/history/queue-requests.ts';

const test = testIf(ava.serial, hasPrometheus, 'Prometheus');

const WAIT_MS_MAX = 30_000;
const STUCK = 7;

test('Prometheus gets the right values from a cluster under load, and data for every query', async (t) => {
  const cluster = await startCluster(
    {
      nodes: 3,
      ...{ groups: 1, gateway: true, namesrvMetrics: true, secured: true },
      broker: PATIENT_FOLLOWERS,
    },
    t,
  );
  const prometheus = await Prometheus.start(t, cluster);
  const becomes = async (
    query: string,
    isRight: number[] | ((values: number[]) => boolean),
  ): Promise<void> => {
    const passes =
      typeof isRight === 'function' ? isRight : (values: number[]) => isDeepStrictEqual(values, isRight);
    let values: number[] = [];
    await holdsWithin(WAIT_MS_MAX, async () => passes((values = await prometheus.values(query))));
    t.assert(passes(values), `${query}: [${values.join()}]`);
  };
  const load = await CheckedLoad.start(t, clientOptions(cluster));
  const sentAt = await causeTrouble(t, clientOptions(cluster));
  await holdLeases(t, cluster);

  await becomes('sum(up)', [5]);
  for (const query of [...dashboardQueries(), ...(await selectorsOfRules(t, prometheus))])
    await becomes(query, (values) => values.length > 0);
  for (const target of targetsOf(cluster)) t.deepEqual(await objectionsTo(cluster, target), [], target);

  const lag = '{consumer_group="stuck", topic="held"}';
  await becomes(`rocketmq_consumer_lag_messages${lag}`, [STUCK]);
  const ageMs = Date.now() - sentAt.last;
  await becomes(
    `rocketmq_consumer_lag_latency${lag}`,
    ([ms = 0]) => ms >= ageMs && ms <= Date.now() - sentAt.first,
  );
  await becomes('ledgermq_consumer_retries_total{consumer_group="failing", topic="held"}', [STUCK - 1]);
  await becomes('rocketmq_send_to_dlq_messages_total{consumer_group="failing", topic="held"}', [1]);
  await becomes('ledgermq_dead_letters{consumer_group="failing"}', [1]);
  await becomes('rocketmq_consumer_inflight_messages{topic="held"}', [STUCK - 1]);
  await becomes('ledgermq_consumer_retry_waiting_messages{topic="held"}', [1]);
  await becomes('ledgermq_lost_leases_total{consumer_group="leasing", topic="fleeting"}', [1]);
  await becomes('ledgermq_consumer_missed_messages{consumer_group="leasing", topic="fleeting"}', [1]);
  await becomes('rocketmq_half_messages', [1]);
  await becomes('rocketmq_messages_in_total{message_type="transaction"}', [1]);
  await becomes('rocketmq_consumer_connections{consumer_group="torn"}', [2]);
  await becomes('ledgermq_master_known', [1, 1]);
  await becomes('ledgermq_follower_in_sync', [1, 1]);
  await becomes('sum(ledgermq_raft_role{role="follower"})', [2]);

  await load.finish();
  const { acknowledged } = load.traffic;
  await becomes('sum(rocketmq_messages_in_total{topic="orders"})', [acknowledged.length]);
  await becomes('rocketmq_consumer_lag_messages{topic="orders"}', [0, 0]);
  // A consumer repeats its pulls when the master stalls, and both responses count.
  await becomes(
    'sum(rocketmq_messages_out_total{topic="orders", consumer_group="billing"})',
    ([pulled = 0]) => pulled >= acknowledged.length,
  );
  await pullOnce(cluster);
  await becomes('sum(rocketmq_messages_out_total{topic="orders", consumer_group="recorded_puller"})', [
    acknowledged.length,
  ]);
  await becomes(
    'sum(rocketmq_throughput_in_total{topic="orders"}) - sum(rocketmq_throughput_out_total{topic="orders", consumer_group="recorded_puller"})',
    [0],
  );

  const master = await masterOf(cluster, 'broker-a');
  const [term = NaN] = await prometheus.values('max(ledgermq_raft_term)');
  await cluster.killNode(master);
  await becomes(`sum(ledgermq_master{node_id!="${master}"})`, [1]);
  await becomes(
    `ledgermq_elections_won_total{node_id!="${master}"} and ledgermq_master == 1`,
    ([won = 0]) => won > 0,
  );
  await becomes('min(ledgermq_raft_term)', ([now = 0]) => now > term);
  await becomes(`ledgermq_follower_in_sync{member="${master}"}`, [0]);
  await becomes(`ledgermq_follower_lag_entries{member="${master}"}`, ([entries = 0]) => entries > 0);
  await becomes(
    `rocketmq_consumer_lag_messages{node_id!="${master}"} and rocketmq_consumer_lag_messages${lag}`,
    [STUCK],
  );

  cluster.namesrv(0).signal('SIGSTOP');
  await delay(1_000);
  cluster.namesrv(0).signal('SIGCONT');
  const delays = 'ledgermq_event_loop_delay_seconds_bucket{node_type="namesrv"';
  await becomes(`sum(${delays}, le="+Inf"}) - sum(${delays}, le="0.5"})`, ([long = 0]) => long > 0);
});

/** Reads the topic of the load without repeating a request. */
async function pullOnce(cluster: LocalCluster): Promise<void> {
  const address = cluster.layout.groups[0]?.members[0]?.listenAddress ?? '';
  for (const queueId of [0, 1, 2, 3]) {
    const queue = { brokerName: 'broker-a', topic: 'orders', queueId };
    for (let offset = 0; ;) {
      const { code, extFields } = await responseOf(address, pullRequest(queue, offset), cluster);
      if (code !== ResponseCode.SUCCESS) break;
      offset = Number(extFields['nextBeginOffset']);
    }
  }
}

/** Leaves a stopped group, retries, a dead letter, a subscription conflict and an open transaction. Returns when the first send was made. */
async function causeTrouble(
  t: ExecutionContext,
  options: ClientOptions,
): Promise<{ first: number; last: number }> {
  await using admin = new DefaultMQAdmin(options);
  await admin.ensureTopic('held', { queues: 2 });
  const consumers = {
    stuck: new DefaultMQPushConsumer('stuck', options),
    failing: new DefaultMQPushConsumer('failing', options),
    one: new DefaultMQPushConsumer('torn', { ...options, instanceName: 'one' }),
    other: new DefaultMQPushConsumer('torn', { ...options, instanceName: 'other' }),
  };
  consumers.stuck.subscribe('held', '*', () => undefined);
  consumers.failing.subscribe('held', '*', ({ body }) => {
    if (body.toString() === '0') throw new UnrecoverableError('no such account');
    return { retryAfter: 3_600_000 };
  });
  consumers.one.subscribe('held', 'a', () => undefined);
  consumers.other.subscribe('held', 'b', () => undefined);
  const undecided = () => 'UNKNOW' as const;
  const producer = new TransactionMQProducer(
    'undecided',
    { executeLocalTransaction: undecided, checkLocalTransaction: undecided },
    options,
  );
  for (const client of [...Object.values(consumers), producer]) {
    t.teardown(() => client.shutdown());
    await client.start();
  }
  await consumers.stuck.shutdown();
  const first = Date.now();
  for (let i = 0; i < STUCK; i += 1) await producer.send({ topic: 'held', body: String(i) });
  const last = Date.now();
  await producer.sendMessageInTransaction({ topic: 'held', body: 'half' });
  return { first, last };
}

/** Leaves messages in flight, one that waits for its retry, and one that expires while it waits for its key. */
async function holdLeases(t: ExecutionContext, cluster: LocalCluster): Promise<void> {
  const { run } = operatorWith(t, environmentOf(cluster));
  await run('topics', 'create', 'fleeting', '--retention', '5s');
  const consumer = new SimpleConsumer('leasing', { ...clientOptions(cluster), leaseTime: 600_000 });
  t.teardown(() => consumer.shutdown({ grace: 0 }));
  await consumer.subscribe('held').subscribe('fleeting', { order: 'key' }).start();
  await using producer = new DefaultMQProducer('quotes', clientOptions(cluster));
  await producer.send({ topic: 'fleeting', body: 'first', shardingKey: 'k' });
  const received: Awaited<ReturnType<typeof consumer.receive>> = [];
  while (received.length <= STUCK) received.push(...(await consumer.receive()));
  const withBody = (wanted: string) => received.find(({ body }) => body.toString() === wanted);
  await withBody('0')?.retryIn(3_600_000);

  // The broker notes that the second message waits at one receive, and finds it gone at a later one.
  await producer.send({ topic: 'fleeting', body: 'second', shardingKey: 'k' });
  t.deepEqual(await consumer.receive({ timeout: 1_000 }), []);
  const hasExpired = async (): Promise<boolean> => {
    const [shown] = (await run('topics', 'show', 'fleeting', '--json')).json;
    return (shown?.['queues'] as { minOffset: number }[]).some(({ minOffset }) => minOffset === 2);
  };
  await until(hasExpired, 'both messages expire', 60_000);
  await withBody('first')?.ack();
  t.deepEqual(await consumer.receive({ timeout: 1_000 }), []);
}

function dashboardQueries(): string[] {
  const { panels, templating } = JSON.parse(readPage('examples/grafana/dashboard.json')) as {
    readonly panels: readonly { readonly targets?: readonly { readonly expr: string }[] }[];
    readonly templating: { readonly list: readonly { readonly query: string }[] };
  };
  return [
    ...panels.flatMap(({ targets = [] }) => targets.map(({ expr }) => expr)),
    ...templating.list.flatMap(({ query }) => {
      const [, series, label] = /^label_values\((.+), (\w+)\)$/.exec(query) ?? [];
      return series === undefined ? [] : [`count by (${label}) (${series}) unless on (${label}) vector(1)`];
    }),
  ].map((query) =>
    query
      .replaceAll('$job', 'ledgermq')
      .replaceAll('$cluster', 'DefaultCluster')
      .replaceAll('$__rate_interval', '1m'),
  );
}

/** The rules of a healthy cluster return nothing, but the series that they select must exist. */
async function selectorsOfRules(t: ExecutionContext, prometheus: Prometheus): Promise<string[]> {
  const selectors: string[] = [];
  for (const { name, query } of await prometheus.rules()) {
    await prometheus.values(query);
    const found = query.match(/\b(up\b|(ledgermq|rocketmq)_\w+)(\{[^}]*\})?/g) ?? [];
    t.not(found.length, 0, name);
    selectors.push(...found);
  }
  t.not(selectors.length, 0);
  return selectors;
}

/** What `promtool check metrics` says about a page. */
async function objectionsTo({ clientTls }: LocalCluster, target: string): Promise<string[]> {
  const input = await new Promise<string>((resolve, reject) => {
    get(`https://${target}/metrics`, { ca: clientTls?.ca as string }, (response) =>
      resolve(text(response)),
    ).on('error', reject);
  });
  const { stdout, stderr } = spawnSync('promtool', ['check', 'metrics'], { input, encoding: 'utf8' });
  return (stdout + stderr).split('\n').filter((line) => line !== '');
}

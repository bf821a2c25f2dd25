import { setTimeout as delay } from 'node:timers/promises';
import { Admin, Producer, Worker } from '@ledgermq/client';
import { until } from '@ledgermq/harness';
import { clientOptions, waitForRoutes } from '@ledgermq/harness/cluster';
import test from 'ava';
import { startOperated } from '../operations/operator.ts';
import { declareJobs, LIMITS } from './declared-jobs.ts';
import { irregular, miscounted } from './stored.ts';

test('an application with all features starts, sends and works while its broker group retires', async (t) => {
  const { cluster, run } = await startOperated(t, { nodes: 1, groups: 3 });
  await waitForRoutes(cluster);
  const options = clientOptions(cluster);
  await using admin = new Admin({ ...options, logger: false });
  await declareJobs(admin);
  const homesOf = async (topic: string): Promise<string[]> => [
    ...new Set((await admin.describeTopic(topic))?.queues.map(({ brokerName }) => brokerName)),
  ];
  const [home = ''] = await homesOf('jobs');

  const sent: string[] = [];
  const results: string[] = [];
  const ticks: { plannedAt: number; storedAt: number }[] = [];
  const failures = new Set<string>();
  // A failed attempt would lose its job.
  await using runner = new Worker('runners', { ...options, maxReconsumeTimes: 0 });
  await using reader = new Worker('readers', options);
  runner.subscribe('jobs', async ({ body }, { emit }) => {
    await delay(10);
    emit({ topic: 'results', body, shardingKey: `customer-${body.length}` });
  });
  reader.subscribe('results', ({ body }) => void results.push(body.toString()));
  reader.subscribe('ticks', ({ schedule, storeTimestamp }) => {
    ticks.push({ plannedAt: schedule?.plannedAt ?? 0, storedAt: storeTimestamp });
  });
  await Promise.all([runner.start(), reader.start()]);

  await using producer = new Producer('shop', options);
  const retired = new AbortController();
  const repeat = async (task: () => Promise<unknown>): Promise<void> => {
    for (; !retired.signal.aborted; await delay(20))
      await task().catch((error) => failures.add(String(error)));
  };
  const send = async (): Promise<void> => {
    const body = `job-${sent.length}`;
    await producer.send({ topic: 'jobs', body, deduplicationKey: body, priority: sent.length % 4 });
    sent.push(body);
  };
  const retirement = run('brokers', 'retire', home, '--grace', '1s', '--yes').finally(() => retired.abort());
  await Promise.all([retirement, repeat(send), repeat(() => declareJobs(admin))]);
  await send();
  t.deepEqual([...failures], []);

  const [heir] = await homesOf('jobs');
  t.not(heir, home);
  for (const topic of ['jobs', 'results', 'ticks']) t.deepEqual(await homesOf(topic), [heir], topic);
  t.deepEqual((await admin.groups()).find(({ group }) => group === 'runners')?.limits, LIMITS);
  const retiredAt = Date.now();
  await until(() => ticks.some(({ plannedAt }) => plannedAt > retiredAt), 'the schedule goes on');
  await until(() => results.includes(sent.at(-1) ?? ''), 'the last job is done');
  for (const group of ['runners', 'readers'])
    await until(async () => (await admin.lag(group)).lag === 0, `${group} has acknowledged everything`);
  t.deepEqual(miscounted(results, sent), []);
  t.deepEqual(irregular(ticks.sort((a, b) => a.plannedAt - b.plannedAt)), []);
});

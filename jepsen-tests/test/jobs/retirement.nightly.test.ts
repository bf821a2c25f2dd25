import { setTimeout as delay } from 'node:timers/promises';
import { Admin, Producer, Worker } from '@ledgermq/client';
import { until } from '@ledgermq/harness';
import { clientOptions, waitForRoutes } from '@ledgermq/harness/cluster';
import test from 'ava';
import { idOf, RecordedJobs } from '../../src/history/recorded-jobs.ts';
import { startOperated } from '../operations/operator.ts';
import { declareJobs, LIMITS, TICKS } from './declared-jobs.ts';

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

  const jobs = new RecordedJobs();
  const inputs = new Set<string>();
  let [results, lastPlannedAt] = [0, 0];
  const failures = new Set<string>();
  // A failed attempt would lose its job.
  await using runner = new Worker('runners', { ...options, maxReconsumeTimes: 0 });
  await using reader = new Worker('readers', options);
  // The retired broker group cannot be read in the end, so the handlers record what is stored.
  runner.subscribe('jobs', async (message, { emit }) => {
    const { body, brokerName, commitLogOffset } = message;
    const place = `${brokerName} ${commitLogOffset}`;
    if (!inputs.has(place)) jobs.stored(message);
    inputs.add(place);
    await delay(10);
    emit({ topic: 'results', body, shardingKey: `customer-${body.length}` });
    jobs.mark('handled', { group: 'runners', id: idOf(message), at: jobs.wallNow });
  });
  reader.subscribe('results', (message) => {
    // The runners do not consume by key, so their outputs have no order.
    jobs.stored(message, { shardingKey: undefined });
    results += 1;
  });
  reader.subscribe('ticks', (message) => {
    jobs.stored(message);
    lastPlannedAt = Math.max(lastPlannedAt, message.schedule?.plannedAt ?? 0);
  });
  await Promise.all([runner.start(), reader.start()]);

  await using producer = new Producer('shop', options);
  const retired = new AbortController();
  const repeat = async (task: () => Promise<unknown>): Promise<void> => {
    for (; !retired.signal.aborted; await delay(20))
      await task().catch((error) => failures.add(String(error)));
  };
  const send = async (): Promise<void> => {
    const number = jobs.acknowledged;
    await jobs.send(producer, { topic: 'jobs', deduplicationKey: `job-${number}`, priority: number % 4 });
  };
  const retirement = run('brokers', 'retire', home, '--grace', '1s', '--yes').finally(() => retired.abort());
  await Promise.all([retirement, repeat(send), repeat(() => declareJobs(admin))]);
  await send();
  t.deepEqual([...failures], []);

  const [successor] = await homesOf('jobs');
  t.not(successor, home);
  for (const topic of ['jobs', 'results', 'ticks']) t.deepEqual(await homesOf(topic), [successor], topic);
  t.deepEqual((await admin.groups()).find(({ group }) => group === 'runners')?.limits, LIMITS);
  const retiredAt = Date.now();
  await until(() => lastPlannedAt > retiredAt, 'the schedule goes on');
  await until(() => results >= jobs.acknowledged, 'the last job is done');
  for (const group of ['runners', 'readers'])
    await until(async () => (await admin.lag(group)).lag === 0, `${group} has acknowledged everything`);
  jobs.mark('step-promise', { group: 'runners', topic: 'jobs', outputs: ['results'], slackMs: 0 });
  jobs.mark('key-promise', { topic: 'jobs', windowMs: 3_600_000, slackMs: 0 });
  jobs.expectEverySecond({ ...TICKS, due: { from: 0, to: lastPlannedAt - jobs.startedAt } });
  t.deepEqual(jobs.judge().anomalies, []);
});

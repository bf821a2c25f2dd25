// An application that uses all features, for tests of what an operator does to its cluster.
import { Admin, Producer, SimpleConsumer, Worker, type SendResult } from '@ledgermq/client';
import type { LocalCluster } from '@ledgermq/cluster';
import { until } from '@ledgermq/harness';
import { clientOptions } from '@ledgermq/harness/cluster';
import type { ExecutionContext } from 'ava';
import { readTopics, RecordedJobs } from '../../src/history/recorded-jobs.ts';
import { storedPayloads } from '../../src/interop/stored-payloads.ts';

export const LIMITS = { jobs: { concurrency: 2, rate: { count: 1_000, period: 1_000 } } };
export const TICKS = { topic: 'ticks', name: 'second', catchUpMs: 3_600_000 } as const;
const LOW = ['low-1', 'low-2', 'low-3'];

/** What each instance does at its start. */
export async function declareJobs(admin: Admin): Promise<void> {
  await admin.ensureTopic('jobs', { priorityLevels: 4, deduplicationWindow: 3_600_000 });
  for (const topic of ['results', 'ticks']) await admin.ensureTopic(topic, { colocateWith: 'jobs' });
  await admin.ensureGroup('runners', { limits: LIMITS });
  // No planned time meets an outage, however slow the machine is.
  await admin.ensureSchedule('ticks', 'second', {
    every: 1_000,
    catchUp: TICKS.catchUpMs,
    message: { body: 'tick' },
  });
  const message = { body: 'report', tags: 'daily' };
  await admin.ensureSchedule('ticks', 'night', {
    cron: '30 2 * * *',
    timeZone: 'Europe/Berlin',
    message,
    paused: true,
  });
}

/** Sends three messages of the lowest level and then one of level 2, each with a key. */
export async function sendJobs(cluster: LocalCluster): Promise<SendResult[]> {
  await using producer = new Producer('shop', clientOptions(cluster));
  const messages = [...LOW.map((body) => ({ body })), { body: 'middle', priority: 2 }];
  return await producer.send(messages.map((one) => ({ ...one, topic: 'jobs', deduplicationKey: one.body })));
}

/** Declares nothing. @param sent the results of an earlier `sendJobs`, whose messages are not consumed yet */
export async function expectJobsWork(
  t: ExecutionContext,
  cluster: LocalCluster,
  sent: readonly SendResult[],
): Promise<void> {
  const options = clientOptions(cluster);
  const jobs = new RecordedJobs();
  const placeOf = ({ messageQueue, queueOffset }: SendResult): object => ({ messageQueue, queueOffset });
  const again = await sendJobs(cluster);
  t.deepEqual(again.map(placeOf), sent.map(placeOf));
  t.true(again.every(({ duplicate }) => duplicate));

  await using admin = new Admin(options);
  await using producer = new Producer('shop', options);
  t.like(await producer.send({ topic: 'jobs', body: 'high', priority: 9, deduplicationKey: 'high' }), {
    duplicate: false,
    messageQueue: { queueId: 3 },
  });
  t.deepEqual((await admin.groups()).find(({ group }) => group === 'runners')?.limits, LIMITS);
  {
    await using consumer = new SimpleConsumer('runners', options).subscribe('jobs');
    const held = [...(await consumer.receive({ max: 1 })), ...(await consumer.receive({ max: 10 }))];
    t.deepEqual(
      held.map(({ body }) => body.toString()),
      ['high', 'middle'],
    );
    t.deepEqual(await consumer.receive({ max: 10, timeout: 300 }), [], 'two are leased');
    await Promise.all(held.map((message) => message.ack()));
  }

  await using worker = new Worker('runners', options);
  await worker.subscribe('jobs', ({ body }, { emit }) => emit({ topic: 'results', body })).start();
  await until(async () => (await admin.lag('runners')).lag === 0, 'all jobs are done');
  t.deepEqual((await storedPayloads(cluster, 'results')).toSorted(), LOW);

  const isCurrent = async () => {
    const all = await admin.schedules('ticks');
    return all.some(({ lastAt }) => (lastAt ?? 0) > jobs.startedAt) && all;
  };
  t.like(await until(isCurrent, 'the schedule has reached the present'), [
    {
      name: 'night',
      cron: '30 2 * * *',
      timeZone: 'Europe/Berlin',
      paused: true,
      message: { tags: 'daily' },
    },
    { name: 'second', every: 1_000, paused: false, problem: null },
  ]);
  const to = Math.max(...(await admin.schedules('ticks')).map(({ lastAt }) => lastAt ?? 0)) - jobs.startedAt;
  for (const tick of await readTopics(cluster.namesrvAddr, 'ticks')) jobs.stored(tick);
  jobs.expectEverySecond({ ...TICKS, due: { from: 0, to } });
  t.deepEqual(jobs.judge().anomalies, []);
}

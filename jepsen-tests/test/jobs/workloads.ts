// One workload for each promise. All topics are in the broker group whose masters are killed.
import { setTimeout as delay } from 'node:timers/promises';
import { Admin, Producer, SimpleConsumer, type ClientOptions } from '@ledgermq/client';
import { retryUntil, until } from '@ledgermq/harness';
import { waitForMasters, type TestCluster } from '@ledgermq/harness/cluster';
import type { ExecutionContext } from 'ava';
import { queueName } from '../../src/history/queue-requests.ts';
import {
  idOf,
  readTopics,
  scheduleOf,
  type ReadJob,
  type RecordedJobs,
} from '../../src/history/recorded-jobs.ts';
import { LIMITED, machineTime, STAGES, WORKERS_PER_PROCESS } from './names.ts';
import { WorkerProcesses } from './worker-processes.ts';

export interface Size {
  readonly kills: number;
  readonly producers: number;
  readonly keys: number;
  readonly lowMessages: number;
  readonly limitedWorkers: number;
}

export interface Scene {
  readonly t: ExecutionContext;
  readonly jobs: RecordedJobs;
  readonly size: Size;
  readonly cluster: TestCluster;
  readonly options: ClientOptions & { readonly namesrvAddr: string };
  readonly admin: Admin;
  readonly producer: Producer;
  /** A topic in the broker group. */
  readonly colocateWith: string;
}

export interface Workload {
  /** Runs while a master is killed. */
  round(round: number): Promise<unknown>;
  /** Records what is stored in the end, and the promises for the checker. */
  finish(): Promise<void>;
}

const HOUR_MS = 3_600_000;
const QUICK_RETRIES = { maxReconsumeTimes: 1_000, retryPolicy: { type: 'CUSTOMIZED', next: [100] } } as const;

const numbered = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, at) => `${prefix}-${at}`);

function sendKeys({ jobs, producer }: Scene, topic: string, keys: readonly string[]): Promise<unknown> {
  return Promise.all(
    keys.map((deduplicationKey) => jobs.sendUntilStored(producer, { topic, deduplicationKey })),
  );
}

async function openKeyedTopic({ jobs, admin, colocateWith }: Scene, topic: string): Promise<void> {
  await admin.ensureTopic(topic, { deduplicationWindow: HOUR_MS, colocateWith });
  jobs.mark('key-promise', { topic, windowMs: HOUR_MS, slackMs: 0 });
}

async function recordStored({ jobs, cluster }: Scene, ...topics: readonly string[]): Promise<ReadJob[]> {
  const messages = await readTopics(cluster.namesrvAddr, ...topics);
  for (const message of messages) jobs.stored(message);
  return messages;
}

/** Waits until the schedules of a topic have passed the present, and records their messages. Returns that time. */
async function recordTicks(scene: Scene, topic: string): Promise<number> {
  const now = Date.now();
  const hasReached = async (): Promise<boolean> =>
    (await scene.admin.schedules(topic)).every(({ lastAt }) => (lastAt ?? 0) > now);
  await until(hasReached, 'the schedules have reached the present');
  await recordStored(scene, topic);
  return now - scene.jobs.startedAt;
}

async function drained(admin: Admin, group: string): Promise<void> {
  await until(async () => (await admin.lag(group)).lag === 0, `${group} has acknowledged everything`);
}

export async function priorities(scene: Scene): Promise<Workload> {
  const { t, jobs, size, options, admin, producer, colocateWith } = scene;
  const topic = 'mails';
  await admin.ensureTopic(topic, { priorityLevels: 3, colocateWith });
  for (let sent = 0; sent < size.lowMessages; sent += 1_000)
    await producer.send(Array.from({ length: 1_000 }, () => ({ topic, body: 'low' })));
  const consumer = await new SimpleConsumer('mailers', options).subscribe(topic).start();
  t.teardown(() => consumer.shutdown());
  const overtake = async (): Promise<void> => {
    await jobs.send(producer, { topic, priority: 2 });
    const from = jobs.now;
    for (const message of await consumer.receive({ max: 1 })) {
      const to = jobs.now;
      const times = { chosen: { from, to }, held: { from: to, to } };
      jobs.mark('leased', { group: 'mailers', queue: queueName(message), id: idOf(message), ...times });
      await message.ack();
    }
  };
  return {
    round: overtake,
    async finish() {
      await overtake();
      for (const message of await readTopics(options.namesrvAddr, topic))
        if (idOf(message) !== 'low') jobs.stored(message);
      jobs.mark('priority-promise', { group: 'mailers', topic });
      t.is((await admin.lag('mailers')).lag, size.lowMessages);
    },
  };
}

/** Producers lag up to two rounds, so keys are repeated both at once and at later masters. Each round has new producers. */
export async function deduplication(scene: Scene): Promise<Workload> {
  const { size, options } = scene;
  const [topic, lagMax, inFlight] = ['payments', 2, 50];
  await openKeyedTopic(scene, topic);
  const keysOf = (round: number): string[] =>
    round >= 0 && round < size.kills ? numbered(`key-${round}`, size.keys / size.kills) : [];
  const produce = async (keys: readonly string[]): Promise<void> => {
    await using producer = new Producer('payers', options);
    for (let from = 0; from < keys.length; from += inFlight)
      await sendKeys({ ...scene, producer }, topic, keys.slice(from, from + inFlight));
  };
  const round = (number: number): Promise<unknown> =>
    Promise.all(
      Array.from({ length: size.producers }, (_, at) => produce(keysOf(number - (at % (lagMax + 1))))),
    );
  return {
    round,
    async finish() {
      for (let lag = 0; lag < lagMax; lag += 1) await round(size.kills + lag);
      await recordStored(scene, topic);
    },
  };
}

export async function pipeline(scene: Scene): Promise<Workload> {
  const { t, jobs, options, admin, colocateWith } = scene;
  const [first, ...later] = STAGES;
  await openKeyedTopic(scene, first);
  for (const stage of later) {
    await admin.ensureTopic(stage, { colocateWith });
    await admin.ensureGroup(stage, QUICK_RETRIES);
  }
  const processes = new WorkerProcesses(t, 'pipeline', options.namesrvAddr, 2);
  await processes.ready();
  return {
    round: (round) => processes.killBusy(() => sendKeys(scene, first, numbered(`order-${round}`, 200))),
    async finish() {
      for (const [at, group] of later.entries()) {
        await drained(admin, group);
        jobs.mark('step-promise', { group, topic: STAGES[at] as string, outputs: [group], slackMs: 0 });
      }
      await recordStored(scene, ...STAGES);
      processes.recordHandled(jobs);
    },
  };
}

export async function limits(scene: Scene): Promise<Workload> {
  const { t, jobs, size, options, admin, colocateWith } = scene;
  const { group, jobs: topic, reports } = LIMITED;
  const concurrency = 5;
  await openKeyedTopic(scene, topic);
  await admin.ensureTopic(reports, { colocateWith });
  await admin.ensureGroup(group, { ...QUICK_RETRIES, limits: { [topic]: { concurrency } } });
  const processes = new WorkerProcesses(
    t,
    'limited',
    options.namesrvAddr,
    size.limitedWorkers / WORKERS_PER_PROCESS,
  );
  await processes.ready();
  return {
    round(round) {
      const pages = numbered(`page-${round}`, 20);
      const feed = (): Promise<unknown> => sendKeys(scene, topic, pages);
      return round % 2 === 0 ? processes.killBusy(feed) : feed();
    },
    async finish() {
      await drained(admin, group);
      await recordStored(scene, topic);
      const origin = machineTime() - jobs.now;
      for (const { body, brokerName } of await recordStored(scene, reports)) {
        const [id = '', queueId, from, to] = body.toString().split(' ');
        const queue = queueName({ brokerName, topic, queueId: Number(queueId) });
        const held = { from: Number(from) - origin, to: Number(to) - origin };
        jobs.mark('leased', { group, queue, id, chosen: { from: 0, to: held.from }, held });
      }
      processes.recordHandled(jobs);
      jobs.mark('limit-promise', { group, topic, concurrency });
      jobs.mark('step-promise', { group, topic, outputs: [reports], slackMs: 0 });
    },
  };
}

/** In each round two instances declare the schedules, as in a deploy. One message changes each time. */
export async function schedules(scene: Scene): Promise<Workload> {
  const { jobs, options, admin, colocateWith } = scene;
  const topic = 'ticks';
  await admin.ensureTopic(topic, { colocateWith });
  const declare = async (release: number): Promise<void> => {
    await using instance = new Admin(options);
    await instance.ensureSchedule(topic, 'interval', { every: 1_000, message: { body: 'tick' } });
    const message = { body: `release ${release}` };
    await instance.ensureSchedule(topic, 'pattern', {
      cron: '* * * * * *',
      timeZone: 'Asia/Kathmandu',
      message,
    });
  };
  await declare(-1);
  const declaredAt = jobs.wallNow;
  return {
    round: (round) => Promise.all([declare(round), declare(round)]),
    async finish() {
      const due = { from: declaredAt, to: await recordTicks(scene, topic) };
      for (const name of ['interval', 'pattern'])
        jobs.expectEverySecond({ topic, name, due, catchUpMs: 60_000 });
    },
  };
}

/** All nodes are down for several planned times more than `catchUp` covers. */
export async function outage(scene: Scene): Promise<void> {
  const { jobs, cluster, admin, colocateWith } = scene;
  const [topic, catchUp] = ['reports', 1_000];
  const { nodes } = cluster.layout;
  await admin.ensureTopic(topic, { colocateWith });
  for (const afterOutage of ['one', 'none'] as const)
    await admin.ensureSchedule(topic, afterOutage, {
      every: 1_000,
      catchUp,
      afterOutage,
      message: { body: 'x' },
    });
  await Promise.all(nodes.map(({ id }) => cluster.killNode(id)));
  await delay(catchUp + 3_000);
  const restartedAt = jobs.wallNow;
  await Promise.all(nodes.map(({ id }) => cluster.startNode(id)));
  await waitForMasters(cluster);
  const bothGoOn = async (): Promise<boolean> => {
    const ticks = (await readTopics(cluster.namesrvAddr, topic)).flatMap((one) => scheduleOf(one) ?? []);
    const later = ticks.filter(({ plannedAt }) => plannedAt > jobs.startedAt + restartedAt);
    return new Set(later.map(({ name }) => name)).size === 2;
  };
  await retryUntil(bothGoOn, 'both schedules go on');
  await recordTicks(scene, topic);
  // A slow machine may exceed so short a catch-up time at any moment, so no single planned time is due.
  const terms = { topic, catchUpMs: catchUp, restartedAt, lateMs: HOUR_MS, due: { from: 0, to: 0 } };
  for (const name of ['one', 'none'] as const) jobs.expectEverySecond({ ...terms, name, afterOutage: name });
}

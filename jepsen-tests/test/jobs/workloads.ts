// One workload for each promise. All topics are in the broker group whose masters are killed.
import { setTimeout as delay } from 'node:timers/promises';
import {
  Admin,
  MQError,
  Producer,
  SimpleConsumer,
  type ClientOptions,
  type MessageInit,
  type SendResult,
} from '@ledgermq/client';
import { until } from '@ledgermq/harness';
import { waitForMasters, type TestCluster } from '@ledgermq/harness/cluster';
import type { ExecutionContext } from 'ava';
import { storedPayloads } from '../../src/interop/stored-payloads.ts';
import { LIMITED, STAGES, WORKERS_PER_PROCESS } from './names.ts';
import { irregular, miscounted, numbered, ticksOf } from './stored.ts';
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
  check(): Promise<void>;
}

const HOUR_MS = 3_600_000;
const QUICK_RETRIES = { maxReconsumeTimes: 1_000, retryPolicy: { type: 'CUSTOMIZED', next: [100] } } as const;

/** What an application may do with a key: it sends again unless the send was rejected. */
async function sendUntilStored(producer: Producer, message: MessageInit): Promise<SendResult> {
  const sent = (): Promise<SendResult | null> =>
    producer.send(message).catch((error: unknown) => {
      if (error instanceof MQError && error.outcome !== 'rejected') return null;
      throw error;
    });
  return until(sent, `${message.deduplicationKey} is stored`);
}

function sendKeys(producer: Producer, topic: string, keys: readonly string[]): Promise<SendResult[]> {
  return Promise.all(
    keys.map((key) => sendUntilStored(producer, { topic, body: key, deduplicationKey: key })),
  );
}

async function drained(admin: Admin, group: string): Promise<void> {
  await until(async () => (await admin.lag(group)).lag === 0, `${group} has acknowledged everything`);
}

export async function priorities({
  t,
  size,
  options,
  admin,
  producer,
  colocateWith,
}: Scene): Promise<Workload> {
  const topic = 'mails';
  await admin.ensureTopic(topic, { priorityLevels: 3, colocateWith });
  for (let sent = 0; sent < size.lowMessages; sent += 1_000)
    await producer.send(Array.from({ length: 1_000 }, () => ({ topic, body: 'low' })));
  const consumer = await new SimpleConsumer('mailers', options).subscribe(topic).start();
  t.teardown(() => consumer.shutdown());
  const overtakes = async (body: string): Promise<void> => {
    await producer.send({ topic, body, priority: 2 });
    const [next] = await consumer.receive({ max: 1 });
    t.is(next?.body.toString(), body);
    await next?.ack();
  };
  return {
    round: (round) => overtakes(`high-${round}`),
    async check() {
      await overtakes('last');
      t.is((await admin.lag('mailers')).lag, size.lowMessages);
    },
  };
}

/** Producers lag up to two rounds, so keys are repeated both at once and at later masters. Each round has new producers. */
export async function deduplication({
  t,
  size,
  cluster,
  options,
  admin,
  colocateWith,
}: Scene): Promise<Workload> {
  const [topic, lagMax, inFlight] = ['payments', 2, 50];
  await admin.ensureTopic(topic, { deduplicationWindow: HOUR_MS, colocateWith });
  const keysOf = (round: number): string[] =>
    round >= 0 && round < size.kills ? numbered(`key-${round}`, size.keys / size.kills) : [];
  const places = new Set<string>();
  const firsts: string[] = [];
  let sends = 0;
  const produce = async (keys: readonly string[]): Promise<void> => {
    await using producer = new Producer('payers', options);
    for (let from = 0; from < keys.length; from += inFlight) {
      const results = await sendKeys(producer, topic, keys.slice(from, from + inFlight));
      for (const [at, { offsetMsgId, messageQueue, queueOffset, duplicate }] of results.entries()) {
        const key = keys[from + at] as string;
        // An id begins with the address of the master.
        places.add(`${key} ${messageQueue.queueId} ${queueOffset} ${offsetMsgId.slice(-16)}`);
        if (duplicate !== true) firsts.push(key);
        sends += 1;
      }
    }
  };
  const round = (number: number): Promise<unknown> =>
    Promise.all(
      Array.from({ length: size.producers }, (_, at) => produce(keysOf(number - (at % (lagMax + 1))))),
    );
  return {
    round,
    async check() {
      for (let lag = 0; lag < lagMax; lag += 1) await round(size.kills + lag);
      const keys = Array.from({ length: size.kills }, (_, at) => keysOf(at)).flat();
      t.is(sends, size.producers * size.keys);
      t.deepEqual(miscounted(await storedPayloads(cluster, topic), keys), []);
      t.is(places.size, size.keys, 'all sends of a key name one place');
      t.is(new Set(firsts).size, firsts.length, 'at most one send of a key is no duplicate');
      t.log(`${sends} sends of ${keys.length} keys`);
    },
  };
}

export async function pipeline({
  t,
  cluster,
  options,
  admin,
  producer,
  colocateWith,
}: Scene): Promise<Workload> {
  const [first, ...later] = STAGES;
  await admin.ensureTopic(first, { deduplicationWindow: HOUR_MS, colocateWith });
  for (const stage of later) {
    await admin.ensureTopic(stage, { colocateWith });
    await admin.ensureGroup(stage, QUICK_RETRIES);
  }
  const processes = new WorkerProcesses(t, 'pipeline', options.namesrvAddr, 2);
  await processes.ready();
  const inputs: string[] = [];
  return {
    round(round) {
      const orders = numbered(`order-${round}`, 200);
      inputs.push(...orders);
      return processes.killBusy(() => sendKeys(producer, first, orders));
    },
    async check() {
      for (const stage of later) {
        await drained(admin, stage);
        t.deepEqual(miscounted(await storedPayloads(cluster, stage), inputs), [], stage);
      }
      t.log(`${inputs.length} inputs passed ${later.length} stages`);
    },
  };
}

export async function limits({
  t,
  size,
  cluster,
  options,
  admin,
  producer,
  colocateWith,
}: Scene): Promise<Workload> {
  const { group, jobs, reports } = LIMITED;
  const concurrency = 5;
  await admin.ensureTopic(jobs, { deduplicationWindow: HOUR_MS, colocateWith });
  await admin.ensureTopic(reports, { colocateWith });
  await admin.ensureGroup(group, { ...QUICK_RETRIES, limits: { [jobs]: { concurrency } } });
  const processes = new WorkerProcesses(
    t,
    'limited',
    options.namesrvAddr,
    size.limitedWorkers / WORKERS_PER_PROCESS,
  );
  await processes.ready();
  const sent: string[] = [];
  return {
    round(round) {
      const pages = numbered(`page-${round}`, 20);
      sent.push(...pages);
      const feed = (): Promise<unknown> => sendKeys(producer, jobs, pages);
      return round % 2 === 0 ? processes.killBusy(feed) : feed();
    },
    async check() {
      await drained(admin, group);
      const leases = (await storedPayloads(cluster, reports)).map(
        (text) => JSON.parse(text) as { job: string; from: number; to: number },
      );
      const heldAt = (time: number): number =>
        leases.filter(({ from, to }) => from <= time && time < to).length;
      t.is(Math.max(...leases.map(({ from }) => heldAt(from))), concurrency);
      t.deepEqual(
        miscounted(
          leases.map(({ job }) => job),
          sent,
        ),
        [],
      );
    },
  };
}

/** In each round two instances declare the schedules, as in a deploy. One message changes each time. */
export async function schedules({ t, cluster, options, admin, colocateWith }: Scene): Promise<Workload> {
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
  const declaredAt = Date.now();
  return {
    round: (round) => Promise.all([declare(round), declare(round)]),
    async check() {
      const checkedAt = Date.now();
      const hasReached = async (): Promise<boolean> =>
        (await admin.schedules(topic)).every(({ lastAt }) => (lastAt ?? 0) > checkedAt);
      await until(hasReached, 'the schedules have reached the present');
      for (const name of ['interval', 'pattern']) {
        // The queues are read one after the other, so a later time could be seen without its predecessor.
        const ticks = (await ticksOf(cluster, topic, name)).filter(({ plannedAt }) => plannedAt <= checkedAt);
        t.deepEqual(irregular(ticks), [], name);
        t.true((ticks[0]?.plannedAt ?? Infinity) <= declaredAt + 1_000, 'the first time is sent');
        t.deepEqual(
          ticks.filter(({ plannedAt, storedAt }) => storedAt < plannedAt),
          [],
          'none is early',
        );
        t.log(`${ticks.length} planned times of the ${name}`);
      }
    },
  };
}

/** All nodes are down for several planned times more than `catchUp` covers. */
export async function outage({ t, cluster, admin, colocateWith }: Scene): Promise<void> {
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
  const endedAt = Date.now();
  await Promise.all(nodes.map(({ id }) => cluster.startNode(id)));
  await waitForMasters(cluster);
  for (const [name, expected] of Object.entries({ one: 1, none: 0 })) {
    const goesOn = async () => {
      const ticks = await ticksOf(cluster, topic, name);
      return ticks.some(({ plannedAt }) => plannedAt > endedAt) && ticks;
    };
    const ticks = await until(goesOn, `the schedule ${name} goes on`);
    const late = ticks.filter(
      ({ plannedAt, storedAt }) => storedAt >= endedAt && plannedAt < endedAt - catchUp,
    );
    t.is(late.length, expected, name);
  }
}

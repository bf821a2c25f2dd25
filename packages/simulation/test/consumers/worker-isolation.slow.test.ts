import test from 'ava';
import type { Worker } from '@ledgermq/client';
import { createProducer, createWorker } from '@ledgermq/client/ports';
import type { ProgramHost } from '../../src/machines/program-host.ts';
import { Applications, TOPIC } from './applications.ts';
import { GROUP, lagOf, never, Team, withSimpleConsumer, type Handler } from './lease-programs.ts';

const numberOf = (body: Buffer | string): number => Number(body.toString().split('-')[1]);

test.serial('messages that end their worker take no other with them, even without retries', (t) =>
  Applications.run(2, async (apps) => {
    const team = new Team(apps);
    const isPoison = (body: Buffer | string): boolean => numberOf(body) % 13 === 0;
    const handled = new Set<string>();
    let hasCrashed = false;
    const handler: Handler = async ({ body }, { sleep }) => {
      await sleep(isPoison(body) ? 20 : 100);
      hasCrashed ||= isPoison(body);
      return hasCrashed ? never() : void handled.add(body.toString());
    };
    await apps.send(40);
    for (
      let host = await team.add(handler, { maxReconsumeTimes: 0 }), end = apps.now + 20_000;
      apps.now < end;
    ) {
      await apps.pass(10);
      if (!hasCrashed) continue;
      host.kill('kill');
      hasCrashed = false;
      host = await team.add(handler, { maxReconsumeTimes: 0 });
    }
    t.deepEqual([...handled].sort(), apps.sent.filter((body) => !isPoison(body)).sort());
    t.is(await lagOf(apps), 0);
  }),
);

test.serial('a message that ends the process buries no long job of another worker in it', (t) =>
  Applications.run(1, async (apps) => {
    let crashes = 0;
    let reports = 0;
    const start = (): Promise<ProgramHost> =>
      apps.start(({ options, ports, sleep }) => {
        const workerOf = (group: string): Worker =>
          createWorker(group, { ...options, maxReconsumeTimes: 2 }, ports);
        const workers = [
          workerOf(GROUP).subscribe(TOPIC, async () => {
            await sleep(2_000);
            crashes += 1;
            await never();
          }),
          workerOf('reports').subscribe(TOPIC, () => sleep(40_000).then(() => void (reports += 1))),
        ];
        return {
          start: () => Promise.all(workers.map((worker) => worker.start())),
          stop: () => Promise.all(workers.map((worker) => worker.shutdown())),
        };
      });
    await apps.send(1);
    for (let host = await start(), restarts = 0, end = apps.now + 80_000; apps.now < end;) {
      await apps.pass(100);
      if (restarts === crashes) continue;
      host.kill('kill');
      restarts = crashes;
      host = await start();
    }
    t.deepEqual({ reports, crashes, lag: await lagOf(apps) }, { reports: 1, crashes: 5, lag: 0 });
  }),
);

test.serial('a long suspect holds back no job, however often that has come back', (t) =>
  Applications.run(1, async (apps) => {
    const team = new Team(apps);
    await apps.send(1);
    const handler: Handler = ({ body, reconsumeTimes }) => {
      if (body.toString() === apps.sent[0]) return never();
      return reconsumeTimes < 2 ? { retryAfter: 10 } : null;
    };
    for (let calls = 1; calls <= 5; calls += 1) {
      const host = await team.add(handler, { maxReconsumeTimes: 2 });
      await team.until(calls);
      if (calls < 5) host.kill('kill');
    }
    await apps.send(10);
    await apps.pass(4_000);
    t.deepEqual([team.calls.length, await lagOf(apps)], [5 + 3 * 10, 1]);
  }),
);

test.serial('a batch that its application leaves at the first message costs the others no attempt', (t) =>
  Applications.run(1, async (apps) => {
    await apps.send(5);
    await withSimpleConsumer(apps, { maxReconsumeTimes: 0 }, async (consumer) => {
      await consumer.receive();
      await consumer.shutdown({ grace: 0 });
    });
    const team = new Team(apps);
    await team.add(() => undefined, { maxReconsumeTimes: 0 });
    await apps.pass(200);
    t.deepEqual(team.bodies(), apps.sent.sort());
  }),
);

test.serial('a response that arrives after the end of its lease starts no handler', (t) =>
  Applications.run(1, async (apps) => {
    const team = new Team(apps);
    const frozen = await team.add(never, { leaseTime: 1_000 });
    await apps.pass(100);
    frozen.pause();
    await apps.send(1);
    await team.add(never);
    await team.until(1);
    frozen.resume();
    await apps.pass(1_000);
    t.deepEqual(
      team.calls.map(({ worker }) => worker),
      [1],
    );
  }),
);

test.serial('the backlog of one key comes in runs, and a failure within one keeps the order', (t) =>
  Applications.run(1, async (apps) => {
    const team = new Team(apps);
    const producer = apps.produce(400, 1);
    await apps.until('all are sent', () => producer.state === 'up');
    const handler: Handler = ({ body, reconsumeTimes }) =>
      numberOf(body) === 150 && reconsumeTimes === 0 ? { retryAfter: 10 } : null;
    await team.add(handler, { order: 'key' });
    await team.until(401);
    t.deepEqual(
      team.calls.map(({ body }) => body),
      apps.sent.toSpliced(150, 0, apps.sent[150] ?? ''),
    );
    t.is(team.calls.filter(({ attempt }) => attempt > 1).length, 1);
    t.true((team.calls.at(-1)?.at ?? 0) - (team.calls[0]?.at ?? 0) < 400);
  }),
);

test.serial('idle workers start jobs that appear together in several topics at once', (t) =>
  Applications.run(2, async (apps) => {
    const topics = [TOPIC, 'b', 'c', 'd', 'e'];
    const startedAt: number[] = [];
    await apps.administer((admin) =>
      Promise.all(topics.map((topic) => admin.ensureTopic(topic, { queues: 2 }))),
    );
    for (let i = 0; i < 12; i += 1) {
      await apps.start(({ options, ports }) => {
        const worker = createWorker(GROUP, { ...options, concurrency: 1 }, ports);
        for (const topic of topics)
          worker.subscribe(topic, () => new Promise(() => void startedAt.push(apps.now)));
        return { start: () => worker.start(), stop: () => worker.shutdown() };
      });
      await apps.pass(100);
    }
    await apps.start(({ options, ports }) => {
      const producer = createProducer('shop', options, ports);
      const send = (topic: string): Promise<unknown> => producer.send({ topic, body: 'job' });
      return { start: () => Promise.all([...topics, ...topics].map(send)), stop: () => producer.shutdown() };
    });
    await apps.until('all have started', () => startedAt.length === 10);
    t.true(Math.max(...startedAt) - Math.min(...startedAt) < 50, startedAt.join());
  }),
);

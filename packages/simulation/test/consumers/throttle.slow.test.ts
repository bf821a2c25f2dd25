import { createAdmin, createProducer } from '@ledgermq/client/ports';
import test from 'ava';
import { Applications, TOPIC } from './applications.ts';
import { GROUP, lagOf, Team, withSimpleConsumer } from './lease-programs.ts';

const NO_RETRY = { maxReconsumeTimes: 0, order: 'key' } as const;

function charges(count: number, keys: number, topic: string = TOPIC): Parameters<Applications['sendAll']>[0] {
  return Array.from({ length: count }, (_, at) => ({ topic, body: `${at}`, shardingKey: `key${at % keys}` }));
}

test.serial('after 30 s of 429, all 50 charges succeed in order, without a dead letter', (t) =>
  Applications.run(2, async (apps) => {
    const team = new Team(apps);
    const charged: number[] = [];
    let refusedUntil = Infinity;
    for (let i = 0; i < 2; i += 1) {
      await team.add(async ({ body }, { sleep }) => {
        await sleep(20);
        if (apps.now < refusedUntil) return { throttleFor: 1_000 };
        return void charged.push(Number(body));
      }, NO_RETRY);
    }
    await apps.sendAll(charges(50, 5));
    refusedUntil = apps.now + 30_000;
    await apps.pass(31_500);
    for (let key = 0; key < 5; key += 1) {
      const expected = Array.from({ length: 10 }, (_, at) => key + 5 * at);
      t.deepEqual(
        charged.filter((one) => one % 5 === key),
        expected,
      );
    }
    t.true(team.calls.length <= 50 + 5 * 32, `${team.calls.length} calls`);
    t.true(team.calls.every(({ attempt }) => attempt === 1));
    t.is(await lagOf(apps), 0);
  }),
);

test.serial('a throttle pauses all workers and broker groups in its topic, until the latest end', (t) =>
  Applications.run(2, async (apps) => {
    await apps.administer((admin) => admin.ensureTopic('mail', { queues: 1 }));
    const team = new Team(apps);
    let throttledAt = Infinity;
    const pauses = [20_000, 100];
    for (let i = 0; i < 2; i += 1) {
      await team.add(
        async ({ topic }, { sleep }) => {
          const throttleFor = topic === TOPIC && team.calls.length > 60 ? pauses.shift() : undefined;
          await sleep(throttleFor === 100 ? 500 : 5);
          if (throttleFor === 20_000) throttledAt = apps.now;
          return throttleFor === undefined ? null : { throttleFor };
        },
        { ...NO_RETRY, concurrency: 4, topics: [TOPIC, 'mail'] },
      );
    }
    await apps.sendAll(charges(200, 20));
    await apps.until('a handler throttles', () => throttledAt < Infinity);
    await apps.pass(17_000);
    const told = team.calls.find(({ endedAt }) => endedAt === throttledAt)?.worker;
    const late = team.calls.filter(({ at, worker }) => at > throttledAt + (worker === told ? 0 : 50));
    t.deepEqual(late, []);
    t.deepEqual(
      team.workers.map((worker) => worker.health().cause),
      ['throttled', 'throttled'],
    );

    const before = team.calls.length;
    await apps.sendAll(charges(3, 3, 'mail'));
    await apps.pass(500);
    t.is(team.calls.length, before + 3);
    await apps.pass(throttledAt + 22_000 - apps.now);
    t.true((team.calls[before + 3]?.at ?? 0) >= throttledAt + 20_000);
    t.is(team.calls.length, 205);
    t.deepEqual(
      team.workers.map((worker) => worker.health().state),
      ['running', 'running'],
    );
  }),
);

test.serial('a message that is always throttled does not stop the others for ever', (t) =>
  Applications.run(1, async (apps) => {
    const team = new Team(apps);
    await apps.sendAll(charges(40, 4));
    await team.add(
      async ({ body }, { sleep }) => (String(body) === '0' ? { throttleFor: 20_000 } : await sleep(300)),
      { ...NO_RETRY, concurrency: 1 },
    );
    await apps.pass(95_000);
    t.is(await lagOf(apps), 10);
    t.is(team.calls.at(-1)?.body, '0');
  }),
);

test.serial('a SimpleConsumer throttles its group, for a second if it has no usable time', (t) =>
  Applications.run(1, async (apps) => {
    await apps.sendAll(charges(2, 2));
    await withSimpleConsumer(apps, { maxReconsumeTimes: 0 }, async (consumer) => {
      const [first] = await consumer.receive({ max: 1 });
      const began = apps.now;
      await first?.throttleFor(Number.NaN);
      const again = await consumer.receive({ max: 2 });
      t.true(apps.now - began >= 1_000 && apps.now - began < 1_100, `${apps.now - began}`);
      t.deepEqual(
        again.map(({ reconsumeTimes }) => reconsumeTimes),
        [0, 0],
      );
      await Promise.all(again.map((message) => message.ack()));
    });
  }),
);

test.serial('explain names the pause, for the throttled message and for those behind it', (t) =>
  Applications.run(1, async (apps) => {
    const team = new Team(apps);
    await team.add(() => ({ throttleFor: 60_000 }), { ...NO_RETRY, concurrency: 1 });
    await apps.start(({ options, ports, sleep }) => {
      const [producer, admin] = [createProducer('shop', options, ports), createAdmin(options, ports)];
      const start = async (): Promise<void> => {
        for (const message of charges(2, 2)) {
          const { msgId } = await producer.send(message);
          await sleep(500);
          t.regex((await admin.explain(msgId, GROUP, { topic: TOPIC })).answer, /has throttled the group/);
        }
      };
      return { start, stop: () => Promise.all([producer.shutdown(), admin.shutdown()]) };
    });
    t.is(team.calls.length, 1);
  }),
);

test.serial('each dead letter has its event, although the master dies before its answer arrives', (t) =>
  Applications.run(
    1,
    async (apps) => {
      const team = new Team(apps);
      await apps.sendAll(charges(10, 10));
      const host = await team.add((_, { sleep }) => sleep(500).then(() => ({ retryAfter: 0 })), NO_RETRY);
      let events = 0;
      team.workers[0]?.on('dead-letter', () => (events += 1));
      await team.until(10);
      const master = apps.master();
      apps.holdPackets(master, host);
      await apps.pass(700);
      t.is(events, 0);
      master.kill('kill');
      await apps.pass(8_000);
      t.deepEqual([team.calls.length, events], [10, 10]);
    },
    3,
    { groups: 1 },
  ),
);

import test from 'ava';
import { MessageSelector, UnrecoverableError, type MQError } from '@ledgermq/client';
import { createSimpleConsumer } from '@ledgermq/client/ports';
import { Applications, TOPIC } from './applications.ts';
import { consumers } from './consumer-programs.ts';
import { GROUP, lagOf, never, Team, withSimpleConsumer, type Call, type Handler } from './lease-programs.ts';

const done: Handler = () => undefined;
const takes =
  (ms: number): Handler =>
  (_, { sleep }) =>
    sleep(ms);
const LATENCY_MS = 5;
const gapsOf = (calls: readonly Call[]): number[] =>
  calls.slice(1).map(({ at }, i) => at - (calls[i]?.at ?? 0));
const seconds = (ms: number): number => Math.floor(ms / 1000);

function scenario(
  queues: number,
  run: (apps: Applications, team: Team) => Promise<void>,
  nodes = 1,
): Promise<void> {
  return Applications.run(queues, (apps) => run(apps, new Team(apps)), nodes);
}

test.serial('a new group gets the stored messages once, and acknowledges them', (t) =>
  scenario(4, async (apps, team) => {
    await apps.send(50);
    await team.add(done);
    await apps.send(50);
    await apps.pass(500);
    t.deepEqual(team.bodies(), apps.sent.sort());
    t.is(await lagOf(apps), 0);
  }),
);

test.serial(
  'a group that starts at the end skips stored messages, but none of a broker group that is added',
  (t) =>
    scenario(1, async (apps, team) => {
      const options = { consumeFromWhere: 'CONSUME_FROM_LAST_OFFSET' } as const;
      await apps.send(10);
      await apps.stop(await team.add(done, options));
      await apps.growTopic(4);
      await apps.send(20);
      await team.add(done, options);
      await apps.pass(500);
      t.deepEqual(team.bodies(), apps.sent.slice(10).sort());
    }),
);

for (const queues of [1, 2]) {
  test.serial(
    `eight workers with one slot each share ${queues} queues, and none keeps a second message`,
    (t) =>
      scenario(queues, async (apps, team) => {
        for (let i = 0; i < 8; i += 1) await team.add(takes(5_000), { concurrency: 1 });
        await apps.send(16);
        await apps.pass(1_000);
        t.is(new Set(team.calls.map(({ worker }) => worker)).size, 8);
        await apps.pass(5_000);
        t.deepEqual(team.bodies(), apps.sent.sort());
        t.true(team.calls.every(({ attempt }) => attempt === 1));
      }),
  );
}

test.serial('a busy worker leaves a new message to an idle one at once', (t) =>
  scenario(2, async (apps, team) => {
    await team.add(never, { concurrency: 1 });
    await apps.send(1);
    await apps.pass(300);
    await team.add(done);
    await apps.send(21);
    await apps.pass(30);
    t.is(team.calls.length, 22);
  }),
);

test.serial('broker groups with a backlog take turns within the concurrency', (t) =>
  scenario(2, async (apps, team) => {
    await apps.send(40);
    const brokers: string[] = [];
    const handler: Handler = ({ brokerName }, { sleep }) => {
      brokers.push(brokerName);
      return sleep(100);
    };
    await team.add(handler, { concurrency: 1 });
    await team.until(20);
    t.is(brokers.filter((name) => name === brokers[0]).length, 10);
    t.true(gapsOf(team.calls).every((ms) => ms >= 100 && ms < 130));
  }),
);

test.serial('fast handlers do not wait for the broker after each message', (t) =>
  scenario(1, async (apps, team) => {
    await apps.send(300);
    await team.add(done, { concurrency: 1 });
    await team.until(300);
    t.true((team.calls.at(-1)?.at ?? 0) - (team.calls[0]?.at ?? 0) < 200);
  }),
);

test.serial('a failed message returns as the handler or the policy says, and ends as a dead letter', (t) =>
  scenario(1, async (apps, team) => {
    const retryPolicy = { type: 'CUSTOMIZED', next: [1_000, 2_000] } as const;
    await apps.administer((admin) => admin.ensureGroup(GROUP, { retryPolicy }));
    const error = new Error('no database');
    await team.add(
      ({ reconsumeTimes }) => (reconsumeTimes === 2 ? { retryAfter: 5_000 } : Promise.reject(error)),
      { maxReconsumeTimes: 3 },
    );
    const letters: unknown[] = [];
    team.workers[0]?.on('dead-letter', (message, cause) => letters.push([message.body.toString(), cause]));
    await apps.send(1);
    await apps.pass(15_000);
    t.deepEqual(
      team.calls.map(({ attempt }) => attempt),
      [1, 2, 3, 4],
    );
    t.deepEqual(gapsOf(team.calls).map(seconds), [1, 2, 5]);
    t.deepEqual(letters, [[apps.sent[0], error]]);
    t.is(await lagOf(apps), 0);
  }),
);

test.serial('an UnrecoverableError makes a dead letter at once', (t) =>
  scenario(1, async (apps, team) => {
    await team.add(() => Promise.reject(new UnrecoverableError('no such customer')));
    let letters = 0;
    team.workers[0]?.on('dead-letter', () => (letters += 1));
    await apps.send(2);
    await apps.pass(1_000);
    t.deepEqual([team.calls.length, letters, await lagOf(apps)], [2, 2, 0]);
  }),
);

test.serial('a lease is extended while its handler runs, but not beyond handlerTimeout', (t) =>
  scenario(1, async (apps, team) => {
    await apps.administer((admin) =>
      admin.ensureGroup(GROUP, { retryPolicy: { type: 'CUSTOMIZED', next: [1] } }),
    );
    const signals: AbortSignal[] = [];
    const handler: Handler = (_, { signal }) => (signals.push(signal) === 1 ? never() : null);
    await team.add(handler, { leaseTime: 1_000, handlerTimeout: 6_000 });
    await apps.send(1);
    await team.until(2);
    t.deepEqual(gapsOf(team.calls).map(seconds), [6]);
    t.is((signals[0]?.reason as Error).name, 'TimeoutError');
  }),
);

test.serial('the messages of a killed worker go to another one within a second', (t) =>
  scenario(1, async (apps, team) => {
    const first = await team.add(never);
    await apps.send(3);
    await team.add(done);
    first.kill('kill');
    await apps.pass(1_000);
    t.deepEqual(
      team.calls.map(({ worker }) => worker),
      [0, 0, 0, 1, 1, 1],
    );
  }),
);

test.serial('a frozen worker loses its lease after leaseTime, and its handler is told', (t) =>
  scenario(1, async (apps, team) => {
    const signals: AbortSignal[] = [];
    const first = await team.add((_, { signal }) => new Promise(() => void signals.push(signal)), {
      leaseTime: 3_000,
      concurrency: 1,
    });
    await apps.send(1);
    await team.until(1);
    first.pause();
    await team.add(done);
    await team.until(2);
    // Each call begins a few milliseconds after its lease, and not always the same number of them.
    t.deepEqual(
      gapsOf(team.calls).map((ms) => seconds(ms + LATENCY_MS)),
      [3],
    );
    first.resume();
    await apps.pass(500);
    t.is((signals[0]?.reason as MQError).code, 'ERR_MQ_LEASE_LOST');
  }),
);

test.serial('a rolling restart of workers repeats no message and counts no attempt', (t) =>
  scenario(2, async (apps, team) => {
    const handler: Handler = (_, { sleep, ports }) => sleep(ports.random.nextInt(60));
    const members = [
      await team.add(handler, { concurrency: 2 }),
      await team.add(handler, { concurrency: 2 }),
    ];
    apps.produce(300);
    for (const old of members) {
      await apps.pass(500);
      await apps.stop(old);
      await team.add(handler, { concurrency: 2 });
    }
    await team.until(300);
    await apps.pass(1_000);
    t.deepEqual(team.bodies(), apps.sent.sort());
    t.true(team.calls.every(({ attempt }) => attempt === 1));
  }),
);

const interrupted: Readonly<Record<string, Handler>> = {
  'gives up': (_, { stopping }) =>
    new Promise((_resolve, reject) =>
      stopping.addEventListener('abort', () => reject(stopping.reason as Error)),
    ),
  'outlasts the grace period': never,
};

for (const [what, handler] of Object.entries(interrupted)) {
  test.serial(
    `the message of a handler that ${what} at a shutdown goes on at once, as its first attempt`,
    (t) =>
      scenario(1, async (apps, team) => {
        const first = await team.add(handler, { grace: 500, releaseOnDisconnect: false });
        await apps.send(1);
        await team.add(done);
        await apps.stop(first);
        await apps.pass(100);
        t.like(team.calls, [{ worker: 0 }, { worker: 1, attempt: 1 }]);
      }),
  );
}

test.serial('a suspended worker takes nothing until it is resumed', (t) =>
  scenario(2, async (apps, team) => {
    await team.add(done);
    await apps.pass(100);
    team.workers[0]?.suspend();
    await apps.send(10);
    await apps.pass(1_000);
    t.is(team.calls.length, 0);
    team.workers[0]?.resume();
    await apps.pass(100);
    t.is(team.calls.length, 10);
  }),
);

for (const order of ['key', 'queue'] as const) {
  test.serial(`three workers on one queue keep the order '${order}' through failures`, (t) =>
    scenario(1, async (apps, team) => {
      const numberOf = (body: string): number => Number(body.split('-')[1]);
      const handler: Handler = async ({ body, reconsumeTimes }, { sleep, ports }) => {
        await sleep(ports.random.nextInt(40));
        return reconsumeTimes === 0 && numberOf(body.toString()) % 10 === 3 ? { retryAfter: 200 } : null;
      };
      for (let i = 0; i < 3; i += 1) await team.add(handler, { order, concurrency: 2 });
      apps.produce(60, 6);
      await team.until(66);
      const lanes = order === 'key' ? 6 : 1;
      for (let lane = 0; lane < lanes; lane += 1) {
        const calls = team.calls.filter(({ body }) => numberOf(body) % lanes === lane);
        const numbers = calls.map(({ body }) => numberOf(body));
        t.deepEqual(
          numbers,
          numbers.toSorted((a, b) => a - b),
        );
        t.true(calls.every(({ at }, i) => i === 0 || at >= (calls[i - 1]?.endedAt ?? Infinity)));
      }
      t.is(new Set(team.calls.map(({ worker }) => worker)).size, 3);
    }),
  );
}

for (const fault of ['killed', 'frozen'] as const) {
  test.serial(`no message is lost or repeated when the master is ${fault}`, (t) =>
    scenario(
      2,
      async (apps, team) => {
        // Some handlers outlast the change of master and several extensions.
        const handler: Handler = ({ body }, { sleep }) => sleep(body.toString().endsWith('00') ? 14_000 : 30);
        for (let i = 0; i < 2; i += 1) await team.add(handler, { leaseTime: 9_000 });
        const producer = apps.produce(300);
        await apps.pass(1_100);
        if (fault === 'killed') apps.master().kill('kill');
        else apps.master().pause();
        await apps.until('all are sent', () => producer.state === 'up');
        await apps.pass(16_000);
        t.deepEqual(team.bodies(), apps.sent.sort());
        t.is(await lagOf(apps), 0);
      },
      3,
    ),
  );
}

test.serial('a group changes from pulling to leases and back at its offset, with its retries', (t) =>
  scenario(2, async (apps, team) => {
    const pulled: string[] = [];
    const pulling = consumers['push consumers'](async (body) => {
      if (pulled.push(body) === 1) throw new Error('later');
    });
    const first = await apps.start(pulling);
    await apps.send(10);
    await apps.pass(200);
    await apps.stop(first);
    await apps.send(10);
    const worker = await team.add(done);
    await team.until(11);
    await apps.stop(worker);
    t.deepEqual(team.bodies(), [...pulled.slice(0, 1), ...apps.sent.slice(10)].sort());
    t.like(team.calls.at(-1), { body: pulled[0], attempt: 2 });
    await apps.send(10);
    await apps.start(pulling);
    await apps.pass(15_000);
    t.deepEqual(pulled.slice(10).sort(), apps.sent.slice(20).sort());
  }),
);

test.serial('a worker follows a reset, and a topic that is created again', (t) =>
  scenario(2, async (apps, team) => {
    await team.add(done);
    await apps.send(10);
    await apps.pass(200);
    await apps.administer((admin) => admin.resetOffsets(GROUP, TOPIC, 'begin'));
    await apps.pass(1_500);
    t.is(team.calls.splice(0).length, 20);
    await apps.administer((admin) => admin.deleteTopic(TOPIC));
    await apps.growTopic(2);
    await apps.send(4);
    await apps.pass(3_000);
    t.deepEqual(team.bodies(), apps.sent.slice(10).sort());
  }),
);

test.serial('what a filter rejects is skipped, and an invalid one fails the start', (t) =>
  scenario(1, async (apps, team) => {
    await team.add(done, { selector: MessageSelector.bySql("__SHARDINGKEY = 'key1'") });
    apps.produce(9, 3);
    await apps.pass(1_000);
    t.deepEqual([team.calls.length, await lagOf(apps)], [3, 0]);
    await withSimpleConsumer(apps, { selector: MessageSelector.bySql('a >') }, async (consumer) => {
      await t.throwsAsync(consumer.start(), {
        code: 'ERR_MQ_BROKER',
      });
    });
  }),
);

test.serial('a loop gets a message again until it is acknowledged', (t) =>
  scenario(2, async (apps) => {
    await apps.send(1);
    const times: number[] = [];
    await withSimpleConsumer(apps, { leaseTime: 2_000 }, async (consumer) => {
      for await (const message of consumer) {
        times.push(apps.now);
        if (message.reconsumeTimes === 1) await message.retryIn(4_000);
        if (message.reconsumeTimes === 2) await message.extend(3_000);
        if (message.reconsumeTimes < 3) continue;
        await message.ack();
        break;
      }
    });
    t.deepEqual(
      times.slice(1).map((at, i) => Math.round((at - (times[i] ?? 0)) / 1000)),
      [2, 4, 3],
    );
    t.is(await lagOf(apps), 0);
  }),
);

test.serial('a message that was delivered again cannot fail with its old lease', (t) =>
  scenario(1, async (apps) => {
    await apps.send(1);
    await withSimpleConsumer(apps, { leaseTime: 1_000 }, async (consumer) => {
      const [[first], [second]] = [await consumer.receive(), await consumer.receive()];
      if (first === undefined || second === undefined) throw new Error('no message');
      await t.throwsAsync(first.retry(), { code: 'ERR_MQ_LEASE_LOST' });
      await t.throwsAsync(second.retryIn(Number.NaN), { code: 'ERR_MQ_BAD_OPTIONS' });
      const letters: unknown[] = [];
      consumer.on('dead-letter', (_, error) => letters.push(error));
      await second.deadLetter('unreadable');
      t.deepEqual(letters, ['unreadable']);
      await t.throwsAsync(second.ack(), { code: 'ERR_MQ_BAD_OPTIONS' });
    });
  }),
);

test.serial('receive returns at most max messages, and ends at its timeout, signal or a shutdown', (t) =>
  scenario(1, async (apps, team) => {
    await apps.send(5);
    await withSimpleConsumer(apps, {}, async (consumer) => {
      const batches = [
        await consumer.receive({ max: 3 }),
        await consumer.receive(),
        await consumer.receive({ timeout: 300 }),
      ];
      t.deepEqual(
        batches.map(({ length }) => length),
        [3, 2, 0],
      );
      await t.throwsAsync(consumer.receive({ signal: AbortSignal.abort() }), { code: 'ERR_MQ_ABORTED' });
      const pending = consumer.receive();
      const stopped = consumer.shutdown({ grace: 500 });
      t.deepEqual(await pending, []);
      await Promise.all((batches[0] ?? []).map((message) => message.ack()));
      await stopped;
      await t.throwsAsync(consumer.receive(), { code: 'ERR_MQ_SHUT_DOWN' });
    });
    await team.add(done);
    await apps.pass(200);
    t.deepEqual(team.bodies(), apps.sent.slice(3).sort());
  }),
);

test.serial('several requests for one backlog all outlast a frozen master, and share no message', (t) =>
  scenario(
    1,
    async (apps) => {
      await apps.send(1_100);
      await withSimpleConsumer(apps, {}, async (consumer) => {
        await consumer.start();
        const batches = [1, 2, 3].map(() => consumer.receive({ max: 1_024, timeout: 10_000 }));
        apps.master().pause();
        const messages = (await Promise.all(batches)).flat();
        t.deepEqual(messages.map(({ body }) => body.toString()).sort(), apps.sent.sort());
        t.true(messages.every(({ reconsumeTimes }) => reconsumeTimes === 0));
        await Promise.all(messages.map((message) => message.ack()));
      });
    },
    3,
  ),
);

test.serial(
  'a receive with the timeout 0 returns what the brokers have, and soon if they have nothing',
  (t) =>
    scenario(2, async (apps) => {
      const producer = apps.produce(6);
      await apps.until('all are sent', () => producer.state === 'up');
      await withSimpleConsumer(apps, {}, async (consumer, { sleep }) => {
        for (let left = 6; left > 0; await sleep(1_000)) {
          const messages = await consumer.receive({ max: 2, timeout: 0 });
          t.not(messages.length, 0);
          left -= messages.length || Infinity;
          await Promise.all(messages.map((message) => message.ack()));
        }
        const askedAt = apps.now;
        t.deepEqual(await consumer.receive({ timeout: 0 }), []);
        t.true(apps.now - askedAt < 50);
        apps.produce(1);
        await sleep(1_000);
        t.is((await consumer.receive({ timeout: 0 })).length, 1);
      });
    }),
);

test.serial('the signal of a receive also ends its wait for the start', (t) =>
  scenario(1, (apps) =>
    withSimpleConsumer(apps, { namesrvAddr: '10.0.9.1:9876' }, async (consumer, { sleep }) => {
      const stop = new AbortController();
      void sleep(100).then(() => stop.abort());
      const askedAt = apps.now;
      await t.throwsAsync(consumer.receive({ signal: stop.signal }), { code: 'ERR_MQ_ABORTED' });
      t.true(apps.now - askedAt < 200);
    }),
  ),
);

test.serial('a message whose settlement has failed can be settled in another way', (t) =>
  scenario(1, async (apps) => {
    await apps.send(1);
    const master = apps.master();
    const outcomes: unknown[] = [];
    const host = apps.launch(({ options, ports, sleep }) => {
      const consumer = createSimpleConsumer(
        GROUP,
        { ...options, leaseTime: 600_000, releaseOnDisconnect: false },
        ports,
      );
      const start = async (): Promise<void> => {
        const [message] = await consumer.subscribe(TOPIC).receive();
        master.kill('kill');
        outcomes.push(await message?.deadLetter().catch(() => 'failed'));
        master.start();
        await sleep(1_000);
        outcomes.push(
          await message?.ack().then(
            () => 'done',
            (error: MQError) => error.code,
          ),
        );
      };
      return { start, stop: () => consumer.shutdown() };
    });
    await apps.pass(30_000);
    await apps.until('both have ended', () => host.state === 'up');
    t.deepEqual(outcomes, ['failed', 'done']);
    t.is(await lagOf(apps), 0);
  }),
);

test.serial('a cancelled take is given up when its leases would have ended', (t) =>
  scenario(1, async (apps, team) => {
    const worker = await team.add(done, { leaseTime: 1_000 });
    await apps.pass(100);
    apps.master().kill('kill');
    team.workers[0]?.suspend();
    await apps.pass(20_000);
    const stoppedAt = apps.now;
    await apps.stop(worker);
    t.true(apps.now - stoppedAt < 1_000, 'a shutdown has no request to wait for');
  }),
);

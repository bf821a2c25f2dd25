import test from 'ava';
import { createProducer, createWorker } from '@ledgermq/client/ports';
import { decodeNodeReport, RequestCode } from '@ledgermq/protocol';
import { Applications, TOPIC } from './applications.ts';
import { consumers } from './consumer-programs.ts';
import {
  KEYS,
  KeyedTraffic,
  operate,
  outOfOrder,
  resize,
  resizing,
  run,
  setClosed,
} from './keyed-traffic.ts';
import { GROUP, Team } from './lease-programs.ts';

const OPTIONS = { consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET', pollNameServerInterval: 1_000 } as const;

/** Each is slower than the producers, and adds what it has finished to the list. */
const READERS = {
  'a Worker by key': (apps: Applications, done: string[]) =>
    new Team(apps).add(({ body }, { sleep }) => sleep(200).then(() => void done.push(body.toString())), {
      ...OPTIONS,
      order: 'key',
    }),
  'a Consumer by key': (apps: Applications, done: string[]) =>
    apps.start(
      consumers['push consumers in order of keys'](
        (body, { sleep }) => sleep(200).then(() => void done.push(body)),
        OPTIONS,
      ),
    ),
  'an orderly Consumer': (apps: Applications, done: string[]) =>
    apps.start(
      consumers['push consumers in order of queues'](
        (body, { sleep }) => sleep(60).then(() => void done.push(body)),
        OPTIONS,
      ),
    ),
};
const worker = READERS['a Worker by key'];

const CHANGES: readonly [name: string, queues: number, change: (apps: Applications) => Promise<void>][] = [
  ['more queues', 4, (apps) => resize(apps, 3, 4)],
  ['fewer queues', 6, (apps) => resize(apps, 2, 2)],
  ['ensureTopic', 1, (apps) => apps.growTopic(5)],
  ['another broker group', 1, (apps) => resize(apps, 1, 2)],
  [
    'a retirement that is called off',
    4,
    async (apps) => {
      await setClosed(apps, true);
      await apps.pass(1_000);
      await setClosed(apps, false);
    },
  ],
  [
    'a command that is killed after its first write',
    4,
    (apps) => operate(apps, async (admin) => run((await resizing(admin, [3, 3])).slice(0, 2))),
  ],
];

/** What has gone wrong when the change is made under traffic. */
async function faultsOf(
  apps: Applications,
  done: string[],
  change: () => Promise<unknown>,
): Promise<string[]> {
  const traffic = new KeyedTraffic(apps);
  await apps.pass(2_000);
  await change();
  await apps.pass(1_500);
  const sent = await traffic.end();
  await apps.until('all are consumed', () => done.length >= sent - traffic.failures.length);
  const { messages } = await operate(apps, (admin) => admin.topics.stats(TOPIC));
  return [
    ...traffic.failures,
    ...outOfOrder(done),
    ...(messages > sent ? ['a message is stored twice'] : []),
  ];
}

for (const [reader, start] of Object.entries(READERS)) {
  for (const [name, queues, change] of CHANGES) {
    test.serial(`${reader} that lags keeps the order through ${name}`, (t) =>
      Applications.run(queues, async (apps) => {
        const done: string[] = [];
        await start(apps, done);
        t.deepEqual(await faultsOf(apps, done, () => change(apps)), []);
      }),
    );
  }

  test.serial(`${reader} loses the order if the queues change without a guard`, (t) =>
    Applications.run(4, async (apps) => {
      const done: string[] = [];
      await start(apps, done);
      const change = (): Promise<void> =>
        operate(apps, async (admin) => run((await resizing(admin, [3, 4])).slice(1)));
      t.notDeepEqual(await faultsOf(apps, done, change), []);
    }),
  );

  test.serial(
    `${reader} that first starts after two changes, when the guard has ended, gets the order`,
    (t) =>
      Applications.run(4, async (apps) => {
        const traffic = new KeyedTraffic(apps);
        for (const count of [3, 5]) {
          await apps.pass(500);
          await resize(apps, count, count);
        }
        await apps.pass(500);
        const sent = await traffic.end();
        await apps.pass(700_000);
        const done: string[] = [];
        await start(apps, done);
        await apps.until('all are consumed', () => done.length >= sent);
        t.deepEqual(outOfOrder(done), []);
        t.true(traffic.slowestMs < 1_000, `a send took ${traffic.slowestMs} ms`);
      }),
  );
}

for (const afterMs of [0, 30, 300]) {
  test.serial(`the order survives the loss of a master ${afterMs} ms into the switch`, (t) =>
    Applications.run(
      4,
      async (apps) => {
        const done: string[] = [];
        await worker(apps, done);
        const change = async (): Promise<void> => {
          await operate(apps, async (admin) => run((await resizing(admin, [3, 4])).slice(0, -1)));
          await apps.pass(afterMs);
          apps.master().kill('kill');
          await apps.pass(2_000);
        };
        t.deepEqual(await faultsOf(apps, done, change), []);
      },
      3,
    ),
  );
}

test.serial('a failing message holds back only its own key, and the tools say so', (t) =>
  Applications.run(4, async (apps) => {
    const done: string[] = [];
    const unordered: string[] = [];
    let fails = true;
    await new Team(apps).add(
      ({ body }) => {
        if (fails && body.toString() === 'k3:0') throw new Error('not yet');
        done.push(body.toString());
      },
      { ...OPTIONS, order: 'key' },
    );
    await apps.start(({ options, ports }) => {
      const other = createWorker('audit', { ...options, ...OPTIONS }, ports);
      other.subscribe(TOPIC, ({ body }) => {
        if (body.toString() === 'k3:0') throw new Error('never');
        unordered.push(body.toString());
      });
      return { start: () => other.start(), stop: () => other.shutdown() };
    });
    const traffic = new KeyedTraffic(apps);
    await apps.pass(500);
    await resize(apps, 3, 4);
    await apps.pass(500);
    const sent = await traffic.end();
    let id = '';
    await apps.start(({ options, ports }) => {
      const producer = createProducer('shop', options, ports);
      const message = { topic: TOPIC, shardingKey: 'k3', body: `k3:${traffic.rounds}` };
      return {
        start: async () => void (id = (await producer.send(message)).msgId),
        stop: () => producer.shutdown(),
      };
    });
    await apps.pass(1_000);
    t.is(done.length, (KEYS - 1) * traffic.rounds);
    t.is(unordered.length, sent);

    const report = await operate(apps, async ({ cluster }) =>
      cluster.call((await cluster.brokers())[0]!, RequestCode.LEDGERMQ_GET_NODE_REPORT),
    );
    t.like(decodeNodeReport(report.body).keyWaits, [{ topic: TOPIC, group: GROUP, keys: 1, silent: [] }]);
    await apps.administer(async (admin) =>
      t.regex(
        JSON.stringify(await admin.explain(id, GROUP, { topic: TOPIC })),
        /queues of its topic have changed/,
      ),
    );

    fails = false;
    await apps.until('all are consumed', () => done.length > sent);
    t.deepEqual(outOfOrder(done), []);
  }),
);

test.serial('queues that an absent group has not consumed are not removed, and the next run finishes', (t) =>
  Applications.run(6, async (apps) => {
    const done: string[] = [];
    const host = await worker(apps, done);
    await apps.pass(500);
    await apps.stop(host);
    const traffic = new KeyedTraffic(apps, 1_000);
    await apps.pass(1_500);
    await t.throwsAsync(resize(apps, 1, 1), {
      name: 'UnconsumedError',
      message: /billing.*run the command again/,
    });
    await worker(apps, done);
    await resize(apps, 1, 1);
    const sent = await traffic.end();
    await apps.until('all are consumed', () => done.length >= sent);
    t.deepEqual([...traffic.failures, ...outOfOrder(done)], []);
  }),
);

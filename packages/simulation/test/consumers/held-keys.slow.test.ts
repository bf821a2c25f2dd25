import { execute, updateTopic } from '@ledgermq/admin';
import { createProducer } from '@ledgermq/client/ports';
import test from 'ava';
import { Applications, TOPIC } from './applications.ts';
import { consumers } from './consumer-programs.ts';
import { operate, outOfOrder, resize } from './keyed-traffic.ts';
import { Team } from './lease-programs.ts';

const OPTIONS = { consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET', pollNameServerInterval: 1_000 } as const;
const KEYS = Array.from({ length: 200 }, (_, key) => `k${key}`);

/** An application whose handler fails for the first message of the key "bad". */
class Billing {
  readonly done: string[] = [];
  fails = true;
  readonly handle = async (body: string): Promise<void> => {
    if (this.fails && body === 'bad:0') throw new Error('not yet');
    this.done.push(body);
  };
}

async function send(
  apps: Applications,
  keys: readonly string[],
  round: number,
  hasKeys = true,
): Promise<void> {
  await apps.start(({ options, ports }) => {
    const producer = createProducer('shop', options, ports);
    const start = async (): Promise<void> => {
      for (const key of keys)
        await producer.send({ topic: TOPIC, body: `${key}:${round}`, ...(hasKeys && { shardingKey: key }) });
    };
    return { start, stop: () => producer.shutdown() };
  });
}

test.serial(
  'a Consumer by key with a failing message gets all other keys after a move, and its successor no older ones',
  (t) =>
    Applications.run(
      4,
      async (apps) => {
        const billing = new Billing();
        const program = consumers['push consumers in order of keys'](billing.handle, OPTIONS);
        const first = await apps.start(program);
        await send(apps, ['bad', ...KEYS], 0);
        await apps.pass(8_000);
        const task = await operate(apps, (admin) => execute(updateTopic(admin, TOPIC, { queues: 7 })));
        t.regex(task.warnings?.[0] ?? '', /^billing consumes orders in order, and is stuck/);
        await send(apps, ['bad', ...KEYS], 1);
        await apps.pass(14_000);
        t.is(billing.done.length, 400);
        t.deepEqual(outOfOrder(billing.done), []);

        apps.master().kill('kill');
        await apps.pass(5_000);
        await apps.stop(first);
        billing.fails = false;
        await apps.start(program);
        await apps.until('the failing key is consumed', () => billing.done.includes('bad:1'));
        t.deepEqual(
          billing.done.slice(400).filter((body) => /^bad|:0$/.test(body)),
          ['bad:0', 'bad:1'],
        );
      },
      3,
    ),
);

const BY_QUEUE = {
  Consumer: (apps: Applications, { handle }: Billing) =>
    apps.start(consumers['push consumers in order of queues'](handle, OPTIONS)),
  Worker: (apps: Applications, { handle }: Billing) =>
    new Team(apps).add(({ body }) => handle(body.toString()), { ...OPTIONS, order: 'queue' }),
};

for (const [name, start] of Object.entries(BY_QUEUE))
  for (const hasKeys of [true, false])
    test.serial(
      `a ${name} by queue with a failing message gets the other queues after a move, ${hasKeys ? 'with' : 'without'} keys`,
      (t) =>
        Applications.run(4, async (apps) => {
          const billing = new Billing();
          await start(apps, billing);
          await send(apps, ['bad'], 0, hasKeys);
          const queues = async () => (await operate(apps, ({ topics }) => topics.stats(TOPIC))).queues;
          const stuck = JSON.stringify((await queues()).find(({ maxOffset }) => maxOffset > 0)?.queue);
          await resize(apps, 5, 5);
          await send(apps, KEYS, 0, hasKeys);
          await apps.pass(4_000);
          const free = (await queues()).filter(({ queue }) => JSON.stringify(queue) !== stuck);
          t.is(
            billing.done.length,
            free.reduce((sum, { maxOffset }) => sum + maxOffset, 0),
          );
          t.true(billing.done.length > 150);
        }),
    );

import { settingsInForce } from '@ledgermq/admin';
import {
  createProducer,
  createPushConsumer,
  createSimpleConsumer,
  createWorker,
} from '@ledgermq/client/ports';
import { plainTopic, type MessageQueue } from '@ledgermq/protocol';
import test from 'ava';
import type { Session } from '../../src/world/terminal.ts';
import { AdminCluster } from './admin-cluster.ts';
import { add, createOrders, retire } from './scaling.ts';

const LETTERS = '%DLQ%billing';
const FROM_FIRST = { consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET' } as const;
const FOREVER = new Promise<never>(() => undefined);

function send(
  cluster: AdminCluster,
  topic: string,
  brokerName: string,
  bodies: string[],
  delayTimeMs?: number,
) {
  return cluster.command(async ({ options, client }) => {
    const producer = createProducer('shop', options, client);
    const results = [];
    for (const body of bodies)
      results.push(
        await producer.send(
          { topic, body, delayTimeMs },
          {
            messageQueueSelector: (queues) =>
              queues.find((queue) => queue.brokerName === brokerName) as MessageQueue,
          },
        ),
      );
    return results;
  });
}

const CONSUMERS = {
  pulls: ({ options, client }: Session, group: string) =>
    createPushConsumer(group, { ...options, ...FROM_FIRST }, client),
  leases: ({ options, client }: Session, group: string) =>
    createWorker(group, { ...options, ...FROM_FIRST }, client),
  broadcasts: ({ options, client }: Session, group: string) =>
    createPushConsumer(group, { ...options, ...FROM_FIRST, messageModel: 'BROADCASTING' }, client),
};

function consume(
  cluster: AdminCluster,
  kind: keyof typeof CONSUMERS,
  group: string,
  topic: string,
  bodies: string[],
) {
  return cluster.begin(async (session) => {
    const consumer: {
      subscribe(topic: string, handler: (message: { body: Buffer }) => void): { start(): Promise<unknown> };
    } = CONSUMERS[kind](session, group);
    await consumer.subscribe(topic, ({ body }) => void bodies.push(String(body))).start();
    return FOREVER;
  });
}

function createLetters(cluster: AdminCluster, ...brokers: string[]): Promise<unknown> {
  return cluster.command(({ admin }) =>
    admin.topics.put(brokers.map((brokerName) => ({ brokerName, config: plainTopic(LETTERS, 1, 6) }))),
  );
}

for (const kind of ['pulls', 'leases'] as const) {
  test.serial(`a group that ${kind} gets moved dead letters once, and again after a reset`, (t) =>
    AdminCluster.run(
      async (cluster) => {
        const [audit, away, late]: [string[], string[], string[]] = [[], [], []];
        await createLetters(cluster, 'broker-a', 'broker-b');
        await send(cluster, LETTERS, 'broker-b', ['1', '2']);
        consume(cluster, kind, 'audit', LETTERS, audit);
        const leaving = consume(cluster, kind, 'away', LETTERS, away);
        await cluster.pass(12_000);
        leaving.kill();
        await send(cluster, LETTERS, 'broker-a', ['3']);
        await send(cluster, LETTERS, 'broker-b', ['4']);
        await cluster.command(retire('broker-b', { ignoreGroups: ['away'] }));
        consume(cluster, kind, 'away', LETTERS, away);
        consume(cluster, kind, 'late', LETTERS, late);
        await cluster.pass(40_000);
        for (const bodies of [audit, away, late]) t.deepEqual(bodies.splice(0).sort(), ['1', '2', '3', '4']);

        await cluster.command(({ admin }) =>
          admin.offsets.reset({ group: 'audit', topic: LETTERS, to: 'start' }, ['broker-a']),
        );
        await cluster.pass(20_000);
        t.deepEqual(audit.sort(), ['1', '2', '3', '4']);
      },
      { groups: 2 },
    ),
  );
}

test.serial('deleted letters stay deleted, and consumed ones are no lag after they have moved', (t) =>
  AdminCluster.run(
    async (cluster) => {
      await createLetters(cluster, 'broker-b');
      const sent = await send(cluster, LETTERS, 'broker-b', ['1', '2', '3']);
      const remove = (i: number) =>
        cluster.command(async ({ admin: { deadLetters } }) =>
          deadLetters.delete([await deadLetters.require(sent[i]?.msgId ?? '', 'billing')]),
        );
      const audit = consume(cluster, 'pulls', 'audit', LETTERS, []);
      await cluster.pass(12_000);
      audit.kill();
      await remove(1);
      await cluster.command(({ admin }) => admin.brokers.setClosed('broker-b', true));
      await t.throwsAsync(remove(0), { message: /RETIRING/ });
      t.like((await (await cluster.command(retire('broker-b'))).result()).fields, { movedDeadLetters: 2 });
      t.like(await cluster.command(({ admin }) => admin.offsets.byQueue('audit', LETTERS)), [
        { brokerOffset: 2, lag: 0 },
      ]);
    },
    { groups: 2 },
  ),
);

test.serial('leased retries move to a broker of their topic, with their attempts and delays', (t) =>
  AdminCluster.run(
    async (cluster) => {
      await cluster.command(createOrders('broker-b'));
      // Neither the delayed original nor the retry of another group may pass for a copy of a retry.
      await send(cluster, 'orders', 'broker-b', ['1', '2'], 100);
      const seen: string[] = [];
      const dueAt = cluster.world.now + 70_000;
      for (const group of ['billing', 'mail']) {
        cluster.begin(async ({ options, client }) => {
          const consumer = await createSimpleConsumer(group, { ...options, ...FROM_FIRST }, client)
            .subscribe('orders')
            .start();
          for (;;) {
            for (const message of await consumer.receive()) {
              const { reconsumeTimes, topic, body } = message;
              if (reconsumeTimes < 2)
                await message.retryIn(reconsumeTimes * Math.ceil(dueAt - cluster.world.now));
              else {
                seen.push(`${group} ${topic} ${String(body)} ${reconsumeTimes}`);
                await message.ack();
              }
            }
          }
        });
      }
      await cluster.pass(5_000);
      const task = await cluster.command(retire('broker-b', { to: 'broker-c' }));
      t.like((await task.result()).fields, { movedTimers: 4 });
      await cluster.pass(dueAt - cluster.world.now - 100);
      t.deepEqual(seen, []);
      await cluster.pass(2_000);
      t.deepEqual(seen.sort(), [
        'billing orders 1 2',
        'billing orders 2 2',
        'mail orders 1 2',
        'mail orders 2 2',
      ]);
    },
    { groups: 3 },
  ),
);

test.serial('ids, handles and offsets of a retired group do not fit the next of its name', (t) =>
  AdminCluster.run(async (cluster) => {
    const seen = { pulls: [], leases: [], broadcasts: [] };
    const recall = (handle?: string | null) =>
      cluster.command(({ options, client }) => createProducer('shop', options, client).recall(handle ?? ''));
    await cluster.command(createOrders('broker-a'));
    await cluster.command(add('broker-b', ['orders']));
    const [delayed] = await send(cluster, 'orders', 'broker-b', ['later'], 3_600_000);
    const [old] = await send(cluster, 'orders', 'broker-b', ['1', '2']);
    for (const kind of ['pulls', 'leases', 'broadcasts'] as const)
      consume(cluster, kind, kind, 'orders', seen[kind]);
    // The next group begins with a lower term.
    const master = cluster.master('broker-b')?.status().leader ?? '';
    cluster.world.node(master).kill('lose');
    await cluster.start(master);
    await cluster.pass(25_000);

    await cluster.command(retire('broker-b'));
    await cluster.command(add('broker-b', [], 60_000));
    await cluster.command(createOrders('broker-b'));
    await send(cluster, 'orders', 'broker-b', ['3', '4', '5']);
    await cluster.pass(55_000);
    const all = ['1', '2', '3', '4', '5'];
    t.deepEqual(seen, { pulls: all, leases: all, broadcasts: all });
    t.is(await cluster.command(({ admin }) => admin.messages.placeOf(old?.offsetMsgId ?? '')), null);
    await t.throwsAsync(recall(delayed?.recallHandle), { message: /may have moved/ });
    const [own] = await send(cluster, 'orders', 'broker-b', ['never'], 3_600_000);
    for (let times = 0; times < 2; times += 1) await t.notThrowsAsync(recall(own?.recallHandle));
  }),
);

test.serial('a group that is added in the files serves no consumer before it has their settings', (t) =>
  AdminCluster.run(
    async (cluster) => {
      const { world } = cluster;
      const list = async (...groups: [name: string, node: string][]): Promise<void> => {
        const listing = groups.flatMap(([name, node]) => world.layout.listing([node], [name])['groups']);
        world.layout.edit('n2', { ...world.layout.listing(['n1', 'n2'], []), groups: listing });
        world.node('n2').kill('lose');
        await cluster.start('n2');
        await cluster.pass(8_000);
      };
      await cluster.command(({ admin }) =>
        admin.groups.put('paused', { consumeEnable: false, retryMaxTimes: 3 }, ['broker-a']),
      );
      await cluster.start('n2');
      await cluster.pass(3_000);
      world.network.block('n2', 'n1');
      await list(['broker-a', 'n1'], ['broker-b', 'n2']);
      await cluster.command(createOrders('broker-b'));
      await send(cluster, 'orders', 'broker-b', ['1']);
      const seen = { paused: [], running: [] };
      for (const kind of ['pulls', 'leases'] as const)
        consume(cluster, kind, 'paused', 'orders', seen.paused);
      consume(cluster, 'leases', 'running', 'orders', seen.running);
      await cluster.pass(10_000);
      t.deepEqual(seen, { paused: [], running: [] });
      world.network.heal();
      await cluster.pass(30_000);
      t.deepEqual(seen, { paused: [], running: ['1'] });
      t.like(await cluster.command(({ admin }) => admin.groups.get('paused', ['broker-b'])), [
        { config: { retryMaxTimes: 3 } },
      ]);

      // From now on it needs no other group.
      world.node('n1').kill('lose');
      await list(['broker-a', 'n1'], ['broker-b', 'n2']);
      const later: string[] = [];
      consume(cluster, 'leases', 'later', 'orders', later);
      await cluster.until('a new consumer group is served', () => later.length > 0);
    },
    { founders: 1, hasClusterSecret: true },
  ),
);

test.serial('a consumer group is not shown as paused while a broker of its topic would serve it', (t) =>
  AdminCluster.run(
    async (cluster) => {
      await cluster.command(createOrders('broker-a', 'broker-b'));
      const pauseOn = (broker: string) =>
        cluster.command(async ({ admin }) => {
          await admin.groups.put('billing', { consumeEnable: false }, [broker]);
          return settingsInForce(admin.cluster, await admin.groups.require('billing'), ['orders']);
        });
      t.like(await pauseOn('broker-a'), {
        consumeEnable: true,
        differences: ['consumeEnable is false on broker-a, true on broker-b'],
      });
      t.like(await pauseOn('broker-b'), { consumeEnable: false, differences: [] });
    },
    { groups: 2 },
  ),
);

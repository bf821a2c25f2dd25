import { execute, updateTopic } from '@ledgermq/admin';
import { allocateQueuesAveragely, type DefaultMQAdmin, type EnsureTopicOptions } from '@ledgermq/client';
import { Administration, brokerGroupFor, brokersOf, Cluster } from '@ledgermq/client/internal';
import { createAdmin, createPushConsumer } from '@ledgermq/client/ports';
import { sleep } from '@ledgermq/platform';
import {
  plainTopic,
  RequestCode,
  reserveTimeMs,
  SCHEDULE_CHANGE,
  SCHEDULE_MOVE,
  SCHEDULE_MOVING,
  type MessageQueue,
} from '@ledgermq/protocol';
import test, { type ExecutionContext } from 'ava';
import { ADMINISTRATOR } from '../../src/workload/user-client.ts';
import { doctorWarnings } from '../../src/world/doctor.ts';
import { AdminCluster } from './admin-cluster.ts';
import { HOUR_MS, Shop } from './grown-topic.ts';
import { add, retire } from './scaling.ts';

const ALL = ['broker-a', 'broker-b', 'broker-c'];
const HOME = brokerGroupFor('orders', ALL);
const LEAVER = ALL.find((name) => name !== HOME) as string;
const FAR = ['x', 'y', 'z', 'w'].find((name) => brokerGroupFor(name, ALL) !== HOME) as string;
const ONE = { oneBrokerGroup: true };
const UNDO = { oneBrokerGroup: false };
const YEARLY = { cron: '0 0 1 7 *', message: { body: 'a' } };

/** A test that must also leave `doctor` without a new warning. */
function healthy(title: string, program: (t: ExecutionContext, shop: Shop) => Promise<void>): void {
  test.serial(title, (t) =>
    Shop.run(async (shop, { world }) => {
      const before = await doctorWarnings(world, shop.session);
      await program(t, shop);
      t.deepEqual(await doctorWarnings(world, shop.session), before);
    }),
  );
}

function limit(shop: Shop, concurrency: number): Promise<unknown> {
  return shop.admin.ensureGroup('billing', { limits: { orders: { concurrency } } });
}

async function broadcast({ session: { options, client } }: Shop): Promise<string[]> {
  const bodies: string[] = [];
  await createPushConsumer('caches', { ...options, messageModel: 'BROADCASTING' }, client)
    .subscribe('orders', ({ body }) => void bodies.push(body.toString()))
    .start();
  return bodies;
}

healthy(
  'a group that starts long after a move gets all messages, until retention ends the move',
  async (t, shop) => {
    await shop.send('orders', 120);
    await execute(updateTopic(shop.session.admin, 'orders', { retention: '90s' }));
    await shop.consume('orders');
    await shop.admin.ensureTopic('orders', ONE);
    await shop.sleep(60_000);
    const bodies = await shop.consume('orders', 'audit');
    await shop.sleep(45_000);
    t.deepEqual([bodies.length, await shop.holders('orders')], [120, [HOME]]);
  },
);

/** Starts eight members that pull. The result has the bodies that each gets. */
async function pullWithEight(
  { session: { options, client } }: Shop,
  group: string,
  first: object = {},
): Promise<string[][]> {
  const members = Array.from({ length: 8 }, (): string[] => []);
  const usual = { ...options, consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET' } as const;
  for (const [at, bodies] of members.entries())
    await createPushConsumer(
      group,
      { ...usual, instanceName: `${group}-${at}`, ...(at === 0 ? first : {}) },
      client,
    )
      .subscribe('orders', ({ body }) => void bodies.push(body.toString()))
      .start();
  return members;
}

healthy(
  'all members that pull have work after a move and its undo, and a later group gets the history',
  async (t, shop) => {
    await shop.send('orders', 24);
    const members = await pullWithEight(shop, 'billing');
    // This member divides the queues as those of RocketMQ do, so all others must too.
    const mixed = await pullWithEight(shop, 'mixed', {
      allocateMessageQueueStrategy: (...parts: Parameters<typeof allocateQueuesAveragely<MessageQueue>>) =>
        allocateQueuesAveragely(...parts),
    });
    for (const change of [ONE, UNDO, ONE]) {
      await shop.admin.ensureTopic('orders', change);
      await shop.sleep(31_000);
      for (const bodies of [...members, ...mixed]) bodies.length = 0;
      await shop.send('orders', 48, (at) => ({ body: `new ${at}` }));
      await shop.sleep(1_000);
      t.deepEqual([members.flat().length, mixed.flat().length], [48, 48]);
      t.deepEqual(
        members.filter(({ length }) => length === 0),
        [],
      );
    }
    const later = await pullWithEight(shop, 'audit');
    await shop.sleep(5_000);
    t.is(later.flat().length, await shop.stored('orders'));
  },
);

test.serial('old queues that wait for retention or for a delayed message are no warning', (t) =>
  AdminCluster.run(
    async (cluster) => {
      const warnings = (): Promise<string[]> =>
        cluster.command((session) => doctorWarnings(cluster.world, session));
      const before = await warnings();
      await cluster.command(async (session) => {
        const shop = new Shop(session);
        await shop.send('orders', 12);
        await shop.send('mail', 12, () => ({ delayTimeMs: HOUR_MS }));
        for (const topic of ['orders', 'mail']) await shop.admin.ensureTopic(topic, ONE);
      });
      await cluster.pass(660_000);
      t.deepEqual(await warnings(), before);
    },
    { founders: 1, groups: 2, tickMs: 250 },
  ),
);

healthy('priorities are exact beside the old queues', async (t, shop) => {
  await shop.send('orders', 12);
  const first = await shop
    .worker('billing')
    .subscribe('orders', () => undefined)
    .start();
  await shop.admin.ensureTopic('orders', { ...ONE, priorityLevels: 3 });
  await shop.sleep(31_000);
  await first.shutdown();
  await shop.send('orders', 9, (at) => ({ priority: at % 3, body: String(at % 3) }));
  const bodies = await shop.consume('orders', 'billing', { concurrency: 1 });
  await shop.sleep(3_000);
  t.is(bodies.join(''), '222111000');
});

for (const change of [
  ONE,
  { colocateWith: FAR },
  { priorityLevels: 3 },
  { queues: 12 },
] as EnsureTopicOptions[])
  healthy(
    `a broadcasting Consumer gets all new messages after ${JSON.stringify(change)}`,
    async (t, shop) => {
      await shop.admin.ensureTopic(FAR, ONE);
      await shop.admin.ensureTopic('orders', { queues: 4, oneBrokerGroup: 'colocateWith' in change });
      await shop.send('orders', 8);
      const bodies = await broadcast(shop);
      await shop.admin.ensureTopic('orders', change);
      await shop.send('orders', 100, (at) =>
        'priorityLevels' in change ? { priority: at % 3 } : { shardingKey: `k${at}` },
      );
      await shop.sleep(31_000);
      t.is(bodies.length, 100);
    },
  );

healthy('a broadcasting consumer does not replay a queue that its first route lacked', async (t, shop) => {
  const { queues } = await shop.admin.ensureTopic('orders');
  const count = queues.filter(({ brokerName }) => brokerName === LEAVER).length;
  const setPermission = (perm: number): Promise<unknown> =>
    shop.session.admin.topics.put([{ brokerName: LEAVER, config: plainTopic('orders', count, perm) }]);
  await shop.send('orders', 60, (at) => ({ shardingKey: `k${at}` }));
  await setPermission(2);
  await shop.sleep(61_000);
  const bodies = await broadcast(shop);
  await shop.send('orders', 30, (at) => ({ shardingKey: `k${at}` }));
  await shop.sleep(1_000);
  t.true(bodies.length < 30);
  await setPermission(6);
  await shop.sleep(10_000);
  t.is(bodies.length, 30);
});

healthy('a move is not undone while a limit is too small to be divided', async (t, shop) => {
  await shop.send('orders', 30);
  await shop.admin.ensureTopic('orders', ONE);
  await limit(shop, 1);
  const message = /billing has a limit of 1, which cannot be divided among 3/;
  await t.throwsAsync(shop.admin.ensureTopic('orders', UNDO), { message });
  await t.throwsAsync(execute(updateTopic(shop.session.admin, 'orders', UNDO)), { message });
  await shop.send('orders', 30);
  const bodies = await shop.consume('orders');
  await shop.until('all have come', () => bodies.length === 60);
  await limit(shop, 3);
  t.deepEqual(brokersOf((await shop.admin.ensureTopic('orders', UNDO)).queues), ALL);
});

healthy('a limit from before a move still adds up after the undo, and after growth', async (t, shop) => {
  for (const topic of ['orders', FAR]) await shop.admin.ensureTopic(topic, ONE);
  await limit(shop, 2);
  await shop.admin.ensureTopic('orders', { colocateWith: FAR });
  await shop.admin.ensureTopic('orders', UNDO);
  const { queues } = await shop.admin.ensureTopic('orders', { queues: 30 });
  t.deepEqual([queues.length, brokersOf(queues).length], [30, 2]);
});

for (const successor of [LEAVER, 'broker-d'])
  test.serial(
    `a concurrency of 1 holds while the home of a topic with old queues retires into ${successor}`,
    (t) =>
      Shop.run(async (shop) => {
        await shop.send('orders', 12);
        await shop.admin.ensureTopic('orders', ONE);
        await limit(shop, 1);
        if (!ALL.includes(successor)) await add(successor, [])(shop.session);
        let [running, most, done] = [0, 0, 0];
        const worker = shop.worker('billing').subscribe('orders', async () => {
          most = Math.max(most, (running += 1));
          await shop.sleep(300);
          [running, done] = [running - 1, done + 1];
        });
        await worker.start();
        const retirement = retire(HOME, { to: successor })(shop.session);
        for (let left = 20; left > 0; left -= 1) {
          await shop.send('orders', 5, (at) => ({ shardingKey: `k${at}` }));
          await shop.sleep(1_000);
        }
        await retirement;
        await shop.until('all have come', () => done === 112);
        await shop.moved('orders');
        t.deepEqual([most, await shop.holders('orders')], [1, [successor]]);
      }),
  );

for (const [name, reopen] of Object.entries<(shop: Shop) => Promise<unknown>>({
  'the undo': ({ admin }) => admin.ensureTopic('orders', UNDO),
  'a change of their attributes': async ({ session: { admin } }) => {
    const attributes = { draining: 'false', placement: 'spread', 'moving.to': '' };
    for (const { brokerName, config } of await admin.topics.find('orders'))
      await admin.topics.put([{ brokerName, config: { ...config, attributes } }], Object.keys(attributes));
  },
  'another move': ({ session }) => execute(updateTopic(session.admin, 'orders', ONE, { broker: LEAVER })),
  'a retirement': ({ session }) => retire(HOME, { to: LEAVER })(session),
}))
  test.serial(`old queues lose their shortened retention when ${name} opens them again`, (t) =>
    Shop.run(async (shop) => {
      await shop.admin.ensureTopic('orders');
      await shop.admin.ensureTopic('orders', ONE);
      await shop.expireOldQueues('orders');
      await reopen(shop);
      const places = await shop.session.admin.topics.find('orders', [LEAVER]);
      t.deepEqual(
        places.map(({ config }) => reserveTimeMs(config.attributes)),
        [null],
      );
    }),
  );

healthy('oneBrokerGroup: false leaves a topic that was created in one broker group', async (t, shop) => {
  await shop.admin.ensureTopic('orders', ONE);
  for (const others of [{}, { queues: 12 }, { deduplicationWindow: HOUR_MS }])
    await shop.admin.ensureTopic('orders', { ...UNDO, ...others });
  await shop.admin.ensureTopic('invoices', { colocateWith: 'orders' });
  t.deepEqual([await shop.holders('orders'), await shop.holders('invoices')], [[HOME], [HOME]]);
});

healthy(
  'brokers finish the move of a schedule that was left on its way, also after the undo',
  async (t, shop) => {
    const { schedules, cluster } = shop.session.admin;
    await shop.admin.ensureTopic('orders');
    await shop.admin.ensureSchedule('orders', 'a', YEARLY);
    for (const options of [ONE, UNDO]) await shop.admin.ensureTopic('orders', options);
    const body = SCHEDULE_MOVE.encode({ action: 'hold', to: LEAVER });
    await cluster.askBroker(
      HOME,
      RequestCode.LEDGERMQ_MOVE_SCHEDULE,
      { topic: 'orders', name: 'a' },
      { body },
    );
    await shop.sleep(3_000);
    t.deepEqual(brokersOf(await schedules.list('orders')), [LEAVER]);
  },
);

healthy('the change of a schedule that has just left is repeated at its new place', async (t, shop) => {
  const { schedules, cluster } = shop.session.admin;
  await shop.admin.ensureTopic('orders');
  await shop.admin.ensureSchedule('orders', 'a', YEARLY);
  await shop.admin.ensureTopic('orders', ONE);
  const [definition] = await schedules.list('orders');
  const body = SCHEDULE_CHANGE.encode({ definition });
  const { remark } = await cluster.askBroker(
    LEAVER,
    RequestCode.LEDGERMQ_PUT_SCHEDULE,
    { topic: 'orders', name: 'a' },
    { body },
  );
  t.true(remark?.includes(SCHEDULE_MOVING));
});

test.serial('consumed old queues end at their time, although the log of a quiet broker group stays', (t) =>
  Shop.run(async (shop) => {
    const { cluster } = shop.session.admin;
    await shop.send('orders', 12);
    await shop.consume('orders');
    await shop.admin.ensureTopic('orders', ONE);
    await cluster.askBroker(
      LEAVER,
      RequestCode.UPDATE_BROKER_CONFIG,
      {},
      { body: Buffer.from('fileReservedTime=0') },
    );
    await shop.sleep(55_000);
    t.deepEqual(
      await shop.holders('orders'),
      ALL.filter((name) => name !== LEAVER),
    );
  }),
);

test.serial('teams move their topics, with schedules and limits, by their own grants', (t) =>
  AdminCluster.run(
    (cluster) =>
      cluster.command(async ({ options, client }) => {
        const root = new Administration(new Cluster(options.namesrvAddr, client, ADMINISTRATOR));
        const owner = createAdmin({ ...options, credentials: ADMINISTRATOR }, client);
        const user = async (
          accessKey: string,
          grants: Record<string, string[]>,
        ): Promise<[DefaultMQAdmin, Administration]> => {
          const credentials = { accessKey, secretKey: 'the secret of a team' };
          const entries = Object.entries(grants).map(([resource, actions]) => ({
            resource,
            actions,
            sourceIps: [],
            decision: 'Allow',
          }));
          await root.users.create(accessKey, { password: credentials.secretKey });
          await root.users.putEntries(accessKey, { policyType: 'Custom', entries });
          await sleep(client.clock, 2_000);
          return [
            createAdmin({ ...options, credentials }, client),
            new Administration(new Cluster(options.namesrvAddr, client, credentials)),
          ];
        };
        await sleep(client.clock, 5_000);
        for (const topic of ['orders', 'mail']) {
          await owner.ensureTopic(topic);
          for (const name of ['a', 'b', 'c', 'd']) await owner.ensureSchedule(topic, name, YEARLY);
        }
        await owner.ensureTopic('pinned', ONE);
        const ownersOf = async (topic: string): Promise<string[]> =>
          (await root.schedules.list(topic)).map(({ brokerName }) => brokerName);

        const [, commands] = await user('shop', { 'Topic:orders': ['Get', 'Create'] });
        await execute(updateTopic(commands, 'orders', ONE));
        t.deepEqual(await ownersOf('orders'), Array(4).fill(HOME));

        const [reader] = await user('billing', { 'Group:billing': ['Get', 'Create'] });
        for (const topic of ['pinned', 'mail', 'orders']) await reader.ensureTopic(topic, UNDO);
        await reader.ensureGroup('billing', { limits: { orders: { concurrency: 1 } } });

        const [mailer] = await user('mailer', { 'Topic:mail': ['Create'], 'Topic:orders': ['Get'] });
        await mailer.ensureTopic('mail', { colocateWith: 'orders' });
        await sleep(client.clock, 5_000);
        t.deepEqual(await ownersOf('mail'), Array(4).fill(HOME));
      }),
    { groups: 3, secured: true },
  ),
);

import { execute, groupActivity, resetGroup } from '@ledgermq/admin';
import { createLitePullConsumer, createPushConsumer } from '@ledgermq/client/ports';
import { missedInQueues, RequestCode } from '@ledgermq/protocol';
import test from 'ava';
import { doctorWarnings } from '../../src/world/doctor.ts';
import { AdminCluster, type AdminClusterOptions } from './admin-cluster.ts';
import { HOUR_MS, Shop } from './grown-topic.ts';

const FROM_FIRST = { consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET' } as const;

function run(
  program: (shop: Shop, cluster: AdminCluster) => Promise<void>,
  options: AdminClusterOptions = {},
) {
  return AdminCluster.run((cluster) => cluster.command((session) => program(new Shop(session), cluster)), {
    founders: 1,
    ...options,
  });
}

async function missed({ session: { admin } }: Shop, group = 'billing'): Promise<Record<string, number>> {
  const { queues } = await groupActivity(admin.cluster, group, ['broker-a']);
  return Object.fromEntries(missedInQueues(queues).map(({ topic, count }) => [topic, count]));
}

async function findings({ session }: Shop, { world }: AdminCluster): Promise<string[]> {
  return (await doctorWarnings(world, session)).filter((text) => text.startsWith('missed-messages'));
}

type Handler = (body: string) => unknown;
type Start = (shop: Shop, handle: Handler, selector?: string) => Promise<{ shutdown(): Promise<unknown> }>;

const CONSUMERS: Readonly<Record<string, Start>> = {
  Worker: (shop, handle, selector = '*') =>
    shop
      .worker('billing', { concurrency: 1 })
      .subscribe('quotes', { selector }, async ({ body }) => void (await handle(body.toString())))
      .start(),
  Consumer: ({ session: { options, client } }, handle, selector = '*') =>
    createPushConsumer(
      'billing',
      { ...options, ...FROM_FIRST, concurrency: 1, pullThresholdForQueue: 40 },
      client,
    )
      .subscribe('quotes', { selector }, async ({ body }) => void (await handle(body.toString())))
      .start(),
};

for (const [name, start] of Object.entries(CONSUMERS)) {
  test.serial(`what expires while a ${name} is down is counted, and stays so after it returns`, (t) =>
    run(async (shop, cluster) => {
      await shop.admin.ensureTopic('quotes', { queues: 4, retention: 10_000 });
      const first = await start(shop, () => undefined);
      await shop.send('quotes', 3);
      await shop.sleep(3_000);
      await first.shutdown();
      await shop.send('quotes', 47);
      t.deepEqual(await missed(shop), {});
      await shop.sleep(20_000);
      t.deepEqual(await missed(shop), { quotes: 47 });
      t.deepEqual(await findings(shop, cluster), [
        'missed-messages billing: retention has removed 47 messages of quotes before the group got them',
      ]);
      await start(shop, () => undefined);
      await shop.send('quotes', 8);
      await shop.sleep(30_000);
      t.deepEqual(await missed(shop), { quotes: 47 });
      t.regex((await findings(shop, cluster)).join(), /47 messages .* the last at least/);
    }),
  );

  test.serial(`a ${name} that is too slow has missed what it did not get`, (t) =>
    run(async (shop) => {
      await shop.admin.ensureTopic('quotes', { queues: 1, retention: 5_000 });
      const got = new Set<string>();
      await start(shop, (body) => shop.sleep(200).then(() => got.add(body)));
      await shop.sleep(2_000);
      for (let round = 0; round < 30; round += 1) {
        await shop.send('quotes', 30, (at) => ({ body: `${round}/${at}` }));
        await shop.sleep(1_000);
      }
      await shop.sleep(60_000);
      t.true(got.size < 600);
      // The master does not know what a consumer that pulls has finished since its last commit.
      const excess = ((await missed(shop))['quotes'] ?? 0) - (900 - got.size);
      t.true(excess >= 0 && excess <= (name === 'Worker' ? 0 : got.size), String(excess));
    }),
  );

  test.serial(`a ${name} that starts late, is slow or filters everything has missed nothing`, (t) =>
    run(async (shop, cluster) => {
      await shop.admin.ensureTopic('quotes', { queues: 1, retention: 2_000 });
      await shop.send('quotes', 20);
      await shop.sleep(10_000);
      let handled = 0;
      await start(shop, () => shop.sleep(12_000).then(() => (handled += 1)), 'rare');
      await shop.sleep(2_000);
      await shop.send('quotes', 1, () => ({ tags: 'rare' }));
      await shop.until('it is handled', async () => {
        t.deepEqual(await missed(shop), {});
        return handled === 1;
      });
      for (let round = 0; round < 50; round += 1) {
        await shop.send('quotes', 2, () => ({ tags: 'common' }));
        await shop.sleep(1_000);
        t.deepEqual(await missed(shop), {});
      }
      t.deepEqual(await findings(shop, cluster), []);
    }),
  );

  test.serial(`what the size of the log pushes out before a ${name} returns is counted`, (t) =>
    run(
      async (shop, cluster) => {
        await shop.admin.ensureTopic('quotes', { queues: 2 });
        const first = await start(shop, () => undefined);
        await shop.sleep(3_000);
        await first.shutdown();
        await shop.send('quotes', 400, (at) => ({ body: String(at).padEnd(1_000) }));
        await shop.sleep(90_000);
        t.true((cluster.master()?.logRange().start ?? 0) > 0);
        const gone = 400 - (await shop.stored('quotes'));
        t.deepEqual(await missed(shop), { quotes: gone });
        const got = new Set<string>();
        await start(shop, (body) => got.add(body));
        await shop.sleep(30_000);
        t.deepEqual(await missed(shop), { quotes: 400 - got.size });
      },
      { logBytesMax: 131_072 },
    ),
  );
}

test.serial('messages that expire behind a failing key are counted', (t) =>
  run(async (shop) => {
    await shop.admin.ensureTopic('quotes', { queues: 1, retention: 5_000 });
    let attempts = 0;
    const worker = shop.worker('billing');
    worker.subscribe('quotes', { order: 'key' }, () =>
      (attempts += 1) === 1 ? { retryAfter: 30_000 } : undefined,
    );
    await worker.start();
    await shop.send('quotes', 1, () => ({ shardingKey: 'k' }));
    await shop.sleep(1_000);
    await shop.send('quotes', 25, () => ({ shardingKey: 'k' }));
    await shop.sleep(15_000);
    t.deepEqual(await missed(shop), { quotes: 25 });
    await shop.sleep(30_000);
    t.is(attempts, 2);
    t.deepEqual(await missed(shop), { quotes: 25 });
  }),
);

test.serial('a reset does not hide what was missed, and an offset of 0 in an old queue adds nothing', (t) =>
  run(async (shop) => {
    const { admin, options, client } = shop.session;
    await shop.admin.ensureTopic('quotes', { queues: 1, retention: 2_000 });
    const commit = (consumerGroup: string) =>
      admin.cluster.call('broker-a', RequestCode.UPDATE_CONSUMER_OFFSET, {
        ...{ consumerGroup, topic: 'quotes', queueId: '0', commitOffset: '0' },
      });
    await commit('billing');
    await shop.send('quotes', 9);
    await shop.sleep(10_000);
    await execute(resetGroup(admin, { group: 'billing', topic: 'quotes', to: 'end' }));
    t.deepEqual(await missed(shop), { quotes: 9 });

    await commit('late');
    await commit('billing');
    const lite = createLitePullConsumer('late', options, client);
    lite.subscribe('quotes');
    await lite.start();
    await lite.poll(3_000);
    t.deepEqual(await missed(shop, 'late'), {});
    t.deepEqual(await missed(shop), { quotes: 9 });
  }),
);

test.serial('ensureTopic declares, changes and ends a retention', (t) =>
  run(
    async ({ admin }) => {
      const retentionAfter = async (options: Parameters<typeof admin.ensureTopic>[1]) => {
        await admin.ensureTopic('quotes', options);
        return (await admin.describeTopic('quotes'))?.retention;
      };
      t.is(await retentionAfter({ retention: 600_000 }), 600_000);
      t.is(await retentionAfter({ queues: 16 }), 600_000);
      t.is(await retentionAfter({ retention: 2 * HOUR_MS }), 2 * HOUR_MS);
      t.is((await admin.describeTopic('quotes'))?.queues.length, 16);
      for (const retention of [0, 72, 86_400, -1_000, Infinity, Number.NaN, '10m' as never])
        await t.throwsAsync(retentionAfter({ retention }), { message: /milliseconds/ });
      await t.throwsAsync(retentionAfter({ retention: 100 * HOUR_MS }), { message: /brokers update/ });
      t.is(await retentionAfter({ retention: null }), undefined);
    },
    { groups: 2 },
  ),
);

for (const change of ['purge', 'reset'])
  test.serial(`a ${change} keeps the count of what expired behind a key and in a gap`, (t) =>
    run(async (shop) => {
      await shop.admin.ensureTopic('quotes', { queues: 1, retention: 5_000 });
      const worker = shop.worker('billing');
      await worker.subscribe('quotes', { order: 'key' }, () => ({ retryAfter: 600_000 })).start();
      await shop.send('quotes', 26, () => ({ shardingKey: 'k' }));
      await shop.sleep(2_000);
      await worker.shutdown();
      await shop.send('quotes', 47);
      await shop.sleep(20_000);
      t.deepEqual(await missed(shop), { quotes: 72 });
      for (let round = 0; round < 2; round += 1) {
        if (change === 'purge') await shop.admin.purgeTopic('quotes');
        else await execute(resetGroup(shop.session.admin, { group: 'billing', topic: 'quotes', to: 'end' }));
        await shop.sleep(10_000);
        t.deepEqual(await missed(shop), { quotes: 72 });
      }
    }),
  );

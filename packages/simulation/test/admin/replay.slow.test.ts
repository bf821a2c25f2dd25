import { deleteGroup } from '@ledgermq/admin';
import type { WorkerHandler } from '@ledgermq/client';
import { createLitePullConsumer, createPushConsumer } from '@ledgermq/client/ports';
import test from 'ava';
import { HOUR_MS, Shop } from './grown-topic.ts';

const NOTHING = { replayed: 0, corrected: 0, unfinished: 0, deadLetters: 0, truncated: false };

/** Four payments of one customer wait behind a retry. Then other customers pay twice each. */
async function stuckPayments(shop: Shop) {
  const state = { isStuck: true, handled: [] as string[], since: 0 };
  await shop.admin.ensureTopic('payments', { oneBrokerGroup: false });
  const handler: WorkerHandler = ({ body, shardingKey }) => {
    if (shardingKey === 'stuck' && state.isStuck) return { retryAfter: 20_000 };
    return void state.handled.push(body.toString());
  };
  await shop.worker('billing').subscribe('payments', { order: 'key' }, handler).start();
  await shop.send('payments', 4, (at) => ({ shardingKey: 'stuck', body: `stuck ${at}` }));
  await shop.sleep(2_000);
  state.since = shop.session.client.clock.now();
  await shop.send('payments', 40, (at) => ({ shardingKey: `c${at % 20}`, keys: [`order-${at}`] }));
  await shop.until('the others are handled', () => state.handled.length === 40);
  await shop.sleep(1_000);
  state.handled.length = 0;
  return state;
}

const STUCK = ['stuck 0', 'stuck 1', 'stuck 2', 'stuck 3'];

test.serial(
  'a rewind that would drop waiting payments changes no broker group, and a replay only adds',
  (t) =>
    Shop.run(async (shop) => {
      const state = await stuckPayments(shop);
      const { admin } = shop;
      const message = /would skip 4 messages of payments that billing has not finished.*replay.*skip: true/;
      for (const dryRun of [true, false])
        await t.throwsAsync(admin.resetOffsets('billing', 'payments', state.since, { dryRun }), { message });
      await shop.sleep(2_000);
      t.deepEqual(state.handled, []);

      const all = { ...NOTHING, replayed: 40, unfinished: 4 };
      t.deepEqual(await admin.replay('billing', 'payments', { from: 'start', dryRun: true }), all);
      t.deepEqual(await admin.replay('billing', 'payments', { key: 'stuck' }), { ...NOTHING, unfinished: 4 });
      t.like(await admin.replay('billing', 'payments', { from: 'start', to: state.since }), { replayed: 0 });
      t.like(await admin.replay('billing', 'payments', { key: 'c3' }), { replayed: 2 });
      t.like(await admin.replay('billing', 'payments', { key: 'order-7' }), { replayed: 1 });
      await shop.sleep(2_000);
      t.deepEqual(state.handled.splice(0).sort(), ['23', '3', '7']);

      t.deepEqual(await admin.replay('billing', 'payments', { from: 'start' }), all);
      await shop.until('all come again', () => state.handled.length === 40);
      state.isStuck = false;
      await shop.until('nothing is left', async () => (await admin.lag('billing')).lag === 0);
      t.deepEqual(state.handled.slice(40), STUCK);
    }),
);

test.serial('a reset skips if its option or its position says so, and its preview names restarts', (t) =>
  Shop.run(async (shop) => {
    const state = await stuckPayments(shop);
    const { admin, session } = shop;
    const names = ['billing', 'payments'] as const;
    const reset = { group: 'billing', topic: 'payments', to: 'start' } as const;
    const planned = await session.admin.offsets.planReset(reset, await shop.holders('payments'));
    t.deepEqual(planned.map(({ restarted }) => restarted).filter(Boolean), [1]);
    for (const to of [new Date(session.client.clock.now()), 'end'])
      await t.notThrowsAsync(admin.resetOffsets(...names, to, { dryRun: true }));
    await t.throwsAsync(admin.resetOffsets(...names, 'end', { skip: false }), { message: /skip 4 messages/ });
    await admin.resetOffsets(...names, state.since, { skip: true });
    await shop.until('nothing is left', async () => (await admin.lag('billing')).lag === 0);
    t.is(state.handled.length, 40);
    await admin.ensureGroup('newcomers');
    await t.notThrowsAsync(admin.resetOffsets('newcomers', 'payments', state.since));
  }),
);

test.serial('a replay needs a selection, and a group that would get it', (t) =>
  Shop.run(async (shop) => {
    const { admin } = shop;
    await shop.send('orders', 3);
    await admin.ensureGroup('idle');
    for (const options of [
      {},
      { key: '' },
      { from: '1h', to: '2h' },
      { from: 'end' },
      { since: '1h' },
      { to: '1h' },
    ])
      await t.throwsAsync(admin.replay('idle', 'orders', options), { code: 'ERR_MQ_BAD_OPTIONS' });
    await t.throwsAsync(admin.replay('idle', 'orders', { from: 'start' }), {
      message: /has not consumed orders/,
    });
    const worker = await shop
      .worker('billing')
      .subscribe('orders', () => undefined)
      .start();
    await shop.sleep(3_000);
    await worker.shutdown();
    await shop.sleep(HOUR_MS / 30);
    t.like(await admin.replay('billing', 'orders', { from: 'start' }), { replayed: 3 });
    const bodies = await shop.consume('orders');
    await shop.until('a worker that was away gets them', () => bodies.length === 3);
  }),
);

test.serial('outputs are stored again after a replay and after each reset', (t) =>
  Shop.run(async (shop) => {
    const { admin } = shop;
    await admin.ensureTopic('items', { oneBrokerGroup: false, deduplicationWindow: HOUR_MS });
    await admin.ensureTopic('orders', { queues: 1, oneBrokerGroup: true });
    await shop.send('orders', 11);
    const bodies = await shop.consume('items', 'readers');
    const handler: WorkerHandler = ({ body }, { emit }) => {
      // It holds the offset of the group, so that no reset changes that.
      if (body.toString() === '0') return { retryAfter: HOUR_MS };
      emit({ topic: 'items', body: 'keyed', shardingKey: body.toString() });
      emit({ topic: 'items', body: 'plain' });
      return emit({ topic: 'items', body: 'once', deduplicationKey: body.toString() });
    };
    await shop.worker('billing').subscribe('orders', handler).start();
    const passes = [
      () => undefined,
      () => admin.replay('billing', 'orders', { from: 'start' }),
      () => admin.replay('billing', 'orders', { from: 'start' }),
      () => admin.resetOffsets('billing', 'orders', 'start'),
      () => admin.resetOffsets('billing', 'orders', 'start'),
    ];
    for (const [at, pass] of passes.entries()) {
      await pass();
      await shop.sleep(5_000);
      const counts = ['keyed', 'plain', 'once'].map((kind) => bodies.filter((one) => one === kind).length);
      t.deepEqual(counts, [10 * (at + 1), 10 * (at + 1), 10], `pass ${at}`);
    }
  }),
);

test.serial('a replay leaves out a dead letter, and has its correction once that is handled', (t) =>
  Shop.run(async (shop) => {
    const { admin, session } = shop;
    await admin.ensureTopic('items', { oneBrokerGroup: false });
    await shop.send('orders', 3, () => ({ shardingKey: 'c' }));
    const items = await shop.consume('items', 'readers');
    const handler: WorkerHandler = ({ body }, { emit }) => {
      if (body.toString() === '1') throw new Error('no amount');
      emit({ topic: 'items', body, shardingKey: 'c' });
    };
    await shop
      .worker('billing', { maxReconsumeTimes: 0 })
      .subscribe('orders', { order: 'key' }, handler)
      .start();
    await shop.sleep(3_000);
    const replay = (): Promise<unknown> => admin.replay('billing', 'orders', { key: 'c' });
    t.deepEqual(await replay(), { ...NOTHING, replayed: 2, deadLetters: 1 });
    await shop.sleep(3_000);
    const letters = await session.admin.messages.ranges('%DLQ%billing');
    const options = { toTopic: false, force: false, dryRun: false, body: Buffer.from('one') };
    await Array.fromAsync(session.admin.deadLetters.resend('billing', letters, {}, options));
    await shop.sleep(3_000);
    t.deepEqual(await replay(), { ...NOTHING, replayed: 3, corrected: 1 });
    await shop.sleep(3_000);
    t.deepEqual(items, ['0', '2', '0', '2', 'one', '0', 'one', '2']);
  }),
);

test.serial(
  'the copies of a key that has moved go to one broker group, and a run that stops says where',
  (t) =>
    Shop.run(async (shop) => {
      const { admin, session } = shop;
      await admin.ensureTopic('orders', { oneBrokerGroup: false });
      const bodies = await shop.consume('orders');
      const keyed = (from: number) => (at: number) => ({ shardingKey: `c${at}`, body: String(from + at) });
      await shop.send('orders', 10, keyed(0));
      await admin.ensureTopic('orders', { oneBrokerGroup: true });
      await shop.sleep(10_000);
      await shop.send('orders', 10, keyed(10));
      await shop.until(
        'all are handled',
        async () => bodies.length === 20 && (await admin.lag('billing')).lag === 0,
      );
      t.like(await admin.replay('billing', 'orders', { from: 'start' }), { replayed: 20 });
      await shop.until('all come again', () => bodies.length === 40);
      const copies = await session.admin.messages.ranges('%RETRY%billing');
      t.is(copies.filter(({ to }) => to > 0).length, 1);

      await Promise.all(
        Array.from({ length: 600 }, () => shop.producer.send({ topic: 'orders', body: 'x' })),
      );
      await shop.until('all are handled', async () => (await admin.lag('billing')).lag === 0);
      const { replays } = session.admin;
      const plan = await replays.plan({
        group: 'billing',
        topic: 'orders',
        from: 'start',
        to: 'end',
        key: null,
      });
      const stopped = replays.run(plan, (replayed) => {
        if (replayed > 0) throw new Error('interrupted');
      });
      await t.throwsAsync(stopped, {
        message: /stopped after \d+ messages \(interrupted\); to go on, replay from 20/,
      });
    }),
);

test.serial('a consumer that pulls in order gets a replay, and one that polls is refused', (t) =>
  Shop.run(async (shop) => {
    const { admin, session } = shop;
    await shop.send('orders', 5, () => ({ shardingKey: 'c' }));
    const options = { ...session.options, consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET' } as const;
    const bodies: string[] = [];
    await createPushConsumer('billing', options, session.client)
      .subscribe('orders', { order: 'queue' }, ({ body }) => void bodies.push(body.toString()))
      .start();
    const poller = createLitePullConsumer('audit', options, session.client);
    poller.subscribe('orders');
    await poller.start();
    await poller.poll(5_000);
    await poller.commit();
    await shop.sleep(12_000);
    t.like(await admin.replay('billing', 'orders', { from: 'start' }), { replayed: 5 });
    await shop.until('all come again', () => bodies.length === 10);
    t.is(bodies.join(''), '0123401234');
    const refused = { message: /do not read its retry topic/ };
    await t.throwsAsync(admin.replay('audit', 'orders', { from: 'start' }), refused);
    await poller.shutdown();
    await shop.sleep(2_000);
    await t.throwsAsync(admin.replay('audit', 'orders', { from: 'start' }), refused);
  }),
);

const ALL = { group: 'billing', topic: 'orders', from: 'start', to: 'end', key: null } as const;

/** Of the orders 0, 1 and 2, which are a second apart, the group gives up 1 as soon as `isDue` holds. */
async function failingOrder(shop: Shop, isDue = () => true) {
  const [handled, times]: [string[], number[]] = [[], []];
  for (const body of ['0', '1', '2']) {
    times.push(shop.session.client.clock.now());
    await shop.producer.send({ topic: 'orders', body });
    await shop.sleep(1_000);
  }
  const worker = await shop
    .worker('billing', { maxReconsumeTimes: 0 })
    .subscribe('orders', async ({ body }) => {
      if (body.toString() !== '1') return void handled.push(body.toString());
      await shop.until('it is due', isDue);
      throw new Error('no amount');
    })
    .start();
  await shop.sleep(3_000);
  return { worker, handled, times };
}

test.serial('a message that dies during a replay is only a dead letter', (t) =>
  Shop.run(async (shop) => {
    let isDue = false;
    await failingOrder(shop, () => isDue);
    const { replays } = shop.session.admin;
    const plan = await replays.plan(ALL);
    isDue = true;
    await shop.sleep(3_000);
    t.deepEqual(await replays.run(plan), { ...NOTHING, replayed: 2, deadLetters: 1 });
  }),
);

test.serial('a replay holds only the letters of its range', (t) =>
  Shop.run(async (shop) => {
    const [, second = 0, third = 0] = (await failingOrder(shop)).times;
    const ranges = [{ to: second }, { from: second, to: third }, { from: third }];
    const plans = await Promise.all(ranges.map((one) => shop.session.admin.replays.plan({ ...ALL, ...one })));
    t.deepEqual(
      plans.map(({ letters }) => letters.isEmpty),
      [true, false, true],
    );
  }),
);

test.serial('a letter that was resent to its topic supersedes its original', (t) =>
  Shop.run(async (shop) => {
    const { admin } = shop;
    const { handled } = await failingOrder(shop);
    const [letter] = await admin.deadLetters('billing');
    await admin.correctDeadLetter('billing', letter?.id ?? '', { body: 'one' }, { toTopic: true });
    await admin.deleteDeadLetters('billing', { resent: true });
    await shop.sleep(3_000);
    handled.length = 0;
    for (const dryRun of [true, false])
      t.deepEqual(await admin.replay('billing', 'orders', { from: 'start', dryRun }), {
        ...NOTHING,
        replayed: 3,
        corrected: 1,
      });
    await shop.sleep(3_000);
    t.deepEqual(handled.sort(), ['0', '2', 'one']);
    t.deepEqual(await admin.deadLetters('billing'), []);
  }),
);

test.serial('the deletion of a group names the resent letters that it has not handled', (t) =>
  Shop.run(async (shop) => {
    const { admin, session } = shop;
    const { worker } = await failingOrder(shop);
    const [letter] = await admin.deadLetters('billing');
    const correct = () =>
      admin.correctDeadLetter('billing', letter?.id ?? '', { body: 'one' }, { force: true });
    const plan = () => deleteGroup(session.admin, 'billing').plan();
    await correct();
    await shop.sleep(3_000);
    await worker.shutdown();
    const handled = await plan();
    t.is(handled.destroys, 0);
    t.notRegex(String(handled.warnings), /resent/);
    await correct();
    const { destroys, warnings } = await plan();
    t.is(destroys, 1);
    t.regex(String(warnings), /1 resent dead letter.*dlq resend billing --all --force/);
  }),
);

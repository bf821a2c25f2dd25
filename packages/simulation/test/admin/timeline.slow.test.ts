import { UnrecoverableError, type Timeline } from '@ledgermq/client';
import { Gaps, type StoredMessage } from '@ledgermq/client/internal';
import { createTransactionProducer } from '@ledgermq/client/ports';
import { RequestCode, ResponseCode } from '@ledgermq/protocol';
import test from 'ava';
import { AdminCluster } from './admin-cluster.ts';
import { HOUR_MS, Shop } from './grown-topic.ts';

const rowsOf = ({ messages }: Timeline): string[] =>
  messages.map(({ topic, preview, state, groups }) =>
    [topic, preview, state, ...groups.map((one) => `${one.group}:${one.state}`)].join(' '),
  );

async function listed({ session: { admin } }: Shop, topic: string, key: string): Promise<string[]> {
  const itemOf = ({ body }: StoredMessage): string => String(body);
  const { items } = await admin.keys.inTopic({ topic, key, limit: 50, itemOf }, new Gaps(admin.cluster));
  return items.toReversed();
}

async function resend({ session: { admin } }: Shop, group: string, body: string): Promise<void> {
  const { deadLetters, messages } = admin;
  const options = { toTopic: false, force: false, dryRun: false, body: Buffer.from(body) };
  await Array.fromAsync(deadLetters.resend(group, await messages.ranges(`%DLQ%${group}`), {}, options));
}

test.serial('a timeline follows a key through steps, retries, a dead letter and its correction', (t) =>
  Shop.run(async (shop) => {
    const { admin, producer } = shop;
    await admin.ensureTopic('orders', { oneBrokerGroup: true });
    for (const topic of ['payments', 'reminders']) await admin.ensureTopic(topic, { colocateWith: 'orders' });
    await admin.ensureTopic('mail', { oneBrokerGroup: false });
    const workers = {
      checkout: shop.worker('checkout').subscribe('orders', ({ body }, { emit }) => {
        emit({ topic: 'reminders', body: `remind ${String(body)}`, delayTimeMs: HOUR_MS });
        emit({ topic: 'payments', body: `pay ${String(body)}` });
      }),
      audit: shop.worker('audit').subscribe('orders', () => Promise.reject(new Error('ledger closed'))),
      bank: shop.worker('bank').subscribe('payments', ({ body, properties }, { emit }) => {
        if (String(body) === 'pay 7') throw new UnrecoverableError('no such card');
        // It has a sharding key in a topic of several broker groups, so it is not atomic.
        const input = { LEDGERMQ_INPUT: properties.get('LEDGERMQ_INPUT') ?? 'none' };
        emit({ topic: 'mail', body: `mail ${String(body)}`, shardingKey: 'customer', properties: input });
      }),
    };
    for (const worker of Object.values(workers)) await worker.start();
    const order = await producer.send({ topic: 'orders', body: '7', shardingKey: 'order 7' });
    await producer.send({ topic: 'orders', body: '8', shardingKey: 'order 8' });
    await shop.sleep(8_000);

    const stuck = await admin.timeline('order 7');
    t.deepEqual(rowsOf(stuck), [
      'orders 7 stored audit:waiting-for-retry checkout:handled',
      'payments pay 7 stored bank:dead-letter',
      'reminders remind 7 not-due',
    ]);
    const [first, payment, reminder] = stuck.messages;
    t.like(stuck, { earlier: null, missing: { length: 0 } });
    t.like(first, { id: order.offsetMsgId, hasKey: true, emittedBy: null, shardingKey: 'order 7' });
    t.true(first!.groups[0]!.nextRetryAt! > first!.time + 8_000);
    t.regex(first?.groups[0]?.error ?? '', /ledger closed/);
    t.like(payment, { hasKey: false, emittedBy: order.msgId });
    t.regex(payment?.groups[0]?.error ?? '', /no such card/);
    t.is(
      (await shop.session.admin.messages.findByOffsetId(payment!.groups[0]!.deadLetterId!))?.topic,
      '%DLQ%bank',
    );
    t.true(reminder!.timer!.dueAt >= reminder!.time + HOUR_MS - 1_000);

    await resend(shop, 'bank', 'pay again');
    await shop.sleep(30_000);
    const repaired = await admin.timeline('order 7');
    t.deepEqual(rowsOf(repaired).slice(1), [
      'payments pay 7 stored bank:handled',
      'mail mail pay again stored',
      'reminders remind 7 not-due',
    ]);
    const [bank] = repaired.messages[1]?.groups ?? [];
    t.like(bank, { resent: true, deadLetterId: null, correction: { preview: 'pay again' } });
    t.regex(bank?.answer ?? '', /corrected body/);
    t.is(bank?.journey.at(-1)?.text, 'corrected and resent to the group');
    t.is(repaired.messages[2]?.emittedBy, payment?.msgId);
    t.deepEqual(rowsOf(await admin.timeline('order 7', { topic: 'mail' })), []);
    t.deepEqual(rowsOf(await admin.timeline('order 7', { to: first!.time })), []);
    await t.throwsAsync(admin.timeline('order 7', { topic: 'ordres' }), { message: /ordres/ });
    for (const options of [{ limit: 0 }, { limit: 201 }, { cursor: 'x' }, { from: 2, to: 1 }, { since: 1 }])
      await t.throwsAsync(admin.timeline('order 7', options), { code: 'ERR_MQ_BAD_OPTIONS' });
    await t.throwsAsync(admin.timeline(''), { code: 'ERR_MQ_BAD_OPTIONS' });
  }),
);

test.serial('a lookup finds what waits, and not what was recalled or rolled back', (t) =>
  Shop.run(async (shop) => {
    const { admin, producer, session } = shop;
    await admin.ensureTopic('orders', { deduplicationWindow: HOUR_MS });
    const listener = {
      executeLocalTransaction: ({ body }: { body: unknown }) =>
        String(body) === 'open' ? ('UNKNOW' as const) : ('ROLLBACK_MESSAGE' as const),
      checkLocalTransaction: () => 'UNKNOW' as const,
    };
    const bank = createTransactionProducer('bank', listener, session.options, session.client);
    await bank.start();
    const messages = [
      { body: 'late', deduplicationKey: 'k', delayTimeMs: HOUR_MS },
      { body: 'duplicate', deduplicationKey: 'k' },
      { body: 'arrived', shardingKey: 'k', delayTimeMs: 1_000 },
      { body: 'recalled', keys: 'k', delayTimeMs: HOUR_MS },
    ];
    for (const message of messages) {
      const sent = await producer.send({ topic: 'orders', ...message });
      if (message.body === 'recalled') await producer.recall(sent.recallHandle ?? '');
      await shop.sleep(2_000);
    }
    for (const body of ['open', 'undone']) {
      await bank.sendMessageInTransaction({ topic: 'orders', body, keys: 'k' });
      await shop.sleep(100);
    }
    t.deepEqual(await listed(shop, 'orders', 'k'), ['late', 'arrived', 'open']);
    t.deepEqual(rowsOf(await admin.timeline('k')), [
      'orders arrived stored',
      'orders recalled recalled',
      'orders open not-committed',
      'orders undone rolled-back',
      'orders late not-due',
    ]);
    const stock = await session.admin.messages.findByKey({ topic: 'orders', key: 'k', uniqueKey: false });
    t.deepEqual(stock, [], "RocketMQ's query knows only ids and keys");
  }),
);

test.serial(
  'pages over several broker groups have each message once, and the first has the pending timers',
  (t) =>
    Shop.run(async (shop) => {
      const { admin, producer } = shop;
      await admin.ensureTopic('events', { oneBrokerGroup: false });
      await producer.send({ topic: 'events', body: 'timer', keys: 'k', delayTimeMs: HOUR_MS });
      for (let at = 0; at < 25; at += 1) {
        await shop.sleep(5);
        await producer.send({ topic: 'events', body: String(at), keys: 'k' });
      }
      const pages: Timeline[] = [await admin.timeline('k', { limit: 10 })];
      for (const { earlier } of pages)
        if (earlier !== null) pages.push(await admin.timeline('k', { limit: 10, cursor: earlier }));
      const numbers = (from: number, length: number): string[] =>
        Array.from({ length }, (_, at) => String(from + at));
      t.deepEqual(
        pages.map(({ messages }) => messages.map(({ preview }) => preview)),
        [[...numbers(15, 10), 'timer'], numbers(5, 10), [...numbers(0, 5), 'timer']],
      );
      t.true(new Set(pages[0]?.messages.map(({ brokerName }) => brokerName)).size > 1);
    }),
);

test.serial('outputs without end are cut off, and the timeline says so', (t) =>
  Shop.run(async (shop) => {
    await shop.admin.ensureTopic('loop', { oneBrokerGroup: true });
    const worker = shop.worker('doubler').subscribe('loop', ({ body }, { emit }) => {
      if (body.length === 1) for (let at = 0; at < 150; at += 1) emit({ topic: 'loop', body: 'xx' });
      if (body.length === 2) emit({ topic: 'loop', body: 'xxx' });
    });
    await worker.start();
    await shop.producer.send({ topic: 'loop', body: 'x', keys: 'k' });
    await shop.until('all are emitted', async () => (await shop.stored('loop')) === 301);
    const { messages, missing } = await shop.admin.timeline('k');
    t.is(messages.length, 201);
    t.like(missing, [{ source: 'further outputs' }]);
  }),
);

test.serial('a master of an earlier release is searched topic by topic, and is named', (t) =>
  Shop.run(async (shop) => {
    const { cluster } = shop.session.admin;
    await shop.admin.ensureTopic('orders', { oneBrokerGroup: true });
    await shop.producer.send({ topic: 'orders', body: 'by key', keys: 'k' });
    await shop.producer.send({ topic: 'orders', body: 'by sharding key', shardingKey: 'k' });
    const ask = cluster.askBroker.bind(cluster);
    cluster.askBroker = async (name, code, ...rest) => {
      const response = await ask(name, code, ...rest);
      const isNew = code === RequestCode.LEDGERMQ_FIND_MESSAGES;
      return isNew ? { ...response, code: ResponseCode.REQUEST_CODE_NOT_SUPPORTED } : response;
    };
    const story = await shop.session.admin.timelines.of('k');
    t.deepEqual(rowsOf(story), ['orders by key stored']);
    t.regex(story.missing[0]?.reason ?? '', /earlier release/);
    t.deepEqual(await listed(shop, 'orders', 'k'), ['by key']);
  }),
);

/** A message that waits for a retry, one that its group has not reached, and a timer. */
async function leaveUnfinished(shop: Shop): Promise<string[]> {
  for (const topic of ['orders', 'unread', 'fill']) await shop.admin.ensureTopic(topic, { queues: 1 });
  await shop
    .worker('billing')
    .subscribe('orders', () => ({ retryAfter: HOUR_MS }))
    .start();
  const late = shop.worker('late').subscribe('unread', () => undefined);
  await late.start();
  await shop.sleep(3_000);
  await late.shutdown();
  for (const fields of [
    { topic: 'orders' },
    { topic: 'unread' },
    { topic: 'orders', delayTimeMs: HOUR_MS },
  ]) {
    await shop.producer.send({ body: 'x', shardingKey: 'k', ...fields });
    await shop.sleep(100);
  }
  await shop.sleep(3_000);
  return [
    'orders x stored billing:waiting-for-retry',
    'unread x stored late:not-reached',
    'orders x not-due',
  ];
}

const SMALL_LOG = { founders: 1, groups: 1, segmentBytes: 65_536, snapshotIntervalBytes: 65_536 };

test.serial('relocated messages are told once while their originals are still in the log', (t) =>
  AdminCluster.run(
    (cluster) =>
      cluster.command(async (session) => {
        const shop = new Shop(session);
        const rows = await leaveUnfinished(shop);
        const master = cluster.master()!;
        Object.defineProperty(master.timers, 'heldLogTo', { value: master.appliedEnd });
        await shop.sleep(5_000);
        t.true(master.tables.runs.count > 0);
        t.deepEqual(rowsOf(await shop.admin.timeline('k')), rows);
      }),
    { ...SMALL_LOG, logBytesMax: 0 },
  ),
);

test.serial('leased and delayed messages are found after their part of the log was deleted', (t) =>
  AdminCluster.run(
    (cluster) =>
      cluster.command(async (session) => {
        const shop = new Shop(session);
        const [leased, , timer] = await leaveUnfinished(shop);
        const end = cluster.master()!.appliedEnd;
        await shop.until('the log is deleted', async () => {
          await shop.send('fill', 8, () => ({ body: Buffer.alloc(4_000) }));
          return cluster.master()!.logRange().start > end;
        });
        // `logBytesMax` has deleted the message that nobody had received.
        t.deepEqual(rowsOf(await shop.admin.timeline('k')), [leased, timer]);
      }),
    { ...SMALL_LOG, logBytesMax: 262_144 },
  ),
);

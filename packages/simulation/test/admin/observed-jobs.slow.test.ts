import { diagnose, gatherFacts, recentChanges } from '@ledgermq/admin';
import { Gaps } from '@ledgermq/client/internal';
import { createAdmin, createProducer, createWorker } from '@ledgermq/client/ports';
import { sleep } from '@ledgermq/platform';
import { encodeProperties, encodeStepHeader, encodeSteps, RequestCode } from '@ledgermq/protocol';
import test from 'ava';
import { AdminCluster } from './admin-cluster.ts';

const FROM_FIRST = { consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET' } as const;
const FOREVER = new Promise<never>(() => undefined);
const CHECKS = new Set(['schedules', 'limits', 'topic-placement', 'forgotten-keys', 'stuck-queue']);

function administer<T>(
  cluster: AdminCluster,
  work: (admin: ReturnType<typeof createAdmin>) => Promise<T>,
): Promise<T> {
  return cluster.command(({ options, client }) => work(createAdmin(options, client)));
}

function send(
  cluster: AdminCluster,
  more: { priority?: number; deduplicationKey?: string; keys?: string[] },
) {
  return cluster.command(({ options, client }) =>
    createProducer('shop', options, client).send({ topic: 'orders', body: 'x', ...more }),
  );
}

async function explain(cluster: AdminCluster, id: string): Promise<string> {
  const { state, answer } = await administer(cluster, (admin) => admin.explain(id, 'billing'));
  return `${state}: ${answer}`;
}

function doctor(cluster: AdminCluster): Promise<string[]> {
  return cluster.command(async ({ admin, options }) => {
    const probes = { adminPort: () => Promise.resolve({ notReady: [], strayGroups: [] }) };
    const facts = await gatherFacts(admin, { namesrvs: options.namesrvAddr, timeoutMs: 30_000, probes });
    const { findings, unchecked } = diagnose(facts);
    return [
      ...findings.flatMap(({ check, subject, cause }) => (CHECKS.has(check) ? `${subject}: ${cause}` : [])),
      ...unchecked.flatMap(({ checks, reason }) => (checks.some((check) => CHECKS.has(check)) ? reason : [])),
    ];
  });
}

function idsWithKey(cluster: AdminCluster, topic: string, key: string, uniqueKey = false): Promise<string[]> {
  return cluster.command(({ admin }) =>
    admin.messages.search(
      { topics: [topic], key, uniqueKey, itemOf: ({ msgId }) => msgId, onDenied: () => undefined },
      new Gaps(admin.cluster),
    ),
  );
}

test.serial(
  'explain names the limit and the priorities that hold a message back, and doctor finds nothing stuck',
  (t) =>
    AdminCluster.run(async (cluster) => {
      await administer(cluster, async (admin) => {
        await admin.ensureTopic('orders', { priorityLevels: 3 });
        await admin.ensureGroup('billing', { limits: { orders: { concurrency: 1 } } });
      });
      const { msgId } = await send(cluster, { priority: 0 });
      for (const priority of [2, 2, 1]) await send(cluster, { priority });
      const handler = { hangs: true };
      cluster.begin(async ({ options, client }) => {
        const worker = createWorker('billing', { ...options, ...FROM_FIRST }, client);
        worker.subscribe('orders', async () => {
          while (handler.hangs) await sleep(client.clock, 500);
        });
        await worker.start();
        return FOREVER;
      });
      await cluster.pass(3_000);
      t.regex(
        await explain(cluster, msgId),
        /^not-reached: .*concurrency limit of 1, with 1 message on lease. 2 messages of higher priority go first\./,
      );
      const rate = { count: 1, period: 3_600_000 };
      await administer(cluster, (admin) =>
        admin.ensureGroup('billing', { limits: { orders: { rate } }, priorityFactor: 80 }),
      );
      handler.hangs = false;
      await cluster.pass(70_000);
      t.regex(await explain(cluster, msgId), /rate limit of 1 in .*go first, in 80 % of the receives/);
      t.deepEqual(await doctor(cluster), []);
    }),
);

test.serial('explain follows the message of a schedule and the output of its step', (t) =>
  AdminCluster.run(async (cluster) => {
    const ids = new Map<string, string>();
    await administer(cluster, async (admin) => {
      for (const topic of ['orders', 'parcels']) await admin.ensureTopic(topic, { queues: 1 });
      await admin.ensureSchedule('orders', 'tick', { every: 1_000, message: { body: 'x' } });
    });
    cluster.begin(async ({ options, client }) => {
      const worker = createWorker('billing', { ...options, ...FROM_FIRST }, client);
      for (const name of ['orders', 'parcels'])
        worker.subscribe(name, ({ topic, msgId }, { emit }) => {
          if (!ids.has(topic)) ids.set(topic, msgId);
          if (topic === 'orders') emit({ topic: 'parcels', body: 'y' });
        });
      await worker.start();
      return FOREVER;
    });
    await cluster.until('an output has arrived', () => ids.size === 2);
    await cluster.pass(1_000);
    for (const id of ids.values()) t.regex(await explain(cluster, id), /^handled/);
  }),
);

test.serial('duplicates are found by no query, and their offsetMsgId leads to the first message', (t) =>
  AdminCluster.run(async (cluster) => {
    await administer(cluster, (admin) => admin.ensureTopic('orders', { deduplicationWindow: 3_600_000 }));
    const message = { topic: 'orders', body: 'x', deduplicationKey: 'k', keys: ['order-1'] };
    const results = await cluster.command(({ options, client }) => {
      const producer = createProducer('shop', options, client);
      return Promise.all(Array.from({ length: 1_200 }, () => producer.send(message)));
    });
    const stored = results.flatMap(({ duplicate, msgId }) => (duplicate === true ? [] : msgId));
    t.is(stored.length, 1);
    const master = cluster.master()?.status().id ?? '';
    cluster.world.node(master).kill('kill');
    await cluster.pass(5_000);
    const again = await send(cluster, message);
    t.true(again.duplicate);
    t.deepEqual(await idsWithKey(cluster, 'orders', 'order-1'), stored);
    for (const { msgId } of [again, ...results.slice(1, 3)])
      if (msgId !== stored[0]) t.deepEqual(await idsWithKey(cluster, 'orders', msgId, true), []);
    t.regex(await explain(cluster, again.offsetMsgId), /^not-reached/);
  }),
);

test.serial(
  'the audit log has each change of a schedule without its message, and doctor names one that fails',
  (t) =>
    AdminCluster.run(async (cluster) => {
      await administer(cluster, async (admin) => {
        await admin.ensureTopic('orders');
        for (const body of ['secret-1', 'secret-1', 'secret-2'])
          await admin.ensureSchedule('orders', 'tick', { every: 1_000, message: { body, tags: 'secret' } });
      });
      t.deepEqual(await doctor(cluster), []);
      await cluster.command(async ({ admin: { topics } }) =>
        topics.put(
          (await topics.find('orders')).map((place) => ({ ...place, config: { ...place.config, perm: 4 } })),
        ),
      );
      await cluster.pass(2_000);
      t.regex(
        (await doctor(cluster)).join(),
        /^tick of orders: the schedule cannot send on broker-a: .*forbidden$/,
      );
      for (let i = 0; i < 2; i += 1)
        await administer(cluster, (admin) => admin.deleteSchedule('orders', 'tick'));
      const { changes } = await cluster.command(({ admin }) => recentChanges(admin.cluster));
      const own = changes.filter(({ resource }) => resource === 'Schedule:orders/tick').reverse();
      t.deepEqual(
        own.map(({ action }) => action),
        ['create schedule', 'change schedule', 'delete schedule'],
      );
      t.notRegex(JSON.stringify(own), /secret|c2VjcmV0/);
    }),
);

test.serial('the output of a step whose condition has failed is found by no query', (t) =>
  AdminCluster.run(async (cluster) => {
    await administer(cluster, (admin) => admin.ensureTopic('orders', { queues: 1 }));
    await send(cluster, {});
    await cluster.command(async ({ admin }) => {
      const place = { consumerGroup: 'billing', topic: 'orders' };
      const times = { invisibleTime: '60000', pollTime: '0', bornTime: '0' };
      const pop = { ...place, queueId: '-1', maxMsgNums: '1', initMode: '0', ...times };
      const { extFields } = await admin.cluster.call('broker-a', RequestCode.POP_MESSAGE, pop);
      // Both pass the master's check of the lease, so both are in the log.
      const steps = ['first', 'second'].map((id) => {
        const properties = encodeProperties(new Map(Object.entries({ UNIQ_KEY: id, KEYS: 'order-1' })));
        const output = {
          topic: 'orders',
          sysFlag: 0,
          flag: 0,
          bornTimestamp: 1,
          properties,
          body: Buffer.from(id),
        };
        return { queueId: 0, queueOffset: 0, lease: Number(extFields['reviveQid']), outputs: [output] };
      });
      const header = { ...place, outputTopics: ['orders'] };
      const body = encodeSteps(steps, header);
      await admin.cluster.call(
        'broker-a',
        RequestCode.LEDGERMQ_ACKNOWLEDGE_AND_SEND,
        encodeStepHeader(header),
        { body },
      );
    });
    t.deepEqual(await idsWithKey(cluster, 'orders', 'order-1'), ['first']);
    t.deepEqual(await idsWithKey(cluster, 'orders', 'second', true), []);
  }),
);

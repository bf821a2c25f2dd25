import { cancelByKey, execute } from '@ledgermq/admin';
import { DeadLetterException, text, topic, UnrecoverableError, type MQError } from '@ledgermq/client';
import type { MessageExt, MessageInit, Producer } from '@ledgermq/client';
import { Administration, Cluster } from '@ledgermq/client/internal';
import {
  createAdmin,
  createProducer,
  createPushConsumer,
  createSimpleConsumer,
  createWorker,
} from '@ledgermq/client/ports';
import test from 'ava';
import { ADMINISTRATOR } from '../../src/workload/user-client.ts';
import type { Session } from '../../src/world/terminal.ts';
import { AdminCluster } from '../admin/admin-cluster.ts';
import { retire } from '../admin/scaling.ts';

const FOREVER = new Promise<never>(() => undefined);
const TIMEOUT_MS = 30_000;

type Handler = (message: MessageExt, producer: Producer, session: Session) => unknown;

function refuse(): never {
  throw new UnrecoverableError('no such card');
}

function sleep({ client: { clock } }: Session, ms: number): Promise<void> {
  return new Promise((resolve) => clock.setTimer(ms, resolve));
}

function declare(cluster: AdminCluster, name: string, windowMs = 3_600_000): Promise<unknown> {
  return cluster.command(({ options, client }) =>
    createAdmin(options, client).ensureTopic(name, { deduplicationWindow: windowMs }),
  );
}

function produce<Result>(
  cluster: AdminCluster,
  work: (producer: Producer) => Promise<Result>,
): Promise<Result> {
  return cluster.command(({ options, client }) => work(createProducer('shop', options, client)));
}

async function serve(cluster: AdminCluster, kind: 'leases' | 'pulls', group: string, handler: Handler) {
  const command = cluster.begin(async (session) => {
    const { client } = session;
    const options = { ...session.options, consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET' } as const;
    const producer = createProducer(group, session.options, client);
    const consumer: {
      subscribe(name: string, handler: (message: MessageExt) => never): { start(): Promise<unknown> };
    } = kind === 'leases' ? createWorker(group, options, client) : createPushConsumer(group, options, client);
    await consumer.subscribe('charges', (message) => handler(message, producer, session) as never).start();
    return FOREVER;
  });
  await cluster.pass(2_000);
  return command;
}

/** The body of the reply or the error of each request, and the time until the last has ended. */
function request(cluster: AdminCluster, ...messages: Partial<MessageInit>[]) {
  return cluster.command(async ({ options, client }) => {
    const producer = createProducer('shop', options, client);
    const startedAt = client.clock.monotonic();
    const ends = await Promise.all(
      messages.map((message) =>
        producer.request({ topic: 'charges', body: 'card', ...message }, { timeout: TIMEOUT_MS }).then(
          ({ body }) => String(body),
          (error: unknown) => error as MQError,
        ),
      ),
    );
    return { ends, end: ends[0], ms: client.clock.monotonic() - startedAt };
  });
}

test.serial(
  'an emitted timer is cancelled by its key, also while its broker group retires and afterwards',
  (t) =>
    AdminCluster.run(
      async (cluster) => {
        const reminders = topic('charges', text());
        const keys = Array.from({ length: 12 }, (_, at) => `order ${at}`);
        const reminded: string[] = [];
        await declare(cluster, 'charges', 1_000);
        const { messageQueue } = await produce(cluster, (producer) =>
          producer.send(reminders, { value: 'go' }),
        );
        cluster.begin(async ({ options, client }) => {
          const worker = createWorker('reminding', options, client).subscribe(
            reminders,
            ({ value }, { emit }) => {
              if (value !== 'go') return void reminded.push(value);
              for (const key of keys)
                emit(reminders, { value: key, deduplicationKey: key, delayTimeMs: 150_000 });
            },
          );
          await worker.start();
          return FOREVER;
        });
        await cluster.pass(3_000);
        const recall = (producer: Producer, deduplicationKey: string): Promise<string> =>
          producer.recall({ topic: reminders, deduplicationKey });
        const retiring = cluster.begin(retire(messageQueue.brokerName));
        const outcomes = await cluster.command(async (session) => {
          const producer = createProducer('shop', session.options, session.client);
          const all: string[] = [];
          for (const key of keys.slice(0, 10))
            all.push(await sleep(session, 700).then(() => recall(producer, key)));
          return all;
        });
        t.deepEqual([...new Set(outcomes)], ['recalled']);
        await cluster.finish(retiring);
        const { facts } = await cluster.command(({ admin }) =>
          execute(cancelByKey(admin, 'charges', 'order 10')),
        );
        t.is(facts.outcome, 'recalled');
        await cluster.pass(150_000);
        t.deepEqual(reminded, ['order 11']);
        t.is(await produce(cluster, (producer) => recall(producer, 'order 11')), 'delivered');
        await t.throwsAsync(
          produce(cluster, (producer) => producer.recall({ topic: 'unknown', deduplicationKey: 'k' })),
          { code: 'ERR_MQ_NO_ROUTE' },
        );
      },
      { groups: 2 },
    ),
);

test.serial('a request ends at once as a duplicate or a dead letter', (t) =>
  AdminCluster.run(async (cluster) => {
    await declare(cluster, 'charges');
    await serve(cluster, 'leases', 'billing', (message, producer, session) => {
      if (String(message.body) === 'bad') refuse();
      return sleep(session, 100).then(() => producer.reply(message, { body: 'paid' }));
    });
    const { ends, ms } = await request(
      cluster,
      { deduplicationKey: 'a' },
      { deduplicationKey: 'a' },
      { body: 'bad' },
    );
    t.like(ends, [
      'paid',
      { code: 'ERR_MQ_DUPLICATE', outcome: 'rejected' },
      { code: 'ERR_MQ_DEAD_LETTER', group: 'billing', reason: 'rejected', retryable: false },
    ]);
    t.true(ends[2] instanceof DeadLetterException && ends[2].error === 'UnrecoverableError: no such card');
    t.true(ms < 500, `${ms} ms`);
  }),
);

test.serial('a requester learns of a lease that has run out, and of a letter whose master has died', (t) =>
  AdminCluster.run(async (cluster) => {
    await declare(cluster, 'charges');
    await cluster.command(({ options, client }) =>
      createAdmin(options, client).ensureGroup('billing', { maxReconsumeTimes: 0 }),
    );
    cluster.begin(async ({ options, client }) => {
      const consumer = createSimpleConsumer('billing', { ...options, leaseTime: 1_000 }, client);
      await consumer.subscribe('charges').start();
      for (;;) await consumer.receive().catch(() => []);
    });
    const letter = { code: 'ERR_MQ_DEAD_LETTER', group: 'billing', reason: 'exhausted' };
    t.like((await request(cluster, {})).end, letter);

    const letters = (): number => cluster.master()?.queues.bounds('%DLQ%billing', 0)?.maxOffset ?? 0;
    const asking = cluster.begin(({ options, client }) =>
      createProducer('shop', options, client).request(
        { topic: 'charges', body: 'card' },
        { timeout: TIMEOUT_MS },
      ),
    );
    await cluster.until('the second letter is stored', () => letters() === 2);
    cluster.world.node(cluster.master()?.memberId ?? '').kill('kill');
    t.like(await t.throwsAsync(cluster.finish(asking)), letter);
  }),
);

test.serial('a recall needs Pub, and the error of a request needs the right to read its letter', (t) =>
  AdminCluster.run(
    (cluster) =>
      cluster.command(async (session) => {
        const { client } = session;
        const options = { ...session.options, credentials: ADMINISTRATOR };
        const { users } = new Administration(new Cluster(options.namesrvAddr, client, ADMINISTRATOR));
        const producerOf = async (accessKey: string, grants: Record<string, string>): Promise<Producer> => {
          const credentials = { accessKey, secretKey: 'the secret of a team' };
          const entries = Object.entries(grants).map(([resource, action]) => {
            return { resource, actions: [action], sourceIps: [], decision: 'Allow' };
          });
          await users.create(accessKey, { password: credentials.secretKey });
          await users.putEntries(accessKey, { policyType: 'Custom', entries });
          await sleep(session, 2_000);
          return createProducer('shop', { ...options, credentials }, client);
        };
        await sleep(session, 5_000);
        const admin = createAdmin(options, client);
        await admin.ensureTopic('charges', { deduplicationWindow: 60_000 });
        await createWorker('billing', options, client).subscribe('charges', refuse).start();
        const sender = await producerOf('sender', { 'Topic:charges': 'Pub' });
        const trusted = await producerOf('trusted', { 'Topic:charges': 'Pub', 'Topic:%DLQ%billing': 'Get' });
        const reader = await producerOf('reader', { 'Topic:charges': 'Sub' });

        const message = { topic: 'charges', body: 'card' };
        t.like(await t.throwsAsync(sender.request(message)), { reason: 'rejected', error: null });
        t.like(await t.throwsAsync(trusted.request(message)), { error: 'UnrecoverableError: no such card' });

        const key = { topic: 'charges', deduplicationKey: 'k' };
        await sender.send({ ...message, ...key, delayTimeMs: 60_000 });
        await t.throwsAsync(reader.recall(key), { code: 'ERR_MQ_ACCESS_DENIED' });
        t.deepEqual([await sender.recall(key), await admin.recall(key)], ['recalled', 'recalled']);
      }),
    { secured: true },
  ),
);

for (const kind of ['leases', 'pulls'] as const) {
  test.serial(`the dead letter of one group waits for another that ${kind}`, (t) =>
    AdminCluster.run(async (cluster) => {
      await declare(cluster, 'charges');
      await serve(cluster, kind === 'leases' ? 'pulls' : 'leases', 'audit', refuse);
      const billing = await serve(cluster, kind, 'billing', async (message, producer, session) => {
        const body = String(message.body);
        if (body === 'bad') refuse();
        if (body === 'slow') await sleep(session, 8_000);
        if (body === 'retried' && message.reconsumeTimes === 0) return { retryAfter: 8_000 };
        return body === 'ignored' ? undefined : producer.reply(message, { body: 'paid' });
      });
      t.deepEqual((await request(cluster, { body: 'slow' }, { body: 'retried' })).ends, ['paid', 'paid']);
      const { ends, ms } = await request(cluster, { body: 'bad' }, { body: 'ignored' });
      t.like(ends, [{ code: 'ERR_MQ_DEAD_LETTER' }, { code: 'ERR_MQ_DEAD_LETTER', group: 'audit' }]);
      t.true(ms < (kind === 'leases' ? 1_000 : 7_000), `${ms} ms`);

      billing.kill();
      const { end } = await request(cluster, {});
      t.like(end, { code: 'ERR_MQ_TIMEOUT', cause: { code: 'ERR_MQ_DEAD_LETTER', group: 'audit' } });
    }),
  );
}

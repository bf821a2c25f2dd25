import type { LocalCluster } from '@ledgermq/cluster';
import { setTimeout as delay } from 'node:timers/promises';
import test from 'ava';
import type * as Api from '../src/api/types.ts';
import { startCluster, TestConsole, until } from './test-console.ts';

const SEND = 'POST /topics/jobs/messages';
const RECEIVE = 'POST /groups/billing/topics/jobs/receive';

let cluster: LocalCluster;
let api: TestConsole;
let masking: TestConsole;

test.before(async () => {
  ({ cluster } = await startCluster({ nodes: 1, groups: 2 }));
  api = await TestConsole.start(cluster);
  masking = await TestConsole.start(cluster, { mask: ['card', 'DEDUP_KEY'] });
});
test.after.always(async () => {
  await Promise.all([api.close(), masking.close()]);
  await cluster.stop();
});

test.serial('a topic is created with priorities and a window, in one broker group', async (t) => {
  const settings = { priorityLevels: 3, deduplicationWindowMs: 3_600_000 };
  t.like(await api.ok('POST /topics', { topic: 'jobs', ...settings }), {
    command: 'ledgermq topics create jobs --priority-levels 3 --deduplication-window 1h',
  });
  const features = { ...settings, oneBrokerGroup: true };
  t.like(await api.ok('GET /topics?search=jobs'), { items: [{ type: 'priority', queues: 3, features }] });
  t.like(await api.ok('GET /topics/jobs'), {
    brokers: [{ ...features, deduplicationWindowKeptMs: 3_600_000 }],
  });
  for (const body of [{}, { priorityLevels: 4, queues: 4 }])
    t.is(await api.outcome('PATCH /topics/jobs', body), 'invalid-request');
});

test.serial(
  'a repeated send with a key is a duplicate, and the highest priority is received first',
  async (t) => {
    const { brokerName } = await api.ok<Api.SentMessage>(SEND, { body: 'low' });
    for (let i = 0; i < 8; i += 1) t.like(await api.ok(SEND, { body: 'low', brokerName }), { queueId: 0 });
    const message = { body: 'refund', priority: 2, deduplicationKey: 'refund-7' };
    const { offsetMsgId, duplicate } = await api.ok<Api.SentMessage>(SEND, message);
    t.false(duplicate);
    t.like(await api.ok(SEND, message), { duplicate: true, offsetMsgId, queueId: 2 });
    t.is(await api.outcome(SEND, { ...message, brokerName }), 'invalid-request');
    t.like(await api.ok(RECEIVE, {}), { items: [{ ...message, schedule: null }] });
    const { queues } = await api.ok<Api.Group>('GET /groups/billing');
    t.like(queues, [
      { priority: 0, lag: 9 },
      { priority: 2, lag: 1 },
    ]);

    const { properties } = await api.ok<Api.Message>(`GET /messages/${offsetMsgId}`);
    t.deepEqual(
      properties.filter(({ system }) => !system),
      [],
      'an edited copy inherits no key',
    );
    t.notRegex((await masking.ask(`GET /messages/${offsetMsgId}`)).text, /refund-7/);
  },
);

test.serial('a dry run refuses a priority or a key that the send refuses', async (t) => {
  await api.ok('POST /topics', { topic: 'plain' });
  for (const [topic, fields, problem] of [
    ['plain', { priority: 1 }, 'refused'],
    ['plain', { deduplicationKey: 'k' }, 'refused'],
    ['jobs', { priority: 1, shardingKey: 'k' }, 'invalid-request'],
  ] as const) {
    for (const query of ['?dryRun=true', ''])
      t.is(
        await api.outcome(`POST /topics/${topic}/messages${query}`, { body: 'x', ...fields }),
        problem,
        query,
      );
  }
  t.is(await api.outcome('POST /topics/none/messages?dryRun=true', { body: 'x', priority: 1 }), 'not-found');
  t.like(await api.ok(`${SEND}?dryRun=true`, { body: 'x', priority: 1, deduplicationKey: 'k' }), {
    dryRun: true,
  });
});

test.serial('a dead letter with a key is delivered again after a resend', async (t) => {
  const receive = (): Promise<Api.ReceivedMessage> =>
    until(async () => {
      const { items } = await api.ok<Api.ReceivedMessages>(RECEIVE, { max: 16, waitMs: 1_000 });
      return items.find(({ body }) => body === 'again');
    });
  await api.ok(SEND, { body: 'again', priority: 2, deduplicationKey: 'again-1' });
  for (const toTopic of [false, true]) {
    const receipts = [(await receive()).receipt];
    await api.ok('POST /groups/billing/topics/jobs/settle', { receipts, action: 'dead-letter' });
    await until(async () => {
      const { resent } = await api.ok<{ resent: number }>('POST /dead-letters/billing/resend', {
        letters: {},
        toTopic,
      });
      return resent === 1;
    });
  }
  t.like(await receive(), { deduplicationKey: 'again-1', priority: 2, queueId: 2 });
  t.notRegex((await masking.ask('GET /dead-letters/billing/export')).text, /again-1/);
});

test.serial('a receive under a rate gets the saved credit of all broker groups', async (t) => {
  await api.ok('POST /topics', { topic: 'rated', queues: 1, oneBrokerGroup: false });
  for (const brokerName of ['broker-a', 'broker-b'])
    for (let i = 0; i < 30; i += 1) await api.ok('POST /topics/rated/messages', { body: 'x', brokerName });
  const receive = async (max: number): Promise<number> =>
    (await api.ok<{ items: unknown[] }>('POST /groups/mailers/topics/rated/receive', { max, waitMs: 5_000 }))
      .items.length;
  await receive(1);
  await api.ok('PATCH /groups/mailers', {
    limits: [{ topic: 'rated', rate: { count: 6, periodMs: 1_000 } }],
  });
  const batch = await until(async () => {
    // Only a consumer that pauses saves up credit.
    await delay(1_300);
    const count = await receive(100);
    return count >= 6 && count;
  });
  t.is(batch, 6);
});

test.serial('the limits of a group are set and removed', async (t) => {
  const limits = [{ topic: 'jobs', concurrency: 5, rate: { count: 100, periodMs: 1_000 } }];
  t.like(await api.ok('PATCH /groups/billing', { limits, priorityFactor: 80 }), {
    command: 'ledgermq groups update billing --topic jobs --concurrency 5 --rate 100/s --priority-factor 80',
  });
  t.like(await api.ok('GET /groups/billing'), { limits, priorityFactor: 80, paused: false });
  t.like(await api.ok('PATCH /groups/billing', { filterWaitMs: 600_000 }), {
    command: 'ledgermq groups update billing --filter-wait 10m',
  });
  t.like(await api.ok('GET /groups/billing'), { filterWaitMs: 600_000, setAside: 0 });
  await api.ok('PATCH /groups/billing', { limits: [{ topic: 'jobs', concurrency: null, rate: null }] });
  t.deepEqual((await api.ok<Api.Group>('GET /groups/billing')).limits, []);
  t.is(
    await api.outcome('PATCH /groups/billing', { limits: [{ topic: 'none', concurrency: 1 }] }),
    'not-found',
  );
});

test.serial('a schedule is set, paused and deleted, and its messages name it', async (t) => {
  const path = '/topics/ticks/schedules/tick';
  const schedule = { everyMs: 1_000, message: { body: 'ping' } };
  t.is(await api.outcome(`PUT ${path}`, schedule), 'not-found');
  await api.ok('POST /topics', { topic: 'ticks', queues: 1 });
  const { message } = schedule;
  for (const wrong of [{}, { cron: '61 * * * *' }, { cron: '0 3 * * *', timeZone: 'Mars' }])
    t.is(await api.outcome(`PUT ${path}`, { ...wrong, message }), 'invalid-request');
  const preview = `PUT ${path}?dryRun=true`;
  t.is(await api.outcome(preview, { cron: '0 12 * * ? *', message }), 'invalid-request');
  t.regex(
    (await api.ask(preview, { cron: '0 0 15 ? * 1', message })).text,
    /"warnings":.*Quartz.*times are Mon, /,
  );
  const readOnly = await TestConsole.start(cluster, { readOnly: true });
  t.teardown(() => readOnly.close());
  t.is(await readOnly.outcome(`PUT ${path}`, schedule), 'read-only');
  t.like(await readOnly.ok(`PUT ${path}?dryRun=true`, schedule), {
    effect: 'creates the schedule tick, which sends a message to ticks every 1s',
    command: 'ledgermq schedules set ticks tick --every 1s --body ping',
  });
  t.is(await api.outcome(`GET ${path}`), 'not-found');

  await api.ok(`PUT ${path}`, schedule);
  t.like(await api.ok('POST /groups/probe/topics/ticks/receive', { waitMs: 20_000 }), {
    items: [{ body: 'ping', schedule: { name: 'tick' } }],
  });
  await api.ok(`PATCH ${path}`, { paused: true });
  for (const query of ['', '?topic=ticks', '?search=TICK'])
    t.like(await api.ok(`GET /schedules${query}`), { total: 1, items: [{ paused: true, nextAt: null }] });
  await api.ok(`DELETE ${path}`);
  t.like(await api.ok('GET /schedules'), { total: 0 });
});

test.serial("masks hide values in a schedule's message, and are never stored", async (t) => {
  const path = '/topics/ticks/schedules/charge';
  const cron = '0 0 1 1 *';
  await api.ok(`PUT ${path}`, {
    cron,
    message: { body: '{"card":"4111-x","sum":1}', properties: { card: '4111-y' } },
  });
  t.notRegex((await masking.ask('GET /schedules?topic=ticks')).text, /4111-/);
  const shown = await masking.ask<Api.Schedule>(`GET ${path}`);
  t.notRegex(shown.text, /4111-/);
  const { body, properties } = shown.json.message;
  const edited = { cron, message: { body: body.content.replace('"sum":1', '"sum":2'), properties } };
  t.is(await masking.outcome(`PUT ${path}-copy`, edited), 'invalid-request');
  t.like(await masking.ok(`PUT ${path}`, edited), { command: null });
  t.like(await api.ok(`GET ${path}`), {
    message: { body: { content: '{"card":"4111-x","sum":2}' }, properties: { card: '4111-y' } },
  });
});

test.serial('a delayed message is cancelled by its key, but not in a dry run', async (t) => {
  await api.ok('POST /topics', { topic: 'reminders', deduplicationWindowMs: 60_000 });
  const key = { topic: 'reminders', deduplicationKey: 'order 8' };
  t.like(await api.ok('POST /timers/cancel', key), { outcome: 'not-found' });
  const message = { body: 'pay', deduplicationKey: key.deduplicationKey, delayMs: 3_600_000 };
  await api.ok('POST /topics/reminders/messages', message);
  const waiting = async (): Promise<number> =>
    (await api.ok<Api.Timers>('GET /timers')).items.filter(({ topic }) => topic === key.topic).length;
  t.like(await api.ok('POST /timers/cancel?dryRun=true', key), { outcome: null });
  t.is(await waiting(), 1);
  t.like(await api.ok('POST /timers/cancel', key), {
    outcome: 'recalled',
    command: "ledgermq timers cancel --topic reminders --deduplication-key 'order 8'",
  });
  t.is(await waiting(), 0);
});

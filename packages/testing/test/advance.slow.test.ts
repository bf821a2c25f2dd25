import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import test from 'ava';
import { Admin, Consumer, Producer, TransactionMQProducer, Worker } from '@ledgermq/client';
import { until } from '@ledgermq/harness';
import { startTestCluster, type TestCluster } from '../src/index.ts';

const SECOND = 1_000;
const MINUTE = 60 * SECOND;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;
const WAIT_MS = 30_000;
/** A busy machine must not make the time move on without a handler. */
const PATIENT = { handlerTimeout: 10_000 };

const optionsOf = ({ namesrvAddr }: TestCluster) => ({ namesrvAddr, logger: false }) as const;
let mq: TestCluster;
let producer: Producer;
let admin: Admin;

// The tests share a cluster, so all but the first also run with clients whose clocks are far behind it.
test.before(async () => {
  mq = await startTestCluster({ groups: 2 });
  producer = new Producer('shop', optionsOf(mq));
  admin = new Admin(optionsOf(mq));
});
test.after.always(async () => {
  await producer.shutdown();
  await admin.shutdown();
  await mq.stop();
});

function collecting(name: string, seen: string[], cluster = mq): Worker {
  const worker = new Worker(name, optionsOf(cluster));
  return worker.subscribe(name, ({ body }) => void seen.push(body.toString()));
}

test.serial('a month of a daily schedule sends each planned time', async (t) => {
  await admin.ensureTopic('reports');
  const planned: number[] = [];
  await using worker = new Worker('reports', optionsOf(mq));
  await worker.subscribe('reports', ({ schedule }) => void planned.push(Number(schedule?.plannedAt))).start();
  const hour = (new Date().getUTCHours() + 12) % 24;
  await admin.ensureSchedule('reports', 'daily', {
    cron: `0 ${hour} * * *`,
    timeZone: 'UTC',
    message: { body: 'sales' },
  });
  const began = performance.now();
  await mq.advance(30 * DAY, PATIENT);
  t.log(`30 days took ${Math.round(performance.now() - began)} ms`);
  t.deepEqual(
    planned,
    Array.from({ length: 30 }, (_, day) => (planned[0] ?? 0) + day * DAY),
  );
  await admin.deleteSchedule('reports', 'daily');
});

test.serial(
  'each kind of delay ends at its time and not before, for a topic that its first send creates',
  async (t) => {
    const seen: string[] = [];
    await using collector = collecting('delays', seen);
    await collector.start();
    await producer.send({ topic: 'delays', body: 'level', delayTimeLevel: 16 });
    await producer.send({ topic: 'delays', body: 'span', delayTimeMs: HOUR });
    await producer.send({ topic: 'delays', body: 'time', deliverTimeMs: Date.now() + 2 * HOUR });
    const after = async (minutes: number): Promise<string> => {
      await mq.advance(minutes * MINUTE, PATIENT);
      return seen.splice(0).join();
    };
    t.deepEqual([await after(29), await after(1)], ['', 'level']);
    t.deepEqual([await after(29), await after(1)], ['', 'span']);
    t.deepEqual([await after(59), await after(1)], ['', 'time']);
  },
);

test.serial(
  'a worker that has yet to find its topic, in either broker group, is awaited by default',
  async (t) => {
    const seen: string[] = [];
    await using collector = collecting('found', seen);
    await collector.start();
    await admin.ensureTopic('found');
    await producer.send(
      { topic: 'found', body: 'a' },
      { messageQueueSelector: (queues) => queues.at(-1) as (typeof queues)[0] },
    );
    await mq.advance(0);
    t.deepEqual(seen, ['a']);
  },
);

test.serial('the retries of a delayed message happen within one call, and retention keeps all', async (t) => {
  await admin.ensureTopic('chain');
  await producer.send({ topic: 'chain', body: 'late', delayTimeMs: DAY });
  let attempts = 0;
  await using worker = new Worker('chain', optionsOf(mq)).subscribe('chain', () => {
    attempts += 1;
    throw new Error('the database is down');
  });
  await worker.start();
  // The first retries follow after 10 s, 30 s, 1 min and 2 min.
  await mq.advance(DAY + 150 * SECOND, PATIENT);
  t.is(attempts, 4);
  await mq.advance(365 * DAY, PATIENT);
  t.is(attempts, 17);
  const seen: string[] = [];
  await using late = new Worker('newcomer', {
    ...optionsOf(mq),
    consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET',
  });
  await late.subscribe('chain', ({ body }) => void seen.push(body.toString())).start();
  await mq.drained('newcomer');
  t.deepEqual(seen, ['late']);
});

test.serial('a consumer that pulls gets its retry', async (t) => {
  await admin.ensureTopic('pulled');
  const attempts: number[] = [];
  await using consumer = new Consumer('pulled', optionsOf(mq));
  consumer.subscribe('pulled', ({ reconsumeTimes }) => {
    if (attempts.push(reconsumeTimes) === 1) throw new Error('the database is down');
  });
  await consumer.start();
  await producer.send({ topic: 'pulled', body: 'late', delayTimeMs: HOUR });
  await mq.advance(HOUR + MINUTE, { handlerTimeout: 1_000 });
  t.deepEqual(attempts, [0, 1]);
});

test.serial('a running handler keeps its lease or its queue lock', async (t) => {
  await admin.ensureTopic('long');
  const calls: string[] = [];
  let finish = (): void => undefined;
  const finished = new Promise<void>((resolve) => (finish = resolve));
  const handler = (name: string) => async (): Promise<void> => {
    calls.push(name);
    await finished;
  };
  await using one = new Worker('leased', optionsOf(mq)).subscribe('long', handler('worker'));
  await one.start();
  await using other = new Worker('leased', optionsOf(mq)).subscribe('long', handler('worker'));
  await other.start();
  await using consumer = new Consumer('locked', optionsOf(mq));
  consumer.subscribe('long', { order: 'queue' }, handler('consumer'));
  await consumer.start();
  await producer.send({ topic: 'long', body: 'job' });
  await until(() => calls.length === 2, 'both handlers run', WAIT_MS);
  await mq.advance(100 * DAY, { handlerTimeout: 200 });
  await delay(300);
  finish();
  await mq.drained('leased');
  t.deepEqual(calls.toSorted(), ['consumer', 'worker']);
});

test.serial('a handler that is left behind causes one warning, and one that is awaited none', async (t) => {
  const warnings: string[] = [];
  const note = ({ message }: Error): void => void warnings.push(message);
  process.on('warning', note);
  t.teardown(() => void process.off('warning', note));
  await admin.ensureTopic('monthly');
  const next = { topic: 'monthly', body: 'bill', delayTimeMs: DAY };
  let runs = 0;
  let advancing: Promise<void> | null = null;
  await using worker = new Worker('biller', optionsOf(mq)).subscribe('monthly', async () => {
    await (advancing ?? delay(50));
    if ((runs += 1) < 5) await producer.send(next);
  });
  await worker.start();
  await producer.send(next);
  await mq.advance(4 * DAY + HOUR, PATIENT);
  t.deepEqual({ runs, warnings }, { runs: 4, warnings: [] });
  await (advancing = mq.advance(4 * DAY));
  await mq.drained('biller');
  t.is(warnings.length, 1);
  t.regex(warnings.join(), /group biller .* topic monthly.*handlerTimeout of advance above 1000 ms/);
});

test.serial('the minute in which a missing topic costs no attempt is skipped too', async (t) => {
  await admin.ensureTopic('typos');
  let runs = 0;
  await using worker = new Worker('typos', { ...optionsOf(mq), maxReconsumeTimes: 2 });
  worker.subscribe('typos', (_, { emit }) => emit({ topic: 'misspelt', body: `${(runs += 1)}` }));
  await worker.start();
  await producer.send({ topic: 'typos', body: 'job' });
  await mq.advance(5 * MINUTE, PATIENT);
  t.is((await admin.lag('typos')).lag, 0);
  t.true(runs > 3 && runs <= 6, `${runs} runs`);
});

test.serial('a transaction is checked again and again, until its producer knows', async (t) => {
  await admin.ensureTopic('payments');
  const seen: string[] = [];
  await using collector = collecting('payments', seen);
  await collector.start();
  let checks = 0;
  await using payer = new TransactionMQProducer(
    'payer',
    {
      executeLocalTransaction: () => 'UNKNOW',
      checkLocalTransaction: () => ((checks += 1) < 3 ? 'UNKNOW' : 'COMMIT_MESSAGE'),
    },
    optionsOf(mq),
  );
  await payer.start();
  await payer.sendMessageInTransaction({ topic: 'payments', body: 'paid' });
  await mq.advance(10 * MINUTE, { handlerTimeout: 500 });
  t.deepEqual({ checks, seen }, { checks: 3, seen: ['paid'] });
});

test.serial('a deduplication window ends', async (t) => {
  await admin.ensureTopic('once', { deduplicationWindow: DAY });
  const isDuplicate = async (): Promise<boolean> =>
    (await producer.send({ topic: 'once', body: '7', deduplicationKey: '7' })).duplicate === true;
  t.false(await isDuplicate());
  await mq.advance(DAY - MINUTE);
  t.true(await isDuplicate());
  await mq.advance(MINUTE);
  t.false(await isDuplicate());
});

test.serial('a worker gets every message twice, in order, with the outputs of one attempt', async (t) => {
  await admin.ensureTopic('twice', { oneBrokerGroup: true });
  await admin.ensureTopic('outputs', { colocateWith: 'twice' });
  await mq.deliverTwice('twice');
  const bodies = Array.from({ length: 40 }, (_, i) => String(i));
  const outputs: string[] = [];
  await using collector = collecting('outputs', outputs);
  await collector.start();
  const seen: string[] = [];
  await using worker = new Worker('twice', { ...optionsOf(mq), maxReconsumeTimes: 0 });
  worker.subscribe('twice', { order: 'key' }, ({ body }, { emit }) => {
    seen.push(body.toString());
    if (body.toString() === '7') emit({ topic: 'outputs', body });
  });
  await worker.start();
  for (const body of bodies) await producer.send({ topic: 'twice', body, shardingKey: 'one' });
  await mq.drained('twice');
  await mq.drained('outputs');
  t.deepEqual(seen.toSorted(), [...bodies, ...bodies].toSorted());
  t.deepEqual([...new Set(seen)], bodies);
  t.deepEqual(outputs, ['7'], 'other groups get a message once');
});

test.serial('a consumer that pulls gets every message twice', async (t) => {
  await admin.ensureTopic('again');
  await mq.deliverTwice('again');
  const seen: string[] = [];
  await using consumer = new Consumer('again', { ...optionsOf(mq), persistConsumerOffsetInterval: 1_000 });
  consumer.subscribe('again', ({ body }) => void seen.push(body.toString()));
  await consumer.start();
  const bodies = Array.from({ length: 20 }, (_, i) => String(i));
  for (const body of bodies) await producer.send({ topic: 'again', body });
  await mq.drained('again');
  t.deepEqual(seen.toSorted(), [...bodies, ...bodies].toSorted());
});

test.serial('bad arguments are refused', async (t) => {
  for (const ms of [-1, Number.NaN, Infinity, Date.now() * 1_000])
    await t.throwsAsync(mq.advance(ms), { instanceOf: RangeError });
  await t.throwsAsync(mq.advance('5m' as never), { instanceOf: TypeError });
  await t.throwsAsync(mq.advance(1, { handlerTimeout: -1 }), { instanceOf: RangeError });
  await t.throwsAsync(mq.deliverTwice(undefined as never), { instanceOf: TypeError });
});

async function electionsOf({ logDir }: TestCluster): Promise<number> {
  const logs = await Promise.all((await readdir(logDir)).map((name) => readFile(join(logDir, name), 'utf8')));
  return logs.join().split('became master').length - 1;
}

for (const nodes of [1, 3]) {
  test.serial(`the time and the switch outlast the master, with ${nodes} nodes`, async (t) => {
    await using own = await startTestCluster({ nodes });
    await using ownAdmin = new Admin(optionsOf(own));
    await using sender = new Producer('shop', optionsOf(own));
    await ownAdmin.ensureTopic('jobs');
    await own.deliverTwice('jobs');
    await sender.send({ topic: 'jobs', body: 'delayed', delayTimeMs: 10 * DAY });
    const before = await electionsOf(own);
    await own.advance(10 * DAY - HOUR);
    await ownAdmin.ensureSchedule('jobs', 'hourly', { every: HOUR, message: { body: 'hourly' } });
    // With three nodes, the first master may hand over to the preferred one at any time.
    if (nodes === 1) t.deepEqual([before, await electionsOf(own)], [1, 1], 'no election follows');
    await own.restart(await own.kill('broker-a'));
    const paused = nodes > 1 && process.platform !== 'win32' ? await own.pause('broker-a') : null;
    await own.advance(HOUR - MINUTE);
    if (paused !== null) own.resume(paused);
    const seen: string[] = [];
    await using collector = collecting('jobs', seen, own);
    await collector.start();
    await own.drained('jobs');
    t.false(seen.includes('delayed'));
    await own.advance(2 * HOUR, PATIENT);
    await own.drained('jobs');
    t.is(seen.filter((body) => body === 'delayed').length, 2);
    // Three full hours may have begun in these 179 minutes, or two.
    t.true([4, 6].includes(seen.filter((body) => body === 'hourly').length), seen.join());
    await own.stop();
    await t.throwsAsync(own.advance(1), { message: 'the test cluster has stopped' });
  });
}

test.serial('advance moves through the pause of a throttle, whose outputs are dropped', async (t) => {
  await admin.ensureTopic('throttled', { queues: 1, oneBrokerGroup: true });
  await admin.ensureTopic('receipts', { colocateWith: 'throttled' });
  const calls: string[] = [];
  const receipts: string[] = [];
  await using collector = await collecting('receipts', receipts).start();
  await using worker = new Worker('throttled', { ...optionsOf(mq), concurrency: 1, maxReconsumeTimes: 0 });
  worker.subscribe('throttled', ({ body }, { emit }) => {
    emit({ topic: 'receipts', body: `${String(body)} in call ${calls.push(String(body))}` });
    return calls.length === 1 ? { throttleFor: 30 * MINUTE } : null;
  });
  await worker.start();
  await producer.send(['a', 'b'].map((body) => ({ topic: 'throttled', body })));
  await mq.advance(29 * MINUTE, PATIENT);
  t.deepEqual(calls, ['a']);
  await mq.advance(MINUTE, PATIENT);
  t.deepEqual(receipts.sort(), ['a in call 2', 'b in call 3']);
  t.is(collector.health().state, 'running');
});

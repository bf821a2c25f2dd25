import test from 'ava';
import { createOffsetMsgId, RequestCode, ResponseCode, SystemTopic } from '@ledgermq/protocol';
import { ServedCluster } from './served-cluster.ts';
import { TransactionClient } from './transaction-client.ts';

const QUICK_CHECKS = { transactionTimeOut: 1_000, transactionCheckInterval: 1_000 };
const IN_TEN_SECONDS = { TIMER_DELAY_SEC: '10' };

/** A group with a producer, and a stopwatch that starts with it. */
async function begin(...settings: Parameters<typeof ServedCluster.start>): Promise<{
  served: ServedCluster;
  producer: TransactionClient;
  storedAt: (ms: number) => Promise<string[]>;
}> {
  const served = await ServedCluster.start(...settings);
  const producer = new TransactionClient(served);
  await producer.heartbeat();
  const { cluster } = served;
  const start = cluster.clock.monotonic();
  const storedAt = async (ms: number): Promise<string[]> => {
    await cluster.pass(start + ms - cluster.clock.monotonic());
    return served.stored();
  };
  return { served, producer, storedAt };
}

const requests: readonly [name: string, value: (now: number) => number][] = [
  ['TIMER_DELAY_SEC', () => 10],
  ['TIMER_DELAY_MS', () => 10_000],
  ['TIMER_DELIVER_MS', (now) => now + 10_000],
  ['DELAY', () => 3],
];
for (const [name, value] of requests) {
  test(`a half message with ${name} is delivered at the later of its commit and its due time`, async (t) => {
    const { served, producer, storedAt } = await begin();
    const properties = { [name]: String(value(served.cluster.clock.now())) };
    const early = await producer.send('early', properties);
    const late = await producer.send('late', properties);
    const never = await producer.send('never', properties);
    await storedAt(4_000);
    t.is((await producer.end(early, 'commit')).code, 0);
    await producer.end(early, 'commit');
    await producer.end(never, 'rollback');
    t.deepEqual(await storedAt(9_900), []);
    t.deepEqual(await storedAt(10_200), ['early']);
    t.deepEqual(await storedAt(12_000), ['early']);
    t.is((await producer.end(late, 'commit')).code, 0);
    t.deepEqual(await served.stored(), ['early', 'late']);
    const { timers, transactions } = served.cluster.member('n1').live;
    t.deepEqual([timers.size, transactions.openCount], [0, 0]);
  });
}

test('the due time outlasts a restart of all, a commit in answer to a check, and a failover', async (t) => {
  const { served, producer, storedAt } = await begin(QUICK_CHECKS);
  const half = await producer.send('m', IN_TEN_SECONDS);
  await served.cluster.pass(700);
  for (const { id } of served.cluster.members) served.kill(id);
  for (const { id } of served.cluster.members) await served.open(id);
  const { id } = await served.cluster.leader();
  const other = new TransactionClient(served, id);
  await other.heartbeat();
  await served.cluster.until('the producer is asked', () => other.checks().length > 0);
  t.is((await other.end(half, 'commit', { fromTransactionCheck: true })).code, 0);
  served.kill(id);
  t.deepEqual(await storedAt(9_900), []);
  t.deepEqual(await storedAt(10_200), ['m']);
  t.deepEqual(await storedAt(13_000), ['m']);
});

for (const resumed of [false, true]) {
  test(`the due time outlasts parking${resumed ? ' and resuming' : ''}`, async (t) => {
    const { served, producer, storedAt } = await begin({ ...QUICK_CHECKS, transactionCheckMax: 1 });
    const { msgId } = await producer.send('m', IN_TEN_SECONDS);
    const { transactions } = served.cluster.member('n1').live;
    await served.cluster.until('it is parked', () => transactions.parkedCount === 1);
    if (resumed) {
      const [parked] = transactions.parked();
      const header = { msgId: createOffsetMsgId('127.0.0.1', 10_911, parked?.address ?? 0) };
      const opaque = served.request(producer.client, RequestCode.RESUME_CHECK_HALF_MESSAGE, header);
      t.is((await served.answer(producer.client, opaque)).code, 0);
    }
    const [held] = resumed ? transactions.open() : transactions.parked();
    const half = { msgId, commitLogOffset: held?.address ?? 0, tranStateTableOffset: held?.queueOffset ?? 0 };
    t.is((await producer.end(half, 'commit')).code, 0);
    t.deepEqual(await storedAt(9_900), []);
    t.deepEqual(await storedAt(10_200), ['m']);
  });
}

test('the due time outlasts relocation before and after the commit', async (t) => {
  const { served, producer, storedAt } = await begin({}, 16_384);
  const half = await producer.send('m', { TIMER_DELAY_SEC: '120' });
  const { live } = served.cluster.member('n1');
  const deleteLog = async (): Promise<void> => {
    const { end } = live.logRange();
    for (let sends = 0; live.logRange().start < end && sends < 300; sends += 1) {
      await served.send(producer.client, { queueId: 1, properties: '' }, 'x'.repeat(1_000));
      await served.cluster.pass(200);
    }
    t.true(live.logRange().start >= end);
  };
  await deleteLog();
  t.is((await producer.end(half, 'commit')).code, 0);
  await deleteLog();
  t.deepEqual(await storedAt(119_900), []);
  t.deepEqual(await storedAt(120_200), ['m']);
});

test('a repeated half message is delivered once and not early, and cannot be recalled', async (t) => {
  const { served, producer, storedAt } = await begin();
  const key = 'K'.repeat(32);
  await producer.sent(producer.post(key, 'm', IN_TEN_SECONDS));
  served.disconnect(producer.client);
  await served.cluster.pass(1_000);
  const again = new TransactionClient(served);
  const opaque = again.post(key, 'm', IN_TEN_SECONDS);
  const half = await again.sent(opaque);
  t.false('recallHandle' in (await served.answer(again.client, opaque)).extFields);
  await again.end(half, 'commit');
  t.deepEqual(await storedAt(9_900), []);
  t.deepEqual(await storedAt(11_200), ['m']);
});

test('a half message with an illegal delay is refused at the send', async (t) => {
  const { served, producer } = await begin();
  for (const properties of [{ TIMER_DELAY_SEC: '9999999999' }, { TIMER_DELAY_MS: 'soon' }, { DELAY: 'x' }]) {
    const answer = await served.answer(producer.client, producer.post('K'.repeat(32), 'm', properties));
    t.is(answer.code, ResponseCode.MESSAGE_ILLEGAL);
  }
  t.deepEqual(await served.records(SystemTopic.HALF), []);
});

test('CHECK_IMMUNITY_TIME_IN_SECONDS below transactionTimeOut shortens nothing', async (t) => {
  const { served, producer } = await begin({ transactionCheckInterval: 1_000 });
  const half = await producer.send('m', { CHECK_IMMUNITY_TIME_IN_SECONDS: '1' });
  await served.cluster.pass(5_500);
  t.deepEqual(producer.checks(), []);
  t.is((await producer.end(half, 'commit')).code, 0);
  t.deepEqual(await served.stored(), ['m']);
});

test('a wall clock that jumps ahead neither ends an immunity nor abandons a transaction', async (t) => {
  const { served, producer } = await begin(QUICK_CHECKS);
  const half = await producer.send('m', { CHECK_IMMUNITY_TIME_IN_SECONDS: '20' });
  await producer.send('other');
  const master = served.cluster.member('n1');
  Object.assign(master.clock ?? {}, { wallAheadMs: 100 * 3_600_000 });
  await served.cluster.pass(5_000);
  t.is(master.live.transactions.parkedCount, 0);
  t.is((await producer.end(half, 'commit')).code, 0);
});

test('a new master continues the immunity instead of starting it again', async (t) => {
  const { served, producer, storedAt } = await begin(QUICK_CHECKS);
  await producer.send('m', { CHECK_IMMUNITY_TIME_IN_SECONDS: '10' });
  await storedAt(6_000);
  await served.loseMaster();
  const other = new TransactionClient(served, (await served.cluster.leader()).id);
  await other.heartbeat();
  await storedAt(9_900);
  t.is(other.checks().length, 0);
  await storedAt(11_100);
  t.not(other.checks().length, 0);
});

test('a half message is not checked within its immunity time', async (t) => {
  const { served, producer } = await begin(QUICK_CHECKS);
  await producer.send('m', { CHECK_IMMUNITY_TIME_IN_SECONDS: '4' });
  await served.cluster.pass(3_500);
  t.is(producer.checks().length, 0);
  await served.cluster.pass(3_000);
  t.not(producer.checks().length, 0);
});

import test from 'ava';
import { RecallByKey, RequestCode } from '@ledgermq/protocol';
import { putTopic, type Request } from '../conformance/changing-requests.ts';
import { ServedCluster } from '../conformance/served-cluster.ts';
import { JobGroup, message } from './job-group.ts';

const SHORT = '+deduplication.window=1s';

function timer(body: string, key: string, delayMs: number, topic = 'T'): Request {
  return message(body, { DEDUP_KEY: key, TIMER_DELAY_MS: String(delayMs) }, { topic });
}

function byKey(key: string, topic = 'T'): Request {
  const fields = { topic, recallHandle: RecallByKey.HANDLE, [RecallByKey.KEY]: key };
  return { code: RequestCode.RECALL_MESSAGE, fields };
}

/** The outcomes of two recalls with a failover between them, if they differ. */
async function recall(group: JobGroup, ...keys: string[]): Promise<string[]> {
  const outcomes = async (): Promise<string[]> =>
    (await group.together(keys.map((key) => byKey(key)))).map(
      (one) => one.extFields['outcome'] ?? `${one.remark}`,
    );
  const first = await outcomes();
  await group.failOver();
  return (await outcomes()).map((again, at) => (again === first[at] ? again : `${first[at]}, then ${again}`));
}

test('a key cancels its timer or delay level after the window, and nothing else', async (t) => {
  const group = await JobGroup.start(SHORT);
  await group.done(putTopic('U', SHORT));
  await group.together([
    timer('cancelled', 'order 1', 20_000),
    timer('other topic', 'order 1', 20_000, 'U'),
    message('level', { DEDUP_KEY: 'level', DELAY: '4' }),
    message('other key', { DEDUP_KEY: 'order', KEYS: 'level unsent', TIMER_DELAY_MS: '20000' }),
    timer('due', 'due', 100),
    message('at once', { DEDUP_KEY: 'at once' }),
  ]);
  await group.pass(7_000);
  t.deepEqual(await recall(group, 'order 1', 'level', 'due', 'at once', 'unsent'), [
    'recalled',
    'recalled',
    'delivered',
    'delivered',
    'not-found',
  ]);
  await group.pass(30_000);
  t.deepEqual(await group.bodies(), ['at once', 'due', 'other key']);
  t.deepEqual(await group.bodies('U'), ['other topic']);
});

test('all timers of a key are cancelled, and the outcome is that of the last send', async (t) => {
  const group = await JobGroup.start(SHORT);
  await group.together([
    ...['both', 'second due', 'second at once'].map((key) => timer('first', key, 20_000)),
    timer('first', 'first due', 3_000),
  ]);
  t.is((await group.done(byKey('second at once'))).extFields['outcome'], 'recalled');
  await group.pass(1_500);
  await group.together([
    ...['both', 'first due'].map((key) => timer('second', key, 20_000)),
    timer('second', 'second due', 100),
    message('at once', { DEDUP_KEY: 'second at once' }),
  ]);
  await group.pass(3_000);
  t.deepEqual(await recall(group, 'both', 'first due', 'second due', 'second at once'), [
    'recalled',
    'recalled',
    'delivered',
    'delivered',
  ]);
  await group.pass(30_000);
  t.deepEqual(await group.bodies(), ['at once', 'second', 'first']);
});

test('around its due time, a message is either recalled or delivered, as the answers say', async (t) => {
  const group = await JobGroup.start(SHORT);
  const keys = Array.from({ length: 40 }, (_, at) => `key-${at}`);
  await group.together(keys.map((key, at) => timer(key, key, 480 + at)));
  await group.pass(500);
  const answers = await group.together([...keys, ...keys].map((key) => byKey(key)));
  await group.pass(1_000);
  const delivered = await group.bodies();
  const expected = keys.map((key) => (delivered.includes(key) ? 'delivered' : 'recalled'));
  t.deepEqual(
    answers.map(({ extFields }) => extFields['outcome']),
    [...expected, ...expected],
  );
  t.is(new Set(expected).size, 2);
});

test('the key stays taken after a recall, but not in a topic that was created again', async (t) => {
  const group = await JobGroup.start('+deduplication.window=1h');
  await group.done(timer('first', 'k', 2_000));
  await group.done(byKey('k'));
  t.is((await group.done(timer('again', 'k', 2_000))).extFields['duplicates'], '1');
  await group.pass(3_000);
  t.deepEqual(await group.bodies(), []);
  await group.done({ code: RequestCode.DELETE_TOPIC_IN_BROKER, fields: { topic: 'T' } });
  await group.done(putTopic('T', SHORT));
  t.is((await group.done(byKey('k'))).extFields['outcome'], 'not-found');
  t.regex(await group.refusal(byKey('k', '%RETRY%g')), /a retry cannot be recalled/);
  t.regex(await group.refusal(byKey('k'.repeat(1_025))), /1 to 1024 bytes/);
});

test('after its first record is deleted, a timer is found by its key, and a duplicate gets its handle', async (t) => {
  const group = new JobGroup(await ServedCluster.start({}, 1e9));
  const { members } = group.served.cluster;
  const use = (ratio: number): void => {
    for (const { disk } of members)
      Object.assign(disk, { totalBytes: () => 1e11, freeBytes: () => (1 - ratio) * 1e11 });
  };
  use(0.5);
  await group.done(putTopic('T', '+deduplication.window=1h'));
  const first = await group.done(timer('first', 'k', 600_000));
  const { appliedEnd } = (await group.served.cluster.leader()).live;
  for (let i = 0; i < 100; i += 1) await group.done(message('x'.repeat(375), {}, { queueId: 1 }));
  use(0.92);
  for (let rounds = 0; members.some(({ live }) => live.logRange().start < appliedEnd); rounds += 1) {
    if (!t.true(rounds < 20)) return;
    await group.pass(10_000);
  }
  use(0.5);
  await group.pass(12_000);
  const again = await group.done(timer('again', 'k', 600_000));
  t.like(again.extFields, { duplicates: '1', recallHandle: first.extFields['recallHandle'] });
  t.deepEqual(await recall(group, 'k'), ['recalled']);
  t.is((await group.served.cluster.leader()).live.timers.size, 0);
});

test('the response has the time at which the latest message was sent, not that of a delivery', async (t) => {
  const group = await JobGroup.start(SHORT);
  await group.done(timer('first', 'k', 100));
  await group.pass(5_000);
  const sentAt = group.now;
  await group.done(timer('second', 'k', 3_000));
  await group.pass(5_000);
  const storedAt = Number((await group.done(byKey('k'))).extFields[RecallByKey.STORED_AT]);
  t.true(storedAt >= sentAt && storedAt < sentAt + 1_000, `${storedAt - sentAt} ms after the send`);
});

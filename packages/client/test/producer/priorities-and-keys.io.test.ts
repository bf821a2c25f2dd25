import { until } from '@ledgermq/harness';
import { encodeSendDetails, RequestCode, ResponseCode, RETIRING } from '@ledgermq/protocol';
import test from 'ava';
import { Producer, type MessageInit } from '../../src/index.ts';
import { onlyGroup, startFakeCluster } from '../fake-cluster.ts';
import type { FakeGroup } from '../fake-group.ts';
import { RecordingLogger } from '../recording-logger.ts';
import { turns } from '../signals.ts';

const SENDS: readonly number[] = [RequestCode.SEND_MESSAGE_V2, RequestCode.SEND_BATCH_MESSAGE];
const keyed = (deduplicationKey: string): MessageInit => ({ topic: 'jobs', body: 'x', deduplicationKey });
const sendsAt = (group: FakeGroup): number => SENDS.reduce((sum, code) => sum + group.count(code), 0);

test('each message of a batch gets its own level, offset and verdict', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { jobs: 1 } });
  const ids = ['A', 'B', 'C'].map((digit) => digit.repeat(32));
  const extFields = {
    ...{ msgId: ids.join(), queueId: '2', queueOffset: '7', queueOffsets: '7,3,8' },
    ...encodeSendDetails({ queueIds: [2, 0, 2], duplicates: [false, true, false] }),
  };
  onlyGroup(cluster).intervene = ({ code }) =>
    code === RequestCode.SEND_BATCH_MESSAGE
      ? { type: 'answer', code: ResponseCode.SUCCESS, extFields }
      : null;
  await using producer = new Producer('shop', { namesrvAddr: cluster.namesrvAddr });
  t.like(await producer.send(['a', 'b', 'c'].map((key) => ({ ...keyed(key), priority: 2 }))), [
    { messageQueue: { queueId: 2 }, queueOffset: 7, offsetMsgId: ids[0], duplicate: false },
    { messageQueue: { queueId: 0 }, queueOffset: 3, offsetMsgId: ids[1], duplicate: true },
    { messageQueue: { queueId: 2 }, queueOffset: 8, offsetMsgId: ids[2], duplicate: false },
  ]);
});

test('a broker that ignores keys is reported once, and its results claim nothing', async (t) => {
  const { namesrvAddr } = await startFakeCluster(t, { topics: { jobs: 1 } });
  const logger = new RecordingLogger();
  await using producer = new Producer('shop', { namesrvAddr, logger });
  t.false('duplicate' in (await producer.send({ topic: 'jobs', body: 'plain' })));
  t.deepEqual(logger.lines, []);
  for (const key of ['a', 'a']) t.false('duplicate' in (await producer.send(keyed(key))));
  t.is(logger.lines.length, 1);
  t.regex(logger.lines.join(), /ignores deduplication keys/);
});

test('a key has one broker group for all producers, also while that is busy', async (t) => {
  const { namesrvAddr, groups } = await startFakeCluster(t, { groups: 3, topics: { jobs: 2 } });
  for (const group of groups)
    group.intervene = ({ code }) =>
      SENDS.includes(code) && sendsAt(group) === 1
        ? { type: 'answer', code: ResponseCode.SYSTEM_BUSY }
        : null;
  for (const message of [
    keyed('a'),
    keyed('a'),
    { topic: 'jobs', body: 'x', properties: { DEDUP_KEY: 'a' } },
  ]) {
    await using producer = new Producer('shop', { namesrvAddr, logger: false });
    await producer.send(message);
  }
  t.deepEqual(groups.map(sendsAt), [4, 0, 0]);
});

for (const ending of ['closed', 'removed'] as const) {
  test(`a key follows its topic from a broker group that is ${ending}, unless the caller chose the queue`, async (t) => {
    const { namesrvAddr, nameServer, groups } = await startFakeCluster(t, { groups: 2 });
    const [source] = groups as [FakeGroup];
    nameServer.setTopic('jobs', 'broker-a', 1);
    await using producer = new Producer('shop', { namesrvAddr, logger: false });
    const { messageQueue } = await producer.send(keyed('a'));
    nameServer.setTopic('jobs', 'broker-a', 1, 4);
    nameServer.setTopic('jobs', 'broker-b', 1);
    if (ending === 'closed')
      source.intervene = () => ({
        type: 'answer',
        code: ResponseCode.SERVICE_NOT_AVAILABLE,
        remark: RETIRING,
      });
    else await source.stop();
    await turns();
    const chosen = t.throwsAsync(producer.send({ ...keyed('c'), messageQueue }, { timeout: 200 }));
    t.like(await producer.send(keyed('b')), { messageQueue: { brokerName: 'broker-b' } });
    await chosen;
  });
}

test('invalid priorities and keys are refused', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { jobs: 1 } });
  await using producer = new Producer('shop', { namesrvAddr: cluster.namesrvAddr });
  for (const [fields, message] of [
    [{ priority: -1 }, /priority/],
    [{ priority: 1.5 }, /priority/],
    [{ priority: '1' }, /priority/],
    [{ priority: 1, shardingKey: 'k' }, /would reorder/],
    [{ deduplicationKey: '' }, /key/],
    [{ deduplicationKey: 7 }, /must be a string/],
    [{ deduplicationKey: 'ü'.repeat(513) }, /1024/],
    [{ deduplicationKey: 'a\u0002DELAY\u00013' }, /./],
    [{ deduplicationKey: 'a', properties: { DEDUP_KEY: 'b' } }, /both/],
    [{ priority: 1, properties: { _SYS_MSG_PRIORITY_: '2' } }, /both/],
  ] as const)
    await t.throwsAsync(producer.send({ topic: 'jobs', body: 'x', ...fields } as MessageInit), {
      code: 'ERR_MQ_BAD_MESSAGE',
      message,
    });
  t.is(sendsAt(onlyGroup(cluster)), 0);
});

test('a message with a key waits for its topic instead of creating one that would refuse it', async (t) => {
  const { namesrvAddr, groups } = await startFakeCluster(t, { groups: 2, topics: { TBW102: 8 } });
  await using producer = new Producer('shop', { namesrvAddr, logger: false });
  const error = await until(async () => {
    const failure = await t.throwsAsync(producer.send(keyed('a'), { timeout: 300 }));
    return failure.name !== 'RemotingTimeoutException' && failure;
  }, 'the name server has responded before the deadline');
  t.like(error, { code: 'ERR_MQ_NO_ROUTE' });
  t.regex(error.message, /use ensureTopic/);
  t.false(groups.some(({ topics }) => topics.has('jobs')));
  await producer.send({ topic: 'jobs', body: 'x' });
  t.true(groups.some(({ topics }) => topics.has('jobs')));
});

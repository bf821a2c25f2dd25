import test from 'ava';
import { createOffsetMsgId, encodeLockQueues, ResponseCode, SysFlag, SystemTopic } from '@ledgermq/protocol';
import type { RemotingCommand, SendHeader } from '@ledgermq/protocol';
import { ask, done } from './changing-requests.ts';
import { ServedCluster } from './served-cluster.ts';
import { TransactionClient } from './transaction-client.ts';
import { addressOf } from './waiting-client.ts';

/** Bytes of log to keep, so that waiting messages are relocated. */
const SMALL_LOG = 16_384;
const QUICK_CHECKS = { transactionTimeOut: 1_000, transactionCheckInterval: 1_000, transactionCheckMax: 1 };
const DELAYS = { level: 'DELAY\u00012\u0002', time: 'TIMER_DELAY_SEC\u00015\u0002' } as const;

function putTopic(served: ServedCluster, read: number, write = read): Promise<RemotingCommand> {
  const queues = { readQueueNums: String(read), writeQueueNums: String(write) };
  const fields = {
    topic: 'T',
    defaultTopic: 'TBW102',
    perm: '6',
    topicFilterType: 'SINGLE_TAG',
    order: 'false',
  };
  return done(served, { code: 17, fields: { ...fields, ...queues } });
}

async function recreate(served: ServedCluster): Promise<void> {
  await done(served, { code: 215, fields: { topic: 'T' } });
  await putTopic(served, 4);
}

async function send(
  served: ServedCluster,
  key: string,
  properties: string,
  header: Partial<SendHeader> = {},
): Promise<RemotingCommand> {
  const client = served.connect((await served.cluster.leader()).id);
  const all = `${properties}UNIQ_KEY\u0001${key}\u0002`;
  return served.answer(client, served.post(client, { properties: all, ...header }, key));
}

/** Sends to another topic until every member has deleted the log up to an address. */
async function deleteLogTo(served: ServedCluster, address: number): Promise<void> {
  const { cluster } = served;
  await cluster.createTopic('U');
  const client = served.connect('n1');
  for (let round = 0; cluster.members.some(({ live }) => live.logRange().start <= address); round += 1) {
    if (round === 40) throw new Error('the log is not deleted');
    await served.send(client, { topic: 'U', properties: `UNIQ_KEY\u0001${round}\u0002` }, 'x'.repeat(8_000));
    await cluster.pass(1_000);
  }
}

function waiting({ cluster }: ServedCluster): number {
  const { timers, transactions } = cluster.member('n1').live;
  return timers.size + transactions.openCount + transactions.parkedCount;
}

for (const [kind, delay] of Object.entries(DELAYS)) {
  test(`a message delayed by ${kind} does not reach a later topic of the same name`, async (t) => {
    const served = await ServedCluster.start();
    await send(served, 'old', delay);
    await recreate(served);
    await send(served, 'new', delay);
    await served.cluster.pass(6_000);
    t.deepEqual(await served.stored(), ['new']);
    t.is(waiting(served), 0);
  });

  test(`a message delayed by ${kind} is no duplicate of one for the deleted topic`, async (t) => {
    const served = await ServedCluster.start();
    const vouched = { sysFlag: SysFlag.UNIQ_KEY_PER_SEND };
    await send(served, 'same', delay, vouched);
    await recreate(served);
    const second = addressOf(await send(served, 'same', delay, vouched));
    t.is(addressOf(await send(served, 'same', delay, vouched)), second);
    await served.cluster.pass(6_000);
    t.deepEqual(await served.stored(), ['same']);
  });
}

test('incarnations survive a restart of all members', async (t) => {
  const served = await ServedCluster.start();
  await send(served, 'old', 'TIMER_DELAY_SEC\u000110\u0002');
  await recreate(served);
  await send(served, 'new', 'TIMER_DELAY_SEC\u000110\u0002');
  await served.cluster.pass(1_000);
  for (const { id } of served.cluster.members) served.kill(id);
  for (const { id } of served.cluster.members) await served.open(id);
  await served.cluster.pass(15_000);
  t.deepEqual(await served.stored(), ['new']);
});

test('relocation drops what waits for a deleted topic, and keeps what waits for the new one', async (t) => {
  const served = await ServedCluster.start({}, SMALL_LOG);
  const producer = new TransactionClient(served);
  await send(served, 'old', 'TIMER_DELAY_SEC\u00013600\u0002');
  await send(served, 'old level', 'DELAY\u000117\u0002');
  const old = await producer.send('old half');
  await recreate(served);
  await send(served, 'new', 'TIMER_DELAY_SEC\u00013600\u0002');
  const kept = await producer.send('new half');
  await deleteLogTo(served, kept.commitLogOffset);
  t.is(waiting(served), 2);
  t.not((await producer.end(old, 'commit')).code, 0);
  t.is((await producer.end(kept, 'commit')).code, 0);
  t.deepEqual(await served.stored(), ['new half']);
});

test('what waits for a deleted topic does not keep old log on disks that accept no sends', async (t) => {
  const served = await ServedCluster.start({}, 1e9);
  const { cluster } = served;
  await send(served, 'old', 'TIMER_DELAY_SEC\u00013600\u0002');
  const half = await new TransactionClient(served).send('old half');
  await recreate(served);
  const client = served.connect('n1');
  for (let i = 0; i < 20; i += 1) await served.send(client, { properties: '' }, String(i).repeat(2_000));
  for (const { disk } of cluster.members) {
    disk.totalBytes = () => 1e11;
    disk.freeBytes = () => 8e9;
  }
  const kept = (): boolean => cluster.member('n1').live.logRange().start <= half.commitLogOffset;
  for (let round = 0; round < 20 && kept(); round += 1) await cluster.pass(10_000);
  t.false(kept());
  t.is(waiting(served), 0);
});

test('messages that were relocated before the deletion do not reach the new topic', async (t) => {
  const served = await ServedCluster.start({}, SMALL_LOG);
  const producer = new TransactionClient(served);
  await send(served, 'old', 'TIMER_DELAY_SEC\u000145\u0002');
  const half = await producer.send('old half');
  await deleteLogTo(served, half.commitLogOffset);
  t.is(waiting(served), 2);
  await recreate(served);
  t.is((await producer.end(half, 'commit')).code, ResponseCode.TOPIC_NOT_EXIST);
  await served.cluster.pass(45_000);
  t.deepEqual(await served.stored(), []);
  t.is(waiting(served), 0);
});

for (const again of [false, true]) {
  test(`the commit for a topic that was deleted${again ? ' and created' : ''} fails and ends the transaction`, async (t) => {
    const served = await ServedCluster.start();
    const producer = new TransactionClient(served);
    const half = await producer.send('m');
    await (again ? recreate(served) : done(served, { code: 215, fields: { topic: 'T' } }));
    t.like(await producer.end(half, 'commit'), { code: ResponseCode.TOPIC_NOT_EXIST });
    t.is(waiting(served), 0);
    await putTopic(served, 4);
    t.not((await producer.end(half, 'commit')).code, 0);
    t.deepEqual(await served.stored(), []);
  });
}

test('a producer is not asked about a half message of a deleted topic', async (t) => {
  const served = await ServedCluster.start(QUICK_CHECKS);
  const producer = new TransactionClient(served);
  await producer.heartbeat();
  await producer.send('m');
  await recreate(served);
  await served.cluster.pass(5_000);
  t.deepEqual(producer.checks(), []);
  t.is(waiting(served), 0);
});

test('a half message of a deleted topic is dropped instead of parked', async (t) => {
  const served = await ServedCluster.start(QUICK_CHECKS);
  const producer = new TransactionClient(served);
  await producer.heartbeat();
  await producer.send('m');
  await served.cluster.until('the producer is asked', () => producer.checks().length > 0);
  await recreate(served);
  await served.cluster.pass(3_000);
  t.deepEqual(await served.records(SystemTopic.CHECK_MAX_TIME), []);
  t.is(waiting(served), 0);
});

test('the checks of a parked message cannot be resumed for a later topic', async (t) => {
  const served = await ServedCluster.start(QUICK_CHECKS);
  const producer = new TransactionClient(served);
  await producer.heartbeat();
  await producer.send('m');
  await served.cluster.pass(5_000);
  const [parked = t.fail()] = await served.records(SystemTopic.CHECK_MAX_TIME);
  await recreate(served);
  const msgId = createOffsetMsgId(parked.storeHost.host, parked.storeHost.port, parked.physicalOffset);
  t.not((await ask(served, { code: 323, fields: { msgId } })).code, 0);
  t.is(waiting(served), 0);
});

test('a delayed transaction that was committed does not reach a later topic', async (t) => {
  const served = await ServedCluster.start();
  const producer = new TransactionClient(served);
  t.is((await producer.end(await producer.send('m', { TIMER_DELAY_SEC: '3' }), 'commit')).code, 0);
  await recreate(served);
  await served.cluster.pass(4_000);
  t.deepEqual(await served.stored(), []);
  t.is(waiting(served), 0);
});

for (const [cleanOffset, expected] of [
  [true, ['new']],
  [false, ['old', 'new']],
] as const) {
  test(`waiting retries go with the retry topic of a deleted group, cleanOffset ${cleanOffset}`, async (t) => {
    const served = await ServedCluster.start();
    const fail = async (key: string): Promise<void> => {
      const offset = String(addressOf(await send(served, key, '')));
      await done(served, { code: 36, fields: { offset, group: 'g', delayLevel: '2' } });
    };
    await fail('old');
    await done(served, { code: 207, fields: { groupName: 'g', cleanOffset: String(cleanOffset) } });
    await fail('new');
    await served.cluster.pass(6_000);
    const retried = (await served.records('%RETRY%g')).map(({ body }) => body.toString());
    t.deepEqual(retried, [...expected]);
  });
}

test('a message of a deleted topic cannot be viewed, found by key, or sent back', async (t) => {
  const served = await ServedCluster.start();
  const offset = String(addressOf(await send(served, 'old', 'KEYS\u0001k\u0002')));
  const query = { topic: 'T', key: 'k', maxNum: '8', beginTimestamp: '0', endTimestamp: String(2 ** 52) };
  t.is((await ask(served, { code: 12, fields: query })).code, 0);
  await recreate(served);
  await send(served, 'new', '');
  t.is((await ask(served, { code: 12, fields: query })).code, ResponseCode.QUERY_NOT_FOUND);
  t.not((await ask(served, { code: 33, fields: { offset } })).code, 0);
  t.not((await ask(served, { code: 36, fields: { offset, group: 'g', delayLevel: '1' } })).code, 0);
  t.is(waiting(served), 0);
});

test('a recall handle of the deleted topic does not recall the same message in the new one', async (t) => {
  const served = await ServedCluster.start();
  const { recallHandle = '' } = (await send(served, 'same', DELAYS.time)).extFields;
  await recreate(served);
  await send(served, 'same', DELAYS.time);
  await done(served, { code: 370, fields: { producerGroup: 'p', topic: 'T', recallHandle } });
  await served.cluster.pass(6_000);
  t.deepEqual(await served.stored(), ['same']);
});

test('a lock outlasts the deletion of its topic, because its holder goes on consuming', async (t) => {
  const served = await ServedCluster.start();
  const locks = async (clientId: string): Promise<boolean> => {
    const mqSet = [{ topic: 'T', brokerName: 'broker-a', queueId: 0 }];
    const body = encodeLockQueues({ consumerGroup: 'g', clientId, onlyThisBroker: false, mqSet });
    return (await ask(served, { code: 41, body })).body.includes('queueId');
  };
  t.true(await locks('c1'));
  await recreate(served);
  t.false(await locks('c2'));
  t.true(await locks('c1'));
});

const shrinkings: readonly (readonly [read: number, write: number, queueId: number])[] = [
  [2, 2, 1],
  [2, 4, 1],
  [4, 2, 3],
  [3, 1, 0],
];
for (const [read, write, queueId] of shrinkings) {
  test(`with ${read} read and ${write} write queues, what waited for queue 3 goes to queue ${queueId}`, async (t) => {
    const served = await ServedCluster.start();
    const producer = new TransactionClient(served);
    await send(served, 'delayed', 'DELAY\u00011\u0002', { queueId: 3 });
    const half = await producer.send('half', {}, 3);
    await putTopic(served, read, write);
    t.is((await producer.end(half, 'commit')).code, 0);
    await served.cluster.pass(1_500);
    t.is(served.cluster.member('n1').live.queues.bounds('T', queueId)?.maxOffset, 2);
  });
}

test('messages wait while their topic has no queues, and go to their queue when it is back', async (t) => {
  const served = await ServedCluster.start();
  const producer = new TransactionClient(served);
  await send(served, 'delayed', 'DELAY\u00011\u0002', { queueId: 3 });
  const half = await producer.send('half', {}, 3);
  await putTopic(served, 0);
  t.not((await producer.end(half, 'commit')).code, 0);
  await served.cluster.pass(2_000);
  await putTopic(served, 4);
  t.is((await producer.end(half, 'commit')).code, 0);
  await served.cluster.until('the delayed message comes', () => waiting(served) === 0);
  t.is(served.cluster.member('n1').live.queues.bounds('T', 3)?.maxOffset, 2);
});

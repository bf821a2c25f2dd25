import { Buffer } from 'node:buffer';
import test from 'ava';
import { readRecords, type RemotingCommand } from '@ledgermq/protocol';
import { pullFields } from '../server-fixture.ts';
import { ServedCluster } from './served-cluster.ts';
import { addressOf, delayed } from './waiting-client.ts';

/** Longer than a round of the master. */
const ROUND_MS = 5_500;
const QUEUE = { topic: 'T', queueId: '0' };
const TOPIC = {
  topic: 'T',
  defaultTopic: 'TBW102',
  readQueueNums: '1',
  writeQueueNums: '1',
  perm: '6',
  topicFilterType: 'SINGLE_TAG',
  order: 'false',
};

async function ask(
  served: ServedCluster,
  code: number,
  fields: Record<string, string>,
  body = '',
): Promise<RemotingCommand> {
  const client = served.connect((await served.cluster.leader()).id);
  return served.answer(client, served.request(client, code, fields, Buffer.from(body)));
}

function retain(served: ServedCluster, time: string): Promise<RemotingCommand> {
  return ask(served, 17, { ...TOPIC, attributes: `+reserve.time=${time}` });
}

/** Returns the log address. */
async function send(served: ServedCluster, body: string): Promise<number> {
  const client = served.connect('n1');
  const properties = `KEYS\u0001key\u0002UNIQ_KEY\u0001${body}\u0002`;
  return addressOf(await served.answer(client, served.post(client, { properties }, body)));
}

function bodies({ body }: RemotingCommand): string[] {
  return [...readRecords(body)].map((record) => record.body.toString());
}

function firstOffsets({ cluster }: ServedCluster): (number | undefined)[] {
  return cluster.members.map(({ live }) => live.queues.bounds('T', 0)?.minOffset);
}

test('an expired message is gone for every reader, and stays so', async (t) => {
  // Small intervals between checkpoints, and nothing is deleted.
  const served = await ServedCluster.start({}, 1e9);
  const { cluster } = served;
  const old = await send(served, 'old');
  await cluster.pass(12_000);
  const young = await send(served, 'young');
  t.is((await retain(served, '10s')).code, 0);
  await cluster.pass(ROUND_MS);
  t.is((await retain(served, '-1')).code, 0);

  const pull = (queueOffset: string) =>
    ask(served, 11, pullFields({ queueOffset, sysFlag: '4', subscription: '*' }));
  t.like(await pull('0'), { code: 21, extFields: { nextBeginOffset: '1' } });
  t.deepEqual(bodies(await pull('1')), ['young']);
  t.is((await ask(served, 31, QUEUE)).extFields['offset'], '1');
  t.is((await ask(served, 29, { ...QUEUE, timestamp: '0' })).extFields['offset'], '1');
  t.not((await ask(served, 33, { offset: String(old) })).code, 0);
  t.deepEqual(bodies(await ask(served, 33, { offset: String(young) })), ['young']);
  const query = { topic: 'T', key: 'key', maxNum: '10', beginTimestamp: '0', endTimestamp: String(2 ** 50) };
  t.deepEqual(bodies(await ask(served, 12, query)), ['young']);
  await ask(served, 15, { ...QUEUE, consumerGroup: 'g', commitOffset: '2' });
  await ask(served, 222, { topic: 'T', group: 'g', timestamp: '0', isForce: 'true' });
  t.is((await ask(served, 14, { ...QUEUE, consumerGroup: 'g' })).extFields['offset'], '1');

  const sentBack = await ask(served, 36, { group: 'g', offset: String(old), delayLevel: '-1' });
  t.is(sentBack.code, 0, 'a consumer that still has it can send it back');
  t.is((await served.records('%DLQ%g')).length, 1);

  t.deepEqual(firstOffsets(served), [1, 1, 1]);
  const client = served.connect('n1');
  const checkpointed = cluster.member('n1').live.status().appliedIndex;
  while (cluster.members.some(({ live }) => live.inspect().derived.appliedIndex < checkpointed))
    await served.send(client, {}, 'x'.repeat(4_000));
  for (const { id } of cluster.members) served.kill(id);
  for (const { id } of cluster.members) await served.open(id);
  await cluster.pass(12_000);
  t.deepEqual(firstOffsets(served), [1, 1, 1]);
});

test('the age of a delayed message counts from its delivery', async (t) => {
  const served = await ServedCluster.start();
  await retain(served, '10s');
  await served.send(served.connect('n1'), delayed(15), 'delayed');
  await served.cluster.pass(24_000);
  t.deepEqual(await served.stored(), ['delayed']);
  await served.cluster.pass(2_000 + ROUND_MS);
  t.deepEqual(firstOffsets(served), [1, 1, 1]);
});

test('a master whose clock is ahead expires nothing early, even after a restart of all members', async (t) => {
  const served = await ServedCluster.start();
  const { cluster } = served;
  await retain(served, '1');
  await send(served, 'young');
  for (const { id } of cluster.members) served.kill(id);
  cluster.member('n1').wallAheadMs = 2 * 3_600_000;
  for (const { id } of cluster.members) await served.open(id);
  await cluster.until('n1 is master', () => cluster.member('n1').live.leadership.current().leading);
  await cluster.pass(2 * ROUND_MS);
  t.deepEqual(firstOffsets(served), [0, 0, 0]);
});

test('no topic promises more than its broker group keeps', async (t) => {
  const served = await ServedCluster.start();
  t.regex((await retain(served, '73')).remark ?? '', /72 hours.*brokers update \S+ --retention 73h/);
  t.is((await ask(served, 25, {}, 'fileReservedTime=100')).code, 0);
  t.is((await retain(served, '73')).code, 0);
  t.regex(
    (await ask(served, 25, {}, 'fileReservedTime=72')).remark ?? '',
    /shorter than the retention of T:/,
  );
  t.is((await ask(served, 25, {}, 'fileReservedTime=73')).code, 0);
});

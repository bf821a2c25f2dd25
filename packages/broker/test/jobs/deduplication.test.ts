import test from 'ava';
import { RequestCode, type RemotingCommand } from '@ledgermq/protocol';
import { putTopic } from '../conformance/changing-requests.ts';
import { batch, JobGroup, message } from './job-group.ts';

const WINDOW = '+deduplication.window=1h';
const KEY = { DEDUP_KEY: 'order 1' };

function placeOf({ extFields: { msgId, queueId, queueOffset } }: RemotingCommand): unknown {
  return { address: msgId?.slice(-16), queueId, queueOffset };
}

test('a duplicate succeeds with the place of the first message, in the same entry and after a restart of all nodes', async (t) => {
  const group = await JobGroup.start(WINDOW);
  const answers = await group.together([2, 1].map((queueId) => message(`to ${queueId}`, KEY, { queueId })));
  await group.outage(1_000);
  answers.push(await group.done(message('later', KEY)));
  t.deepEqual(
    answers.map(({ extFields }) => extFields['duplicates']),
    ['0', '1', '1'],
  );
  for (const answer of answers) t.deepEqual(placeOf(answer), placeOf(answers[0] as RemotingCommand));
  t.is((await group.receive()).length, 1);
});

test('a batch stores the messages whose keys are new, and says which those are', async (t) => {
  const group = await JobGroup.start(WINDOW);
  await group.done(message('first', KEY, { queueId: 1 }));
  const other = { DEDUP_KEY: 'größe' };
  const { extFields } = await group.done(batch({ a: other, b: KEY, c: {}, d: other }));
  t.like(extFields, { duplicates: '0101', queueIds: '0,1,0,0' });
  t.deepEqual(await group.bodies(), ['a', 'c']);
  t.like((await group.done(message('e', other))).extFields, { duplicates: '1' });
});

test('a delayed message has its key from its send on, and its duplicate is told its queue and its handle', async (t) => {
  const group = await JobGroup.start(WINDOW);
  const delayed = { ...KEY, TIMER_DELAY_MS: '500' };
  const first = await group.done(message('first', delayed, { queueId: 2 }));
  for (const properties of [KEY, delayed]) {
    const { extFields } = await group.done(message('second', properties));
    t.like(extFields, { duplicates: '1', queueId: '2', msgId: first.extFields['msgId'] });
    t.is(extFields['recallHandle'], properties === delayed ? first.extFields['recallHandle'] : undefined);
  }
  await group.pass(1_000);
  t.deepEqual([await group.bodies('T', 0), await group.bodies('T', 2)], [[], ['first']]);
});

test('keys end with their window and with their topic, and their memory is freed', async (t) => {
  const group = await JobGroup.start('+deduplication.window=1s');
  await group.done(putTopic('U', WINDOW));
  const sendBoth = async (): Promise<unknown[]> =>
    (await group.together(['T', 'U'].map((topic) => message('m', KEY, { topic })))).map(
      ({ extFields }) => extFields['duplicates'],
    );
  t.deepEqual(await sendBoth(), ['0', '0']);
  await group.pass(1_000);
  t.deepEqual(await sendBoth(), ['0', '1']);
  const deletion = { code: RequestCode.DELETE_TOPIC_IN_BROKER, fields: { topic: 'U' } };
  await group.done(deletion);
  await group.done(putTopic('U', WINDOW));
  t.deepEqual(await sendBoth(), ['1', '0']);
  await group.pass(7_000);
  for (const { live } of group.served.cluster.members) t.is(live.tables.deduplicationKeys.count, 1);
});

test('bad keys, bad windows and keys in transactions are refused', async (t) => {
  const group = await JobGroup.start(WINDOW);
  t.regex(await group.refusal(message('m', { DEDUP_KEY: 'ü'.repeat(513) })), /1 to 1024 bytes/);
  t.regex(await group.refusal(batch({ good: {}, bad: { DEDUP_KEY: '\uD800' } })), /valid Unicode/);
  t.regex(
    await group.refusal(message('m', { ...KEY, TRAN_MSG: 'true', PGROUP: 'p' }, { sysFlag: 4 })),
    /rollback/,
  );
  for (const window of ['31d', '1', '0s', '-1h', '1.5h', '1w'])
    t.regex(await group.refusal(putTopic('T', `+deduplication.window=${window}`)), /up to 30 days/);
  t.deepEqual(await group.bodies(), []);
});

import test from 'ava';
import {
  decodeReceivedMessages,
  decodeStepResults,
  RequestCode,
  SystemTopic,
  type ReceivedMessage,
  type Step,
  type StepOutput,
} from '@ledgermq/protocol';
import { World } from '../access/world.ts';
import { close, putTopic } from '../conformance/changing-requests.ts';
import { groupAttributes, output, steps } from '../conformance/job-samples.ts';
import { receive, settle } from '../conformance/lease-samples.ts';
import { bodiesOf, JobGroup, message, PRIORITIES } from './job-group.ts';

async function withInputs(count: number, attributes = ''): Promise<JobGroup> {
  const group = await JobGroup.start();
  await group.done(putTopic('U', attributes));
  await group.fill(count);
  return group;
}

function stepOf(input: ReceivedMessage | undefined, ...outputs: readonly (string | StepOutput)[]): Step {
  if (input === undefined) throw new Error('no message was received');
  return { ...input, outputs: outputs.map((one) => (typeof one === 'string' ? output('U', one) : one)) };
}

test('of equal steps only the first stores its outputs, whether they share an entry or a master or neither', async (t) => {
  const group = await withInputs(1);
  const [input] = await group.receive();
  const answers = await group.together([
    steps([stepOf(input, 'a', 'b'), stepOf(input, 'c')]),
    steps([stepOf(input, 'd')]),
  ]);
  t.deepEqual(
    answers.map(({ body }) => body.toString()),
    ['["done","done"]', '["done"]'],
  );
  await group.failOver();
  t.deepEqual(await group.step(stepOf(input, 'e')), ['done']);
  t.deepEqual(await group.bodies('U'), ['a', 'b']);
  t.is((await group.tables()).leases.count, 0);
});

test('a step that is repeated during its commit is written once', async (t) => {
  const group = await withInputs(1);
  const [input] = await group.receive();
  const step = steps([stepOf(input, 'x'.repeat(10_000))]);
  const logEnd = async (): Promise<number> => (await group.served.cluster.leader()).live.logRange().end;
  const before = await logEnd();
  await group.together([step, step, step]);
  t.is(Math.round(((await logEnd()) - before) / 10_000), 1);
});

test('more repetitions of a step than may wait are all answered, and store one output', async (t) => {
  const group = await withInputs(1);
  const [input] = await group.receive();
  const answers = await group.together(Array.from({ length: 10 }, () => steps([stepOf(input, 'a')])));
  t.deepEqual(
    answers.map(({ body }) => body.toString()),
    Array(10).fill('["done"]'),
  );
  t.deepEqual(await group.bodies('U'), ['a']);
});

test('only the first step of a message is stored, even if it is late and the next delivery is in the same entry', async (t) => {
  const group = await withInputs(2);
  const [expired] = await group.receive({ count: 1, invisibleMs: 100 });
  const [valid] = await group.receive({ count: 1 });
  await group.pass(200);
  const [stepped, received] = await group.inOneEntry([
    steps([stepOf(expired, 'late'), stepOf(valid, 'valid')]),
    receive(),
  ]);
  const [again] = received === undefined ? [] : decodeReceivedMessages(received);
  t.is(stepped?.body.toString(), '["stale","done"]');
  t.deepEqual(await group.step(stepOf(expired, 'later'), stepOf(again, 'again')), ['done', 'done']);
  t.deepEqual(await group.bodies('U'), ['valid', 'later']);
});

test('a step stores nothing for a message that a plain acknowledgement has finished, or that was never leased', async (t) => {
  const group = await withInputs(2);
  const [input] = await group.receive({ count: 1 });
  const step = stepOf(input, 'out');
  await group.together([steps([step]), settle([{ ...step, action: 'acknowledge' }])]);
  t.deepEqual(await group.step({ ...step, queueOffset: 1 }, { ...step, queueOffset: 1, lease: 0 }), [
    'stale',
    'stale',
  ]);
  t.deepEqual(await group.bodies('U'), []);
});

test('the steps of a run store their outputs in its order', async (t) => {
  const group = await withInputs(0);
  await group.together(['0', '1', '2'].map((body) => message(body, { __SHARDINGKEY: 'k' })));
  const run = await group.receive({ order: 'key', runMax: 3, confirms: true });
  t.deepEqual(await group.step(...run.map((input, i) => stepOf(input, `out ${i}`))), [
    'done',
    'done',
    'done',
  ]);
  t.deepEqual(await group.bodies('U'), ['out 0', 'out 1', 'out 2']);
});

test('the rest of a run that was handed out again cannot be extended, and so does not hold up its key', async (t) => {
  const group = await withInputs(0);
  await group.together(['0', '1'].map((body) => message(body, { __SHARDINGKEY: 'k' })));
  const [, second] = await group.receive({ order: 'key', runMax: 2, confirms: true, invisibleMs: 100 });
  await group.pass(200);
  const [again] = await group.receive({ order: 'key' });
  await group.done(settle([{ ...stepOf(second), action: 'extend', ms: 60_000 }]));
  await group.step(stepOf(again, 'out'));
  t.deepEqual(bodiesOf(await group.receive({ order: 'key' })), ['1']);
});

test('a step acknowledges a message in the retry topic of its group', async (t) => {
  const group = await withInputs(0);
  await group.done(groupAttributes({}));
  await group.done(message('retried', { RETRY_TOPIC: 'T' }, { topic: '%RETRY%g' }));
  const inputs = await group.receive();
  t.deepEqual(bodiesOf(inputs), ['retried']);
  for (const body of ['out', 'again']) t.deepEqual(await group.step(stepOf(inputs[0], body)), ['done']);
  t.deepEqual(await group.bodies('U'), ['out']);
  t.is((await group.tables()).leases.count, 0);
});

test('outputs keep their priority, delay and deduplication key, also in a closed broker group', async (t) => {
  const group = await withInputs(1, `${PRIORITIES},+deduplication.window=1h`);
  const [input] = await group.receive();
  await group.done(close(true));
  const step = stepOf(
    input,
    output('U', 'delayed', { _SYS_MSG_PRIORITY_: '2', TIMER_DELAY_MS: '500', DEDUP_KEY: 'k' }),
    output('U', 'duplicate', { DEDUP_KEY: 'k' }),
    'plain',
  );
  t.deepEqual(await group.step(step), ['done']);
  t.deepEqual([await group.bodies('U', 0), await group.bodies('U', 2)], [['plain'], []]);
  await group.pass(1_000);
  t.deepEqual(await group.bodies('U', 2), ['delayed']);
});

test('one illegal output refuses its step with a sentence, and the input stays leased', async (t) => {
  const group = await withInputs(1);
  await group.done(putTopic('P', `${PRIORITIES},+deduplication.window=1h`));
  const readOnly = putTopic('R');
  await group.done({ ...readOnly, fields: { ...readOnly.fields, perm: '4' } });
  const [input] = await group.receive();
  const illegal: readonly (readonly [StepOutput, RegExp])[] = [
    [output('missing', 'm'), /has no queues in broker-a/],
    [output('%RETRY%g', 'm'), /only for retries/],
    [output(SystemTopic.SCHEDULE, 'm'), /forbidden/],
    [output('R', 'm'), /forbidden|permission/],
    [output('U', 'x'.repeat(4 * 1024 * 1024 + 1)), /over the maximum/],
    [output('U', 'm', { TRAN_MSG: 'true', PGROUP: 'p' }), /transaction/],
    [output('U', 'm', { TIMER_DELAY_SEC: '999999999' }), /timer|delay/i],
    [output('U', 'm', { _SYS_MSG_PRIORITY_: '1' }), /has no priorities/],
    [output('U', 'm', { DEDUP_KEY: 'k' }), /ignores deduplication keys/],
    [{ ...output('U', 'm'), properties: `a\u0001${'x'.repeat(33_000)}` }, /properties/],
    [output('P', 'm', { __SHARDINGKEY: 'k', _SYS_MSG_PRIORITY_: '1' }), /would reorder/],
    [output('P', 'm', { DEDUP_KEY: 'k'.repeat(1_025) }), /1 to 1024 bytes/],
  ];
  for (const [bad, remark] of illegal)
    t.regex(JSON.stringify(await group.step(stepOf(input, 'good', bad))), remark);
  t.deepEqual(await group.step(stepOf(input, 'only')), ['done']);
  t.deepEqual(await group.bodies('U'), ['only']);
});

test('a step whose output topic is deleted just before it is applied leaves its input leased', async (t) => {
  const group = await withInputs(1);
  const [input] = await group.receive();
  const deletion = { code: RequestCode.DELETE_TOPIC_IN_BROKER, fields: { topic: 'U' } };
  const [, stepped] = await group.together([
    deletion,
    steps([stepOf(input, output('T', 'first'), 'second')]),
  ]);
  t.regex(stepped?.body.toString() ?? '', /topic not exist|has no queues/);
  t.deepEqual(await group.bodies(), ['0']);
  t.like((await group.tables()).leases.of('g', 'T', 0), { heldCount: 1 });
});

test('outputs count towards the quota of their user, and a step above it changes nothing', async (t) => {
  const world = await World.start();
  await world.addUser('alice', ['All Topic:*', 'All Group:*']);
  await world.administer(3002, 'alice', { quota: { messagesInPerSecond: 5 } });
  const { cluster } = world.served;
  await cluster.createTopic('U');
  for (const body of ['a', 'b']) await cluster.send({ topic: 'T', body });
  const alice = world.connect('alice');
  const take = receive();
  const [first, second] = decodeReceivedMessages(await world.ask(alice, take.code, take.fields));
  const perform = async (step: Step): Promise<unknown> => {
    const { code, fields, body } = steps([step]);
    return decodeStepResults((await world.ask(alice, code, fields, body)).body, 1)[0];
  };
  t.is(await perform(stepOf(first, ...Array.from({ length: 15 }, String))), 'done');
  t.regex(JSON.stringify(await perform(stepOf(second, 'out'))), /messagesInPerSecond = 5/);
  await cluster.pass(4_000);
  t.is(await perform(stepOf(second, 'out')), 'done');
  t.is(cluster.member('n1').live.queues.bounds('U', 0)?.maxOffset, 16);
});

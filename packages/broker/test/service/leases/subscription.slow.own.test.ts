import test from 'ava';
import { perform } from '../../../src/service/common/operation.ts';
import { INTERESTS_MAX, MEMBER_KEPT_MS } from '../../../src/service/leases/subscriptions/subscriptions.ts';
import { topicConfig } from '../../machine/machine-world.ts';
import { ACK, bodiesOf, LeaseCluster, numbered, release } from './lease-cluster.ts';

const wanting = (text: string) => ({ clientId: text, expression: { type: 'TAG', text } });
const leave = async (leases: LeaseCluster, member: string): Promise<void> =>
  (await leases.master()).leases.ownerLeft('g', member);

test('an old member leaves to a new one what only that wants, also at a master that has not seen it', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.receive({ ...wanting('a || b'), countMax: 0 });
  for (const tags of ['b', 'c', 'a']) await leases.send(numbered(100, tags), { tags });
  await leases.restartAll();
  t.deepEqual(await leases.drain(wanting('a')), numbered(100, 'a'));
  t.deepEqual(await leases.drain(wanting('a || b')), numbered(100, 'b'));
  t.is(await leases.floor(), 300);
});

const drop = async (leases: LeaseCluster, filter: string): Promise<string> => {
  const results: { type: string }[] = [];
  perform<{ type: string }>((await leases.master()).leases.dropFilter('g', 'T', filter), (one) =>
    results.push(one),
  );
  return (await leases.result(results)).type;
};

for (const how of ['has left', 'is silent'] as const) {
  test(`a filter whose member ${how} keeps its messages until it is dropped, and its retries even then`, async (t) => {
    const leases = await LeaseCluster.start();
    await leases.send(['retry', 'unseen'], { tags: 'b' });
    await leases.settle(await leases.receive({ ...wanting('b'), countMax: 1 }), release(0));
    t.is(await drop(leases, 'b'), 'refused');
    if (how === 'has left') await leave(leases, 'b');
    else await leases.cluster.pass(MEMBER_KEPT_MS + 6_000);
    t.deepEqual([await leases.drain(wanting('a')), await leases.floor()], [[], 0]);
    t.is(await drop(leases, 'b'), 'done');
    t.deepEqual([await leases.drain(wanting('a')), await leases.floor()], [['retry'], 2]);
  });
}

/** The member asks often enough to stay live. */
async function keepAsking(leases: LeaseCluster, request: object): Promise<void> {
  for (let ms = 0; ms < 3 * MEMBER_KEPT_MS; ms += 10_000)
    await leases.receive({ ...request, holdMs: 10_000 });
}

for (const order of ['none', 'key'] as const) {
  test(`a large backlog waits for its filter, and stops no other member (order ${order})`, async (t) => {
    const leases = await LeaseCluster.start();
    const [mail, pdf] = ['mail', 'pdf'].map((tag) => ({
      ...wanting(tag),
      order,
      countMax: 1_000,
      holdMs: 2_000,
    }));
    await leases.receive(pdf);
    await leave(leases, 'pdf');
    for (const tags of ['pdf', 'nobody', 'mail', 'pdf', 'mail'])
      await leases.send(numbered(tags === 'pdf' ? 6_000 : 5, tags), { tags });
    t.is((await leases.drain(mail)).length, 10);
    await keepAsking(leases, { ...mail });
    await leases.restartAll();
    t.deepEqual(await leases.drain(mail), []);
    t.deepEqual(
      (await leases.drain(pdf)).sort(),
      [...numbered(6_000, 'pdf'), ...numbered(6_000, 'pdf')].sort(),
    );
    t.is(await leases.floor(), 12_015);
  });
}

for (const wider of ['a || b', '*']) {
  test(`a group whose members narrow the filter "${wider}" keeps its messages`, async (t) => {
    const leases = await LeaseCluster.start();
    await leases.receive(wanting(wider));
    await leave(leases, wider);
    await leases.send(numbered(1_000), { tags: 'b' });
    await keepAsking(leases, wanting('a'));
    t.is((await leases.drain({ ...wanting(wider), countMax: 1_000 })).length, 1_000);
    t.is(await leases.floor(), 1_000);
  });
}

test('a filter that only shares a tag with a newer one is kept', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.receive(wanting('pdf || urgent'));
  await leave(leases, 'pdf || urgent');
  await leases.send(['job'], { tags: 'pdf' });
  await keepAsking(leases, wanting('mail || urgent'));
  t.deepEqual(await leases.drain(wanting('pdf || urgent')), ['job']);
});

for (const order of ['key', 'queue'] as const) {
  test(`a group in the order '${order}' goes on by itself after a deploy to another tag`, async (t) => {
    const leases = await LeaseCluster.start();
    await leases.receive({ ...wanting('a'), order });
    await leave(leases, 'a');
    for (const tags of ['a', 'b']) await leases.send([`k:${tags}`], { tags });
    const handled: string[] = [];
    for (let i = 0; i < 8; i += 1)
      handled.push(...(await leases.drain({ ...wanting('b'), order, holdMs: 10_000 })));
    t.deepEqual([handled, await leases.drain(wanting('a')), await leases.floor()], [['k:b'], ['k:a'], 2]);
  });
}

test('a subscription has a limited number of filters', async (t) => {
  const leases = await LeaseCluster.start();
  for (const tag of numbered(INTERESTS_MAX)) await leases.receive(wanting(tag));
  await t.throwsAsync(leases.receive(wanting('more')), { message: /^\[LIMIT\].*interestsMax/ });
  t.deepEqual(await leases.receive(wanting('0')), []);
});

const ORDERED_BY: Readonly<Record<string, (leases: LeaseCluster) => Promise<unknown>>> = {
  'the group': (leases) => leases.putGroup({ consumeMessageOrderly: true }),
  'the topic': (leases) => {
    const topic = { ...topicConfig('T', 4), attributes: { 'message.type': 'FIFO' } };
    return leases.change({ type: 'putTopic', topic, autoCreate: false });
  },
  'another member': (leases) => leases.receive({ order: 'key' }),
};
for (const [who, declare] of Object.entries(ORDERED_BY)) {
  test(`the order that ${who} asks for binds a receive without one`, async (t) => {
    const leases = await LeaseCluster.start();
    await declare(leases);
    await leases.send(['a:1', 'a:2', 'b:1']);
    const { messages, ordered } = await leases.received();
    t.deepEqual([bodiesOf(messages), ordered], [['a:1', 'b:1'], true]);
  });
}

for (const order of ['key', 'queue'] as const) {
  test(`a retry keeps the order '${order}' after its member has left, and no longer`, async (t) => {
    const leases = await LeaseCluster.start();
    await leases.send(['a:1', 'a:2', 'a:3']);
    await leases.settle(await leases.receive({ order, owner: 'old', countMax: 1 }), release(1_000));
    await leave(leases, 'old');
    const retry = await leases.receive({ holdMs: 2_000 });
    t.deepEqual(bodiesOf(retry), ['a:1']);
    await leases.settle(retry, ACK);
    t.deepEqual(await leases.bodies(), ['a:2', 'a:3']);
  });
}

test('a new order by key waits for what was taken without one', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.send(['a:1', 'a:2', 'a:3', 'b:1']);
  const unordered = await leases.receive({ countMax: 2 });
  await leases.settle(unordered.slice(0, 1), release(0));
  t.deepEqual(await leases.drain({ order: 'key' }), ['b:1']);
  await leases.settle(unordered.slice(1), ACK);
  t.deepEqual(await leases.drain({ order: 'key' }), ['a:1', 'a:3']);
});

test('a queue is pulled or leased, never both', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.send(['a', 'b']);
  const received = await leases.receive({ countMax: 1 });
  await leases.cluster.pass(12_000);
  t.like(await leases.pull(0), { type: 'refused' }, 'a message is in flight');
  const lock = { group: 'g', clientId: 'puller', queues: [{ topic: 'T', queueIds: [0] }] };
  await leases.change({ type: 'lockQueues', ...lock });
  await leases.settle(received, ACK);
  t.deepEqual(await leases.receive(), []);
  t.like(await leases.pull(1), { type: 'found' });
  await leases.change({ type: 'unlockQueues', ...lock });
  t.deepEqual(await leases.bodies(), ['b']);
});

for (const [order, effect, rest] of [
  ['none', { skipped: 0, repeated: 5, kept: 1 }, ['0']],
  ['key', { skipped: 1, repeated: 5, kept: 0 }, []],
] as const) {
  test(`a reset treats a retry in the order '${order}' as pulling does, and as its preview says`, async (t) => {
    const leases = await LeaseCluster.start();
    await leases.send(numbered(100));
    await leases.settle(await leases.receive({ order, countMax: 1 }), release(10_000));
    await leases.drain({ order });
    t.deepEqual((await leases.queue())?.resetEffect(95), effect);
    await leases.reset(95);
    await leases.restartAll();
    t.deepEqual(await leases.drain({ order }), numbered(100).slice(95));
    t.deepEqual(await leases.drain({ order, holdMs: 11_000 }), [...rest]);
    t.is(await leases.floor(), 100);
  });
}

test('a retry outlasts the expiry of its topic, and what was never handed out does not', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.send(['k:1', 'k:2']);
  await leases.settle(await leases.receive({ order: 'key' }), release(7_000));
  await leases.expireAll();
  await leases.send(['k:3']);
  t.deepEqual(await leases.drain({ order: 'key', holdMs: 8_000 }), ['k:1', 'k:3']);
  t.regex(leases.warnings.join(), /deleted before their consumer group acknowledged them/);
});

test('a retry that no pull can reach moves to the retry topic when the group changes to pulling', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.send(['retry']);
  await leases.settle(await leases.receive(), release(3_600_000));
  await leases.expireAll();
  await leases.send(['later']);
  await leases.cluster.pass(12_000);
  await leases.pull(0);
  await leases.cluster.pass(500);
  t.like(await leases.pull(1), { type: 'found' });
  t.deepEqual(await leases.bodies({ topic: '%RETRY%g' }), ['retry']);
});

test('a reset that has kept a retry still holds when the group changes to pulling', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.send(numbered(100));
  await leases.settle(await leases.receive({ countMax: 1 }), release(3_600_000));
  await leases.reset(100);
  await leases.cluster.pass(12_000);
  t.like(await leases.pull(0), { type: 'refused' });
  await leases.cluster.pass(500);
  t.like(await leases.pull(0), { type: 'offset-moved', nextOffset: 100 });
  t.deepEqual(await leases.bodies({ topic: '%RETRY%g' }), ['0']);
});

test('a new master waits for a member without an id for as long as its leases last', async (t) => {
  const leases = await LeaseCluster.start();
  const slow = { ...wanting('b'), clientId: undefined, invisibleMs: 600_000 };
  await leases.receive(slow);
  await leases.send(['b'], { tags: 'b' });
  await leases.killMaster();
  await leases.cluster.pass(MEMBER_KEPT_MS + 10_000);
  await leases.receive(wanting('a'));
  t.deepEqual(await leases.bodies(slow), ['b']);
});

test('what waits for another member is read once, and removed with few entries when its filter is dropped', async (t) => {
  const leases = await LeaseCluster.start();
  const { live } = await leases.cluster.leader();
  await leases.receive({ ...wanting('b'), countMax: 0 });
  await leases.send(numbered(9_000), { tags: 'b' });
  await leases.receive({ ...wanting('a'), holdMs: 2_000 });
  const read = live.queues.read.bind(live.queues);
  live.queues.read = () => t.fail('it is read again');
  await leases.receive({ ...wanting('a'), holdMs: 2_000 });
  live.queues.read = read;
  await leave(leases, 'b');
  await drop(leases, 'b');
  const before = live.proposalCount;
  await leases.receive({ ...wanting('a'), holdMs: 5_000 });
  t.is(await leases.floor(), 9_000);
  t.true(live.proposalCount - before < 100);
});

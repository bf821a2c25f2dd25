import test from 'ava';
import { GroupConsumer, sendSome } from './group-consumer.ts';
import { ServedCluster } from './served-cluster.ts';

const RETRY = '%RETRY%g';
/** Makes a pull wait for a message. */
const WAITING = { sysFlag: '6' };

async function administer(
  served: ServedCluster,
  code: number,
  fields: Record<string, string>,
): Promise<void> {
  const answer = await new GroupConsumer(served).ask(code, fields);
  if (answer.code !== 0) throw new Error(`${code} was answered with ${answer.code}: ${answer.remark}`);
}

/** -1 skips to the end, 0 rewinds to the beginning. */
function reset(served: ServedCluster, timestamp: number): Promise<void> {
  return administer(served, 222, { group: 'g', timestamp: String(timestamp), isForce: 'true' });
}

async function replaceTopic(served: ServedCluster, topic = 'T', member?: GroupConsumer): Promise<void> {
  if (topic === RETRY) await administer(served, 207, { groupName: 'g', cleanOffset: 'true' });
  else await administer(served, 215, { topic });
  // The heartbeat of a running member creates the group again.
  if (topic === RETRY) await member?.join();
  await served.cluster.createTopic(topic);
}

/** A member that has consumed and committed five messages. */
async function afterFive(topic = 'T'): Promise<{ served: ServedCluster; member: GroupConsumer }> {
  const served = await ServedCluster.start();
  if (topic !== 'T') await served.cluster.createTopic(topic);
  const member = await new GroupConsumer(served, 'n1', topic).join();
  await served.cluster.pass(100);
  await sendSome(served, 5, 'old', topic);
  await member.pull(0);
  await member.commit(5);
  return { served, member };
}

for (const topic of ['T', RETRY]) {
  for (const count of [3, 5, 8]) {
    test(`a member at offset 5 gets all ${count} messages of ${topic} after it was created again`, async (t) => {
      const { served, member } = await afterFive(topic);
      await replaceTopic(served, topic, member);
      const bodies = await sendSome(served, count, 'new', topic);
      await member.commit(5);
      t.deepEqual(await member.pull(5, { sysFlag: '5', commitOffset: '5' }), { movedTo: 0 });
      t.is(await member.query({}), 0);
      t.deepEqual(await member.pull(0), bodies);
      t.deepEqual(await member.pull(count), []);
      await member.commit(count);
      t.is(await member.query(), count);
    });
  }

  test(`a pull that waits while ${topic} is created again continues at its beginning at once`, async (t) => {
    const { served, member } = await afterFive(topic);
    const pull = member.postPull(5, WAITING);
    await replaceTopic(served, topic, member);
    const from = served.cluster.clock.monotonic();
    await sendSome(served, 5, 'new', topic);
    t.deepEqual(await member.pulled(pull), { movedTo: 0 });
    t.true(served.cluster.clock.monotonic() - from < 1_000);
  });
}

test('five messages that fail after the group was deleted under its member are all retried', async (t) => {
  const { served, member } = await afterFive(RETRY);
  await administer(served, 207, { groupName: 'g', cleanOffset: 'true' });
  await member.join();
  const bodies = await sendSome(served, 5);
  for (const { physicalOffset } of await served.records('T')) {
    const sentBack = await member.ask(36, { group: 'g', offset: String(physicalOffset), delayLevel: '1' });
    t.is(sentBack.code, 0);
  }
  await served.cluster.pass(1_500);
  t.deepEqual(await member.pull(5, { sysFlag: '5', commitOffset: '5' }), { movedTo: 0 });
  t.deepEqual(await member.pull(0), bodies);
});

test('a new master knows that a topic was created again under a running member', async (t) => {
  const { served } = await afterFive();
  const member = await new GroupConsumer(served, 'n2').join();
  await new GroupConsumer(served, 'n3').join();
  await replaceTopic(served);
  await sendSome(served, 8);
  await served.loseMaster();
  await served.cluster.leader();
  await member.commit(5);
  t.is(await member.query(), null);
  t.deepEqual(await member.pull(5), { movedTo: 0 });
});

test('a group that starts after a topic was created again chooses its own start', async (t) => {
  const { served, member } = await afterFive();
  served.end(member.client);
  await replaceTopic(served);
  await sendSome(served, 8);
  const next = await new GroupConsumer(served).join('c2');
  t.is(await next.query(), null);
  t.deepEqual(await next.pull(7), ['m7']);
});

for (const change of ['the member reconnects', 'the master is lost']) {
  test(`a position in a deleted topic skips nothing if ${change} before the next pull`, async (t) => {
    const { served, member } = await afterFive();
    await replaceTopic(served);
    const bodies = await sendSome(served, 8);
    served.disconnect(member.client);
    if (change === 'the master is lost') await served.loseMaster();
    const again = await new GroupConsumer(served, (await served.cluster.leader()).id).join();
    await again.commit(5);
    t.deepEqual(await again.pull(5), { movedTo: 0 });
    t.deepEqual(await again.pull(0), bodies);
  });
}

test('a member whose group is deleted keeps its position in other topics', async (t) => {
  const { served, member } = await afterFive();
  await administer(served, 207, { groupName: 'g', cleanOffset: 'true' });
  await sendSome(served, 1);
  t.deepEqual(await member.pull(5), ['m0']);
});

test('the first retries of a group arrive once, also if the master changes before their commit', async (t) => {
  const served = await ServedCluster.start();
  await new GroupConsumer(served, 'n1', RETRY).join();
  const member = await new GroupConsumer(served, 'n2', RETRY).join();
  await served.cluster.pass(100);
  const pull = member.postPull(0, WAITING);
  await served.cluster.createTopic(RETRY);
  await sendSome(served, 2, 'm', RETRY);
  t.deepEqual(await member.pulled(pull), ['m0', 'm1']);
  await served.loseMaster();
  await served.cluster.leader();
  t.deepEqual(await member.pull(2), []);
});

test('a broadcasting member beyond the end of a topic that was created again gets all its messages', async (t) => {
  const served = await ServedCluster.start();
  const member = await new GroupConsumer(served).join('c1', 'CONSUME_PASSIVELY', 'BROADCASTING');
  await replaceTopic(served);
  await sendSome(served, 3);
  t.deepEqual(await member.pull(5), { movedTo: 0 });
});

test('a member outside the queue continues at the offset of its group', async (t) => {
  const { served, member } = await afterFive();
  await sendSome(served, 3);
  t.deepEqual(await member.pull(50), { movedTo: 5 });
  t.deepEqual(await member.pull(-1), { movedTo: 5 });
});

/** A lite pull consumer that has fetched 64 of 100 messages, and committed 40. */
async function withCachedMessages(node = 'n1'): Promise<{ served: ServedCluster; member: GroupConsumer }> {
  const served = await ServedCluster.start();
  await new GroupConsumer(served).join('c1', 'CONSUME_ACTIVELY');
  const member = await new GroupConsumer(served, node).join('c1', 'CONSUME_ACTIVELY');
  await sendSome(served, 100);
  await member.pull(32);
  await member.commit(40);
  return { served, member };
}

test('commits of cached messages do not undo a skip to the end', async (t) => {
  const { served, member } = await withCachedMessages();
  await reset(served, -1);
  t.deepEqual(await member.pull(64), { movedTo: 100 });
  t.deepEqual(await member.pull(100), []);
  for (const offset of [50, 64]) await member.commit(offset);
  t.is(await member.query(), 100);
  await sendSome(served, 2);
  await member.pull(100);
  await member.commit(102);
  t.is(await member.query(), 102);
});

test('commits of cached messages do not undo a skip to the end after a change of master', async (t) => {
  const { served, member } = await withCachedMessages('n2');
  await new GroupConsumer(served, 'n3').join('c1', 'CONSUME_ACTIVELY');
  await reset(served, -1);
  await served.loseMaster();
  await served.cluster.leader();
  await member.pull(100);
  await member.commit(50);
  t.is(await member.query(), 100);
});

test('commits of cached messages do not undo a rewind', async (t) => {
  const { served, member } = await withCachedMessages();
  await reset(served, 0);
  t.deepEqual(await member.pull(64), { movedTo: 0 });
  await member.pull(0);
  await member.commit(64);
  t.is(await member.query(), 0);
  await member.commit(32);
  t.is(await member.query(), 32);
});

test('a reset holds against a member that connects to the master only afterwards', async (t) => {
  const { served, member } = await withCachedMessages();
  served.disconnect(member.client);
  await reset(served, -1);
  const again = await new GroupConsumer(served).join();
  await again.commit(20);
  t.is(await again.query(), 100);
});

test('a consumer can seek back after it has followed a reset', async (t) => {
  const { served, member } = await withCachedMessages();
  await reset(served, -1);
  await member.pull(100);
  await member.pull(7);
  await member.commit(7);
  t.is(await member.query(), 7);
});

for (const state of ['has not seen', 'has followed']) {
  test(`a member that ${state} a rewind goes on if retention then deletes those messages`, async (t) => {
    const served = await ServedCluster.start({}, 32_768);
    const member = await new GroupConsumer(served).join();
    await sendSome(served, 2);
    await member.commit(2);
    await reset(served, 0);
    if (state === 'has followed') await member.pull(0);
    const first = (): number => served.cluster.member('n1').live.queues.bounds('T', 0)?.minOffset ?? 0;
    for (let i = 0; i < 200 && first() <= 2; i += 1) await sendSome(served, 4, 'x'.repeat(500));
    await served.cluster.pass(2_000);
    // Java and Go clients commit the offset to which they are sent, drop the queue, and ask where to continue.
    t.deepEqual(await member.pull(0), { movedTo: first() });
    await member.commit(first());
    t.is(await member.query(), first());
  });
}

test('the only member of a group may commit smaller offsets without a pull; one of two may not', async (t) => {
  const served = await ServedCluster.start();
  await sendSome(served, 10);
  const member = await new GroupConsumer(served).join();
  for (const offset of [9, 6, 4]) {
    await member.commit(offset);
    t.is(await member.query(), offset);
  }
  await new GroupConsumer(served).join('c2');
  await member.commit(2);
  t.is(await member.query(), 4);
});

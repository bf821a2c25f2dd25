import test from 'ava';
import type { PullResult } from '../../../src/service/pull/pull-request.ts';
import { decodeProperties } from '@ledgermq/protocol';
import { serverLimits } from '../../../src/remoting/server-limits.ts';
import { NOT_MASTER, type NotDone } from '../../../src/service/common/refusal.ts';
import type { LeasedMessage, Watched } from '../../../src/service/leases/lease-requests.ts';
import { NOTHING } from '../../../src/service/leases/receive/waiter.ts';
import { topicConfig } from '../../machine/machine-world.ts';
import { RecordingConnection } from '../../recording-connection.ts';
import { ACK, bodiesOf, extend, LeaseCluster, numbered, REJECT, release, RECEIVE } from './lease-cluster.ts';

test('the consumer offset is the first unacknowledged message, and the others do not come back', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.send(['a', 'b', 'c']);
  const received = await leases.receive({ invisibleMs: 1_000 });
  t.deepEqual(bodiesOf(received), ['a', 'b', 'c']);
  t.deepEqual(await leases.settle([...received.slice(0, 1), ...received.slice(2)], ACK), ['done', 'done']);
  t.is(await leases.floor(), 1);
  t.deepEqual(await leases.receive(), []);
  const again = await leases.receive({ holdMs: 5_000 });
  t.like(again, [{ offset: 1, attempt: 2 }]);
  t.deepEqual(await leases.settle(received, release(0)), ['done', 'stale', 'done']);
  t.deepEqual(await leases.settle(received, extend(1)), ['stale', 'stale', 'stale']);
  await leases.settle(again, ACK);
  t.is(await leases.floor(), 3);
  t.is((await leases.cluster.leader()).live.tables.leases.count, 0);
});

for (const fault of ['killMaster', 'restartAll'] as const) {
  test(`handles, times and attempt ids outlast ${fault}`, async (t) => {
    const leases = await LeaseCluster.start();
    await leases.send(['a', 'b', 'c']);
    const request = { invisibleMs: 12_000, owner: 'c1', attemptId: 'x' };
    const connection = new RecordingConnection();
    const received = await leases.receive(request, leases.caller(connection));
    await leases.settle(received.slice(0, 1), ACK);
    await leases.cluster.pass(1_000);
    await leases[fault]();
    connection.close();
    await leases.master();
    await leases.cluster.pass(2_000);
    t.deepEqual(await leases.receive(), []);
    const repeatedAt = leases.cluster.clock.monotonic();
    const [again, first] = [await leases.receive(request), received.slice(1)].map((messages) =>
      messages.map(({ retry, queueId, offset, lease, attempt, record }) => [
        retry,
        queueId,
        offset,
        lease,
        attempt,
        record,
      ]),
    );
    t.deepEqual(again, first);
    t.deepEqual(await leases.settle(received.slice(1, 2), ACK), ['done']);
    t.deepEqual(await leases.bodies({ holdMs: 20_000 }), ['c']);
    t.true(leases.cluster.clock.monotonic() - repeatedAt >= 12_000);
  });
}

test('a receive that is repeated while its entry is under way gets the same messages', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.receive();
  await leases.send(['a', 'b']);
  const { live } = await leases.cluster.leader();
  const before = live.proposalCount;
  const first = await leases.begin({ attemptId: 'x', countMax: 1 });
  await leases.cluster.until('it is proposed', () => live.proposalCount > before);
  t.deepEqual(await leases.bodies({ attemptId: 'x', countMax: 1 }), ['a']);
  t.is(first.length, 1);
  t.deepEqual(await leases.bodies(), ['b']);
});

test('a cancellation right behind a repeated receive leaves it its messages, and gives it no others', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.send(['a', 'b']);
  const received = await leases.receive({ attemptId: 'x', countMax: 1 });
  const { leases: service } = await leases.master();
  for (const [attemptId, messages] of [
    ['x', received],
    ['y', []],
  ] as const) {
    const results: unknown[] = [];
    service.receive({ ...RECEIVE, attemptId, holdMs: 20_000 }, leases.caller(), (one) => results.push(one));
    service.receive({ ...RECEIVE, attemptId, countMax: 0 }, leases.caller(), () => undefined);
    t.deepEqual(await leases.result(results), { ...NOTHING, messages });
  }
  t.deepEqual(await leases.bodies(), ['b']);
});

test('a forwarded receive that its repetition has overtaken hides no message', async (t) => {
  const leases = await LeaseCluster.start();
  const overtaken = (attemptId: string): Promise<readonly LeasedMessage[]> =>
    leases.receive({ attemptId, holdMs: 20_000 }, leases.caller(undefined, '10.0.0.9:5000'));
  t.deepEqual(await leases.bodies({ attemptId: 'empty' }), []);
  await leases.send(['a', 'b']);
  t.deepEqual(await overtaken('empty'), []);
  const received = await leases.receive({ attemptId: 'served', countMax: 1 });
  t.deepEqual(await overtaken('served'), received);
  await leases.settle(received, ACK);
  t.deepEqual(await overtaken('served'), []);
  t.deepEqual(bodiesOf(await overtaken('first to arrive')), ['b']);
});

test('a repeated receive that has messages is not answered as empty when its master is deposed', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.send(['a']);
  await leases.receive({ attemptId: 'x' });
  const { id, live } = await leases.cluster.leader();
  live.queues.read = () => ({ type: 'cold', bytes: 1, addresses: [0] });
  live.queues.fetch = () => undefined;
  const results = await leases.begin({ attemptId: 'x', holdMs: 20_000 });
  await leases.cluster.pass(1_500);
  leases.cluster.cut(id);
  t.is(await leases.result(results), NOT_MASTER);
});

test('a repeated receive whose messages cannot be read in time is not answered as if it had none', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.send(['a']);
  await leases.receive({ attemptId: 'x' });
  const { queues } = (await leases.cluster.leader()).live;
  queues.read = () => ({ type: 'cold', bytes: 1, addresses: [0] });
  queues.fetch = () => undefined;
  t.like(await leases.result(await leases.begin({ attemptId: 'x' })), { type: 'unknown' });
});

test('a repeated receive gets all its old messages while reads of old messages are throttled', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.send(['a', 'b', 'c'].map((body) => body.padEnd(1_000)));
  await leases.receive({ attemptId: 'x' });
  const { queues } = (await leases.cluster.leader()).live;
  const read = queues.read.bind(queues);
  queues.read = (...args) => {
    const result = read(...args);
    return result.type === 'found' ? Object.assign(result, { coldBytes: result.bytes }) : result;
  };
  Object.assign(leases.coldReadLimits, {
    coldReadBytesPerSecond: 16_384,
    coldReadYieldsAt: 0,
    coldReadBusyPercent: 0,
  });
  await leases.cluster.pass(200);
  t.deepEqual(await leases.bodies({ attemptId: 'x', holdMs: 5_000 }), ['a', 'b', 'c']);
});

test('a receive is not answered before a majority has its entry', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.receive();
  await leases.send(['a']);
  const { id } = await leases.cluster.leader();
  const results = await leases.begin();
  leases.cluster.cut(id);
  t.not((await leases.result(results)).type, 'received');
  t.like(await leases.receive(), [{ offset: 0, attempt: 1 }]);
});

test('an extension that is applied before the receive of an expired message wins', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.send(['a']);
  const received = await leases.receive({ invisibleMs: 0 });
  const extended = leases.settle(received, extend(10_000));
  t.deepEqual(await leases.receive(), []);
  t.deepEqual(await extended, ['done']);
});

test('retries follow the policy of the group, copy nothing, and end in a dead letter with its reason', async (t) => {
  const leases = await LeaseCluster.start();
  const { clock } = leases.cluster;
  await leases.putGroup({ retryMaxTimes: 2, retryPolicy: { type: 'CUSTOMIZED', next: [500, 1_500] } });
  await leases.send(['a']);
  let received = await leases.receive();
  for (let repeated = 0; repeated < 2; repeated += 1) await leases.settle(received, release(0, false));
  t.deepEqual(await leases.settle(received, extend(5_000)), ['stale']);
  received = await leases.receive();
  for (const [attempt, delayMs] of [
    [1, 500],
    [2, 1_500],
  ] as const) {
    t.like(received, [{ offset: 0, attempt }]);
    const from = clock.monotonic();
    await leases.settle(received, release(null));
    received = await leases.receive({ holdMs: 5_000 });
    t.true(clock.monotonic() - from >= delayMs && clock.monotonic() - from < delayMs + 200);
  }
  t.deepEqual(await leases.settle(received, release(null)), ['dead-letter']);
  t.deepEqual(await leases.settle(received, release(null)), ['dead-letter']);
  const letters = await leases.letters();
  t.is(letters.length, 1);
  t.is(letters[0]?.reconsumeTimes, 3);
  t.like(Object.fromEntries(decodeProperties(letters[0]?.properties ?? Buffer.alloc(0))), {
    LEDGERMQ_DLQ_REASON: 'exhausted',
    LEDGERMQ_DLQ_ERROR: 'failed',
    DLQ_ORIGIN_TOPIC: 'T',
  });
  t.is(await leases.floor(), 1);
  t.is((await leases.cluster.leader()).live.topics.get('%RETRY%g'), undefined);
});

test('a message whose last attempt runs out becomes a dead letter, and its key goes on', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.send(['k:1', 'k:2']);
  const request = { order: 'key', attemptsMax: 1, invisibleMs: 500, holdMs: 5_000 } as const;
  // The first two attempts have not run alone.
  for (let attempt = 1; attempt <= 3; attempt += 1) t.deepEqual(await leases.bodies(request), ['k:1']);
  t.deepEqual(await leases.bodies(request), ['k:2']);
  t.deepEqual(
    (await leases.letters()).map(({ body }) => body.toString()),
    ['k:1'],
  );
});

test('a backlog on disk is handed out whole, and can be rejected in one request', async (t) => {
  const leases = await LeaseCluster.start();
  const bodies = numbered(300, '', 1_000);
  await leases.send(bodies);
  await leases.cluster.pass(1_000);
  await leases.restartAll();
  const received = [];
  while (received.length < bodies.length) received.push(...(await leases.receive({ countMax: 100 })));
  t.deepEqual(bodiesOf(received), numbered(300));
  await leases.restartAll();
  const results = await leases.settle(received, {
    type: 'dead-letter',
    failure: { reason: 'rejected', error: null },
  });
  t.deepEqual(new Set(results), new Set(['dead-letter']));
  t.is((await leases.letters()).length, 300);
});

test('a key waits for its message in flight and for its retry, and other keys go on', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.send(['a:1', 'a:2', 'b:1', 'free', 'free', 'b:2', 'a:3']);
  const first = await leases.receive({ order: 'key' });
  t.deepEqual(bodiesOf(first), ['a:1', 'b:1', 'free', 'free']);
  await leases.settle(first.slice(0, 1), release(8_000));
  await leases.settle(first.slice(1), ACK);
  await leases.killMaster();
  await leases.send(['a:4', 'c:1']);
  t.deepEqual(await leases.bodies({ order: 'key' }), ['b:2', 'c:1']);
  const watched: (Watched | NotDone)[] = [];
  (await leases.master()).leases.watch({ ...RECEIVE, order: 'key' }, leases.caller(), (one) =>
    watched.push(one),
  );
  t.deepEqual(await leases.result(watched), { type: 'watched', available: false });
  for (const body of ['a:1', 'a:2', 'a:3', 'a:4']) {
    const received = await leases.receive({ order: 'key', holdMs: 10_000 });
    t.deepEqual(bodiesOf(received), [body]);
    await leases.settle(received, ACK);
  }
});

test('with order by queue, nothing follows a batch until all of it is acknowledged or visible', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.send(['a', 'b', 'c', 'd']);
  const request = { order: 'queue', countMax: 2 } as const;
  const [received, other] = await Promise.all([leases.receive(request), leases.receive(request)]);
  t.deepEqual([bodiesOf(received), other], [['a', 'b'], []]);
  await leases.settle(received.slice(0, 1), release(0));
  t.deepEqual(await leases.receive(request), []);
  await leases.settle(received.slice(1), ACK);
  t.deepEqual(await leases.bodies(request), ['a', 'c']);
});

test('200 consumers of one queue get work in the order in which they asked, and share an entry', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.receive();
  const waiting = [];
  for (let i = 0; i < 200; i += 1) waiting.push(await leases.begin({ countMax: 1, holdMs: 20_000 }));
  await leases.send(['first']);
  await leases.result(waiting[0] ?? []);
  t.is((await leases.master()).leases.waiting('g', 'T'), 199);
  const { live } = await leases.cluster.leader();
  const before = live.status().lastIndex;
  await leases.send(numbered(199));
  await leases.result(waiting[199] ?? []);
  t.deepEqual(
    waiting.slice(1).flatMap(([one]) => (one?.type === 'received' ? bodiesOf(one.messages) : [])),
    numbered(199),
  );
  t.true(live.status().lastIndex - before <= 3);
});

test('the messages of a client return within a second after its last connection has closed', async (t) => {
  const leases = await LeaseCluster.start();
  const { clock } = leases.cluster;
  await leases.send(['direct', 'forwarded', 'moved', 'behind a lost replica', 'ownerless', 'retry']);
  const [direct, link, lostLink] = [
    new RecordingConnection(),
    new RecordingConnection(),
    new RecordingConnection(),
  ];
  const takeOne = (owner: string | null, connection: RecordingConnection, address: string | null = null) =>
    leases.receive({ countMax: 1, owner }, leases.caller(connection, address));
  await takeOne('c1', direct);
  await takeOne('c2', link, '10.0.0.2:1');
  await takeOne('c3', link, '10.0.0.3:1');
  await takeOne('c4', lostLink, '10.0.0.4:1');
  await takeOne(null, direct);
  await leases.settle(await takeOne('c1', direct), release(20_000));
  const closedAt = clock.monotonic();
  direct.close();
  lostLink.close();
  (await leases.master()).leases.forwardedClosed(link, new Set(['10.0.0.2:1', '10.0.0.3:1']));
  await leases.cluster.pass(300);
  await takeOne('c3', new RecordingConnection());
  await leases.cluster.pass(closedAt + 900 - clock.monotonic());
  t.deepEqual(await leases.bodies(), ['direct', 'forwarded']);
  t.deepEqual(await leases.receive({ holdMs: 3_000 }), []);
  (await leases.master()).leases.ownerLeft('g', 'c4');
  t.deepEqual(await leases.bodies({ holdMs: 100 }), ['behind a lost replica']);
});

test('an owner that leaves gives back all its messages, also if that takes several commands', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.change({ type: 'putTopic', topic: topicConfig('T', 70), autoCreate: false });
  for (let queueId = 0; queueId < 70; queueId += 1) await leases.send(['a'], { queueId });
  t.is((await leases.receive({ owner: 'c1', countMax: 100 })).length, 70);
  (await leases.master()).leases.ownerLeft('g', 'c1');
  await leases.cluster.pass(200);
  t.is((await leases.receive({ countMax: 100 })).length, 70);
});

test('a waiting receive whose client is gone gets no message', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.receive();
  const link = new RecordingConnection();
  const gone = await leases.begin({ holdMs: 20_000 }, leases.caller(link, '10.0.0.2:1'));
  (await leases.master()).longPolls.forwardedClosed(link, new Set(['10.0.0.2:1']));
  await leases.send(['a']);
  t.like(await leases.receive(), [{ attempt: 1 }]);
  t.deepEqual(gone, []);
});

const ENDINGS: Readonly<Record<string, (leases: LeaseCluster) => Promise<void>>> = {
  'a reset': (leases) =>
    leases.change({
      type: 'commitOffsets',
      commits: [{ group: 'g', topic: 'T', queueId: 0, offset: 0 }],
      force: true,
    }),
  'the deletion of the group': (leases) =>
    leases.change({ type: 'deleteSubscriptionGroup', groupName: 'g', cleanOffset: false }),
  'the deletion of the topic': async (leases) => {
    await leases.change({ type: 'deleteTopic', topicName: 'T' });
    await leases.cluster.createTopic('T');
    await leases.send(['a']);
  },
};
for (const [what, end] of Object.entries(ENDINGS)) {
  test(`${what} makes handles stale`, async (t) => {
    const leases = await LeaseCluster.start();
    await leases.send(['a']);
    const old = await leases.receive({ attemptId: 'x' });
    await end(leases);
    t.deepEqual(await leases.settle(old, ACK), ['stale']);
    t.like(await leases.receive({ attemptId: 'x' }), [{ offset: 0, attempt: 1 }]);
    t.deepEqual(await leases.settle(old, ACK), ['stale']);
    t.is(await leases.floor(), 0);
  });
}

test('filters skip messages for the group, and a start at the end is stored by a receive of nothing', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.send(['old'], { tags: 'Aa' });
  const byTag = { start: 'last', owner: 'c1', expression: { type: 'TAG', text: 'Aa' } } as const;
  await leases.receive({ ...byTag, countMax: 0 });
  // The two tags have the same hash code.
  await leases.send(['other'], { tags: 'BB' });
  await leases.send(['wanted'], { tags: 'Aa' });
  const received = await leases.receive(byTag);
  t.deepEqual(bodiesOf(received), ['wanted']);
  await leases.settle(received, ACK);
  for (const n of ['1', '7', '2']) await leases.send([n], { properties: { n } });
  t.deepEqual(await leases.bodies({ expression: { type: 'SQL92', text: 'n > 5' } }), ['7']);
  t.is(await leases.floor(), 4);
  await t.throwsAsync(leases.receive({ expression: { type: 'SQL92', text: 'n >' } }), {
    message: /Invalid SQL92/,
  });
});

test('what waits in the retry topic goes to the receives of its own topic', async (t) => {
  const leases = await LeaseCluster.start();
  for (const topic of ['U', '%RETRY%g']) await leases.cluster.createTopic(topic);
  const waiting = await leases.begin({ holdMs: 10_000 });
  for (const topic of ['U', 'T'])
    await leases.send([topic], { topic: '%RETRY%g', properties: { RETRY_TOPIC: topic } });
  const result = await leases.result(waiting);
  const received = result.type === 'received' ? result.messages : [];
  t.like(received, [{ retry: true, offset: 1 }]);
  t.deepEqual(await leases.settle(received, ACK), ['done']);
  t.is(await leases.floor('%RETRY%g'), 0);
  t.deepEqual(await leases.receive({ topic: 'U', withRetryTopic: false }), []);
  t.deepEqual(await leases.bodies({ topic: 'U' }), ['U']);
});

/** Each moves the offset of the group past the messages a and b. */
const MOVES: Readonly<Record<string, (leases: LeaseCluster) => Promise<unknown>>> = {
  acknowledgements: async (leases) => leases.settle(await leases.receive({ countMax: 2 }), ACK),
  'dead letters': async (leases) => leases.settle(await leases.receive({ countMax: 2 }), REJECT),
  'a filter': (leases) => leases.receive({ expression: { type: 'TAG', text: 'none' } }),
  'an expiry': async (leases) => {
    await leases.expireAll();
    await leases.receive();
  },
};
for (const [what, move] of Object.entries(MOVES))
  for (const stays of [true, false]) {
    test(`a ${stays ? 'refused' : 'new'} pulling consumer continues at the offset that ${what} left`, async (t) => {
      const leases = await LeaseCluster.start();
      await leases.send(['a', 'b']);
      await leases.putGroup({});
      const { commitRules, sessions } = await leases.master();
      const consumer = { groupName: 'g', consumeType: 'CONSUME_PASSIVELY', messageModel: 'CLUSTERING' };
      const consumerDataSet = [
        { ...consumer, consumeFromWhere: '', unitMode: false, subscriptionDataSet: [] },
      ];
      const beat = { clientID: 'c1', producerDataSet: [], consumerDataSet, withoutSub: false } as never;
      const client = { connection: new RecordingConnection(), language: 'JAVA', version: 0 };
      sessions.heartbeat(beat, client, leases.caller());
      // The window of a reset must follow too.
      const reset = { group: 'g', topic: 'T', queueId: 0, offset: 0 };
      commitRules.expectReset(reset);
      commitRules.resetApplied(reset);
      await leases.receive({ queueId: 1, expression: { type: 'TAG', text: 'none' } });
      if (stays) t.like(await leases.pull(0, 0), { type: 'refused', reason: 'forbidden' });
      await move(leases);
      await leases.send(['c']);
      await leases.cluster.pass(11_500);
      if (stays) t.like(await leases.pull(0, 0), { type: 'offset-moved', nextOffset: 2 });
      t.like(await leases.pull(2, 2), { type: 'found' });
      await leases.pull(3, 3);
      await leases.cluster.pass(200);
      t.is(await leases.floor(), 3);
    });
  }

test('a pull that waited before the first receive gets no message', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.putGroup({});
  const results: PullResult[] = [];
  const wanted = {
    group: 'g',
    topic: 'T',
    expression: { type: 'TAG', text: '*' },
    subVersion: 0,
    queueId: 0,
  };
  const request = {
    ...wanted,
    offset: 0,
    countMax: 8,
    bytesMax: null,
    holdMs: 3_000,
    commitOffset: null,
    bytes: 0,
  };
  (await leases.master()).pulls.pull(request, leases.caller(), (one) => results.push(one));
  await leases.cluster.pass(500);
  t.deepEqual(results, []);
  await leases.receive({});
  await leases.send(['a']);
  t.like(await leases.result(results), { type: 'refused', reason: 'forbidden' });
});

test('a paused group and bad numbers are refused with a sentence', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.send(['a']);
  const received = await leases.receive();
  await t.throwsAsync(leases.receive({ invisibleMs: -1 }), { message: /invisible time must be/ });
  await t.throwsAsync(leases.receive({ queueId: 4 }), { message: /queueId\[4\] is illegal/ });
  await t.throwsAsync(leases.receive({ topic: 'none' }), { message: /not exist/ });
  await t.throwsAsync(leases.settle(received, extend(0.5)), { message: /must be 0 to/ });
  const waiting = await leases.begin({ holdMs: 20_000 });
  await leases.putGroup({ consumeEnable: false });
  t.like(await leases.result(waiting), { reason: 'forbidden' });
  t.deepEqual(await leases.settle(received, ACK), ['done']);
});

test('at the limit of the node, receives get only messages that are in flight already', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.send(['a', 'b', 'c']);
  leases.otherLeases = serverLimits.nodeLeasesMax - 2;
  const received = await leases.receive();
  t.deepEqual(bodiesOf(received), ['a', 'b']);
  await t.throwsAsync(leases.receive(), { message: /^\[LIMIT\]this node .*nodeLeasesMax/ });
  await leases.settle(received.slice(0, 1), release(0));
  t.deepEqual(await leases.bodies(), ['a']);
  await leases.settle(received.slice(1), ACK);
  t.deepEqual(await leases.bodies(), ['c']);
});

test('a receive that a numbered repetition has overtaken gets nothing, and leaves that one waiting', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.receive();
  const repeated = await leases.begin({ attemptId: 'x', repetition: 1, holdMs: 20_000 });
  const original = await leases.begin({ attemptId: 'x', repetition: 0, holdMs: 20_000 });
  await leases.send(['a']);
  t.is(await leases.result(original), NOTHING);
  t.like(await leases.result(repeated), { messages: [{ offset: 0 }] });
});

test('a numbered receive that an earlier master has answered gets no further messages', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.send(['a', 'b']);
  await leases.settle(await leases.receive({ attemptId: 'x', repetition: 1, countMax: 1 }), ACK);
  await leases.killMaster();
  t.deepEqual(await leases.receive({ attemptId: 'x', repetition: 0 }), []);
  t.like(await leases.receive(), [{ offset: 1, attempt: 1 }]);
});

test('jobs in several topics go to different members', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.cluster.createTopic('U');
  const waiting = [];
  for (const owner of ['c1', 'c2'])
    for (const topic of ['T', 'U'])
      waiting.push(await leases.begin({ owner, topic, countMax: 1, holdMs: 20_000 }));
  await leases.cluster.pass(200);
  await Promise.all(['T', 'U'].map((topic) => leases.send(['job'], { topic })));
  await leases.cluster.pass(200);
  t.deepEqual(
    waiting.map(({ length }) => length),
    [1, 0, 0, 1],
  );
});

test('a late copy of a receive does not take back what its client has just released', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.send(['a']);
  const request = { attemptId: 'x', repetition: 0 };
  const released = leases.settle(await leases.receive(request), release(0, false));
  t.deepEqual(await leases.receive(request), []);
  await released;
  t.like(await leases.receive(), [{ offset: 0, attempt: 1 }]);
});

test('of two copies of a numbered receive, the later one gets no new messages', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.receive({ attemptId: 'x', repetition: 0 });
  await leases.send(['a']);
  t.deepEqual(await leases.receive({ attemptId: 'x', repetition: 0 }), []);
  t.deepEqual(await leases.bodies({ attemptId: 'x', repetition: 1 }), ['a']);
});

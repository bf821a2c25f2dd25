import test from 'ava';
import {
  CommandFlag,
  decodeConsumeStats,
  decodeGroupQueues,
  decodeReceivedMessages,
  decodeSettleResults,
  IF_RECEIVING,
  readRecords,
  RequestCode,
  type HeldQueue,
  type Lease,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { heartbeatBody, json } from '../access/request-samples.ts';
import { outcomeOf, World } from '../access/world.ts';
import { ask, askAt, done, post, setting } from './changing-requests.ts';
import {
  ack,
  batchAck,
  changeInvisibleTime,
  pop,
  receive,
  requestMode,
  settle,
  type LeaseRequest,
} from './lease-samples.ts';
import { ServedCluster, type MasterRole } from './served-cluster.ts';

const PLAIN = { properties: '' };

/** Queue 0 of T has messages whose bodies are their offsets. */
async function withMessages(count: number, role: MasterRole = 'elected'): Promise<ServedCluster> {
  const served = await ServedCluster.start({}, 0, role);
  const producer = served.connect('n1');
  for (let i = 0; i < count; i += 1) await served.send(producer, PLAIN, String(i));
  return served;
}

/** "body/attempt" of each message, in either protocol. */
function deliveries(response: RemotingCommand): string[] {
  return response.extFields['count'] === undefined
    ? readRecords(response.body, { verifyBody: true }).map(
        (one) => `${one.body.toString()}/${one.reconsumeTimes + 1}`,
      )
    : decodeReceivedMessages(response).map(({ record, attempt }) => `${record.body.toString()}/${attempt}`);
}

test('each action on a lease has its effect and its own result, through a follower', async (t) => {
  const served = await withMessages(6);
  const taken = decodeReceivedMessages(await askAt(served, 'n2', receive({ invisibleMs: 2_000 })));
  const actions = ['acknowledge', 'extend', 'retry', 'release', 'dead-letter', 'acknowledge'] as const;
  const settlements = taken.map((one, i) => ({
    ...one,
    action: actions[i] ?? 'acknowledge',
    lease: i === 5 ? one.lease + 1 : one.lease,
    ms: i === 1 ? 60_000 : 0,
    error: 'no such account',
  }));
  const { body } = await askAt(served, 'n2', settle(settlements));
  t.deepEqual(decodeSettleResults(body, 6), ['done', 'done', 'done', 'done', 'dead-letter', 'stale']);
  t.deepEqual(deliveries(await ask(served, receive())), ['2/2', '3/1']);
  t.deepEqual(deliveries(await ask(served, receive({ waitMs: 5_000 }))), ['5/2']);
  const [letter] = await served.records('%DLQ%g');
  t.regex(String(letter?.properties), /rejected.*no such account|no such account.*rejected/s);
});

const waits = (waitMs: number, more = {}): LeaseRequest => receive({ clientId: 'holder', waitMs, ...more });
/** The requests of consumers after a delivery for 2 s: at once, and after 1.3 s. */
const SILENCES: [string, boolean, LeaseRequest[], ((lease: Lease) => LeaseRequest)?][] = [
  ['its consumer waits for more', true, [waits(1_800)]],
  ['its consumer is between two receives', true, [waits(1_300)]],
  ['the older of two receives waits', true, [waits(1_800), waits(100)]],
  ['its consumer has stopped receiving', false, [waits(500)]],
  ['only another consumer waits', false, [waits(1_800, { clientId: 'other' })]],
  [
    'the receive was cancelled',
    false,
    [waits(9_000, { attemptId: 'a' })],
    () => waits(0, { attemptId: 'a', count: 0 }),
  ],
  [
    'the lease was extended',
    false,
    [waits(1_800)],
    (lease) => settle([{ ...lease, action: 'extend', ms: 2_000 }]),
  ],
];

for (const [situation, counts, early, late] of SILENCES) {
  test(`silence at one gateway is ${counts ? 'a' : 'no'} failure if ${situation}`, async (t) => {
    const served = await withMessages(1);
    await done(served, { code: 200, body: json({ groupName: 'g', retryMaxTimes: 0 }) });
    const first = await ask(served, waits(0, { invisibleMs: 2_000, confirms: true }));
    const lease = decodeReceivedMessages(first)[0] as Lease;
    const otherGateway = served.connect('n3');
    for (const request of early) post(served, otherGateway, request);
    await served.cluster.pass(1_300);
    if (late !== undefined) post(served, otherGateway, late(lease));
    await served.cluster.pass(200);
    const report = settle([{ ...lease, action: 'silence', ms: 500 }]);
    await askAt(served, 'n2', { ...report, fields: { ...report.fields, [IF_RECEIVING]: 'holder' } });
    t.deepEqual(deliveries(await ask(served, receive({ waitMs: 5_000 }))), counts ? [] : ['0/2']);
    if (counts) t.is((await served.records('%DLQ%g')).length, 1);
  });
}

test('a message from the retry topic is settled under its original topic', async (t) => {
  const served = await withMessages(0);
  await done(served, { code: 200, body: json({ groupName: 'g' }) });
  await served.send(
    served.connect('n1'),
    { topic: '%RETRY%g', properties: 'RETRY_TOPIC\u0001T\u0002' },
    'resent',
  );
  t.deepEqual(deliveries(await ask(served, receive({ withRetryTopic: false }))), []);
  const taken = decodeReceivedMessages(await ask(served, receive({ waitMs: 20_000 })));
  await done(served, settle(taken.map((one) => ({ ...one, action: 'acknowledge' }))));
  t.is(served.cluster.member('n1').live.offsets.get('g', '%RETRY%g', 0), 1);
});

test('POP tells the client how to build handles, and counts attempts in the record', async (t) => {
  const served = await withMessages(10);
  await served.send(served.connect('n1'), { ...PLAIN, queueId: 2 }, 'other');
  const first = await askAt(served, 'n2', pop({ queueId: '0', maxMsgNums: '9' }));
  const { extFields } = first;
  t.like(extFields, { startOffsetInfo: '0 0 0', msgOffsetInfo: '0 0 0,1,2,3,4,5,6,7,8', restNum: '1' });
  t.true(Math.abs(Number(extFields['popTime']) - served.cluster.clock.now()) < 100);
  t.is((await askAt(served, 'n2', ack(extFields, 0))).code, 0);
  t.is((await askAt(served, 'n2', batchAck(extFields, [0b1111_1000, 0b1]))).code, 0);
  const kept = await done(served, changeInvisibleTime(extFields, 1, 5_000));
  t.is((await ask(served, ack(kept.extFields, 1))).code, 0);
  await done(served, changeInvisibleTime(extFields, 2, 0));
  const second = await done(served, pop());
  t.deepEqual(deliveries(second).sort(), ['2/2', '9/1', 'other/1']);
  t.deepEqual(second.extFields['msgOffsetInfo']?.split(';').sort(), ['0 0 2,9', '0 2 0']);
  t.is((await ask(served, ack(extFields, 2))).code, 208);
  t.like(await ask(served, pop()), { code: 19, extFields: { restNum: '0' } });
  t.is((await ask(served, pop({ pollTime: '200' }))).code, 210);
});

test('POP calls an attempt the last one only when all earlier ones that count have failed', async (t) => {
  const served = await withMessages(1);
  await done(served, { code: 200, body: json({ groupName: 'g', retryMaxTimes: 2 }) });
  const seen: string[] = [];
  for (let i = 0; i < 6; i += 1)
    seen.push(...deliveries(await ask(served, pop({ invisibleTime: '100', pollTime: '3000' }))));
  t.deepEqual(seen, ['0/1', '0/2', '0/2', '0/2', '0/3']);
  t.is((await served.records('%DLQ%g')).length, 1);
});

test('a notification waits for a message and takes none', async (t) => {
  const served = await withMessages(0);
  const client = served.connect('n2');
  const opaque = post(served, client, pop({ pollTime: '10000' }, RequestCode.NOTIFICATION));
  await served.cluster.pass(4_000);
  t.is((await done(served, pop({}, RequestCode.POLLING_INFO))).extFields['pollingNum'], '1');
  await served.send(served.connect('n1'), PLAIN, 'new');
  t.is((await served.answer(client, opaque)).extFields['hasMsg'], 'true');
  t.deepEqual(deliveries(await done(served, pop())), ['new/1']);
  t.is((await done(served, pop({}, RequestCode.NOTIFICATION))).extFields['hasMsg'], 'false');
});

for (const [name, request] of [
  ['a receive', (ms: number) => receive({ waitMs: ms })],
  ['a POP', (ms: number) => pop({ pollTime: String(ms) })],
] as const) {
  test(`${name} whose response is lost with the master gets the same messages from the next`, async (t) => {
    const served = await withMessages(2);
    // Creates the group and its offsets, so that the next entry is the take.
    await done(served, receive({ count: 0 }));
    const { cluster } = served;
    await cluster.pass(500);
    const { lastIndex } = cluster.member('n1').live.status();
    let cut = false;
    cluster.watch = (message) => {
      cut ||= 'entries' in message && message.entries.some(({ index }) => index > lastIndex);
      if (cut) cluster.cut('n1');
    };
    const client = served.connect('n2');
    const opaque = post(served, client, request(10_000));
    await cluster.until('a follower has the take', () => cut);
    cluster.watch = null;
    served.kill('n1');
    t.deepEqual(deliveries(await served.answer(client, opaque)), ['0/1', '1/1']);
  });

  test(`${name} that has waited for long goes on at the next master`, async (t) => {
    const served = await withMessages(0);
    const client = served.connect('n2');
    const opaque = post(served, client, request(20_000));
    await served.cluster.pass(6_000);
    served.kill('n1');
    await served.send(served.connect((await served.cluster.leader()).id), PLAIN, 'late');
    t.deepEqual(deliveries(await served.answer(client, opaque)), ['late/1']);
  });

  test(`${name} takes nothing for a client that has left, or has stopped listening`, async (t) => {
    const served = await withMessages(0);
    const client = served.connect('n2');
    post(served, client, request(20_000));
    await served.cluster.pass(100);
    served.disconnect(client);
    const late = served.connect('n1');
    post(served, late, request(20_000), CommandFlag.repeated);
    await served.cluster.pass(100);
    await served.send(served.connect('n1'), PLAIN, 'new');
    post(served, late, request(0), CommandFlag.oneway);
    await served.cluster.pass(100);
    t.deepEqual(deliveries(await ask(served, request(0))), ['new/1']);
  });

  test(`${name} is not answered with messages that too few slaves know of`, async (t) => {
    const served = await withMessages(3, 'SYNC_MASTER');
    await done(served, setting('minInSyncReplicas=2'));
    await served.cluster.pass(200);
    t.deepEqual(deliveries(await done(served, receive({ count: 1 }))), ['0/1']);
    served.cluster.cut('n1');
    t.regex((await askAt(served, 'n1', request(0))).remark ?? '', /UNKNOWN_OUTCOME/);
    const { replication } = served.cluster.member('n1').live;
    await served.cluster.until('the master misses its slaves', () => !replication.enoughInSync);
    t.is((await askAt(served, 'n1', request(0))).remark, 'in-sync replicas not enough');
  });

  test(`${name} that waits ends when its user loses a permission, and takes nothing`, async (t) => {
    const world = await World.start();
    const { served } = world;
    await world.addUser('alice', ['Sub Group:g', 'Sub Topic:T']);
    const clients = ['n1', 'n2'].map((node) => world.connect('alice', node));
    const opaques = clients.map((client) => post(served, client, request(20_000)));
    await served.cluster.pass(100);
    await world.administer(3008, 'alice', {}, { resource: 'Topic:T' });
    await served.cluster.pass(100);
    for (const [i, { connection }] of clients.entries())
      t.is(outcomeOf(connection.answer(opaques[i] ?? 0)), 'alice lacks Sub Topic:T');
    const root = world.connect('root');
    await world.send(root);
    t.deepEqual(deliveries(await served.answer(root, post(served, root, request(0)))), ['"hello"/1']);
  });

  test(`${name} counts against the quota of its user`, async (t) => {
    const world = await World.start();
    const { served } = world;
    await world.addUser('alice', ['Sub Group:g', 'Sub Topic:T']);
    await world.administer(3002, 'alice', { quota: { messagesOutPerSecond: 5 } });
    for (let i = 0; i < 40; i += 1) await served.send(world.connect('root'), PLAIN, String(i));
    const client = world.connect('alice', 'n2');
    const endsAt = served.cluster.clock.monotonic() + 2_000;
    let count = 0;
    while (served.cluster.clock.monotonic() < endsAt)
      count += deliveries(await served.answer(client, post(served, client, request(1_000)))).length;
    t.true(count >= 10 && count <= 22, `${count} messages`);
  });
}

test('a member that uses POP gives its messages back when it disconnects, a proxy does not', async (t) => {
  const served = await withMessages(2);
  const [member, proxy] = [served.connect('n1'), served.connect('n1')];
  await served.answer(member, post(served, member, { code: 34, body: heartbeatBody('c', ['T']) }));
  for (const client of [member, proxy]) {
    await served.answer(client, post(served, client, pop({ maxMsgNums: '1' })));
    served.disconnect(client);
  }
  await served.cluster.pass(1_000);
  t.deepEqual(deliveries(await ask(served, pop())), ['0/2']);
});

test('request modes are replicated, and survive simultaneous changes of their group', async (t) => {
  const served = await ServedCluster.start();
  const client = served.connect('n1');
  const change = { code: 200, body: json({ groupName: 'g', retryMaxTimes: 3 }) };
  const requests = [requestMode('POP'), requestMode('POP', 'U'), change, requestMode('POP', 'V')];
  for (const opaque of requests.map((one) => post(served, client, one)))
    t.is((await served.answer(client, opaque)).code, 0);
  await done(served, requestMode('PULL', 'U'));
  for (const wrong of [requestMode('POP', '%RETRY%g'), requestMode('POP', 'a b'), requestMode('PUSH')])
    t.not((await ask(served, wrong)).code, 0);
  await served.loseMaster();
  const mode = (topic: string): object => ({
    g: { consumerGroup: 'g', topic, mode: 'POP', popShareQueueNum: 0 },
  });
  const { body } = await done(served, { code: RequestCode.GET_ALL_MESSAGE_REQUEST_MODE });
  t.deepEqual(JSON.parse(body.toString()), { messageRequestModeMap: { T: mode('T'), V: mode('V') } });
  t.is((await served.cluster.leader()).live.groups.get('g')?.retryMaxTimes, 3);
});

test('tools learn what is in flight, and that what is acknowledged behind it is no lag', async (t) => {
  const served = await withMessages(8);
  const member = served.connect('n1');
  await served.answer(member, post(served, member, { code: 34, body: heartbeatBody('c', ['T']) }));
  const { extFields } = await served.answer(member, post(served, member, pop({ maxMsgNums: '6' })));
  await done(served, batchAck(extFields, [0b11_1000]));
  await done(served, changeInvisibleTime(extFields, 2, 600_000));
  const fields = { consumerGroup: 'g', topic: 'T' };
  const queue = async (): Promise<HeldQueue | undefined> =>
    decodeGroupQueues((await done(served, { code: RequestCode.LEDGERMQ_GET_GROUP_QUEUES, fields })).body)
      .queues[0];
  t.like(await queue(), { holder: 'c', lag: 5, leases: { active: true, inFlight: 2, waitingForRetry: 1 } });
  const [stats] = decodeConsumeStats((await done(served, { code: 208, fields })).body).queues;
  t.like(stats, { brokerOffset: 8, consumerOffset: 0, pullOffset: 3, acknowledgedAhead: 3 });

  await served.cluster.pass(3_000);
  t.true(((await queue())?.stalledMs ?? 0) >= 2_000);
  await done(served, batchAck(extFields, [0b11]));
  await done(served, batchAck((await done(served, pop())).extFields, [0b1100_0000]));
  await served.cluster.pass(3_000);
  t.like(await queue(), { holder: null, lag: 1, stalledMs: 0 }, 'a retry that waits is not a stuck queue');
});

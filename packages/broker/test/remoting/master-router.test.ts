import { Buffer } from 'node:buffer';
import test from 'ava';
import { SystemRandom } from '@ledgermq/platform';
import { CommandFlag, createResponse, encodeSendHeaderV2, isOneway, RequestCode } from '@ledgermq/protocol';
import type { RemotingCommand } from '@ledgermq/protocol';
import { ConnectionError } from '@ledgermq/protocol/net';
import { ClusterMembership } from '../../src/remoting/cluster-membership.ts';
import { FORWARDED_FOR, NOT_LEADER } from '../../src/remoting/request/forwarded-fields.ts';
import { brokerConfig } from '../broker-config.ts';
import type { ServerLimits } from '../../src/remoting/server-limits.ts';
import { RecordingConnection } from '../recording-connection.ts';
import { pullFields, sendHeader, ServerFixture, withTopic } from '../server-fixture.ts';

const WITH_ID = encodeSendHeaderV2(sendHeader());
const OPTED_OUT = encodeSendHeaderV2(sendHeader({ properties: 'TAGS\u0001A\u0002DEDUP\u0001false\u0002' }));

function follower(
  leader: string | null = 'n2',
  limits: Partial<ServerLimits> = {},
  config: Readonly<Record<string, unknown>> = {},
): ServerFixture {
  const fixture = withTopic(config, limits);
  fixture.lead(leader);
  return fixture;
}

/** Lets the promises of a forwarded request settle. */
async function settled(): Promise<void> {
  for (let i = 0; i < 5; i += 1) {
    await Promise.resolve();
  }
}

function notLeader(command: RemotingCommand): RemotingCommand {
  return createResponse(command, 14, { extFields: { [NOT_LEADER]: 'true' } });
}

test('thousands of waiting requests are executed in order, over several iterations', (t) => {
  const fixture = follower(null);
  const opaques = Array.from({ length: 2_500 }, () => fixture.request(310, WITH_ID, Buffer.from('a')));
  t.is(fixture.server.status().parkedRequests, 2_500);
  fixture.lead('n1', 3);
  t.is(fixture.group.queueTable.get('T|0')?.records.length, 1_000);
  fixture.clock.endTurn();
  const answers = fixture.connection.written.filter(({ code, flag }) => code === 0 && (flag & 1) === 1);
  t.deepEqual(
    answers.map(({ opaque }) => opaque),
    opaques,
  );
});

test('a replica that is not master forwards, and responds in the format of the request', async (t) => {
  const fixture = follower();
  const opaque = fixture.request(310, WITH_ID, Buffer.from('a'));
  const [forwarded] = fixture.master.forwarded;
  t.is(forwarded?.address, '127.0.0.1:10921');
  t.is(forwarded?.command.extFields[FORWARDED_FOR], '192.168.1.20:50000');
  t.is(forwarded?.command.serializeType, 1, 'the scanner of JSON headers would pass over the mark');
  forwarded?.answer(
    createResponse({ opaque: 999, serializeType: 1 }, 0, {
      extFields: { queueOffset: '7' },
      body: Buffer.from('b'),
    }),
  );
  await settled();
  const answer = fixture.connection.answer(opaque);
  t.is(answer?.code, 0);
  t.is(answer?.extFields['queueOffset'], '7');
  t.is(answer?.body.toString(), 'b');
  t.is(answer?.serializeType, 0);
  t.deepEqual(fixture.group.proposals, []);
});

test('requests that every replica can process are not forwarded', (t) => {
  const fixture = follower();
  fixture.awaitClients();
  fixture.heartbeat('g', ['T']);
  t.is(fixture.ask(38, { consumerGroup: 'g' }).code, 0);
  t.is(fixture.ask(28).code, 0);
  t.deepEqual(fixture.master.forwarded, []);
});

test('a forwarded request is never forwarded again', (t) => {
  const fixture = follower('n3');
  const ext = { ...WITH_ID, [FORWARDED_FOR]: '10.0.0.9:4000' };
  const answer = fixture.ask(310, ext, Buffer.from('a'), { serializeType: 1 });
  t.is(answer.code, 14);
  t.is(answer.extFields[NOT_LEADER], 'true');
  t.is(answer.extFields['leaderAddress'], '127.0.0.1:10931');
  t.deepEqual(fixture.master.forwarded, []);
  t.is(fixture.server.status().parkedRequests, 0);
});

test('the master stores a forwarded message with the address of its client', (t) => {
  const fixture = follower('n1');
  const ext = { ...WITH_ID, [FORWARDED_FOR]: '10.0.0.9:4000' };
  t.is(fixture.ask(310, ext, Buffer.from('a'), { serializeType: 1 }).code, 0);
  const record = fixture.group.queueTable.get('T|0')?.records[0];
  t.deepEqual([...(record?.subarray(48, 56) ?? [])], [10, 0, 0, 9, 0, 0, 0x0f, 0xa0]);
});

test('without a master requests wait, and are executed in order when there is one', (t) => {
  const fixture = follower(null);
  const first = fixture.request(310, WITH_ID, Buffer.from('first'));
  const second = fixture.request(310, WITH_ID, Buffer.from('second'));
  t.is(fixture.server.status().parkedRequests, 2);
  fixture.clock.advance(1_000);
  t.deepEqual(fixture.connection.written, []);
  fixture.lead('n1');
  t.is(fixture.connection.answer(first)?.extFields['queueOffset'], '0');
  t.is(fixture.connection.answer(second)?.extFields['queueOffset'], '1');
  t.is(fixture.server.status().parkedRequests, 0);
});

test('waiting requests are forwarded when another replica becomes master', (t) => {
  const fixture = follower(null);
  fixture.request(310, WITH_ID, Buffer.from('a'));
  fixture.lead('n3');
  t.deepEqual(
    fixture.master.forwarded.map(({ address }) => address),
    ['127.0.0.1:10931'],
  );
});

test('a waiting request returns 14 before the client times out', (t) => {
  const fixture = follower(null);
  const opaque = fixture.request(310, WITH_ID, Buffer.from('a'));
  fixture.clock.advance(2_490);
  t.is(fixture.connection.answer(opaque), undefined);
  fixture.clock.advance(30);
  t.is(fixture.connection.answer(opaque)?.code, 14);
  t.is(fixture.clock.timerCount, 0);
});

test('excess or too large waiting requests are rejected', (t) => {
  const fixture = follower(null, { parkedRequestsMax: 2, parkedBytesMax: 1_000 });
  t.is(fixture.ask(310, WITH_ID, Buffer.alloc(2_000)).code, 14);
  fixture.request(310, WITH_ID, Buffer.from('a'));
  fixture.request(310, WITH_ID, Buffer.from('a'));
  t.is(fixture.ask(310, WITH_ID, Buffer.from('a')).code, 14);
  t.is(fixture.server.status().parkedRequests, 2);
});

test('a send that was not transmitted is repeated', async (t) => {
  const fixture = follower();
  const opaque = fixture.request(310, OPTED_OUT, Buffer.from('a'));
  fixture.master.forwarded[0]?.fail(new ConnectionError('CONNECT_FAILED', 'refused', false));
  await settled();
  t.is(fixture.connection.answer(opaque), undefined);
  fixture.clock.advance(30);
  t.is(fixture.master.forwarded.length, 2);
});

test('a send whose response was lost is repeated if duplicates are detected', async (t) => {
  const fixture = follower();
  const opaque = fixture.request(310, WITH_ID, Buffer.from('a'));
  fixture.master.forwarded[0]?.fail(new ConnectionError('CLOSED', 'the master died', true));
  await settled();
  t.is(fixture.connection.answer(opaque), undefined);
  fixture.lead('n3');
  t.is(fixture.master.forwarded[1]?.address, '127.0.0.1:10931');
});

for (const [name, ext, config] of [
  ['when the message is to be stored each time', OPTED_OUT, {}],
  ['when duplicates are not looked for', WITH_ID, { enableSendDeduplication: false }],
] as const) {
  test(`the outcome of a send without a response is unknown ${name}`, async (t) => {
    const fixture = follower('n2', {}, config);
    const opaque = fixture.request(310, ext, Buffer.from('a'));
    fixture.master.forwarded[0]?.fail(new ConnectionError('CLOSED', 'the master died', true));
    await settled();
    const answer = fixture.connection.answer(opaque);
    t.is(answer?.code, 1);
    t.regex(answer?.remark ?? '', /^\[UNKNOWN_OUTCOME\]/);
  });
}

test('a request that may have been executed is never reported as rejected, even if its repetition is', async (t) => {
  for (const end of ['no master in time', 'refused by the next master', 'executed'] as const) {
    const fixture = follower('n2', { sendParkMs: 1000 });
    const opaque = fixture.request(310, WITH_ID, Buffer.from('a'));
    fixture.master.forwarded[0]?.fail(new ConnectionError('CLOSED', 'gone', true));
    fixture.lead(end === 'no master in time' ? null : 'n3');
    await settled();
    fixture.clock.advance(end === 'no master in time' ? 1100 : 100);
    const [, again] = fixture.master.forwarded;
    if (end === 'refused by the next master')
      again?.answer(createResponse(again.command, 2, { remark: 'busy' }));
    else if (end === 'executed') again?.answer(createResponse(again.command, 0));
    await settled();
    const answer = fixture.connection.answer(opaque);
    t.is(answer?.code, end === 'executed' ? 0 : 1, end);
    t.is(answer?.remark?.startsWith('[UNKNOWN_OUTCOME] ') ?? false, end !== 'executed', end);
  }
});

test('a forwarded pull contains the subscription of its consumer group', (t) => {
  const fixture = follower();
  fixture.heartbeat('g', ['T']);
  fixture.request(11, pullFields());
  const { extFields } = fixture.master.forwarded[0]!.command;
  t.is(extFields['subscription'], '*');
  t.is(Number(extFields['sysFlag']) & 4, 4);
});

test('a forwarded pull does not get a subscription that is older than its own', (t) => {
  const fixture = follower();
  fixture.heartbeat('g', ['T']);
  fixture.request(11, pullFields({ subVersion: '9999999999999' }));
  t.is(Number(fixture.master.forwarded[0]!.command.extFields['sysFlag']) & 4, 0);
});

test('a replica that stops waits for the responses to forwarded sends, but not to reads', async (t) => {
  const fixture = follower();
  const opaque = fixture.request(310, WITH_ID, Buffer.from('a'));
  fixture.request(30, { topic: 'T', queueId: '0' });
  fixture.server.stop();
  let done = false;
  const waiting = fixture.server.settled().then(() => {
    done = true;
  });
  await settled();
  t.false(done);
  const [send] = fixture.master.forwarded;
  send?.answer(createResponse(send.command, 0));
  await waiting;
  t.is(fixture.connection.answer(opaque)?.code, 0);
});

test('a replica that stops does not wait for a master that does not respond', async (t) => {
  const fixture = follower();
  fixture.request(310, WITH_ID, Buffer.from('a'));
  fixture.server.stop();
  const waiting = fixture.server.settled();
  fixture.clock.advance(1_000);
  await waiting;
  t.pass();
});

test('a read without a response is rejected like any other', async (t) => {
  const fixture = follower('n2', { sendParkMs: 1000 });
  const opaque = fixture.request(30, { topic: 'T', queueId: '0' });
  fixture.master.forwarded[0]?.fail(new ConnectionError('CLOSED', 'gone', true));
  fixture.lead(null);
  await settled();
  fixture.clock.advance(1100);
  t.is(fixture.connection.answer(opaque)?.code, 14);
});

test('a forwarded one-way request gets a response from the master, but its client gets none', async (t) => {
  const fixture = follower();
  fixture.request(310, WITH_ID, Buffer.from('a'), { flag: CommandFlag.oneway });
  const [first] = fixture.master.forwarded;
  t.false(isOneway(first!.command));
  first!.answer(notLeader(first!.command));
  await settled();
  fixture.lead('n3');
  const [, second] = fixture.master.forwarded;
  t.is(second?.address, '127.0.0.1:10931', 'it did not reach a master yet');
  second?.answer(createResponse(second.command, 0));
  await settled();
  fixture.clock.advance(10_000);
  t.is(fixture.master.forwarded.length, 2);
  t.deepEqual(fixture.connection.written, []);
});

test('a one-way send that may have been executed is not repeated', async (t) => {
  const fixture = follower();
  fixture.request(310, WITH_ID, Buffer.from('a'), { flag: CommandFlag.oneway });
  fixture.master.forwarded[0]?.fail(new ConnectionError('CLOSED', 'the master died', true));
  fixture.lead('n3');
  await settled();
  fixture.clock.advance(3_000);
  t.is(fixture.master.forwarded.length, 1);
});

test('a one-way request is executed even if its client disconnects', (t) => {
  const fixture = follower(null);
  fixture.request(310, WITH_ID, Buffer.from('a'), { flag: CommandFlag.oneway });
  fixture.connection.close();
  fixture.lead('n1');
  t.is(fixture.group.proposals.length, 1);
});

test('requests to an unresponsive master are forwarded to the next one as soon as it is known', async (t) => {
  const fixture = follower('n2');
  const send = fixture.request(310, WITH_ID, Buffer.from('a'));
  const pull = fixture.request(11, pullFields({ sysFlag: '6', subscription: '*' }));
  const unrepeatable = fixture.request(310, OPTED_OUT, Buffer.from('b'));
  fixture.clock.advance(1_000);
  fixture.lead(null);
  await settled();
  t.is(fixture.master.forwarded.length, 3, 'the former master may still answer');
  fixture.lead('n3');
  await settled();
  fixture.clock.advance(50);
  const again = fixture.master.forwarded.slice(3);
  t.deepEqual(
    again.map(({ address, command }) => [address, command.code]),
    [
      ['127.0.0.1:10931', 310],
      ['127.0.0.1:10931', 11],
    ],
  );
  for (const forwarded of again) forwarded.answer(createResponse(forwarded.command, 0));
  await settled();
  t.is(fixture.connection.answer(send)?.code, 0);
  t.is(fixture.connection.answer(pull)?.code, 0);
  t.is(fixture.connection.answer(unrepeatable), undefined);
});

test('a replica that is no longer master is asked again after a pause, until the timeout', async (t) => {
  const fixture = follower();
  const opaque = fixture.request(310, WITH_ID, Buffer.from('a'));
  let asked = 0;
  for (let ms = 0; ms < 3_000; ms += 10) {
    const forwarded = fixture.master.forwarded[asked];
    if (forwarded !== undefined) {
      asked += 1;
      forwarded.answer(notLeader(forwarded.command));
      await settled();
    }
    fixture.clock.advance(10);
  }
  t.is(fixture.connection.answer(opaque)?.code, 14);
  t.true(asked > 10 && asked < 150, `${asked} attempts`);
});

test('a new master delays reads until it knows everything committed before', (t) => {
  const fixture = follower(null);
  fixture.group.current = false;
  fixture.lead('n1');
  const read = fixture.request(30, { topic: 'T', queueId: '0' });
  const send = fixture.request(310, WITH_ID, Buffer.from('a'));
  t.is(fixture.connection.answer(send)?.code, 0);
  t.is(fixture.connection.answer(read), undefined);
  fixture.group.current = true;
  fixture.clock.advance(20);
  t.is(fixture.connection.answer(read)?.extFields['offset'], '1');
});

test('a new group delays requests until its first topics exist', (t) => {
  const fixture = follower(null);
  fixture.group.topicTable.clear();
  fixture.lead('n1');
  const opaque = fixture.request(310, WITH_ID, Buffer.from('a'));
  t.is(fixture.connection.answer(opaque), undefined);
  fixture.group.addTopic('TBW102', 8, 7);
  fixture.server.onTopics();
  t.is(fixture.connection.answer(opaque)?.code, 0);
});

test('a long poll that loses its master may wait for the next one', async (t) => {
  const fixture = follower();
  const opaque = fixture.request(11, pullFields({ sysFlag: '6', subscription: '*' }));
  fixture.clock.advance(10_000);
  fixture.master.forwarded[0]?.fail(new ConnectionError('CLOSED', 'the master died', true));
  fixture.lead(null);
  await settled();
  fixture.clock.advance(1_000);
  t.is(fixture.connection.answer(opaque), undefined);
  fixture.lead('n1');
  fixture.clock.advance(20_000);
  t.is(fixture.connection.answer(opaque)?.code, 19);
});

test('a request that cannot be forwarded is answered at once', async (t) => {
  const fixture = follower();
  const fields = { topic: 'T', queueId: '0' };
  const requests = [
    fixture.request(30, fields, undefined, { version: 100_000 }),
    fixture.request(30, { ...fields, ['x'.repeat(40_000)]: '' }),
    fixture.request(310, WITH_ID, Buffer.from('a'), { version: 100_000 }),
  ];
  await settled();
  for (const opaque of requests) {
    t.is(fixture.connection.answer(opaque)?.code, 29);
    t.regex(fixture.connection.answer(opaque)?.remark ?? '', /cannot be forwarded.*(version|field name)/);
  }
  t.is(fixture.server.status().parkedRequests, 0);
});

test('a read that fails at each master is not repeated forever', async (t) => {
  const fixture = follower();
  const opaque = fixture.request(30, { topic: 'T', queueId: '0' });
  for (let i = 0; i < 300; i += 1) {
    fixture.master.forwarded.at(-1)?.fail(new ConnectionError('CLOSED', 'gone', true));
    await settled();
    fixture.clock.advance(20);
  }
  t.is(fixture.connection.answer(opaque)?.code, 14);
});

test('a master that is too slow for a read gets it again for ten seconds, and no longer', async (t) => {
  const fixture = follower();
  const opaque = fixture.request(30, { topic: 'T', queueId: '0' });
  for (let attempt = 0; attempt < 4; attempt += 1) {
    t.is(fixture.connection.answer(opaque), undefined);
    fixture.clock.advance(3_000);
    fixture.master.forwarded[attempt]?.fail(new ConnectionError('TIMEOUT', 'no response', true));
    await settled();
    fixture.clock.advance(100);
  }
  t.is(fixture.master.forwarded.length, 4);
  t.is(fixture.connection.answer(opaque)?.code, 14);
});

const LONG_POLL = pullFields({ sysFlag: '6', subscription: '*' });

test('forwarded long polls leave room for other clients and for sends', async (t) => {
  const fixture = follower('n2', { forwardedPullsMax: 4 });
  const other = new RecordingConnection('192.168.1.21');
  const opaques = Array.from({ length: 4 }, () => fixture.request(11, LONG_POLL));
  t.deepEqual(
    opaques.map((opaque) => fixture.connection.answer(opaque)?.code),
    [undefined, undefined, 2, 2],
  );
  fixture.request(11, LONG_POLL, undefined, {}, other);
  fixture.request(310, WITH_ID, Buffer.from('a'));
  t.deepEqual(
    fixture.master.forwarded.map(({ command }) => command.code),
    [11, 11, 11, 310],
  );
  const [first] = fixture.master.forwarded;
  first?.answer(createResponse(first.command, 19));
  await settled();
  fixture.request(11, LONG_POLL);
  t.is(fixture.master.forwarded.length, 5);
});

test('forwarded long polls end with the connection of their client', async (t) => {
  const fixture = follower('n2', { forwardedPullsMax: 4_000 });
  const gone = new RecordingConnection();
  for (let i = 0; i < 2_000; i += 1) fixture.request(11, LONG_POLL, undefined, {}, gone);
  t.is(fixture.connection.answer(fixture.request(11, LONG_POLL))?.code, 2);
  gone.close();
  fixture.server.onClose(gone);
  fixture.clock.endTurn();
  await settled();
  t.is(fixture.master.aborted, 2_000);
  const opaque = fixture.request(11, LONG_POLL);
  t.is(fixture.connection.answer(opaque), undefined);
});

test('the master drops the long polls of clients that have left another replica', (t) => {
  const fixture = follower('n1');
  for (const client of ['10.0.0.8:4000', '10.0.0.9:4000']) {
    fixture.request(11, { ...LONG_POLL, [FORWARDED_FOR]: client }, undefined, { serializeType: 1 });
  }
  t.is(fixture.server.status().longPolls, 2);
  fixture.ask(RequestCode.LEDGERMQ_CLIENTS_CLOSED, {}, Buffer.from('10.0.0.8:4000\n10.0.0.7:1'));
  t.is(fixture.server.status().longPolls, 1);
});

test('requests of a closed connection are dropped', (t) => {
  const fixture = follower(null);
  fixture.request(310, WITH_ID, Buffer.from('a'));
  fixture.connection.close();
  fixture.lead('n1');
  t.deepEqual(fixture.group.proposals, []);
});

test('stop answers all waiting requests', (t) => {
  const fixture = follower(null);
  const opaque = fixture.request(310, WITH_ID, Buffer.from('a'));
  fixture.server.stop();
  t.is(fixture.connection.answer(opaque)?.code, 14);
  t.is(fixture.ask(310, WITH_ID, Buffer.from('a')).code, 14);
});

test('a client address in a forwarded request is trusted only from authenticated nodes', async (t) => {
  const clusterSecret = 'the secret of the cluster';
  const fixture = new ServerFixture({ clusterSecret });
  fixture.group.addTopic('T');
  const forged = { ...WITH_ID, [FORWARDED_FOR]: '10.0.0.9:4000' };
  const binary = { serializeType: 1 } as const;
  t.is(fixture.ask(310, forged, Buffer.from('a'), binary).code, 16);
  t.deepEqual(fixture.group.proposals, []);
  const node = new ClusterMembership(brokerConfig({ nodeId: 'n2', clusterSecret }), new SystemRandom());
  const wire = {
    request: ({ code, extFields }: RemotingCommand) => Promise.resolve(fixture.ask(code, extFields)),
  };
  await node.introduceToReplica(wire, '127.0.0.1:10911');
  t.is(fixture.ask(310, forged, Buffer.from('a'), binary).code, 0);
  const stranger = new ClusterMembership(
    brokerConfig({ nodeId: 'n2', clusterSecret: 'the secret of another' }),
    new SystemRandom(),
  );
  await t.throwsAsync(stranger.introduceToReplica(wire, '127.0.0.1:10911'), { message: /does not know/ });
});

import { Buffer } from 'node:buffer';
import { setImmediate } from 'node:timers/promises';
import test from 'ava';
import {
  decodeTopicRoute,
  encodeJavaJson,
  type MessageQueue,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { RecordingConnection } from '../../recording-connection.ts';
import { ServerFixture } from '../../server-fixture.ts';

/** Two members, and a topic with 3 + 2 readable queues in two broker groups. */
function twoMembers(): ServerFixture {
  const fixture = new ServerFixture();
  const queueDatas = [
    { brokerName: 'b', readQueueNums: 2, writeQueueNums: 8, perm: 4 },
    { brokerName: 'a', readQueueNums: 3, writeQueueNums: 3, perm: 6 },
    { brokerName: 'unreadable', readQueueNums: 3, writeQueueNums: 3, perm: 2 },
  ];
  fixture.routes.set('T', decodeTopicRoute(encodeJavaJson({ brokerDatas: [], queueDatas })));
  for (const clientId of ['c2', 'c1'])
    fixture.heartbeat('g', ['T'], { clientId, connection: new RecordingConnection() });
  return fixture;
}

async function ask(
  fixture: ServerFixture,
  change: Readonly<Record<string, string>>,
): Promise<RemotingCommand | undefined> {
  const query = {
    topic: 'T',
    consumerGroup: 'g',
    clientId: 'c1',
    strategyName: 'AVG',
    messageModel: 'CLUSTERING',
  };
  const opaque = fixture.request(400, {}, encodeJavaJson({ ...query, ...change }));
  await setImmediate();
  fixture.clock.endTurn();
  return fixture.connection.answer(opaque);
}

async function assigned(
  fixture: ServerFixture,
  change: Readonly<Record<string, string>> = {},
): Promise<string | null> {
  const { messageQueueAssignments } = JSON.parse(String((await ask(fixture, change))?.body)) as {
    messageQueueAssignments?: { messageQueue: MessageQueue; mode: string }[];
  };
  const texts = messageQueueAssignments?.map(({ messageQueue: { brokerName, queueId }, mode }) =>
    mode === 'PULL' ? `${brokerName}${queueId}` : mode,
  );
  return texts?.join(' ') ?? null;
}

test('the members share the queues of all broker groups, whichever replica they ask', async (t) => {
  const fixture = twoMembers();
  t.is(await assigned(fixture), 'a0 a1 a2');
  fixture.lead('n2');
  fixture.awaitClients();
  t.is(await assigned(fixture, { clientId: 'c2' }), 'b0 b1');
  t.is(await assigned(fixture, { clientId: 'c2', strategyName: 'AVG_BY_CIRCLE' }), 'a1 b0');
  t.is(await assigned(fixture, { messageModel: 'BROADCASTING' }), 'a0 a1 a2 b0 b1');
  t.is(await assigned(fixture, { clientId: 'stranger' }), '');
});

test('a consumer keeps its queues while the route or the group is unknown', async (t) => {
  const fixture = twoMembers();
  t.is(await assigned(fixture, { topic: 'Other' }), null);
  t.is(await assigned(fixture, { consumerGroup: 'other' }), null);
});

test('another strategy and an invalid body are refused', async (t) => {
  const fixture = twoMembers();
  t.regex(
    (await ask(fixture, { strategyName: 'CONSISTENT_HASH' }))?.remark ?? '',
    /only by AVG and AVG_BY_CIRCLE/,
  );
  t.is(fixture.ask(400, {}, Buffer.from('{}')).code, 1);
});

test('members that use POP all get any queue of every broker group, unless they broadcast', async (t) => {
  const fixture = twoMembers();
  fixture.group.addGroup('g', { attributes: { 'request.mode.T': 'POP' } });
  const messageQueueAssignments = ['a', 'b'].map((brokerName) => ({
    messageQueue: { brokerName, queueId: -1, topic: 'T' },
    mode: 'POP',
  }));
  for (const clientId of ['c1', 'c2'])
    t.deepEqual(JSON.parse(String((await ask(fixture, { clientId }))?.body)), { messageQueueAssignments });
  t.is(await assigned(fixture, { messageModel: 'BROADCASTING' }), 'a0 a1 a2 b0 b1');
});

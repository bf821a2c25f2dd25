import test from 'ava';
import { decodeResetOffsetBody } from '@ledgermq/protocol';
import type { RemotingCommand } from '@ledgermq/protocol';
import { ServerFixture, pullFields } from '../../server-fixture.ts';
import { RecordingConnection } from '../../recording-connection.ts';

const place = { consumerGroup: 'g', topic: 'T', queueId: '0' };

/** Two queues of 20 messages, one per second. The group has consumed 10 of the first queue. */
function consumed(): { fixture: ServerFixture; firstAt: number } {
  const fixture = new ServerFixture();
  fixture.group.addTopic('T', 2);
  fixture.group.addGroup('g');
  const firstAt = fixture.clock.now();
  for (let i = 0; i < 20; i += 1) {
    for (const queueId of [0, 1]) fixture.send({ properties: '', queueId });
    fixture.clock.advance(1_000);
  }
  fixture.group.offsetTable.set('g|T|0', 10);
  return { fixture, firstAt };
}

/** The request of RocketMQ 5 tools. Those of 4.9 omit the last two fields. */
function reset(fixture: ServerFixture, fields: Record<string, string>): RemotingCommand {
  return fixture.ask(222, {
    topic: 'T',
    group: 'g',
    timestamp: '-1',
    isForce: 'true',
    queueId: '-1',
    offset: '-1',
    ...fields,
  });
}

function offsetsOf({ code, body }: RemotingCommand): [number, ...number[]] {
  return code === 0 ? [0, ...decodeResetOffsetBody(body).map(([, offset]) => offset)] : [code];
}

test('the offsets of a group without members can be reset to a time, to an offset, and to the end', (t) => {
  const { fixture, firstAt } = consumed();
  fixture.group.offsetTable.set('g|T|1', 5);
  const timestamp = String(firstAt + 5_000);
  t.deepEqual(offsetsOf(reset(fixture, { timestamp })), [0, 5, 5]);
  t.is(fixture.ask(14, place).extFields['offset'], '5');
  t.deepEqual(offsetsOf(reset(fixture, { queueId: '1', offset: '3', isForce: 'false' })), [0, 3]);
  t.deepEqual([...fixture.group.offsetTable.values()], [5, 3]);
  t.deepEqual(
    offsetsOf(fixture.ask(222, { topic: 'T', group: 'g', timestamp: '-1', isForce: 'true' })),
    [0, 20, 20],
  );
});

test('a time in the past does not pass unfinished messages, unless the reset is told to skip', (t) => {
  const { fixture, firstAt } = consumed();
  fixture.group.offsetTable.set('g|T|1', 1);
  const timestamp = String(firstAt + 5_000);
  const before = fixture.group.proposals.length;
  const { code, remark } = reset(fixture, { timestamp });
  t.is(code, 29);
  t.regex(remark ?? '', /would skip 4 messages of T that g has not finished.*replay.*--skip/);
  t.is(reset(fixture, { timestamp, queueId: '1' }).code, 29);
  t.is(reset(fixture, { skip: 'false' }).code, 29);
  t.is(reset(fixture, { queueId: '1', offset: '2', skip: 'false' }).code, 29);
  t.is(fixture.group.proposals.length, before);
  t.deepEqual(offsetsOf(reset(fixture, { timestamp: String(firstAt + 1_000) })), [0, 1, 1]);
  t.deepEqual(offsetsOf(reset(fixture, { timestamp, skip: 'true' })), [0, 5, 5]);
  t.deepEqual(offsetsOf(reset(fixture, { queueId: '1', offset: '7' })), [0, 7]);
});

test("RocketMQ's tools skip to now with the time at which they started", (t) => {
  const { fixture } = consumed();
  const ago = (ms: number): Record<string, string> => ({ timestamp: String(fixture.clock.now() - ms) });
  fixture.group.offsetTable.set('g|T|0', 1);
  t.is(reset(fixture, ago(10_001)).code, 29);
  t.deepEqual(offsetsOf(reset(fixture, ago(10_000))), [0, 10, 10]);
  t.deepEqual(offsetsOf(reset(fixture, ago(-1))), [0, 20, 20]);
});

test('without force, offsets only decrease', (t) => {
  const { fixture, firstAt } = consumed();
  const at = (seconds: number): Record<string, string> => {
    return { timestamp: String(firstAt + seconds * 1_000), isForce: 'false' };
  };
  t.deepEqual(offsetsOf(reset(fixture, at(15))), [0, 10, 15]);
  t.deepEqual(offsetsOf(reset(fixture, at(4))), [0, 4, 4]);
});

test('an invalid reset is rejected and changes nothing', (t) => {
  const { fixture } = consumed();
  const before = fixture.group.proposals.length;
  for (const [fields, code] of [
    [{ topic: 'none' }, 17],
    [{ group: 'none' }, 26],
    [{ queueId: '2' }, 29],
    [{ queueId: '0', offset: '21' }, 29],
    [{ queueId: '0', offset: '9223372036854775807' }, 1],
    [{ timestamp: 'x' }, 1],
  ] as const) {
    t.is(reset(fixture, fields).code, code, JSON.stringify(fields));
  }
  t.is(fixture.group.proposals.length, before);
});

test('members are notified, each in its own format', (t) => {
  const { fixture } = consumed();
  const connections = ['JAVA', 'CPP'].map((language) => {
    const connection = new RecordingConnection();
    fixture.heartbeat('g', ['T'], { clientId: language, connection, language });
    return connection;
  });
  reset(fixture, { queueId: '0', offset: '5' });
  const [java, cpp] = connections.map(({ requests }) => requests.find(({ code }) => code === 220));
  t.like(java?.extFields, { topic: 'T', group: 'g', timestamp: '-1', isForce: 'true' });
  t.is(java?.body.toString(), '{"offsetTable":{{"brokerName":"broker-a","queueId":0,"topic":"T"}:5}}');
  t.is(
    cpp?.body.toString(),
    '{"offsetTable":[{"brokerName":"broker-a","offset":5,"queueId":0,"topic":"T"}]}',
  );
});

test('a member that missed the notification neither undoes nor misses the reset', (t) => {
  const { fixture } = consumed();
  const connection = new RecordingConnection();
  fixture.heartbeat('g', ['T'], { connection });
  const ask = (code: number, fields: Record<string, string>): RemotingCommand | undefined => {
    const opaque = fixture.request(code, fields, undefined, {}, connection);
    fixture.clock.endTurn();
    return connection.answer(opaque);
  };
  ask(11, pullFields({ queueOffset: '10' }));
  reset(fixture, { queueId: '0', offset: '5' });
  t.is(ask(15, { ...place, commitOffset: '12' })?.code, 0);
  t.is(fixture.group.offsetTable.get('g|T|0'), 5);
  const moved = ask(11, pullFields({ queueOffset: '12', sysFlag: '1', commitOffset: '12' }));
  t.deepEqual([moved?.code, moved?.extFields['nextBeginOffset'], moved?.remark], [21, '5', 'OFFSET_RESET']);
  t.is(fixture.group.offsetTable.get('g|T|0'), 5);
  t.is(ask(11, pullFields({ queueOffset: '5' }))?.code, 0);
  ask(15, { ...place, commitOffset: '6' });
  t.is(fixture.group.offsetTable.get('g|T|0'), 6, 'the reset is over');
});

test('a member that restarts at the reset offset is not reset again', (t) => {
  const { fixture } = consumed();
  fixture.heartbeat('g', ['T']);
  reset(fixture, { queueId: '0', offset: '5' });
  t.is(fixture.ask(11, pullFields({ queueOffset: '5' })).code, 0);
  t.is(fixture.ask(11, pullFields({ queueOffset: '9' })).code, 0);
});

test('a reset that could not be stored has no effect', (t) => {
  const { fixture } = consumed();
  fixture.heartbeat('g', ['T']);
  fixture.group.outcome = { type: 'refused', reason: 'overloaded', leader: null };
  t.is(reset(fixture, { queueId: '0', offset: '5' }).code, 2);
  fixture.group.outcome = null;
  t.is(fixture.ask(11, pullFields({ queueOffset: '12' })).code, 0);
  t.false(fixture.connection.requests.some(({ code }) => code === 220));
});

test('while a reset is being stored, members can pull but not commit', (t) => {
  const { fixture } = consumed();
  fixture.heartbeat('g', ['T']);
  fixture.group.holdProposals = true;
  fixture.request(222, { topic: 'T', group: 'g', timestamp: '0', isForce: 'true', queueId: '0' });
  t.is(fixture.ask(15, { ...place, commitOffset: '12' }).code, 0);
  t.is(fixture.ask(11, pullFields({ queueOffset: '12' })).code, 0);
  fixture.group.held[0]?.();
  t.is(fixture.group.held.length, 1);
  t.is(fixture.ask(11, pullFields({ queueOffset: '12' })).extFields['nextBeginOffset'], '0');
});

test('a reset does not affect a topic that is created again', (t) => {
  const { fixture } = consumed();
  fixture.heartbeat('g', ['T']);
  reset(fixture, { queueId: '0', offset: '5' });
  fixture.group.offsetTable.clear();
  t.is(fixture.ask(15, { ...place, commitOffset: '1' }).code, 0);
  t.is(fixture.group.offsetTable.get('g|T|0'), 1);
  t.is(fixture.ask(11, pullFields({ queueOffset: '1' })).code, 0);
});

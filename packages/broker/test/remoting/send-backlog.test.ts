import { Buffer } from 'node:buffer';
import test from 'ava';
import {
  asOneway,
  CommandFlag,
  createRequest,
  createResponse,
  encodeSendHeaderV2,
  ResponseCode,
} from '@ledgermq/protocol';
import { SendBacklog } from '../../src/remoting/overload/send-backlog.ts';
import { FORWARDED_FOR, FORWARDED_ONEWAY, NOT_LEADER } from '../../src/remoting/request/forwarded-fields.ts';
import { framesOf } from '../recording-connection.ts';
import { sendHeader, ServerFixture } from '../server-fixture.ts';

const LIMITS = { backlogBytesMin: 10_000, backlogBytesMax: 10_000 };

test('a group that completes nothing does not stop the others', (t) => {
  const backlog = new SendBacklog(LIMITS, 4, () => 50_000);
  t.deepEqual(
    [50_000, 0, 2_000, 2_500].map((bytes) => backlog.usage(bytes, 0)),
    [5, 0, 0, 5],
  );
});

function send(fixture: ServerFixture): number | undefined {
  const opaque = fixture.request(310, encodeSendHeaderV2(sendHeader()), Buffer.alloc(4_000));
  return fixture.connection.answer(opaque)?.code;
}

const WAITS_THRICE = [undefined, undefined, undefined, ResponseCode.SYSTEM_BUSY];

test('a master rejects sends beyond its backlog at once, without proposing them', (t) => {
  const fixture = new ServerFixture({}, LIMITS);
  fixture.group.addTopic('T', 4);
  // The group in memory commits at once, so it never has a backlog of its own.
  let pendingBytes = 10_000;
  Object.defineProperty(fixture.group.proposer, 'pendingBytes', { get: () => pendingBytes });
  t.is(fixture.send().code, ResponseCode.SYSTEM_BUSY);
  t.deepEqual(fixture.group.proposals, []);
  pendingBytes = 9_999;
  t.is(fixture.send().code, ResponseCode.SUCCESS);
});

test('a follower rejects sends beyond its backlog, until the master has responded', async (t) => {
  const fixture = new ServerFixture({}, LIMITS);
  fixture.lead('n2');
  t.deepEqual(
    WAITS_THRICE.map(() => send(fixture)),
    WAITS_THRICE,
  );
  t.is(fixture.master.forwarded.length, 3);
  for (const forwarded of fixture.master.forwarded) forwarded.answer(createResponse(forwarded.command, 0));
  await Promise.resolve();
  t.is(fixture.server.backlogBytes, 0);
  t.is(send(fixture), undefined);
});

test('a one-way send beyond the backlog waits, with the requests behind it', (t) => {
  const fixture = new ServerFixture({}, LIMITS);
  fixture.group.addTopic('T', 4);
  let pendingBytes = 10_000;
  Object.defineProperty(fixture.group.proposer, 'pendingBytes', { get: () => pendingBytes });
  const { connection, server, group, clock } = fixture;
  const frames = (['one', 'two'] as const).flatMap((body) =>
    framesOf(asOneway(createRequest(310, encodeSendHeaderV2(sendHeader()), Buffer.from(body)))),
  );
  server.onFrames(frames, connection);
  clock.endTurn();
  t.deepEqual([connection.postponed, group.proposals], [frames, []]);
  pendingBytes = 0;
  server.onFrames(connection.postponed, connection);
  clock.endTurn();
  t.is(fixture.send().extFields['queueOffset'], '2');
});

test('a master takes on a forwarded one-way send, whose client would not learn of a rejection', (t) => {
  const fixture = new ServerFixture({}, LIMITS);
  fixture.group.addTopic('T', 4);
  Object.defineProperty(fixture.group.proposer, 'pendingBytes', { value: 10_000 });
  const outcomes = [{}, { [FORWARDED_ONEWAY]: 'true' }].map((oneway) => {
    const fields = { ...encodeSendHeaderV2(sendHeader()), [FORWARDED_FOR]: '10.0.0.9:4000', ...oneway };
    const [head] = framesOf({ ...createRequest(310, fields), serializeType: 1 });
    const { code } = fixture.ask(310, fields, Buffer.from('x'), { serializeType: 1 });
    return [fixture.server.isOverloadedFor(head!, 0), code];
  });
  t.deepEqual(outcomes, [
    [true, ResponseCode.SYSTEM_BUSY],
    [false, ResponseCode.SUCCESS],
  ]);
});

test('a forwarded one-way send that has waited long at a former master goes to the next', async (t) => {
  const fixture = new ServerFixture();
  fixture.lead('n2');
  fixture.request(310, encodeSendHeaderV2(sendHeader()), Buffer.from('x'), { flag: CommandFlag.oneway });
  fixture.clock.advance(8_000);
  const [first] = fixture.master.forwarded;
  first!.answer(createResponse(first!.command, 14, { extFields: { [NOT_LEADER]: 'true' } }));
  await Promise.resolve();
  fixture.lead('n3');
  t.is(fixture.master.forwarded.length, 2);
});

import test from 'ava';
import { CLIENT_EPOCH, encodeSendHeaderV2, STALE_EPOCH, SysFlag } from '@ledgermq/protocol';
import { pullFields, sendHeader, withTopic } from '../server-fixture.ts';

const QUEUE = { consumerGroup: 'g', topic: 'T', queueId: '0' };
const BODY = Buffer.from('a');

function afterStall(ms: number, master = 'n2') {
  const fixture = withTopic();
  fixture.server.start();
  const before = fixture.clock.now();
  fixture.clock.leap(ms);
  fixture.lead(master);
  const send = (bornTimestamp: number, flag = 0) =>
    fixture.request(310, encodeSendHeaderV2(sendHeader({ bornTimestamp })), BODY, { flag });
  const commit = () => fixture.request(15, { ...QUEUE, commitOffset: '0' });
  const forwarded = () => fixture.master.forwarded.map(({ command }) => command.code);
  return { fixture, before, send, commit, forwarded };
}

test('a replica that has slept forwards no change from its sockets', (t) => {
  const { fixture, before, send, commit, forwarded } = afterStall(600_000);
  for (const opaque of [send(before), commit(), fixture.request(215, { topic: 'T' })])
    t.like(fixture.connection.answer(opaque), { code: 14, extFields: { leaderAddress: '127.0.0.1:10921' } });
  t.deepEqual(forwarded(), []);
  fixture.request(11, pullFields({ sysFlag: '5', subscription: '*' }));
  t.is(fixture.master.forwarded[0]?.command.extFields['sysFlag'], '4', 'a pull loses only its commit');
});

test('a replica that has slept forwards recent and one-way sends, reads and decisions, and after a second everything', (t) => {
  const { fixture, before, send, commit, forwarded } = afterStall(600_000);
  send(fixture.clock.now() - 10);
  send(before, 2);
  fixture.request(30, QUEUE);
  fixture.request(37, {});
  fixture.clock.advance(1_000);
  commit();
  t.deepEqual(forwarded(), [310, 310, 30, 37, 15]);
});

test('a send that its client has given up during a stall of seconds is not forwarded', (t) => {
  const { fixture, before, send } = afterStall(5_000);
  for (const aheadMs of [0, 60_000]) t.is(fixture.connection.answer(send(before + aheadMs))?.code, 14);
});

test('after a short stall the send of a client that retries at once is refused', (t) => {
  const { fixture } = afterStall(1_000);
  const header = encodeSendHeaderV2(sendHeader({ sysFlag: SysFlag.UNIQ_KEY_PER_SEND }));
  t.is(fixture.connection.answer(fixture.request(310, header, BODY))?.code, 14);
});

test('after a short stall a send is forwarded only if the end of its connection does not follow it', (t) => {
  for (const isMoved of [true, false]) {
    const { fixture, before, send, forwarded } = afterStall(2_000);
    send(before);
    if (isMoved) fixture.connection.close();
    for (let i = 0; i < 20; i += 1) fixture.clock.advance(10);
    t.deepEqual(forwarded(), isMoved ? [] : [310]);
  }
});

test('after a short stall the sends of a connection keep their order, whenever the later ones arrive', (t) => {
  for (const count of [1, 1_500]) {
    for (let laterMs = 0; laterMs <= 160; laterMs += 20) {
      const { fixture, before, send } = afterStall(2_000);
      for (let i = 0; i < count; i += 1) send(before);
      for (let ms = 0; ms < 300; ms += 10) {
        if (ms >= laterMs) send(fixture.clock.now());
        fixture.clock.advance(10);
      }
      const born = fixture.master.forwarded.map(({ command }) => Number(command.extFields['g']));
      t.is(born.length, count + 30 - laterMs / 10);
      t.true(
        born.every((time, at) => time >= (born[at - 1] ?? 0)),
        `${count} sends, and others from ${laterMs} ms on`,
      );
    }
  }
});

test('a one-way commit from the socket of a replica that has slept can only advance the offset', (t) => {
  const master = withTopic();
  master.heartbeat('g', ['T']);
  for (let i = 0; i < 3; i += 1) master.ask(310, encodeSendHeaderV2(sendHeader()), Buffer.from(`${i}`));
  const offsetAfter = (stallMs: number, commitOffset: string) => {
    const { fixture } = afterStall(stallMs);
    fixture.heartbeat('g', ['T']);
    fixture.request(15, { ...QUEUE, commitOffset }, Buffer.alloc(0), { flag: 2 });
    for (const { command } of fixture.master.forwarded) master.request(15, command.extFields);
    return master.group.offsets.get('g', 'T', 0);
  };
  t.deepEqual([offsetAfter(9_000, '3'), offsetAfter(9_000, '1'), offsetAfter(0, '1')], [3, 3, 1]);
});

test('a short stall, or one that a master survives, refuses nothing', (t) => {
  const short = afterStall(2_000);
  short.commit();
  t.deepEqual(short.forwarded(), [15]);
  const { fixture, send, before } = afterStall(600_000, 'n1');
  t.is(fixture.connection.answer(send(before))?.code, 0);
});

test('the master refuses a change from an earlier epoch of its client, and no other request', (t) => {
  const fixture = withTopic();
  const commit = (epoch: string) => fixture.ask(15, { ...QUEUE, commitOffset: '0', [CLIENT_EPOCH]: epoch });
  const read = (epoch: string) => fixture.ask(30, { ...QUEUE, [CLIENT_EPOCH]: epoch }).code;
  t.deepEqual([read('aa:2'), read('aa:1')], [0, 0]);
  t.like(commit('aa:1'), { code: 14, extFields: { [STALE_EPOCH]: 'true' } });
  for (const epoch of ['aa:2', 'bb:0', 'nonsense']) t.is(commit(epoch).code, 0, epoch);
});

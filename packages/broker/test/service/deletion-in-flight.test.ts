import { Buffer } from 'node:buffer';
import test from 'ava';
import { encodeEndTransactionHeader, encodeSendHeaderV2, ResponseCode } from '@ledgermq/protocol';
import { addressOf } from '../conformance/waiting-client.ts';
import { pullFields, sendHeader, ServerFixture } from '../server-fixture.ts';

const DELAYED = { properties: 'DELAY\u00011\u0002' };

function withTopic(): ServerFixture {
  const fixture = new ServerFixture();
  fixture.group.addTopic('T');
  fixture.group.addTopic('RMQ_SYS_TRANS_HALF_TOPIC', 1);
  fixture.group.addGroup('g');
  return fixture;
}

function recreateTopic({ group }: ServerFixture): void {
  group.topicTable.delete('T');
  group.addTopic('T');
}

/** Applies the entries of `between` after those of `propose` were proposed, and before they are applied. */
function overtake<T>(fixture: ServerFixture, propose: () => T, between: (fixture: ServerFixture) => void): T {
  const { group, clock } = fixture;
  group.holdProposals = true;
  const result = propose();
  clock.endTurn();
  if (group.held.length === 0) throw new Error('nothing was proposed');
  group.holdProposals = false;
  between(fixture);
  for (const apply of group.held.splice(0)) apply();
  clock.endTurn();
  return result;
}

function commitOf(fixture: ServerFixture, queueId: number): () => number {
  const sent = fixture.send({
    queueId,
    sysFlag: 4,
    properties: 'TRAN_MSG\u0001true\u0002PGROUP\u0001p\u0002',
  });
  const half = { producerGroup: 'p', tranStateTableOffset: 0, commitLogOffset: addressOf(sent), msgId: 'm' };
  const header = encodeEndTransactionHeader({ ...half, decision: 'commit', fromTransactionCheck: false });
  return () => fixture.request(37, header);
}

test('a delivery in flight does not reach the new topic, and holds up no other message', (t) => {
  const fixture = withTopic();
  fixture.group.addTopic('U');
  fixture.send(DELAYED);
  fixture.send({ ...DELAYED, topic: 'U' });
  fixture.clock.advance(900);
  overtake(fixture, () => fixture.clock.advance(200), recreateTopic);
  fixture.clock.advance(1_000);
  t.is(fixture.group.queueTable.get('T|0'), undefined);
  t.is(fixture.group.queueTable.get('U|0')?.records.length, 1);
  t.is(fixture.group.timers.size, 0);
  t.like(fixture.warnings, [{ topic: 'T' }]);
});

test('a relocation in flight does not hand messages to the new topic', (t) => {
  const fixture = withTopic();
  const { group, clock } = fixture;
  fixture.send({ properties: 'DELAY\u00013\u0002' });
  commitOf(fixture, 0);
  group.heldLogTo = group.logRange().end;
  overtake(fixture, () => clock.advance(1_100), recreateTopic);
  clock.advance(2_000);
  t.is(group.timers.size, 0);
  t.is(group.transactions.openCount, 0);
});

test('a commit in flight is refused', (t) => {
  const fixture = withTopic();
  const opaque = overtake(fixture, commitOf(fixture, 0), recreateTopic);
  t.is(fixture.connection.answer(opaque)?.code, ResponseCode.TOPIC_NOT_EXIST);
  t.is(fixture.group.queueTable.get('T|0'), undefined);
  t.is(fixture.group.transactions.openCount, 0);
});

test('a commit in flight finds another queue if its own is removed', (t) => {
  const fixture = withTopic();
  const opaque = overtake(fixture, commitOf(fixture, 3), ({ group }) => group.addTopic('T', 2));
  t.is(fixture.connection.answer(opaque)?.code, 0);
  t.is(fixture.group.queueTable.get('T|1')?.records.length, 1);
});

test('a delayed send in flight is refused if its topic is deleted', (t) => {
  const fixture = withTopic();
  const send = (): number => fixture.request(310, encodeSendHeaderV2(sendHeader(DELAYED)), Buffer.from('m'));
  const opaque = overtake(fixture, send, ({ group }) => group.topicTable.delete('T'));
  t.is(fixture.connection.answer(opaque)?.code, ResponseCode.TOPIC_NOT_EXIST);
  t.is(fixture.group.timers.size, 0);
});

const offsetChanges = {
  commit: [15, { consumerGroup: 'g', topic: 'T', queueId: '0', commitOffset: '1' }],
  reset: [222, { topic: 'T', group: 'g', timestamp: '-1', isForce: 'true' }],
} as const;
const deletions = {
  topic: recreateTopic,
  group: (fixture: ServerFixture): void => {
    fixture.group.proposer.propose(
      { type: 'deleteSubscriptionGroup', groupName: 'g', cleanOffset: true },
      () => undefined,
    );
    fixture.group.addGroup('g');
  },
};
for (const [what, [code, fields]] of Object.entries(offsetChanges)) {
  for (const [deleted, recreate] of Object.entries(deletions)) {
    test(`an offset ${what} in flight does not reach the new ${deleted}`, (t) => {
      const fixture = withTopic();
      fixture.send();
      const opaque = overtake(fixture, () => fixture.request(code, fields), recreate);
      t.not(fixture.connection.answer(opaque)?.code ?? 0, 0);
      t.is(fixture.group.offsetTable.get('g|T|0'), undefined);
    });
  }
}

test('a reset that takes several iterations does not reach the new topic', (t) => {
  const fixture = withTopic();
  fixture.group.addTopic('T', 4_096);
  fixture.send();
  const opaque = fixture.request(...offsetChanges.reset);
  recreateTopic(fixture);
  fixture.clock.endTurn();
  t.is(fixture.connection.answer(opaque)?.code, ResponseCode.TOPIC_NOT_EXIST);
  t.is(fixture.group.offsetTable.get('g|T|0'), undefined);
});

test('a clone of offsets that takes several iterations does not reach the new topic', (t) => {
  const fixture = withTopic();
  fixture.group.addTopic('T', 4_096);
  fixture.send();
  fixture.group.offsetTable.set('g|T|0', 1);
  fixture.request(314, { srcGroup: 'g', destGroup: 'copy', topic: 'T', offline: 'false' });
  recreateTopic(fixture);
  fixture.clock.endTurn();
  t.like(fixture.connection.written.at(-1), { code: 0 });
  t.is(fixture.group.offsetTable.get('copy|T|0'), undefined);
});

test('a held pull does not skip the first messages of the new topic', (t) => {
  const fixture = withTopic();
  fixture.send();
  const opaque = fixture.request(11, pullFields({ sysFlag: '6', subscription: '*', queueOffset: '1' }));
  fixture.clock.endTurn();
  recreateTopic(fixture);
  for (let i = 0; i < 3; i += 1) fixture.send();
  t.like(fixture.connection.answer(opaque), { extFields: { nextBeginOffset: '0' } });
});

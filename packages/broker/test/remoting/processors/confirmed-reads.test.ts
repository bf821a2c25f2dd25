import test from 'ava';
import { RecordingConnection } from '../../recording-connection.ts';
import { pullFields, withTopic, type ServerFixture } from '../../server-fixture.ts';

const SUSPEND = 2;
const WITH_SUBSCRIPTION = 4;
const pullAt = (queueOffset: number): Record<string, string> =>
  pullFields({ sysFlag: String(WITH_SUBSCRIPTION), subscription: '*', queueOffset: String(queueOffset) });
const queue = { topic: 'T', queueId: '0' };

/** A master with two messages. The test confirms its role. */
function unconfirmed(): { fixture: ServerFixture; confirm: (confirmed: boolean) => void } {
  const fixture = withTopic();
  fixture.send({ properties: '' });
  fixture.send({ properties: '' });
  const waiting: ((confirmed: boolean) => void)[] = [];
  fixture.group.confirmations = waiting;
  return {
    fixture,
    confirm: (confirmed) => {
      for (const done of waiting.splice(0)) done(confirmed);
    },
  };
}

test('existing messages are returned without confirmation', (t) => {
  const { fixture } = unconfirmed();
  t.is(fixture.ask(11, pullAt(1)).code, 0);
});

test('"no new messages" is returned only by a confirmed master', (t) => {
  const { fixture, confirm } = unconfirmed();
  const opaque = fixture.request(11, pullAt(2));
  t.is(fixture.connection.answer(opaque), undefined);
  confirm(true);
  t.is(fixture.connection.answer(opaque)?.code, 19);
});

test('pulls that must wait for their client after the confirmation need no second one', (t) => {
  const { fixture, confirm } = unconfirmed();
  const slow = new RecordingConnection();
  const suspended = {
    ...pullAt(2),
    sysFlag: String(WITH_SUBSCRIPTION | SUSPEND),
    suspendTimeoutMillis: '1000',
  };
  const pulls = Array.from({ length: 5 }, () => fixture.request(11, suspended, undefined, {}, slow));
  fixture.clock.advance(5_000);
  slow.mustWait = true;
  confirm(true);
  t.is(slow.written.length, 0);
  slow.free();
  for (const opaque of pulls) t.is(slow.answer(opaque)?.code, 19);
});

test('"messages deleted" is returned only by a confirmed master, because the response contains the end of the queue', (t) => {
  const { fixture, confirm } = unconfirmed();
  fixture.group.expire('T', 0, 1);
  const opaque = fixture.request(11, pullAt(0));
  t.is(fixture.connection.answer(opaque), undefined);
  confirm(true);
  t.like(fixture.connection.answer(opaque), { code: 21, remark: 'OFFSET_TOO_SMALL' });
});

test('messages stored during the confirmation are part of the response', (t) => {
  const { fixture, confirm } = unconfirmed();
  const opaque = fixture.request(11, pullAt(2));
  fixture.send({ properties: '' });
  confirm(true);
  t.is(fixture.connection.answer(opaque)?.code, 0);
});

test('a former master forwards the pull instead of reporting that there are no messages', (t) => {
  const { fixture, confirm } = unconfirmed();
  const opaque = fixture.request(11, pullAt(2));
  fixture.lead('n2');
  confirm(false);
  t.is(fixture.connection.answer(opaque), undefined);
  fixture.clock.advance(100);
  t.is(fixture.master.forwarded.length, 1);
});

for (const [name, code, ext] of [
  ['the greatest offset', 30, queue],
  ['the smallest offset', 31, queue],
  ['the offset of a time', 29, { ...queue, timestamp: '0' }],
  ['the offset of a group', 14, { ...queue, consumerGroup: 'g' }],
  ['what is in a topic', 202, { topic: 'T' }],
  ['how far a group has consumed', 208, { consumerGroup: 'g' }],
] as const) {
  test(`${name} is returned only by a confirmed master`, (t) => {
    const { fixture, confirm } = unconfirmed();
    const opaque = fixture.request(code, ext);
    t.is(fixture.connection.answer(opaque), undefined);
    confirm(true);
    t.is(fixture.connection.answer(opaque)?.code, 0);
    fixture.request(code, ext);
    fixture.lead('n2');
    confirm(false);
    fixture.clock.advance(100);
    t.is(fixture.master.forwarded.length, 1);
  });
}

for (const [name, commitOffset, code] of [
  ['an offset that seems to be stored already', '1', 0],
  ['an offset that seems to be beyond the end of its queue', '9', 29],
] as const) {
  test(`${name} is processed again if the master is not confirmed`, (t) => {
    const { fixture, confirm } = unconfirmed();
    const place = { ...queue, consumerGroup: 'g' };
    t.is(fixture.ask(15, { ...place, commitOffset: '1' }).code, 0);
    const before = fixture.group.proposals.length;
    const opaque = fixture.request(15, { ...place, commitOffset });
    confirm(false);
    fixture.clock.advance(100);
    t.is(fixture.connection.answer(opaque), undefined);
    confirm(true);
    t.is(fixture.connection.answer(opaque)?.code, code);
    t.is(fixture.group.proposals.length, before);
    fixture.request(15, { ...place, commitOffset });
    fixture.lead('n2');
    confirm(false);
    fixture.clock.advance(100);
    t.is(fixture.master.forwarded.length, 1, 'the new master may know more');
  });
}

test('a one-way commit of the stored offset costs a confirmation only if the lease has ended', (t) => {
  const { fixture, confirm } = unconfirmed();
  const commit = { ...queue, consumerGroup: 'g', commitOffset: '1' };
  const ONEWAY = { flag: 2 };
  t.is(fixture.ask(15, commit).code, 0);
  fixture.request(15, commit, undefined, ONEWAY);
  t.is(fixture.group.confirmations?.length, 0);
  fixture.group.current = false;
  fixture.request(15, commit, undefined, ONEWAY);
  fixture.lead('n2');
  confirm(false);
  fixture.clock.advance(100);
  t.is(fixture.master.forwarded.length, 1, 'the new master may have stored another offset');
});

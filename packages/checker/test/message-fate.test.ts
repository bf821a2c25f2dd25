import test from 'ava';
import { checkFates, type HandlerCall, type MessageFate, type Period } from '../src/index.ts';

function call(startedAt: number, outcome: HandlerCall['outcome'] = 'consumed', restMs = 0): HandlerCall {
  return { startedAt, endedAt: startedAt + 10, outcome, restMs };
}

/** The messages are called m0, m1 and so on. Each has two attempts, and may wait for 100 ms. */
function found(messages: readonly Partial<MessageFate>[], outages: readonly Period[] = []): string[] {
  const fates = messages.map((one, at) => ({
    id: `m${at}`,
    series: null,
    dueAt: 0,
    calls: [],
    deadAt: null,
    ...one,
  }));
  return checkFates(fates, { attempts: 2, boundMs: 100, outages, endedAt: 10_000 }).map(
    ({ type, id }) => `${id} ${type}`,
  );
}

test('only its own failures earn a message its dead letter', (t) => {
  const after = (...calls: HandlerCall[]): string[] => found([{ calls, deadAt: 50 }]);
  t.deepEqual(after(call(0, 'failed'), call(20, 'failed')), []);
  t.deepEqual(after(), ['m0 unearned-dead-letter']);
  t.deepEqual(after(call(0, 'failed'), call(20, 'interrupted')), ['m0 unearned-dead-letter']);
  t.deepEqual(after(call(0, 'failed'), call(20)), ['m0 unearned-dead-letter']);
});

test('the bound applies to the first delivery, to a retry that is due, and to a message that never comes', (t) => {
  const failed = call(0, 'failed', 500);
  t.deepEqual(found([{ calls: [call(100)] }, { calls: [call(101)] }]), ['m1 late-delivery']);
  t.deepEqual(found([{ calls: [failed, call(610)] }, { calls: [failed, call(611)] }]), ['m1 late-delivery']);
  t.deepEqual(found([{ dueAt: 9_900 }, { waivedAt: 100 }, {}]), ['m2 late-delivery']);
});

test('a message may wait for its own key, and for no other', (t) => {
  const blocking = { series: 'a', calls: [call(0, 'failed', 500), call(510)] };
  const waiting = ['a', 'b', null].map((series) => ({ series, calls: [call(600)] }));
  t.deepEqual(found([blocking, ...waiting]), ['m2 late-delivery', 'm3 late-delivery']);
});

test('a predecessor that is handled again blocks its key again', (t) => {
  const next = { series: 'a', calls: [call(180)] };
  t.deepEqual(found([{ series: 'a', calls: [call(0), call(90)] }, next]), []);
  t.deepEqual(found([{ series: 'a', calls: [call(0), call(900)] }, next]), ['m1 late-delivery']);
});

test('the times between outages add up, and overlapping outages count once', (t) => {
  const outages = [
    { from: 450, to: 900 },
    { from: 40, to: 400 },
    { from: 100, to: 200 },
  ];
  t.deepEqual(found([{ calls: [call(910)] }, { calls: [call(911)] }], outages), ['m1 late-delivery']);
});

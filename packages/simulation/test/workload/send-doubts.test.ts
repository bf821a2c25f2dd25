import test from 'ava';
import { RECOGNISED, SendDoubts } from '../../src/workload/send-doubts.ts';

const quiet = { silent: false, restless: false, forwarderAndMasterLost: false };
const restless = { ...quiet, restless: true };
const silent = { ...restless, silent: true };
const once = { send: 's', place: 'q 0', failed: 0, gaveUp: false, connection: {} };
const retried = { ...once, failed: 1 };

test('only a failed attempt of which the master has no evidence may have a copy', (t) => {
  const marks: string[] = [];
  const doubts = new SendDoubts((mark) => marks.push(mark));
  for (const key of ['own', 'reused', 'reused']) doubts.uses(key);
  doubts.sent('a', 'own', retried, restless);
  doubts.sent('b', 'own', retried, silent);
  doubts.sent('c', 'own', once, silent);
  doubts.sent('d', 'own', { ...once, failed: 2, gaveUp: true }, restless);
  doubts.sent('e', 'own', retried, { ...restless, forwarderAndMasterLost: true });
  doubts.sent('f', 'reused', retried, restless);
  doubts.sent('g', null, retried, restless);
  t.deepEqual(Object.fromEntries(doubts.spareCopies), { b: 1, d: 2, e: 1, f: 1, g: 1 });
  t.deepEqual(marks, [RECOGNISED]);
});

test('equal sends may share a copy only after a fault, on different connections, before the reuse shows', (t) => {
  const elsewhere = { ...once, send: 'later', connection: {} };
  for (const [courses, circumstances, isExcused] of [
    [[once, elsewhere], restless, true],
    [[once, elsewhere], quiet, false],
    [[once, { ...retried, send: 'later' }], silent, false],
    [[once, { ...elsewhere, send: 'retry' }, elsewhere], silent, false],
    [[{ ...once, place: 'q 1' }, once, elsewhere], silent, false],
  ] as const) {
    const doubts = new SendDoubts(() => undefined);
    doubts.sentEqual(courses, false, circumstances);
    t.is(doubts.possibleRetries.has('later'), isExcused);
  }
});

test('a message that is sent on or reused may have another copy only after a failed attempt', (t) => {
  const doubts = new SendDoubts(() => undefined);
  for (const key of ['own', 'reused', 'reused']) doubts.uses(key);
  for (const id of ['a', 'b']) doubts.sentOn(id);
  doubts.sent('a', 'reused', once, silent);
  for (const id of ['b', 'c', 'd']) doubts.sent(id, 'own', retried, restless);
  doubts.sentOn('c');
  t.deepEqual(Object.fromEntries(doubts.spareCopies), { b: 1, c: 1 });
});

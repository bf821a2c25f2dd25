import test from 'ava';
import { RECOGNISED, SendDoubts, TOLD_APART } from '../../src/workload/send-doubts.ts';

const quiet = { silent: false, restless: false, forwarderAndMasterLost: false };
const restless = { ...quiet, restless: true };
const silent = { ...restless, silent: true };
const once = { failed: 0, gaveUp: false, connections: [{}] };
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

test('equal messages on one connection are all counted, whatever the faults are', (t) => {
  const marks: string[] = [];
  const doubts = new SendDoubts((mark) => marks.push(mark));
  const elsewhere = { ...once, connections: [{}] };
  doubts.sentEqual('a', [once, elsewhere], true, quiet);
  doubts.sentEqual('b', [once, retried], false, silent);
  doubts.sentEqual('c', [once, elsewhere], false, restless);
  t.deepEqual([[...doubts.merged], doubts.spareCopies.size, marks], [['c'], 0, [TOLD_APART, TOLD_APART]]);
});

test('a message that is sent on may have another copy only if its send may have been repeated', (t) => {
  const doubts = new SendDoubts(() => undefined);
  for (const id of ['a', 'b']) doubts.sentOn(id);
  doubts.sent('a', null, once, quiet);
  for (const id of ['b', 'c', 'd']) doubts.sent(id, null, once, restless);
  doubts.sentOn('c');
  t.deepEqual(Object.fromEntries(doubts.spareCopies), { b: 1, c: 1 });
});

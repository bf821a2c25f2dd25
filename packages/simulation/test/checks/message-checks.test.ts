import test from 'ava';
import type { Message } from '@ledgermq/raft';
import { DeliveryTimeCheck } from '../../src/checks/delivery-time-check.ts';
import { PreVoteCheck } from '../../src/checks/pre-vote-check.ts';
import { QuorumContactCheck } from '../../src/checks/quorum-contact-check.ts';
import { isQuorum } from '../../src/checks/quorums.ts';
import { VoteDurabilityCheck } from '../../src/checks/vote-durability-check.ts';
import { ViolationList } from '../../src/record/reporter.ts';

const quorumOf =
  (...voters: readonly string[]) =>
  (_candidate: string, agrees: (voter: string) => boolean): boolean =>
    isQuorum([voters], agrees);

/** Checks read the envelope and the few fields that are given here. */
function message(
  fields: Partial<Message> & {
    readonly type: Message['type'];
    readonly granted?: boolean;
    readonly round?: number;
  },
): Message {
  return { from: 'a', to: 'b', term: 1, ...fields } as Message;
}

test('pre-vote: a campaign needs the pre-votes of a majority for exactly this term', (t) => {
  const violations = new ViolationList();
  const check = new PreVoteCheck('g', violations, quorumOf('a', 'b', 'c'));
  check.sent(message({ type: 'pre-vote-response', from: 'b', to: 'a', term: 2, granted: true }));
  check.sent(message({ type: 'vote-request', term: 2 }));
  t.is(violations.violations.length, 0);
  check.sent(message({ type: 'pre-vote-response', from: 'b', to: 'a', term: 3, granted: false }));
  check.sent(message({ type: 'vote-request', term: 3 }));
  t.is(violations.violations[0]?.checker, 'pre-vote');
});

test('pre-vote: two responses of one voter count once', (t) => {
  const violations = new ViolationList();
  const check = new PreVoteCheck('g', violations, quorumOf('a', 'b', 'c', 'd', 'e'));
  for (let time = 0; time < 2; time += 1)
    check.sent(message({ type: 'pre-vote-response', from: 'b', to: 'a', term: 2, granted: true }));
  check.sent(message({ type: 'vote-request', term: 2 }));
  t.is(violations.violations.length, 1);
});

test('check-quorum: a leader without messages from a majority must step down', (t) => {
  const violations = new ViolationList();
  const check = new QuorumContactCheck('g', violations, 3_000);
  for (let ms = 0; ms < 10_000; ms += 50) {
    check.sent('b', 'a', ms);
    check.saw('a', 1, [['a', 'b', 'c']], ms);
  }
  t.is(violations.violations.length, 0);
  for (let ms = 10_000; ms < 15_000; ms += 50) check.saw('a', 1, [['a', 'b', 'c']], ms);
  t.is(violations.violations[0]?.checker, 'check-quorum');
});

test('check-quorum: time in which the leader did not run does not count', (t) => {
  const violations = new ViolationList();
  const check = new QuorumContactCheck('g', violations, 3_000);
  check.saw('a', 1, [['a', 'b', 'c']], 0);
  check.saw('a', 1, [['a', 'b', 'c']], 60_000);
  check.saw('a', null, [['a', 'b', 'c']], 60_010);
  t.is(violations.violations.length, 0);
});

test('vote-durable: term and vote are saved and synced before they are sent', (t) => {
  const saved = { term: 2, votedFor: 'b', commit: 0, memberState: 'full' } as const;
  const grant = message({ type: 'vote-response', term: 2, granted: true });
  const good = new ViolationList();
  t.is(
    new VoteDurabilityCheck('g', good).sent(grant, saved, () => true),
    'b',
  );
  t.is(good.violations.length, 0);
  const unsynced = new ViolationList();
  new VoteDurabilityCheck('g', unsynced).sent(grant, saved, () => false);
  t.is(unsynced.violations.length, 1);
  const unsaved = new ViolationList();
  new VoteDurabilityCheck('g', unsaved).sent(grant, { ...saved, votedFor: null }, () => true);
  t.is(unsaved.violations.length, 1);
  const earlier = new ViolationList();
  new VoteDurabilityCheck('g', earlier).sent(message({ type: 'append-request', term: 3 }), saved, () => true);
  t.is(earlier.violations[0]?.checker, 'vote-durable');
});

test('vote-durable: a pre-vote may contain a future term', (t) => {
  const saved = { term: 2, votedFor: null, commit: 0, memberState: 'full' } as const;
  const violations = new ViolationList();
  const check = new VoteDurabilityCheck('g', violations);
  t.is(
    check.sent(message({ type: 'pre-vote-request', term: 3 }), saved, () => true),
    null,
  );
  t.is(
    check.sent(message({ type: 'vote-response', term: 2, granted: false }), saved, () => true),
    null,
  );
  t.is(violations.violations.length, 0);
});

/** The note of a heartbeat or its response. */
function timeNote(deliveryTime: number): Uint8Array {
  const note = new Uint8Array(64);
  new DataView(note.buffer).setFloat64(0, deliveryTime);
  return note;
}

test('delay-clock: a member knows the time once a heartbeat that it answers has told it', (t) => {
  const violations = new ViolationList();
  const check = new DeliveryTimeCheck('g', violations);
  const round = (number: number, told: number, known: number, term = 1): void => {
    check.sent(message({ type: 'heartbeat-request', term, round: number, note: timeNote(told) }));
    const back = { from: 'b', to: 'a', term, round: number, note: timeNote(known) };
    check.sent(message({ type: 'heartbeat-response', ...back }));
  };
  round(1, Number.NaN, Number.NaN);
  round(2, 500, 500);
  round(1, Number.NaN, Number.NaN, 2);
  t.is(violations.violations.length, 0);
  round(3, 600, Number.NaN);
  t.is(violations.violations[0]?.checker, 'delay-clock');
});

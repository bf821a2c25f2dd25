import type { MessageCopy, OffsetJump, QueueReading } from '@ledgermq/protocol';
import test from 'ava';
import * as fc from 'fast-check';
import { decide } from '../../src/admin/explain/decide.ts';
import type { BrokerJourney, MessageFacts } from '../../src/admin/explain/facts.ts';

const READING: QueueReading = {
  ...{ committed: 9, readable: true, holder: null, ordered: false, handedOutTo: null, leased: false },
  ...{ lease: null, ahead: null, stalledMs: 0, jumps: [], jumpsComplete: true, filtersComplete: true },
  filters: [{ type: 'TAG', expression: '*', accepts: true }],
  served: null,
};
const COPY: MessageCopy = {
  ...{ place: 'topic', id: 'A1', address: 100, queueId: 0, queueOffset: 5, storedAt: 1, failures: 0 },
  ...{ originId: null, resent: false, failure: null, removed: null, wait: null, reading: READING },
};
const OLD = { source: 'broker-b', reason: 'it runs RocketMQ, which does not report this' };

function journey(copies: readonly Partial<MessageCopy>[], more: Partial<BrokerJourney> = {}): BrokerJourney {
  return {
    ...{
      brokerName: 'broker-a',
      brokerNames: ['broker-a'],
      time: 1_000,
      logStart: 50,
      complete: true,
      msgId: 'M',
    },
    copies: copies.map((copy) => ({ ...COPY, ...copy })),
    letterTopicDeleted: false,
    group: { exists: true, paused: false, broadcasting: false, members: 1, subscribed: true },
    ...more,
  };
}

/** The state, followed by a question mark if there are doubts. */
function stateOf(journeys: readonly BrokerJourney[], more: Partial<MessageFacts> = {}): string {
  const facts = { group: 'g', topic: 'T', id: 'M', idPlace: null, missing: [], aheadIds: new Map() };
  const { state, doubts } = decide({ ...facts, journeys, ...more });
  return state + (doubts.length > 0 ? '?' : '');
}

test('after any consumption and resets, a message counts as handled only if the group went through it', async (t) => {
  const moves = fc.array(fc.record({ isReset: fc.boolean(), to: fc.nat(10) }), { maxLength: 12 });
  await fc.assert(
    fc.property(fc.nat(10), moves, (start, all) => {
      const jumps: OffsetJump[] = [{ kind: 'start', from: 0, to: start, leasedTo: 0, at: 2, by: '' }];
      let [committed, isHandled, leap] = [start, false, 'before-start'];
      for (const { isReset, to } of all) {
        if (!isReset && to < committed) continue;
        const passes = committed <= COPY.queueOffset && COPY.queueOffset < to;
        if (isReset) jumps.push({ kind: 'reset', from: committed, to, leasedTo: 0, at: 2, by: 'User:ops' });
        if (passes && isReset) leap = 'skipped?';
        isHandled ||= passes && !isReset;
        committed = to;
      }
      const expected = committed <= COPY.queueOffset ? 'not-reached' : isHandled ? 'handled' : leap;
      const reading = { ...READING, holder: 'c', committed, jumps };
      t.is(stateOf([journey([{ reading }])]), expected);
    }),
    { seed: 31, numRuns: 2_000 },
  );
});

test('a commit that may be a seek is judged by what the master has served', (t) => {
  const state = (jump: Partial<OffsetJump>, more: Partial<QueueReading>, copy = {}): string => {
    const jumps = [{ kind: 'commits', from: 1, to: 9, leasedTo: 0, at: 2, by: '', ...jump } as const];
    return stateOf([journey([{ ...copy, reading: { ...READING, jumps, ...more } }])]);
  };
  const byServed = (jump: Partial<OffsetJump>): string[] =>
    [true, false, null].map((served) => state(jump, { served }));
  t.deepEqual(byServed({}), ['handled?', 'skipped', 'handled?']);
  t.deepEqual(byServed({ by: 'User:ops' }), ['handled?', 'skipped', 'unknown']);
  t.deepEqual(byServed({ kind: 'first-commit', from: 0 }), ['handled?', 'before-start', 'unknown']);
  t.deepEqual([state({ leasedTo: 6 }, {}), state({ leasedTo: 5 }, {})], ['skipped?', 'skipped']);
  t.is(state({}, { served: false, filters: [{ type: 'TAG', expression: 'a', accepts: false }] }), 'filtered');
  t.is(state({}, { served: false }, { removed: 'expired' }), 'expired?');
});

test('an answer that rests on a missing fact says so', (t) => {
  const ended = { place: 'delayed', reading: null, wait: { state: 'ended' } } as const;
  t.is(stateOf([journey([{}])]), 'handled');
  t.is(stateOf([journey([{}])], { missing: [OLD] }), 'handled?');
  t.is(stateOf([journey([{}], { brokerNames: ['broker-a', 'unregistered'] })]), 'handled?');
  t.is(stateOf([journey([{ reading: { ...READING, jumpsComplete: false } }])]), 'handled?');
  t.is(stateOf([journey([{}], { complete: false })]), 'unknown');
  t.is(stateOf([journey([{ removed: 'expired' }])]), 'expired?');
  t.is(stateOf([journey([ended])]), 'recalled?');
  t.is(stateOf([journey([ended])], { missing: [OLD] }), 'unknown');
  t.is(stateOf([journey([{ ...ended, place: 'half' }], { complete: false })]), 'unknown');
  t.is(stateOf([], { missing: [OLD] }), 'unknown');
  t.is(stateOf([journey([])], { idPlace: { brokerName: 'broker-a', address: 49 } }), 'expired?');
  t.is(stateOf([journey([])], { idPlace: { brokerName: 'broker-a', address: 50 } }), 'unknown');
});

test('a delayed message that has moved is followed to its new broker group', (t) => {
  const moved = journey(
    [{ place: 'delayed', id: 'B1', storedAt: 2, reading: null, wait: { state: 'due', dueAt: 2_000 } }],
    { brokerName: 'broker-b' },
  );
  t.is(stateOf([moved, journey([{ place: 'delayed', reading: null, wait: { state: 'ended' } }])]), 'not-due');
});

test('a delayed message that will miss its time says why', (t) => {
  const answerOf = (late: { lateMs?: number }): string => {
    const wait = { state: 'due', dueAt: 2_000, ...late } as const;
    const journeys = [journey([{ place: 'delayed', reading: null, wait }])];
    return decide({
      group: 'g',
      topic: 'T',
      id: 'M',
      idPlace: null,
      missing: [],
      aheadIds: new Map(),
      journeys,
    }).answer;
  };
  t.regex(answerOf({ lateMs: 8 * 3_600_000 }), /8 h later than its sender asked: .*paused/);
  t.notRegex(answerOf({}), /later/);
});

test('of two messages with one id, each has its own dead letters', (t) => {
  const both = [
    journey([
      {},
      { id: 'A2', queueOffset: 6 },
      { place: 'dead-letter', id: 'A3', originId: 'A1', reading: null },
    ]),
  ];
  t.deepEqual(
    ['A1', 'A2', 'M'].map((id) => stateOf(both, { id })),
    ['dead-letter', 'handled', 'handled?'],
  );
});

import test from 'ava';
import { checkedGroup, committedTwo, logOf, memberState, type CheckedGroup } from './fixture.ts';

/** After two committed entries, B also has a third one and has acknowledged it to a leader. */
function toldOfThree(leader: string, term: number): CheckedGroup {
  const group = committedTwo();
  const longer = logOf('1', '1', '1');
  group.sync('b', longer);
  group.checks.saw(memberState('b', 'follower', term, longer, 2));
  group.checks.acknowledges('b', 3, leader, term);
  return group;
}

test('a group that follows the rules passes, also over a change of leader', (t) => {
  const group = committedTwo();
  const { checks } = group;
  const later = logOf('1', '1', '2');
  // A has an entry that no other member received, and the new leader overwrites it.
  checks.saw(memberState('a', 'leader', 1, logOf('1', '1', '1'), 2));
  checks.saw(memberState('b', 'leader', 2, later, 2));
  group.sync('b', later);
  group.sync('c', later);
  checks.saw(memberState('c', 'follower', 2, later, 2, { savedVote: 'b' }));
  checks.saw(memberState('b', 'leader', 2, later, 3));
  checks.opened(memberState('a', 'follower', 1, logOf('1', '1'), 1, { life: 2 }), false);
  checks.saw(memberState('a', 'follower', 2, later, 3, { life: 2 }));
  t.deepEqual(group.seen(), []);
});

test('log-matching: different contents for one index and term', (t) => {
  const group = committedTwo();
  group.checks.saw(memberState('c', 'follower', 1, logOf('1', '1'), 0));
  t.deepEqual(group.seen(), []);
  group.checks.saw(memberState('c', 'follower', 1, logOf('1x', '1'), 0));
  t.true(group.seen().includes('log-matching'));
});

test('election-safety: two leaders in one term', (t) => {
  const group = committedTwo();
  group.checks.saw(memberState('b', 'leader', 2, logOf('1', '1'), 2));
  group.checks.saw(memberState('b', 'leader', 2, logOf('1', '1'), 2));
  t.deepEqual(group.seen(), []);
  group.checks.saw(memberState('c', 'leader', 2, logOf('1', '1'), 0));
  t.deepEqual(group.seen(), ['election-safety']);
});

test('one-vote: a second vote in a term, after a restart that lost the first', (t) => {
  const group = committedTwo();
  const log = logOf('1', '1');
  group.checks.saw(memberState('b', 'follower', 2, log, 2, { savedVote: 'a' }));
  group.checks.opened(memberState('b', 'follower', 2, log, 2, { life: 2, savedVote: 'a' }), false);
  t.deepEqual(group.seen(), []);
  group.checks.opened(memberState('b', 'follower', 2, log, 2, { life: 3 }), false);
  group.checks.saw(memberState('b', 'follower', 2, log, 2, { life: 3, savedVote: 'c' }));
  t.deepEqual(group.seen(), ['one-vote']);
});

test('one-vote: votes are remembered even if the member was damaged', (t) => {
  const group = committedTwo();
  group.checks.elections.sawVote('b', 5, 'a');
  group.damaged.add('b');
  group.checks.opened(memberState('b', 'follower', 0, logOf(), 0, { life: 2 }), true);
  group.checks.elections.sawVote('b', 5, 'c');
  t.deepEqual(group.seen(), ['one-vote']);
});

test('one-vote: a vote for the existing leader of a term does not count', (t) => {
  const group = committedTwo();
  const log = logOf('1', '1');
  group.checks.saw(memberState('b', 'follower', 2, log, 2, { savedVote: 'b' }));
  group.checks.saw(memberState('c', 'leader', 2, log, 2, { savedVote: 'c' }));
  group.checks.opened(memberState('b', 'follower', 2, log, 2, { life: 2, savedVote: 'c' }), true);
  t.deepEqual(group.seen(), []);
  group.checks.opened(memberState('b', 'follower', 2, log, 2, { life: 3, savedVote: 'a' }), true);
  t.deepEqual(group.seen(), ['one-vote']);
});

test('leader-append-only: a leader that truncates its own log', (t) => {
  const group = committedTwo();
  group.checks.saw(memberState('b', 'leader', 2, logOf('1', '1', '2', '2'), 2));
  group.checks.saw(memberState('b', 'leader', 2, logOf('1', '1', '2', '2', '2'), 2));
  t.deepEqual(group.seen(), []);
  group.checks.saw(memberState('b', 'leader', 2, logOf('1', '1', '2'), 2));
  t.deepEqual(group.seen(), ['leader-append-only']);
});

test('leader-completeness: a new leader without a committed entry', (t) => {
  const group = committedTwo();
  group.checks.saw(memberState('c', 'leader', 2, logOf('1', '2'), 0));
  t.deepEqual(group.seen(), ['leader-completeness']);
});

test('leader-completeness: an entry that an earlier leader commits after a later one was elected', (t) => {
  const group = checkedGroup();
  const log = logOf('1', '1');
  group.sync('a', log);
  group.sync('b', log);
  group.checks.saw(memberState('a', 'leader', 1, log, 0));
  group.checks.saw(memberState('c', 'leader', 2, logOf('1', '2'), 0));
  t.deepEqual(group.seen(), []);
  group.checks.saw(memberState('a', 'leader', 1, log, 2));
  t.deepEqual(group.seen(), ['leader-completeness']);
});

test('leader-completeness: a leader of an earlier term may lack entries committed after it', (t) => {
  const group = checkedGroup();
  const log = logOf('1', '2');
  group.sync('b', log);
  group.sync('c', log);
  group.checks.saw(memberState('b', 'leader', 2, log, 2));
  group.checks.saw(memberState('a', 'leader', 1, logOf('1'), 0));
  t.deepEqual(group.seen(), []);
});

test('state-machine-safety: two entries known as committed at one index', (t) => {
  const group = committedTwo();
  group.checks.saw(memberState('c', 'follower', 2, logOf('1', '2'), 1));
  t.deepEqual(group.seen(), []);
  group.checks.saw(memberState('c', 'follower', 2, logOf('1', '2'), 2));
  t.deepEqual(group.seen(), ['state-machine-safety']);
});

test('files that are behind the log of a member prove nothing against it', (t) => {
  const group = committedTwo();
  const log = logOf('1', '1', '3');
  group.sync('a', log);
  group.sync('c', log);
  group.checks.saw(memberState('a', 'leader', 3, log, 3));
  // B was leader in term 2 and still has its own entry on disk, although it knows that a different one is committed.
  const stale = logOf('1', '1', '2');
  group.checks.saw(memberState('b', 'follower', 3, stale, 3, { applied: 2, machineIndex: 2, marked: 2 }));
  group.checks.saw(memberState('b', 'leader', 4, stale, 3, { applied: 2, machineIndex: 2, marked: 2 }));
  t.deepEqual(group.seen(), []);
  group.checks.saw(
    memberState('b', 'leader', 4, logOf('1', '1', '2', '4'), 3, { applied: 2, machineIndex: 2 }),
  );
  t.true(group.seen().includes('leader-completeness'));
});

test('current-term-commit: an old entry committed by counting replicas (figure 8)', (t) => {
  const group = committedTwo();
  const log = logOf('1', '1', '1');
  group.sync('a', log);
  group.sync('c', log);
  group.checks.saw(memberState('a', 'leader', 3, log, 2));
  t.deepEqual(group.seen(), []);
  group.checks.saw(memberState('a', 'leader', 3, log, 3));
  t.deepEqual(group.seen(), ['current-term-commit']);
});

test('committed-durable: a committed entry that is durable on only one member', (t) => {
  const group = checkedGroup();
  const log = logOf('1');
  group.sync('a', log);
  group.checks.saw(memberState('a', 'leader', 1, log, 1));
  t.deepEqual(group.seen(), ['committed-durable']);
});

test('committed-durable: entries that a damaged member had do count', (t) => {
  const group = checkedGroup();
  const log = logOf('1');
  group.sync('a', log);
  group.damaged.add('c');
  group.checks.saw(memberState('a', 'leader', 1, log, 1));
  t.deepEqual(group.seen(), []);
});

test('acknowledged-durable: an acknowledgement before the sync', (t) => {
  const group = committedTwo();
  const log = logOf('1', '1', '1');
  group.checks.acknowledges('b', 2, 'a', 1);
  group.checks.saw(memberState('b', 'follower', 1, log, 2, { durable: 2 }));
  t.deepEqual(group.seen(), []);
  group.checks.acknowledges('b', 3, 'a', 1);
  t.deepEqual(group.seen(), ['acknowledged-durable']);
});

test('acknowledged-durable: an acknowledged entry is lost after a restart', (t) => {
  const group = committedTwo();
  group.checks.acknowledges('b', 2, 'a', 1);
  group.checks.opened(memberState('b', 'follower', 1, logOf('1', '1'), 1, { life: 2 }), false);
  t.deepEqual(group.seen(), []);
  group.checks.opened(memberState('b', 'follower', 1, logOf('1'), 1, { life: 3 }), false);
  t.deepEqual([...new Set(group.seen())], ['acknowledged-durable']);
});

test('acknowledged-durable: a damaged member may lose entries', (t) => {
  const group = committedTwo();
  group.checks.acknowledges('b', 2, 'a', 1);
  group.damaged.add('b');
  group.checks.opened(memberState('b', 'follower', 0, logOf(), 0, { life: 2 }), true);
  t.deepEqual(group.seen(), []);
});

test('term-monotone: a term that decreases, also over a restart, or that was not saved', (t) => {
  const log = logOf('1', '1');
  const back = committedTwo();
  back.checks.saw(memberState('b', 'follower', 4, log, 2));
  back.checks.opened(memberState('b', 'follower', 3, log, 2, { life: 2 }), false);
  t.deepEqual(back.seen(), ['term-monotone']);
  const unsaved = committedTwo();
  unsaved.checks.saw(memberState('b', 'follower', 4, log, 2, { savedTerm: 3 }));
  t.deepEqual(unsaved.seen(), ['term-monotone']);
});

test('commit-monotone: the commit index decreases only when a replica is opened', (t) => {
  const log = logOf('1', '1');
  const group = committedTwo();
  group.checks.opened(memberState('b', 'follower', 1, log, 1), false);
  t.deepEqual(group.seen(), []);
  group.checks.saw(memberState('b', 'follower', 1, log, 0));
  t.true(group.seen().includes('commit-monotone'));
});

test('applied-monotone: nothing is applied before it is committed', (t) => {
  const group = committedTwo();
  group.checks.saw(memberState('b', 'follower', 1, logOf('1', '1', '1'), 2, { applied: 3 }));
  t.deepEqual(group.seen(), ['applied-monotone']);
});

test('applied-monotone: the applied index exceeds the log only while a snapshot replaces both', (t) => {
  const group = committedTwo();
  const log = { ...logOf('1', '1', '1'), firstIndex: () => 4 };
  const machine = { applied: 2, machineIndex: 3 };
  group.checks.saw(memberState('b', 'follower', 1, log, 2, machine));
  t.deepEqual(group.seen(), []);
  group.checks.saw(memberState('b', 'follower', 1, { ...log, firstIndex: () => 3 }, 2, machine));
  t.deepEqual(group.seen(), ['applied-monotone']);
});

test('durable-mark: a mark beyond the synced entries', (t) => {
  const group = committedTwo();
  const beyond = memberState('b', 'follower', 1, logOf('1', '1'), 2, { durable: 1 });
  group.damaged.add('b');
  group.checks.saw(beyond);
  t.deepEqual(group.seen(), [], 'a log that was cut short by damage keeps its mark');
  group.damaged.clear();
  group.checks.saw(beyond);
  t.deepEqual(group.seen(), ['durable-mark']);
});

test('acknowledged-durable: entries acknowledged to an earlier leader may be truncated even if a later one got fewer', (t) => {
  const group = toldOfThree('a', 1);
  group.checks.saw(memberState('b', 'follower', 2, logOf('1', '1', '1'), 2));
  group.checks.acknowledges('b', 2, 'c', 2);
  group.checks.saw(memberState('b', 'follower', 2, logOf('1', '1', '2'), 2));
  t.deepEqual(group.seen(), []);
});

test('acknowledged-durable: entries truncated by a later leader may be missing after a restart', (t) => {
  const group = toldOfThree('a', 1);
  group.checks.saw(memberState('b', 'follower', 2, logOf('1', '1', '2'), 2));
  group.checks.opened(memberState('b', 'follower', 2, logOf('1', '1', '2'), 2, { life: 2 }), false);
  t.deepEqual(group.seen(), []);
});

test('acknowledged-durable: entries acknowledged to the current leader are kept', (t) => {
  const group = toldOfThree('c', 2);
  group.checks.saw(memberState('b', 'follower', 2, logOf('1', '1', '2'), 2));
  t.deepEqual(group.seen(), ['acknowledged-durable']);
});

test('vote-remembers: a member that lost acknowledged entries votes only after its log has reached the same term', (t) => {
  for (const [log, seen] of [
    [logOf(), ['vote-remembers']],
    [logOf('1'), []],
  ] as const) {
    const group = committedTwo();
    group.checks.acknowledges('b', 2, 'a', 1);
    t.false(group.checks.isCautious('b'));
    group.damaged.add('b');
    const wiped = memberState('b', 'follower', 0, logOf(), 0, { life: 2 });
    group.checks.opened(wiped, true, { mustNotice: true, cautious: () => true });
    t.true(group.checks.isCautious('b'));
    const now = memberState('b', 'follower', 1, log, 0, { life: 2 });
    group.checks.saw(now);
    t.deepEqual(group.seen(), []);
    group.checks.votesAgain(now);
    t.deepEqual(group.seen(), seen);
    t.false(group.checks.isCautious('b'));
  }
});

test('committed-durable: the end of a joint phase needs both halves, the next entry only one', (t) => {
  const joint = [
    ['a', 'b', 'd'],
    ['a', 'b', 'c'],
  ];
  const group = checkedGroup(true, (index) => (index <= 1 ? [joint] : [[['a', 'b', 'd']], joint]));
  const log = logOf('1', '1');
  group.sync('a', log);
  group.sync('d', log);
  group.checks.saw(memberState('a', 'leader', 1, log, 2));
  t.deepEqual(group.seen(), ['committed-durable']);
  t.true(group.messages()[0]?.includes('entry 1 '));
});

test('without synced acknowledgements a majority has written committed entries, but may not have synced them', (t) => {
  const group = checkedGroup(false);
  const log = logOf('1', '1');
  group.checks.saw(memberState('b', 'follower', 1, logOf('1'), 0));
  group.checks.saw(memberState('a', 'leader', 1, log, 1));
  t.deepEqual(group.seen(), []);
  group.checks.saw(memberState('a', 'leader', 1, log, 2));
  t.deepEqual(group.seen(), ['committed-durable']);
});

test('without synced acknowledgements a process crash loses no acknowledged entry', (t) => {
  const reopened = (damaged: boolean): string[] => {
    const group = checkedGroup(false);
    group.checks.saw(memberState('b', 'follower', 1, logOf('1', '1'), 0));
    group.checks.acknowledges('b', 2, 'a', 1);
    group.checks.opened(memberState('b', 'follower', 1, logOf('1', '1'), 0, { life: 2 }), false);
    t.deepEqual(group.seen(), []);
    if (damaged) group.damaged.add('b');
    group.checks.opened(memberState('b', 'follower', 1, logOf('1'), 0, { life: 3 }), damaged);
    return [...new Set(group.seen())];
  };
  t.deepEqual(reopened(false), ['acknowledged-durable']);
  t.deepEqual(reopened(true), [], 'a loss of power counts as damage');
});

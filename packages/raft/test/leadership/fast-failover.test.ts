import test from 'ava';
import { DriverFixture } from '../driver-fixture.ts';
import { plainAnswer } from '../plain-vote.ts';

/** Milliseconds, up to `limitMs`, until the member next requests pre-votes; -1 if it does not. */
function untilPreVote(member: DriverFixture, limitMs: number): number {
  const before = member.sentOf('pre-vote-request').length;
  for (let ms = 0; ms <= limitMs; ms++) {
    member.clock.step(ms === 0 ? 0 : 1);
    if (member.sentOf('pre-vote-request').length > before) return ms;
  }
  return -1;
}

test('after the leader has closed its connection, the other members campaign in order of rank', (t) => {
  const delays = [
    { id: 'n2', random: 0 },
    { id: 'n2', random: 99 },
    { id: 'n3', random: 0 },
    { id: 'n3', random: 99 },
  ].map((options) => {
    const member = new DriverFixture(options);
    member.follow();
    member.driver.peerClosed('n1');
    return untilPreVote(member, 900);
  });
  t.deepEqual(delays, [0, 25, 40, 65]);
});

test('the last messages of a closed leader do not postpone the election', (t) => {
  for (const isSecondReport of [false, true]) {
    const member = new DriverFixture({ id: 'n2', random: 0 });
    member.follow();
    if (isSecondReport) member.driver.peerClosed('n1');
    member.driver.receive('n1', [
      { type: 'heartbeat-request', from: 'n1', to: 'n2', term: 1, commit: 0, round: 2 },
    ]);
    member.driver.peerClosed('n1');
    member.clock.turn();
    t.is(member.driver.status().leader, null);
    t.is(untilPreVote(member, 900), 0);
  }
});

test('the rank counts only connected members', (t) => {
  const member = new DriverFixture({ id: 'n4', peers: ['n1', 'n2', 'n3', 'n4', 'n5'] });
  member.follow();
  member.driver.peerOpened('n5');
  member.driver.peerClosed('n2');
  member.driver.peerClosed('n1');
  t.is(untilPreVote(member, 900), 40, 'only n3 comes before n4');
});

test('a member gives one that it would vote for time to win', (t) => {
  const member = new DriverFixture({ id: 'n3', random: 0 });
  member.follow();
  member.driver.peerClosed('n1');
  member.receive({ type: 'pre-vote-request', from: 'n2', to: 'n3', term: 2, lastIndex: 9, lastTerm: 1 });
  t.is(untilPreVote(member, 900), 40 + 2 * 50, 'two attempts later than otherwise');
});

test('two survivors with a round trip of up to 0.8 s do not split their votes', (t) => {
  for (let delayMs = 20; delayMs <= 400; delayMs += 20) {
    const members = ['n2', 'n3'].map(
      (id) => new DriverFixture({ id, random: 50, config: { electionTimeoutTicks: 200 } }),
    );
    for (const member of members) {
      member.follow();
      member.driver.peerClosed('n1');
    }
    const candidates = new Set<string>();
    for (let ms = 0; ms < 4_000; ms += 10) {
      for (const member of members) {
        member.clock.step(10);
        for (const message of member.sent.splice(0)) {
          if (message.type === 'vote-request') candidates.add(`${message.term} ${member.id}`);
          const receiver = members.find(({ id }) => id === message.to);
          receiver?.clock.setTimer(delayMs, () => receiver.driver.receive(member.id, [message]));
        }
      }
    }
    const terms = [...candidates].map((candidate) => Number.parseInt(candidate));
    t.deepEqual(terms, [...new Set(terms)], `one candidate in each term at ${delayMs} ms`);
    t.true(
      members.some(({ driver }) => driver.role === 'leader'),
      `a leader at ${delayMs} ms`,
    );
  }
});

test('a member that asks for ever and cannot win holds up another for under two seconds', (t) => {
  const peers = ['n1', 'n2', 'n3', 'n4', 'n5'];
  const member = new DriverFixture({ id: 'n3', peers, config: { electionTimeoutTicks: 200 } });
  member.follow();
  for (const peer of ['n4', 'n5']) member.driver.peerOpened(peer);
  member.driver.peerClosed('n1');
  for (let ms = 0; ms < 2_000; ms += 100) {
    member.clock.step(100);
    member.receive({ type: 'pre-vote-request', from: 'n2', to: 'n3', term: 2, lastIndex: 9, lastTerm: 1 });
  }
  for (const from of ['n4', 'n5'])
    member.receive({ type: 'pre-vote-response', ...plainAnswer, from, to: 'n3', term: 2, granted: true });
  t.is(member.driver.role, 'candidate');
});

test('the closed connection is reported before any election', (t) => {
  const member = new DriverFixture({ id: 'n3' });
  member.follow();
  member.driver.peerClosed('n1');
  member.clock.turn();
  t.is(member.roles.at(-1)?.leader, null);
  t.is(member.driver.status().term, 1);
});

test('a failed election is soon repeated while the leader is disconnected', (t) => {
  for (const { random, expected } of [
    { random: 0, expected: 50 },
    { random: 999, expected: 150 },
  ]) {
    const member = new DriverFixture({ id: 'n2', random });
    member.follow();
    member.driver.peerClosed('n1');
    t.not(untilPreVote(member, 30), -1);
    for (let retry = 0; retry < 3; retry++) {
      for (const from of ['n3', 'n1']) {
        member.receive({
          type: 'pre-vote-response',
          ...plainAnswer,
          from,
          to: 'n2',
          term: 1,
          granted: false,
        });
      }
      t.is(untilPreVote(member, 900), expected);
    }
  }
});

test('a restarted leader that connects before it can vote does not end the retries', (t) => {
  const member = new DriverFixture({ id: 'n2', random: 0, config: { electionTimeoutTicks: 200 } });
  member.follow();
  member.driver.peerClosed('n1');
  t.is(untilPreVote(member, 900), 0);
  member.driver.peerOpened('n1');
  t.is(untilPreVote(member, 900), 400 + 40, 'after the time for a heartbeat, and behind n1');
  t.is(untilPreVote(member, 900), 50);
  for (let ms = 0; ms < 5_000; ms += 50) member.clock.step(50);
  t.is(untilPreVote(member, 9_000), -1, 'only the election timeout is left');
});

test('fast failover ends when the leader returns, another one is elected, or there is no quorum', (t) => {
  const back = new DriverFixture({ id: 'n3' });
  back.follow();
  back.driver.peerClosed('n1');
  back.driver.peerOpened('n1');
  t.is(untilPreVote(back, 400), -1);
  back.receive({ type: 'heartbeat-request', from: 'n1', to: 'n3', term: 1, commit: 0, round: 2 });
  t.is(untilPreVote(back, 900), -1);

  const led = new DriverFixture({ id: 'n3' });
  led.follow();
  led.driver.peerClosed('n1');
  led.receive({ type: 'heartbeat-request', from: 'n2', to: 'n3', term: 2, commit: 0, round: 1 });
  t.is(untilPreVote(led, 900), -1);

  const alone = new DriverFixture({ id: 'n3' });
  alone.follow();
  alone.driver.peerClosed('n2');
  alone.driver.peerClosed('n1');
  t.is(untilPreVote(alone, 900), -1);
});

test('a closed connection to a follower does not cause an election', (t) => {
  const member = new DriverFixture({ id: 'n3' });
  member.follow();
  member.driver.peerClosed('n2');
  member.driver.peerClosed('stranger');
  t.is(untilPreVote(member, 900), -1);
  t.is(member.driver.status().leader, 'n1');
});

test('a candidate waits for votes for a while, then campaigns again', (t) => {
  const member = new DriverFixture({ id: 'n2' });
  member.follow();
  member.driver.peerClosed('n1');
  t.not(untilPreVote(member, 30), -1);
  member.receive({ type: 'pre-vote-response', ...plainAnswer, from: 'n3', to: 'n2', term: 2, granted: true });
  t.is(member.driver.status().role, 'candidate');
  t.is(untilPreVote(member, 149), -1);
  t.is(member.driver.status().role, 'candidate');
  t.not(untilPreVote(member, 60), -1);
});

test('the preferred leader campaigns when it first sees a quorum, the others wait', (t) => {
  const config = { preferredLeader: 'n2' };
  const preferred = new DriverFixture({ id: 'n2', config });
  preferred.driver.start();
  t.is(untilPreVote(preferred, 300), -1);
  preferred.driver.peerOpened('n3');
  t.is(untilPreVote(preferred, 10), 0);

  const other = new DriverFixture({ id: 'n3', config });
  other.driver.start();
  other.driver.peerOpened('n1');
  other.driver.peerOpened('n2');
  t.is(untilPreVote(other, 3_900), -1);
  t.true(untilPreVote(other, 1_200) > 0, 'until the grace and the timeout have passed');
});

test('the preferred leader does not campaign if there is another leader', (t) => {
  const preferred = new DriverFixture({ id: 'n2', config: { preferredLeader: 'n2' } });
  preferred.driver.start();
  preferred.receive({ type: 'heartbeat-request', from: 'n1', to: 'n2', term: 4, commit: 0, round: 1 });
  preferred.driver.peerOpened('n1');
  preferred.driver.peerOpened('n3');
  t.is(untilPreVote(preferred, 900), -1);
});

test('after a blocked event loop messages are read before an election, and one tick is counted', (t) => {
  const member = new DriverFixture({ id: 'n2' });
  member.follow();
  member.clock.step(900);
  member.clock.stall(60_000);
  member.driver.receive('n1', [
    { type: 'heartbeat-request', from: 'n1', to: 'n2', term: 1, commit: 0, round: 9 },
  ]);
  member.clock.turn();
  t.deepEqual(member.sentOf('pre-vote-request'), []);
  t.is(member.sentOf('heartbeat-response').length, 1);
  t.is(untilPreVote(member, 900), -1);

  const silent = new DriverFixture({ id: 'n2' });
  silent.follow();
  silent.clock.step(500);
  silent.clock.stall(60_000);
  silent.clock.turn();
  t.deepEqual(silent.sentOf('pre-vote-request'), []);
  t.true(Math.abs(untilPreVote(silent, 900) - 450) <= 50, 'the stall counted as one tick of twenty');
});

test('a slightly late tick counts all elapsed ticks', (t) => {
  const member = new DriverFixture({ id: 'n2' });
  member.follow();
  member.clock.step(500);
  member.clock.stall(300);
  member.clock.turn();
  t.true(Math.abs(untilPreVote(member, 900) - 200) <= 50);
});

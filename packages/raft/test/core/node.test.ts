import test from 'ava';
import { silentLogger } from '@ledgermq/platform';
import {
  INITIAL_HARD_STATE,
  configurationOf,
  raftConfigDefaults,
  type Message,
  type RaftConfig,
} from '../../src/index.ts';
import { RaftNode } from '../../src/core/node.ts';
import { MemoryLogStorage } from '../../testing/memory-storage.ts';
import { Cluster, ledByN1 } from '../cluster.ts';
import { allEntries } from '../simulated-disk.ts';
import { plainVote } from '../plain-vote.ts';

const ids = ['n1', 'n2', 'n3'];

/** A group of three in which n1 leads, with nothing in flight. */
function led(config: Partial<RaftConfig> = {}): Cluster {
  return ledByN1({ ids, config });
}

test('a member without an id is rejected', (t) => {
  const options = {
    id: '',
    configuration: configurationOf(ids),
    config: raftConfigDefaults,
    log: new MemoryLogStorage(),
    hardState: INITIAL_HARD_STATE,
    appliedIndex: 0,
    random: { nextInt: () => 0 },
    logger: silentLogger,
  };
  t.throws(() => new RaftNode(options), { code: 'CONFIG_INVALID' });
});

test('a saved term older than the log is rejected', (t) => {
  const log = new MemoryLogStorage();
  log.append(allEntries(led().member('n1').disk.log));
  const options = {
    id: 'n1',
    configuration: configurationOf(ids),
    config: raftConfigDefaults,
    log,
    hardState: INITIAL_HARD_STATE,
    appliedIndex: 0,
    random: { nextInt: () => 0 },
    logger: silentLogger,
  };
  t.throws(() => new RaftNode(options), { code: 'STATE_INVALID' });
});

test('a single voter becomes leader and commits after its own sync', (t) => {
  const cluster = new Cluster({ ids: ['n1'] });
  cluster.node('n1').campaign();
  t.is(cluster.node('n1').status().role, 'candidate');
  cluster.ready('n1');
  t.is(cluster.node('n1').status().role, 'leader');
  cluster.ready('n1');
  t.is(cluster.node('n1').status().commitIndex, 0);
  cluster.completeWrite('n1');
  t.is(cluster.node('n1').status().commitIndex, 1);
  t.true(cluster.node('n1').status().leaseValid);
});

test('a follower rejects proposals and names the leader', (t) => {
  const cluster = led();
  t.deepEqual(cluster.propose('n2', 'x'), { type: 'refused', reason: 'not-leader', leader: 'n1' });
});

test('proposals are rejected while too many bytes are uncommitted', (t) => {
  const cluster = led({ uncommittedBytesMax: 150, uncommittedEntriesMax: 100 });
  t.is(cluster.propose('n1', 'x'.repeat(500)).type, 'appended', 'the first always fits');
  t.deepEqual(cluster.propose('n1', 'y'), { type: 'refused', reason: 'too-many-uncommitted', leader: 'n1' });
  cluster.settle();
  t.is(cluster.propose('n1', 'y').type, 'appended');
});

test('proposals are rejected while too many entries are uncommitted', (t) => {
  const cluster = led({ uncommittedEntriesMax: 2 });
  t.is(cluster.propose('n1', 'a').type, 'appended');
  t.is(cluster.propose('n1', 'b').type, 'appended');
  t.like(cluster.propose('n1', 'c'), { type: 'refused', reason: 'too-many-uncommitted' });
});

test('an entry above its size limit is rejected', (t) => {
  const cluster = led({ entryBytesMax: 100 });
  t.is(cluster.propose('n1', 'x'.repeat(52)).type, 'appended');
  t.like(cluster.propose('n1', 'x'.repeat(53)), { type: 'refused', reason: 'entry-too-large' });
});

test('all proposals of one iteration are sent to each follower in one message', (t) => {
  const cluster = led();
  for (const text of ['a', 'b', 'c']) cluster.propose('n1', text);
  cluster.ready('n1');
  const appends = cluster.network.filter((message) => message.type === 'append-request');
  t.deepEqual(
    appends.map(({ to, entries }) => [to, entries.length]),
    [
      ['n2', 3],
      ['n3', 3],
    ],
  );
});

test('a message for another member is ignored, whatever its term', (t) => {
  const cluster = led();
  const before = cluster.node('n2').status();
  const ask = { type: 'vote-request', ...plainVote, term: 99, lastIndex: 99, lastTerm: 99 } as const;
  cluster.node('n2').step({ ...ask, from: 'n3', to: 'n1' });
  t.deepEqual(cluster.node('n2').status(), before);
  t.false(cluster.node('n2').hasReady());
});

test('a node outside the configuration gets a response but does not count', (t) => {
  const cluster = led();
  const node = cluster.node('n1');
  node.step({ type: 'append-accepted', from: 'n9', to: 'n1', term: 1, index: 1 });
  node.step({ type: 'heartbeat-response', from: 'n9', to: 'n1', term: 1, round: 1 });
  t.deepEqual(Object.keys(node.status().progress), ids);
  cluster.propose('n1', 'x');
  cluster.settle((message) => message.to === 'n1');
  node.step({ type: 'append-accepted', from: 'n9', to: 'n1', term: 1, index: 2 });
  t.is(node.status().commitIndex, 1);
  const follower = cluster.node('n2');
  follower.step({ type: 'heartbeat-request', from: 'n9', to: 'n2', term: 7, commit: 0, round: 1 });
  t.like(follower.status(), { term: 7, leader: 'n9' }, 'a later leader may be unknown yet');
});

test('a leader ignores impossible responses', (t) => {
  const cluster = led();
  const answer = { from: 'n2', to: 'n1', term: 1 };
  const hostile: Message[] = [
    { ...answer, type: 'append-accepted', index: 1_000 },
    { ...answer, type: 'append-rejected', prevIndex: 1_000, hintIndex: 1_000, hintTerm: 1_000 },
    { ...answer, type: 'append-rejected', prevIndex: 0, hintIndex: 0, hintTerm: 0 },
    { ...answer, type: 'heartbeat-response', round: 1_000 },
  ];
  for (const message of hostile) {
    cluster.node('n1').step(message);
    cluster.checkInvariants();
  }
  t.is(cluster.node('n1').status().role, 'leader');
  t.is(cluster.node('n1').status().commitIndex, 1);
  cluster.propose('n1', 'x');
  cluster.settle();
  for (let i = 0; i < 3; i++) cluster.node('n1').tick();
  cluster.settle();
  t.is(cluster.node('n2').status().commitIndex, 2);
});

test('the hard state is saved when the term or vote changed, not when only the commit index did', (t) => {
  const saved: string[] = [];
  const cluster = new Cluster({
    ids,
    onReady: (id, { hardState }) => {
      if (hardState !== null) saved.push(`${id} ${hardState.term} ${hardState.votedFor ?? 'none'}`);
    },
  });
  cluster.node('n1').campaign();
  cluster.settle();
  t.deepEqual(saved.sort(), ['n1 1 n1', 'n2 1 n1', 'n3 1 n1']);
  cluster.propose('n1', 'x');
  cluster.settle();
  t.is(saved.length, 3);
});

test('when a connection closes, the leader sends unacknowledged entries again', (t) => {
  const cluster = led();
  cluster.propose('n1', 'x');
  cluster.ready('n1');
  cluster.network = cluster.network.filter((message) => message.to !== 'n3');
  cluster.node('n1').campaignHint('n3');
  t.like(cluster.node('n1').status().progress['n3'], { match: 1, next: 2, state: 'probe' });
  cluster.settle();
  t.is(cluster.node('n3').status().lastIndex, 2);
});

test('a hint about a member other than the leader does not affect a follower', (t) => {
  const cluster = led();
  cluster.node('n2').campaignHint('n3');
  t.is(cluster.node('n2').status().leader, 'n1');
  t.false(cluster.node('n2').campaign());
});

test('the lease is valid while a quorum responds, and ends before a follower can time out', (t) => {
  const cluster = led();
  t.true(cluster.node('n1').status().leaseValid);
  for (let i = 0; i < 7; i++) cluster.node('n1').tick();
  t.true(cluster.node('n1').status().leaseValid);
  cluster.node('n1').tick();
  t.false(cluster.node('n1').status().leaseValid, 'eight of ten ticks');
  cluster.settle();
  t.true(cluster.node('n1').status().leaseValid);
  t.false(cluster.node('n2').status().leaseValid);
});

test('a closed connection no longer counts for the lease', (t) => {
  const cluster = led();
  cluster.node('n1').campaignHint('n2');
  t.true(cluster.node('n1').status().leaseValid, 'n3 still answers');
  cluster.node('n1').campaignHint('n3');
  t.false(cluster.node('n1').status().leaseValid);
});

test('a member below its vote floor neither becomes leader nor votes for a log that is too short', (t) => {
  const node = new RaftNode({
    id: 'n1',
    configuration: configurationOf(ids),
    config: raftConfigDefaults,
    log: new MemoryLogStorage(),
    hardState: { term: 4, votedFor: null, commit: 0, memberState: 'full' },
    appliedIndex: 0,
    random: { nextInt: () => 0 },
    logger: silentLogger,
    voteFloor: { index: 5, term: 4 },
  });
  t.false(node.campaign());
  const ask = { type: 'vote-request', ...plainVote, from: 'n2', to: 'n1', lastTerm: 4 } as const;
  node.step({ ...ask, term: 5, lastIndex: 4 });
  t.like(node.ready().messages[0], { type: 'vote-response', granted: false });
  node.step({ ...ask, term: 6, lastIndex: 9, lastTerm: 3 });
  t.like(
    node.ready().messages[0],
    { granted: false },
    'a longer log of an earlier term lacks what was confirmed',
  );
  node.step({ ...ask, term: 6, lastIndex: 5 });
  t.like(node.ready().afterSync[0], { type: 'vote-response', granted: true });
});

test('a follower with a slow disk drops appends and gets them again later', (t) => {
  const cluster = led({ unpersistedBytesMax: 100, appendBytesMax: 60, inflightBytesMax: 10_000 });
  for (const text of ['a', 'b', 'c', 'd', 'e', 'f']) cluster.propose('n1', text);
  cluster.ready('n1');
  for (const message of cluster.network.splice(0)) cluster.receive(message);
  t.is(cluster.node('n2').status().lastIndex, 4, 'the third append brought it over the limit');
  for (let i = 0; i < 4; i++) {
    cluster.node('n1').tick();
    cluster.settle();
  }
  t.is(cluster.node('n2').status().lastIndex, 7);
  t.is(cluster.node('n2').status().commitIndex, 7);
});

test('a second leader in one term is not accepted', (t) => {
  const cluster = led();
  cluster.node('n2').step({ type: 'heartbeat-request', from: 'n3', to: 'n2', term: 1, commit: 0, round: 1 });
  t.is(cluster.node('n2').status().leader, 'n1');
  t.false(cluster.node('n2').hasReady());
  cluster.node('n1').step({ type: 'heartbeat-request', from: 'n3', to: 'n1', term: 1, commit: 0, round: 1 });
  t.is(cluster.node('n1').status().role, 'leader');
});

test('a Ready has a limited number of messages, and the next one continues', (t) => {
  const sizes: number[] = [];
  const cluster = ledByN1({
    ids,
    config: { outboxMessagesMax: 64, appendEntriesMax: 1, uncommittedEntriesMax: 1_000 },
    onReady: (_, { messages, afterSync }) => sizes.push(messages.length + afterSync.length),
  });
  for (let i = 0; i < 100; i++) cluster.propose('n1', `${i}`);
  cluster.settle();
  cluster.heartbeat('n1');
  t.is(Math.max(...sizes), 64);
  for (const id of ids) t.is(cluster.node(id).status().commitIndex, 101);
});

test('a leader with a follower behind the start of the log continues to serve the others', (t) => {
  const cluster = led();
  const storage = cluster.member('n1').disk.log;
  cluster.propose('n1', 'x');
  cluster.propose('n1', 'y');
  cluster.settle((message) => message.to !== 'n3');
  if (!(storage instanceof MemoryLogStorage)) throw new Error('the disk is not in memory');
  cluster.crash('n1');
  cluster.restart('n1', 3);
  const log = cluster.member('n1').disk.log;
  if (!(log instanceof MemoryLogStorage)) throw new Error('the disk is not in memory');
  log.dropPrefix(3);
  cluster.node('n2').campaignHint('n1');
  cluster.node('n3').campaignHint('n1');
  cluster.node('n1').campaign();
  cluster.settle();
  t.is(cluster.node('n1').status().role, 'leader');
  cluster.heartbeat('n1');
  t.is(cluster.node('n2').status().commitIndex, 4);
  t.is(cluster.node('n3').status().lastIndex, 1, 'it needs a snapshot');
  cluster.checkInvariants();
});

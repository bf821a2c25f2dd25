import test from 'ava';
import { silentLogger, type Random } from '@ledgermq/platform';
import {
  ENTRY_HEADER_BYTES,
  EntryKind,
  INITIAL_HARD_STATE,
  allocateFrame,
  configurationOf,
  raftConfigDefaults,
  sealEntry,
  type HardState,
  type Message,
} from '../src/index.ts';
import { RaftNode } from '../src/core/node.ts';
import { MemoryHardStateStorage, MemoryLogStorage } from '../testing/memory-storage.ts';
import { TERM_MAX, TermReach } from '../src/core/term-reach.ts';
import { ledByN1, type Cluster } from './cluster.ts';

const ids = ['n1', 'n2', 'n3'];

function led(): Cluster {
  const random = (id: string): Random => ({ nextInt: (bound) => (3 * ids.indexOf(id)) % bound });
  return ledByN1({ ids, random });
}

function heartbeat(term: number, to = 'n1'): Message {
  return { type: 'heartbeat-request', from: 'n2', to, term, commit: 0, round: 1 };
}

/** Advances time until there is a leader; fails after 20 election timeouts. */
function elect(cluster: Cluster): string {
  for (let ticks = 0; ticks < 400; ticks++) {
    for (const id of ids) cluster.node(id).tick();
    cluster.settle();
    const leader = ids.find((id) => cluster.node(id).role === 'leader');
    if (leader !== undefined) return leader;
  }
  throw new Error('nobody was elected');
}

test('a single message with the last possible term changes nothing', (t) => {
  const messages: Message[] = [
    heartbeat(Number.MAX_SAFE_INTEGER),
    heartbeat(TERM_MAX + 1),
    { type: 'heartbeat-response', from: 'n2', to: 'n1', term: Number.MAX_SAFE_INTEGER, round: 0 },
    { type: 'timeout-now', from: 'n2', to: 'n1', term: Number.MAX_SAFE_INTEGER },
    { ...heartbeat(0), type: 'vote-response', term: Number.MAX_SAFE_INTEGER, granted: false },
  ];
  for (const message of messages) {
    const cluster = led();
    const { term } = cluster.node('n1');
    cluster.node('n1').step(message);
    cluster.settle();
    t.like(cluster.node('n1').status(), { role: 'leader', term }, message.type);
  }
});

test('continuous messages with very high terms use up a hundredth of the range per day', (t) => {
  const reach = new TermReach(1);
  let term = 1;
  const ticksPerDay = 1_728_000;
  for (let tick = 0; tick < ticksPerDay; tick++) {
    reach.tick(term);
    term = Math.max(term, Math.min(reach.highest, TERM_MAX));
  }
  t.true(term < TERM_MAX / 90, String(term));
});

test('a group that received very high terms elects a leader when they stop', (t) => {
  const cluster = led();
  for (let tick = 0; tick < 1000; tick++) {
    for (const id of ids) {
      cluster.node(id).tick();
      for (let i = 0; i < 3; i++) cluster.node(id).step(heartbeat(TERM_MAX, id));
    }
  }
  t.true(cluster.node('n1').term > 2 ** 40);
  t.is(cluster.propose(elect(cluster), 'x').type, 'appended');
});

test('members that were led to different terms reach a common one', (t) => {
  const cluster = led();
  for (let tick = 0; tick < 200; tick++) {
    cluster.node('n1').tick();
    cluster.node('n1').step(heartbeat(TERM_MAX));
  }
  const leader = elect(cluster);
  for (const id of ids) t.is(cluster.node(id).leader, leader);
});

test('a member that missed a million elections can follow at once', (t) => {
  const cluster = led();
  const term = cluster.node('n3').term + 1_000_000;
  cluster.node('n3').step(heartbeat(term, 'n3'));
  t.like(cluster.node('n3').status(), { term, leader: 'n2' });
});

test('a saved term without a successor is replaced by one above the log', (t) => {
  const log = new MemoryLogStorage();
  const seal = { index: 1, term: 7, kind: EntryKind.NoOp, address: 0, prevHash: 0 };
  log.append([sealEntry(allocateFrame(0), seal)]);
  const saved: HardState = { term: Number.MAX_SAFE_INTEGER, votedFor: 'n2', commit: 1, memberState: 'full' };
  const node = restarted(log, saved);
  const { hardState } = node.ready();
  t.like(hardState, { term: 7 + 2 ** 20, votedFor: null });
  const disk = new MemoryHardStateStorage();
  if (hardState !== null) disk.save(hardState);
  t.is(restarted(log, disk.load()).term, 7 + 2 ** 20, 'and it stays there');
  t.true(node.campaign());
});

test('a log that ends with a term without a successor is reported', (t) => {
  const log = new MemoryLogStorage();
  const seal = { index: 1, term: TERM_MAX, kind: EntryKind.NoOp, address: 0, prevHash: 0 };
  log.append([sealEntry(allocateFrame(0), seal)]);
  const error = t.throws(
    () => restarted(log, { term: TERM_MAX, votedFor: null, commit: 1, memberState: 'full' }),
    {
      code: 'STATE_INVALID',
    },
  );
  t.regex(error.message, /above the limit/);
});

test('entries with a later term than their leader are rejected', (t) => {
  const cluster = led();
  const node = cluster.node('n2');
  const { index, term, address, hash } = cluster.member('n2').disk.log.lastPosition();
  const frame = allocateFrame(1);
  frame[ENTRY_HEADER_BYTES] = 1;
  const entry = sealEntry(frame, {
    index: index + 1,
    term: TERM_MAX - 1,
    kind: EntryKind.Data,
    address,
    prevHash: hash,
  });
  const append = {
    from: 'n1',
    to: 'n2',
    term,
    prevIndex: index,
    prevTerm: term,
    commit: 0,
    entries: [entry],
  };
  node.step({ type: 'append-request', ...append });
  t.is(node.lastIndex, index);
  node.checkInvariants();
});

function restarted(log: MemoryLogStorage, hardState: HardState = INITIAL_HARD_STATE): RaftNode {
  return new RaftNode({
    id: 'n1',
    configuration: configurationOf(ids),
    config: raftConfigDefaults,
    log,
    hardState,
    appliedIndex: 1,
    random: { nextInt: () => 0 },
    logger: silentLogger,
  });
}

import type { NodeStatus, ReplicaStatus } from '@ledgermq/cluster';
import test from 'ava';
import { planRecovery } from '../../src/recovery/recovery-plan.ts';

const RECOVERED = 2 ** 28 + 3;
const FIVE = { voters: ['n1', 'n2', 'n3', 'n4', 'n5'] };

const follower: ReplicaStatus = {
  brokerName: 'broker-a',
  role: 'pre-candidate',
  term: 3,
  leader: null,
  commitIndex: 98,
  appliedIndex: 98,
  lastIndex: 100,
  lastTerm: 3,
  memberState: 'full',
  voters: ['n1', 'n2', 'n3'],
  learners: [],
  followers: [],
  groupCommitIndex: 98,
  masterHeardAt: 2_000,
  lastMessageAt: 1_000,
  inSyncReplicas: 1,
  mode: 'raft',
  stalls: 0,
  longestStallMs: 0,
  clusterVersion: 7,
  memberVersions: {},
};

function node(nodeId: string, change: Partial<ReplicaStatus> = {}): NodeStatus {
  return {
    nodeId,
    heapUsedBytes: 0,
    release: '0.6.0',
    supportedClusterVersion: 7,
    groups: [{ ...follower, ...change }],
  };
}

/** The kind of the plan, and its survivor and risks or its reason. */
function planned(nodes: Parameters<typeof planRecovery>[0], wanted: string | null = null): string {
  const plan = planRecovery(nodes, 'broker-a', wanted);
  if ('reason' in plan) return `${plan.type}: ${plan.reason}`;
  return `${plan.type} ${plan.survivor.id}: ${plan.type === 'recovery' ? plan.risks.join(' ') : ''}`;
}

test('the plan says where the log ends, and what is missing or uncommitted', (t) => {
  t.regex(
    planned([node('n3')]),
    /^recovery n3: .*entry 100.*00:00:01.000Z.*00:00:02.000Z.* 2 entries are not known/,
  );
  t.regex(planned([node('n3', { groupCommitIndex: 130 })]), /30 committed entries are certainly missing/);
  t.regex(planned([node('n3', { memberState: 'repairing' })]), /^recovery n3: .*may lack older entries/);
});

test('a master or a majority that responds prevents a recovery', (t) => {
  t.regex(planned([node('n1', { role: 'leader' })]), /^healthy: n1 is master/);
  t.regex(planned([node('n1'), node('n3')]), /^healthy: a majority/);
  const opening = { ...node('n1'), groups: [], started: false };
  t.regex(planned([opening, node('n3')]), /^refused: n1 is still opening/);
});

test('only members that may vote count for a majority, in both halves of a joint configuration', (t) => {
  const empty = { memberState: 'blank', lastIndex: 0, lastTerm: 0, term: 0 };
  t.regex(planned([node('n1', empty), node('n2', empty), node('n3')]), /^recovery n3/);
  t.regex(planned([node('n1', empty)]), /^refused: no node that responds has any entry/);
  const joint = { voters: ['n3', 'n4', 'n5'], votersOutgoing: ['n1', 'n2', 'n3'] };
  t.regex(planned([node('n3', joint), node('n4', joint)]), /^recovery n3/);
  const learner = { learners: ['n4'] };
  t.regex(planned([node('n3', learner), node('n4', { ...learner, lastIndex: 101 })]), /^recovery n4/);
});

test('the most complete survivor is picked, or demanded', (t) => {
  const nodes = [node('n4', { ...FIVE, lastIndex: 120 }), node('n5', { ...FIVE, lastTerm: 4, term: 4 })];
  t.regex(planned(nodes), /^recovery n5/);
  t.regex(planned(nodes, 'n4'), /^refused: n5 has entries/);
  t.regex(planned(nodes, 'n1'), /^refused: n1 does not respond/);
});

test('a repeated command does nothing, or continues, whatever the lost members say', (t) => {
  const recovered = { term: RECOVERED, lastTerm: RECOVERED };
  const lost = [node('n1', { role: 'leader', lastIndex: 500 }), node('n2', { lastIndex: 500 })];
  t.regex(planned([...lost, node('n3', { ...recovered, role: 'leader', voters: ['n3'] })]), /^done n3/);
  t.regex(planned([...lost, node('n3', recovered)]), /^recovery n3/);
});

test('a fenced member replaces the survivor only if the operator names it', (t) => {
  const fenced = [node('n1', { term: RECOVERED, memberState: 'repairing' })];
  t.regex(planned(fenced), /^refused: broker-a was recovered before/);
  t.regex(planned(fenced, 'n1'), /^recovery n1: .*all that was sent since is given up/);
});

test('a fixed master is refused with the remedy', (t) => {
  t.regex(planned([node('n2', { voters: ['n1'], learners: ['n2'] })]), /ledgermq promote/);
});

test('a group whose majority has hung disks is not called healthy', (t) => {
  const hung = { diskStalledMs: 10_000 };
  const master = node('n1', { role: 'leader' });
  t.regex(planned([master, node('n2', hung), node('n3', hung)]), /disk hangs on n2 and n3/);
  t.regex(planned([master, node('n2', hung), node('n3')]), /n1 is master/);
});

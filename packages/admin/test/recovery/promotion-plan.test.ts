import type { NodeStatus, ReplicaStatus } from '@ledgermq/cluster';
import test from 'ava';
import { planPromotion, type PromotionPlan } from '../../src/recovery/promotion-plan.ts';
import type { ReplicaState } from '@ledgermq/client/internal';

const slave: ReplicaStatus = {
  brokerName: 'broker-a',
  role: 'follower',
  term: 3,
  leader: null,
  commitIndex: 100,
  appliedIndex: 100,
  lastIndex: 100,
  lastTerm: 3,
  memberState: 'full',
  voters: ['n1'],
  learners: ['n2', 'n3'],
  followers: [],
  groupCommitIndex: 100,
  masterHeardAt: 0,
  lastMessageAt: null,
  inSyncReplicas: 2,
  mode: 'classic-sync',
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
    groups: [{ ...slave, ...change }],
  };
}

function risks(plan: PromotionPlan): string {
  return plan.type === 'promotion' ? plan.risks.join('\n') : `not a promotion: ${plan.type}`;
}

test('a master that responds transfers leadership', (t) => {
  const followers = [{ id: 'n2', lag: 7, state: 'replicate' }];
  const plan = planPromotion([node('n1', { role: 'leader', followers }), node('n2')], 'broker-a', 'n2');
  t.deepEqual(plan, { type: 'transfer', master: 'n1', others: ['n1', 'n3'], lag: 7 });
});

test('a slave is not promoted when another one has more, or the group can elect a master', (t) => {
  const refusal = (nodes: readonly NodeStatus[]): string => {
    const plan = planPromotion(nodes, 'broker-a', 'n2');
    return plan.type === 'refused' ? plan.reason : plan.type;
  };
  t.regex(refusal([node('n2'), node('n3', { lastIndex: 101 })]), /^n3 has entries that n2 lacks/);
  t.regex(refusal([node('n2'), node('n3', { lastTerm: 4, lastIndex: 1 })]), /^n3 has entries that n2 lacks/);
  const replaced = node('n1', { term: 5, lastTerm: 2, lastIndex: 110 });
  t.is(refusal([node('n2'), replaced]), 'promotion', 'the group continued without the entries of n1');
  t.regex(refusal([node('n2', { voters: ['n1', 'n2', 'n3'] })]), /elects its master/);
  t.is(refusal([node('n2', { role: 'leader' })]), 'done');
  t.regex(refusal([node('n3')]), /n2 does not respond.*replicas that respond: n3$/);
  t.regex(refusal([]), /no node that responds/);
  t.regex(refusal([node('n1', { role: 'leader' }), node('n2', { memberState: 'repairing' })]), /try again/);
});

test('replicas count even if their admin ports cannot be reached', (t) => {
  const remote = (nodeId: string, change: Partial<ReplicaState> = {}): ReplicaState => ({
    ...{ nodeId, address: '10.0.0.2:10911', adminAddress: '127.0.0.1:10913', problem: null, work: '' },
    ...{ term: 3, lastTerm: 3, commitIndex: 100, appliedIndex: 100, lastIndex: 100, lag: 0 },
    ...{ listenAddress: null, registered: true, isCopy: true, disconnectedFrom: [] },
    ...{ copyFault: null, stalledMs: 0, slowSyncMs: 0, isHeard: null },
    ...{ diskState: 'ok', diskUsedRatio: 0, diskFreeBytes: null },
    role: 'slave',
    release: null,
    groupThreads: null,
    uptimeMs: null,
    supportedClusterVersion: null,
    memberState: 'full',
    ...change,
  });
  const planned = (local: NodeStatus, other: ReplicaState): string =>
    JSON.stringify(planPromotion([local], 'broker-a', 'n2', [other]));
  t.regex(planned(node('n2'), remote('n3', { lastIndex: 101 })), /n3 has entries that n2 lacks/);
  t.regex(planned(node('n2'), remote('n3')), /No message that was answered with SEND_OK/);
  t.regex(planned(node('n2'), remote('n1', { role: 'master' })), /admin port of n1 cannot be reached/);
  const master = (lag: number): NodeStatus =>
    node('n1', { role: 'leader', followers: [{ id: 'n2', lag, state: 'replicate' }] });
  t.regex(planned(master(0), remote('n2')), /"type":"transfer"/);
  t.regex(planned(master(100), remote('n2')), /n2 has confirmed no entry of n1/);
});

test('nothing answered with SEND_OK is missing if all slaves that may have it respond', (t) => {
  t.regex(
    risks(planPromotion([node('n2'), node('n3')], 'broker-a', 'n2')),
    /No message that was answered with SEND_OK is missing, unless .* changed after 1970/,
  );
  const alone = risks(planPromotion([node('n2')], 'broker-a', 'n2'));
  t.regex(alone, /SEND_OK may be missing: only n3 may have them/);
  const three = { inSyncReplicas: 3 };
  t.regex(
    risks(planPromotion([node('n2', three)], 'broker-a', 'n2')),
    /No message that was answered with SEND_OK/,
  );
  const repairing = node('n3', { memberState: 'repairing', lastIndex: 1 });
  t.regex(risks(planPromotion([node('n2'), repairing], 'broker-a', 'n2')), /SEND_OK may be missing/);
});

test('the risks contain what is known to be missing, and since when more may be', (t) => {
  const plan = planPromotion(
    [node('n2', { inSyncReplicas: 1, groupCommitIndex: 105 }), node('n3')],
    'broker-a',
    'n2',
  );
  t.regex(risks(plan), /5 log entries are certainly missing/);
  t.regex(risks(plan), /last heard n1 at 1970-01-01T00:00:00.000Z\. Messages that n1 accepted/);
  t.regex(risks(plan), /consumers that store their own offsets may skip them\./);
  t.notRegex(risks(plan), /SEND_OK/);
});

test('a slave whose disk hangs does not replace a lost master', (t) => {
  const plan = planPromotion([node('n2', { diskStalledMs: 10_000 }), node('n3')], 'broker-a', 'n2');
  t.regex(JSON.stringify(plan), /refused.*the disk of n2 hangs/);
});

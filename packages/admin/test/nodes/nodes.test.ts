import test from 'ava';
import * as fc from 'fast-check';
import { planDrain, planResume } from '../../src/nodes/drain-plan.ts';
import { planAdd, planRemove, planReplace } from '../../src/nodes/membership-plan.ts';
import type { NodeAction, NodePlan } from '../../src/nodes/node-plan.ts';
import { membersOf, type GroupOverview, type Overview } from '../../src/nodes/overview.ts';

const IDS = ['n1', 'n2', 'n3', 'n4', 'n5'];
const FIXED = { fixed: true, voters: ['n1'], learners: ['n2'], preferredLeader: null };

/** Five nodes. Unless a group says otherwise, its voters are n1 to n3, and n1 leads. */
function cluster(
  groups: readonly Partial<GroupOverview>[],
  {
    down = [],
    drained = [],
  }: { readonly down?: readonly string[]; readonly drained?: readonly string[] } = {},
): Overview {
  return {
    removed: ['n8'],
    nodes: IDS.map((id) => ({
      ...{ id, peerAddress: `${id}:1`, adminAddress: null },
      up: !down.includes(id),
      drained: drained.includes(id),
    })),
    groups: groups.map((given, at) => {
      const group = {
        ...{ brokerName: `b${at}`, retiring: false, fixed: false, inSyncReplicas: 1 },
        ...{ preferredLeader: 'n1', master: 'n1', voters: ['n1', 'n2', 'n3'], learners: [] },
        ...given,
      };
      return { ...group, healthy: membersOf(group).filter((id) => !down.includes(id)) };
    }),
  };
}

function outline({ actions }: NodePlan): string[] {
  return actions.map((action) => {
    if (action.type === 'members')
      return `${action.brokerName} ${action.wish.voters.join()}/${action.wish.learners.join()}`;
    if (action.type === 'prefer') return `${action.brokerName} prefers ${action.node}`;
    return `${action.type} ${action.node}${action.type === 'hand-over' ? ` ${action.brokers.join()}` : ''}`;
  });
}

test('a dead node is replaced in the brokers that it belongs to, in its role, and its preference moves on', (t) => {
  const groups = [
    { preferredLeader: 'n3' },
    { voters: ['n1', 'n2', 'n5'] },
    { ...FIXED, learners: ['n2', 'n3'] },
  ];
  const plan = planReplace(cluster(groups, { down: ['n3'] }), 'n3', 'n4');
  t.deepEqual(outline(plan), ['b0 n1,n2,n4/', 'b2 n1/n2,n4', 'b0 prefers n4', 'forget n3']);
  t.deepEqual([plan.risks, plan.warnings], [[], []]);
});

test('running nodes hand over before they are removed, and their preferences are spread', (t) => {
  const group = { voters: IDS, master: 'n4', preferredLeader: 'n4' };
  const plan = planRemove(cluster([group, { ...group, master: 'n2' }, {}]), ['n4', 'n5', 'n8']);
  t.deepEqual(outline(plan), [
    ...['mark n4', 'mark n5', 'hand-over n4 b0', 'b0 n1,n2,n3/', 'b1 n1,n2,n3/'],
    ...['b0 prefers n2', 'b1 prefers n3', 'forget n4', 'forget n5'],
  ]);
  t.regex(plan.risks.join(), /b0: with the voters n1, n2, n3 only 1 may fail/);
  t.regex(plan.warnings.join(), /removed already: n8/);
});

test('new nodes become voters, or slaves of a fixed master, except in a broker that retires', (t) => {
  const overview = cluster([{}, FIXED, { retiring: true }]);
  t.deepEqual(outline(planAdd(overview, ['n4', 'n5'])), [
    'b0 n1,n2,n3,n4,n5/',
    'b1 n1/n2,n4,n5',
    'b0 prefers n4',
  ]);
  const one = planAdd(overview, ['n4'], ['b2']);
  t.deepEqual(outline(one), ['b2 n1,n2,n3,n4/', 'b2 prefers n4']);
  t.deepEqual(one.warnings, ['b2: 4 voters tolerate no more failures than 3']);
});

test('new nodes get their share of the masters, or the operator gets the command', (t) => {
  const preferring = (...ids: (string | null)[]): NodePlan =>
    planAdd(cluster(ids.map((preferredLeader) => ({ preferredLeader }))), ['n4', 'n5']);
  const six = preferring('n1', 'n2', 'n3', 'n1', 'n2', 'n3');
  t.deepEqual([outline(six).slice(6), six.warnings], [['b0 prefers n4', 'b1 prefers n5'], []]);
  for (const plan of [preferring('n1', 'n2', 'n3'), preferring(null, null, null)]) {
    t.is(plan.actions.length, 3);
    t.regex(plan.warnings.join(), /n4, n5 will be master of no broker group; `ledgermq transfer BROKER n4`/);
  }
});

test('a replacement that would remove the wrong node must be confirmed', (t) => {
  const risksOf = (down: string[], old: string, next: string): string =>
    planReplace(cluster([{}], { down }), old, next).risks.join();
  for (const down of [[], ['n3']]) t.regex(risksOf(down, 'n4', 'n3'), /`ledgermq nodes replace n3 n4`/);
  t.regex(risksOf(['n3'], 'n2', 'n4'), /n2 runs and would be removed, while n3 does not respond/);
  t.is(risksOf(['n5'], 'n2', 'n4'), '');
  const interrupted = cluster([{ voters: ['n1', 'n2', 'n4'] }], { drained: ['n3'] });
  t.deepEqual(planReplace(interrupted, 'n3', 'n4').risks, []);
});

test('a change that cannot succeed is refused before its first step, with a remedy', (t) => {
  const refusals: [() => NodePlan, RegExp][] = [
    [() => planAdd(cluster([{}]), ['n9']), /no node "n9".*"join"/],
    [() => planAdd(cluster([{}]), ['n4'], ['b9']), /no broker group "b9"; known: b0/],
    [() => planAdd(cluster([{}], { down: ['n4'] }), ['n4']), /n4 does not respond/],
    [() => planRemove(cluster([{}], { down: ['n3'] }), ['n2']), /no quorum.*start or remove n3 first/],
    [() => planRemove(cluster([FIXED]), ['n1']), /ledgermq promote b0 n2/],
    [() => planRemove(cluster([{}]), ['n1', 'n2', 'n3']), /ledgermq nodes replace/],
    [() => planReplace(cluster([{}, { master: null }]), 'n3', 'n4'), /b1 has no master.*ledgermq recover/],
    [() => planReplace(cluster([{ ...FIXED, master: null }]), 'n1', 'n4'), /ledgermq promote/],
    [() => planReplace(cluster([{}]), 'n3', 'n3'), /needs no replacement/],
    [() => planRemove(cluster([{}]), ['n9']), /no node "n9"/],
    [() => planReplace(cluster([{}]), 'n8', 'n4'), /no replicas that n4 could take.*nodes add n4/],
    [() => planReplace(cluster([{}]), 'n9', 'n4'), /no node "n9"/],
    [() => planResume(cluster([{}]), 'n9'), /no node "n9"/],
  ];
  for (const [plan, message] of refusals) t.throws(plan, { name: 'CommandError', message });
  t.deepEqual(planRemove(cluster([{}]), ['n9'], true).actions, []);
});

test('a drain waits for the masters that can move, and says what stopping the node would cost', (t) => {
  const healthy = planDrain(cluster([{}, { master: 'n2' }]), 'n1');
  t.deepEqual([outline(healthy), healthy.risks], [['mark n1', 'hand-over n1 b0'], []]);
  const risksOf = (overview: Overview, id: string): string => planDrain(overview, id).risks.join();
  t.regex(risksOf(cluster([{}], { down: ['n3'] }), 'n1'), /b0 has no quorum: 1 of its 3 voters/);
  t.regex(risksOf(cluster([{}], { drained: ['n3'] }), 'n1'), /b0 has no quorum/);
  t.is(risksOf(cluster([{ voters: IDS }], { down: ['n3'] }), 'n1'), '');
  t.is(risksOf(cluster([{}], { down: ['n3'] }), 'n3'), '');
  t.regex(risksOf(cluster([FIXED]), 'n1'), /stays the fixed master.*ledgermq promote b0 n2/);
  t.deepEqual(outline(planDrain(cluster([FIXED]), 'n1')), ['mark n1']);
  t.is(risksOf(cluster([FIXED]), 'n2'), '');
  t.regex(risksOf(cluster([{ ...FIXED, inSyncReplicas: 2 }]), 'n2'), /1 of the 2 copies/);
});

/** The cluster after an action, or after the part of a change of members in which the new ones learn. */
function after(overview: Overview, action: NodeAction, complete: boolean): Overview {
  const { nodes, groups, removed } = overview;
  const inGroup = (name: string, change: (group: GroupOverview) => Partial<GroupOverview>): Overview => ({
    ...overview,
    groups: groups.map((group) => (group.brokerName === name ? { ...group, ...change(group) } : group)),
  });
  if (action.type === 'members') {
    return inGroup(action.brokerName, (group) => {
      const added = membersOf(action.wish).filter((id) => !membersOf(group).includes(id));
      if (!complete) return { learners: [...group.learners, ...added] };
      return { ...action.wish, healthy: [...group.healthy, ...membersOf(action.wish)] };
    });
  }
  if (!complete || action.type === 'hand-over') return overview;
  if (action.type === 'prefer') return inGroup(action.brokerName, () => ({ preferredLeader: action.node }));
  if (action.type === 'forget')
    return {
      groups,
      removed: [...removed, action.node],
      nodes: nodes.filter(({ id }) => id !== action.node),
    };
  return {
    ...overview,
    nodes: nodes.map((one) => (one.id === action.node ? { ...one, drained: true } : one)),
  };
}

test('a task that is interrupted anywhere and planned again ends with the same members', async (t) => {
  const replace = (overview: Overview): NodePlan => planReplace(overview, 'n3', 'n4');
  const tasks = fc.constantFrom<(overview: Overview) => NodePlan>(
    (overview) => planAdd(overview, ['n4', 'n5']),
    (overview) => planRemove(overview, ['n3']),
    replace,
  );
  const group = fc.constantFrom<Partial<GroupOverview>>(
    ...[{}, { preferredLeader: 'n3' }, { voters: IDS }, { voters: ['n1'] }, FIXED],
    { ...FIXED, learners: ['n3'] },
  );
  const finish = (overview: Overview, { actions }: NodePlan): Overview =>
    actions.reduce((so, action) => after(so, action, true), overview);
  const shape = ({ nodes, groups }: Overview): unknown => [
    nodes.map(({ id }) => id),
    groups.map((one) => [one.voters, one.learners, one.voters.includes(one.preferredLeader ?? 'n1')]),
  ];
  const property = fc.property(tasks, fc.array(group, { minLength: 1 }), fc.nat(), (task, groups, cut) => {
    const start = cluster(groups);
    if (task === replace && !start.groups.some((one) => membersOf(one).includes('n3'))) {
      t.throws(() => task(start), { message: /n3 has no replicas/ });
      return;
    }
    const plan = task(start);
    const at = cut % (plan.actions.length + 1);
    const interrupted = plan.actions
      .slice(0, at + 1)
      .reduce((so, action, index) => after(so, action, index < at), start);
    const end = finish(interrupted, task(interrupted));
    t.deepEqual(shape(end), shape(finish(start, plan)));
    t.deepEqual(task(end).actions, []);
  });
  await fc.assert(property, { seed: 29, numRuns: 200 });
});

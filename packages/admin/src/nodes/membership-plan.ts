import { shellWord } from '@ledgermq/platform';
import { isSame, redundancyLost, type Membership } from '../admin-ports/membership.ts';
import { CommandError } from '../errors.ts';
import { drainActions } from './drain-plan.ts';
import { shareMasters } from './master-shares.ts';
import { nodeOf, quorumOf, type NodeAction, type NodePlan } from './node-plan.ts';
import { membersOf, type GroupOverview, type Overview } from './overview.ts';

/**
 * Makes nodes voters of brokers, or slaves where the master is fixed, and gives them their share of the masters.
 *
 * @param brokers default: all that are not retiring
 * @throws CommandError if that is not possible now.
 */
export function planAdd(overview: Overview, ids: readonly string[], brokers?: readonly string[]): NodePlan {
  for (const id of ids) nodeOf(overview, id);
  const names = overview.groups.map(({ brokerName }) => brokerName);
  const unknown = brokers?.find((name) => !names.includes(name));
  if (unknown !== undefined)
    throw new CommandError(`there is no broker group "${unknown}"; known: ${names.join(', ')}`);
  const chosen = overview.groups.filter(
    ({ brokerName, retiring }) => brokers?.includes(brokerName) ?? !retiring,
  );
  const members = planMembers(overview, (group) => {
    const { fixed, voters, learners } = group;
    if (!chosen.includes(group)) return group;
    return fixed
      ? { voters, learners: without(union(learners, ids), voters) }
      : { voters: union(voters, ids), learners: without(learners, ids) };
  });
  const { actions, warnings } = shareMasters(overview, chosen, ids);
  return {
    actions: [...members.actions, ...actions],
    warnings: [...members.warnings, ...warnings],
    risks: members.risks,
  };
}

/** Takes nodes out of all brokers and out of the cluster. @throws CommandError if that is not possible now. */
export function planRemove(
  overview: Overview,
  ids: readonly string[],
  ignoreUnknown: boolean = false,
): NodePlan {
  if (!ignoreUnknown) for (const id of without(ids, overview.removed)) nodeOf(overview, id);
  const members = planMembers(overview, (group) => {
    const voters = without(group.voters, ids);
    if (voters.length === 0) throw new CommandError(lastVoterRefusal(group, ids));
    return { voters, learners: without(group.learners, ids) };
  });
  return withDeparture(overview, ids, members, null);
}

/** Gives `next` the place of `old` in each broker, and takes `old` out of the cluster. @throws CommandError like `planAdd`. */
export function planReplace(overview: Overview, old: string, next: string): NodePlan {
  if (old === next)
    throw new CommandError('a node that keeps its name needs no replacement: start it, and it catches up');
  for (const id of [next, ...without([old], overview.removed)]) nodeOf(overview, id);
  const members = planMembers(overview, (group) => {
    const isVacant = lostByRecovery(group, old);
    if (!membersOf(group).includes(old) && !isVacant) return group;
    const voters = group.voters.includes(old) || isVacant ? union(group.voters, [next]) : group.voters;
    return {
      voters: without(voters, [old]),
      learners: without(union(group.learners, [next]), [old, ...voters]),
    };
  });
  if (members.actions.length === 0 && !overview.groups.some((group) => membersOf(group).includes(next)))
    throw new CommandError(
      `${old} has no replicas that ${next} could take; \`ledgermq nodes add ${shellWord(next)}\` gives it some, and \`ledgermq nodes remove\` takes a node out`,
    );
  const risks = [...members.risks, ...signsOfMistake(overview, old, next)];
  return withDeparture(overview, [old], { ...members, risks }, next);
}

/** A recovery removes the lost nodes from a broker, but their places are still theirs to pass on. */
function lostByRecovery(group: GroupOverview, id: string): boolean {
  return !group.fixed && !membersOf(group).includes(id) && group.lostMembers?.includes(id) === true;
}

/** A voter that an interrupted run has begun to replace is drained or down, so a repetition shows none of these signs. */
function signsOfMistake({ nodes, groups }: Overview, old: string, next: string): string[] {
  if (!nodes.some(({ id, up, drained }) => id === old && up && !drained)) return [];
  const membersWith = (id: string): string[] =>
    groups
      .map(membersOf)
      .filter((members) => members.includes(id))
      .flat();
  const fellows = membersWith(old);
  if (fellows.length === 0 && membersWith(next).length > 0) {
    const other = `ledgermq nodes replace ${shellWord(next)} ${shellWord(old)}`;
    return [`${old} runs and has no replicas, and ${next} has some; to replace ${next}, run \`${other}\``];
  }
  const down = nodes.filter(({ id, up }) => !up && fellows.includes(id)).map(({ id }) => id);
  return down.length === 0
    ? []
    : [`${old} runs and would be removed, while ${down.join(', ')} does not respond and would stay`];
}

function planMembers(overview: Overview, wishOf: (group: GroupOverview) => Membership): NodePlan {
  const actions: NodeAction[] = [];
  const warnings: string[] = [];
  const risks: string[] = [];
  for (const group of overview.groups) {
    const { brokerName, fixed } = group;
    const wish = wishOf(group);
    if (isSame(group, wish)) continue;
    requireQuorum(overview, group, wish);
    const from = { voters: group.voters, learners: group.learners };
    actions.push({ type: 'members', brokerName, from, wish, fixed });
    const lost = redundancyLost(group, wish);
    const count = wish.voters.length;
    if (lost !== null) risks.push(`${brokerName}: ${lost}`);
    else if (count % 2 === 0 && count !== group.voters.length)
      warnings.push(`${brokerName}: ${count} voters tolerate no more failures than ${count - 1}`);
  }
  return { actions, warnings, risks };
}

/** A new member votes only when it has caught up, so a change needs a quorum before it and one after it, and no more. */
function requireQuorum(overview: Overview, group: GroupOverview, wish: Membership): void {
  const { brokerName, master, fixed, healthy } = group;
  if (master === null) {
    const remedy = fixed ? '`ledgermq promote` replaces it' : 'start its nodes, or see `ledgermq recover`';
    throw new CommandError(`${brokerName} has no master, so its members cannot change; ${remedy}`);
  }
  const newcomers = union(without(wish.voters, group.voters), without(wish.learners, membersOf(group)));
  const silent = newcomers.find((id) => !nodeOf(overview, id).up);
  if (silent !== undefined) throw new CommandError(`${silent} does not respond; start it first`);
  const missing = without(wish.voters, [...healthy, ...newcomers]);
  if (wish.voters.length - missing.length >= quorumOf(wish.voters)) return;
  throw new CommandError(
    `${brokerName} would have no quorum with the voters ${wish.voters.join(', ')}; start or remove ${missing.join(', ')} first`,
  );
}

function lastVoterRefusal(
  { brokerName, fixed, voters, learners }: GroupOverview,
  ids: readonly string[],
): string {
  const [slave] = without(learners, ids);
  const remedy =
    fixed && slave !== undefined
      ? `\`ledgermq promote ${shellWord(brokerName)} ${shellWord(slave)}\` moves the master first`
      : '`ledgermq nodes replace` moves it to another node';
  return `${brokerName} has no voter besides ${voters.join(', ')}; ${remedy}`;
}

/** Surrounds the changes of members with what nodes that leave need. They are forgotten last, so that an unknown one is done. */
function withDeparture(
  overview: Overview,
  ids: readonly string[],
  members: NodePlan,
  successor: string | null,
): NodePlan {
  const known = overview.nodes.map(({ id }) => id).filter((id) => ids.includes(id));
  // A master that hands over first leaves no send with an unknown outcome. All are marked before any is waited for.
  const draining = known
    .filter((id) => overview.groups.some(({ voters }) => voters.includes(id)) && nodeOf(overview, id).up)
    .flatMap((id) => drainActions(overview, id, ids));
  const unknown = without(ids, known);
  return {
    actions: [
      ...draining.filter(({ type }) => type === 'mark'),
      ...draining.filter(({ type }) => type !== 'mark'),
      ...members.actions,
      ...newPreferences(overview, ids, successor),
      ...known.map((node) => ({ type: 'forget', node }) as const),
    ],
    warnings: [
      ...(unknown.length === 0 ? [] : [`not in the cluster, or removed already: ${unknown.join(', ')}`]),
      ...members.warnings,
    ],
    risks: members.risks,
  };
}

/** Without a successor, each broker that prefers a node that leaves gets the voter that the fewest brokers prefer. */
function newPreferences(
  { groups }: Overview,
  leaving: readonly string[],
  successor: string | null,
): NodeAction[] {
  const preferred = groups.map(({ preferredLeader }) => preferredLeader);
  const load = (id: string): number => preferred.filter((one) => one === id).length;
  return groups.flatMap(({ brokerName, preferredLeader, voters }) => {
    if (preferredLeader === null || !leaving.includes(preferredLeader)) return [];
    const [least] = without(voters, leaving).sort((a, b) => load(a) - load(b));
    const inherits = successor !== null && (voters.includes(preferredLeader) || voters.includes(successor));
    const node = inherits ? successor : least;
    if (node === undefined) return [];
    preferred.push(node);
    return [{ type: 'prefer', brokerName, node }];
  });
}

function union(some: readonly string[], others: readonly string[]): string[] {
  return [...new Set([...some, ...others])];
}

function without(some: readonly string[], others: readonly string[]): string[] {
  return some.filter((id) => !others.includes(id));
}

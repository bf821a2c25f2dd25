import { shellWord } from '@ledgermq/platform';
import { nodeOf, quorumOf, type NodeAction, type NodePlan } from './node-plan.ts';
import { membersOf, successorsIn, type GroupOverview, type Overview } from './overview.ts';

/** The risks say what stopping the node would cost. Other drained nodes count as stopped, because they may be at any time. */
export function planDrain(overview: Overview, id: string): NodePlan {
  nodeOf(overview, id);
  const away = [id, ...overview.nodes.filter(({ drained }) => drained).map((node) => node.id)];
  const risks = overview.groups
    .filter((group) => membersOf(group).includes(id))
    .flatMap((group) => costOfStopping(group, id, away) ?? []);
  return { actions: drainActions(overview, id, [id]), warnings: [], risks };
}

export function planResume(overview: Overview, id: string): NodePlan {
  const { drained } = nodeOf(overview, id);
  return { actions: drained ? [{ type: 'mark', node: id, drained: false }] : [], warnings: [], risks: [] };
}

/** Marks a node, and waits for those of its masters that a node which is not `leaving` can take. */
export function drainActions(overview: Overview, id: string, leaving: readonly string[]): NodeAction[] {
  const actions: NodeAction[] = nodeOf(overview, id).drained
    ? []
    : [{ type: 'mark', node: id, drained: true }];
  const brokers = overview.groups
    .filter((group) => group.master === id && successorsIn(group, overview, leaving).length > 0)
    .map(({ brokerName }) => brokerName);
  return brokers.length === 0 ? actions : [...actions, { type: 'hand-over', node: id, brokers }];
}

function costOfStopping(group: GroupOverview, id: string, away: readonly string[]): string | null {
  const { brokerName, voters, fixed, inSyncReplicas } = group;
  const left = group.healthy.filter((member) => !away.includes(member));
  if (fixed && voters.includes(id)) {
    const remedy =
      left[0] === undefined
        ? 'no slave is up to date'
        : `\`ledgermq promote ${shellWord(brokerName)} ${shellWord(left[0])}\` moves the role`;
    return `${id} stays the fixed master of ${brokerName}, which accepts no sends without it; ${remedy}`;
  }
  if (fixed) {
    return inSyncReplicas > 1 && left.length < inSyncReplicas
      ? `without ${id}, ${brokerName} has ${left.length} of the ${inSyncReplicas} copies that a send waits for`
      : null;
  }
  const voting = voters.filter((voter) => left.includes(voter)).length;
  if (!voters.includes(id) || voting >= quorumOf(voters)) return null;
  return `without ${id}, ${brokerName} has no quorum: ${voting} of its ${voters.length} voters are up to date and not drained`;
}

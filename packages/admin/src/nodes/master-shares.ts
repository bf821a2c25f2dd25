import { shellWord } from '@ledgermq/platform';
import { nodeOf, type NodeAction, type NodePlan } from './node-plan.ts';
import type { GroupOverview, Overview } from './overview.ts';

/**
 * Moves preferences to new nodes for as long as that evens out the number of masters. A broker without a preferred leader gets none.
 *
 * @param joined the brokers of which the nodes become members
 */
export function shareMasters(
  overview: Overview,
  joined: readonly GroupOverview[],
  ids: readonly string[],
): Omit<NodePlan, 'risks'> {
  const places = new Map(
    overview.groups.map((group) => [group, (group.fixed ? null : group.preferredLeader) ?? group.master]),
  );
  const load = (id: string | null | undefined): number =>
    [...places.values()].filter((one) => one === id).length;
  const takers = ids.filter((id) => !nodeOf(overview, id).drained);
  const electing = joined.filter(({ fixed }) => !fixed);
  const movable = new Set(electing.filter(({ preferredLeader }) => preferredLeader !== null));
  const actions: NodeAction[] = [];
  for (;;) {
    const [node] = takers.toSorted((a, b) => load(a) - load(b));
    const [group] = [...movable].sort((a, b) => load(places.get(b)) - load(places.get(a)));
    if (node === undefined || group === undefined || load(places.get(group)) <= load(node) + 1) break;
    movable.delete(group);
    places.set(group, node);
    actions.push({ type: 'prefer', brokerName: group.brokerName, node });
  }
  const idle = takers.filter((id) => load(id) === 0);
  if (idle[0] === undefined || electing.length === 0) return { actions, warnings: [] };
  const remedy = `\`ledgermq transfer BROKER ${shellWord(idle[0])}\` moves one, and \`ledgermq brokers add\` adds one`;
  return { actions, warnings: [`${idle.join(', ')} will be master of no broker group; ${remedy}`] };
}

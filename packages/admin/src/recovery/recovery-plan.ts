import type { ReplicaState } from '@ledgermq/client/internal';
import type { NodeStatus } from '@ledgermq/cluster';
import { isReplacedTerm, isStalled } from '@ledgermq/protocol';
import { isAhead, membersOf, type Member, type Sighting } from '../admin-ports/sightings.ts';

/** What `ledgermq recover` does with one broker group, based on the nodes that respond. */
export type RecoveryPlan =
  /** `risks` say what may be missing. */
  | {
      readonly type: 'recovery';
      readonly survivor: Member;
      readonly removed: readonly string[];
      readonly risks: readonly string[];
    }
  /** The group has a single voter, which responds; for example because the command was repeated. */
  | { readonly type: 'done'; readonly survivor: Member }
  /** The group needs no recovery. */
  | { readonly type: 'healthy'; readonly reason: string }
  | { readonly type: 'refused'; readonly reason: string };

/**
 * @param nodes the nodes that respond on their admin ports
 * @param wanted the survivor that the operator has named
 * @param replicas the states that the replicas report on their client ports
 */
export function planRecovery(
  nodes: readonly (NodeStatus & { readonly started?: boolean })[],
  brokerName: string,
  wanted: string | null,
  replicas: readonly ReplicaState[] = [],
): RecoveryPlan {
  const { reached, members: all } = membersOf(nodes, brokerName, replicas);
  const [first] = all;
  if (first === undefined) return refused(`no node that responds has a replica of ${brokerName}`);
  const newest = Math.max(...all.map(({ term }) => term));
  // Lost members that ignore their fence may have a master of their own.
  const current = all.filter(({ term }) => !isReplacedTerm(term, newest));
  const alone = reached.find((one) => current.includes(one) && votersOf(one).join() === one.id);
  if (alone !== undefined && (alone.role === 'leader' || alone.memberState === 'full'))
    return { type: 'done', survivor: alone };
  const hung = reached.filter(({ diskStalledMs }) => isStalled(diskStalledMs));
  const writing = current.filter((one) => !hung.some(({ id }) => id === one.id)).map(({ id }) => id);
  if (hung.some(({ voters }) => !hasMajority(voters, writing)))
    return refused(
      `${brokerName} has no majority while the disk hangs on ${hung.map(({ id }) => id).join(' and ')}: repair the disk, or stop the node first`,
    );
  const master = current.find(({ role }) => role === 'leader');
  if (master !== undefined) return { type: 'healthy', reason: `${master.id} is master of ${brokerName}` };

  const best = all.reduce((one, other) => (isAhead(other, one) ? other : one), first);
  const chosen = wanted === null ? best : all.find(({ id }) => id === wanted);
  if (chosen === undefined) return refused(`${wanted} does not respond, or has no replica of ${brokerName}`);
  const own = reached.find(({ id }) => id === chosen.id);
  if (own === undefined)
    return refused(
      `the admin port of ${chosen.id} cannot be reached from here: run this command on its machine, or use --admin`,
    );
  const voting = current.filter(({ memberState }) => memberState === 'full').map(({ id }) => id);
  if ([own.voters, own.votersOutgoing ?? []].every((half) => hasMajority(half, voting)))
    return {
      type: 'healthy',
      reason: `a majority of ${brokerName} responds (${voting.sort().join(', ')}) and elects a master as soon as its nodes reach each other`,
    };
  const starting = nodes.find(
    ({ nodeId, started }) =>
      started === false && votersOf(own).includes(nodeId) && !reached.some(({ id }) => id === nodeId),
  );
  if (starting !== undefined)
    return refused(
      `${starting.nodeId} is still opening its replica of ${brokerName}: wait for it, or stop it`,
    );
  if (isAhead(best, own))
    return refused(
      `${best.id} has entries of ${brokerName} that ${own.id} lacks: recover it there, or stop ${best.id} first`,
    );
  const replaced = isReplacedTerm(own.lastTerm, newest);
  const reason = unfitness(own, replaced && wanted === null);
  if (reason !== null) return refused(reason);
  const removed = [...votersOf(own), ...own.learners].filter((id) => id !== own.id).sort();
  return { type: 'recovery', survivor: own, removed, risks: risksOf(own, all, replaced) };
}

function unfitness(own: Member, replaced: boolean): string | null {
  const { id, brokerName } = own;
  if (own.lastIndex === 0) return `no node that responds has any entry of ${brokerName}; restore a backup`;
  if (votersOf(own).length === 1)
    return `${brokerName} has a single voter, ${own.voters.join()}; \`ledgermq promote\` replaces it`;
  if (replaced && own.memberState !== 'full')
    return `${brokerName} was recovered before, on a node that does not respond: start that one. If it is lost too, name ${id} with --node`;
  return null;
}

/** `own` has the longest log of all members that respond. */
function risksOf(own: Member, members: readonly Sighting[], replaced: boolean): string[] {
  const { id, lastIndex, masterHeardAt, lastMessageAt } = own;
  const heard =
    masterHeardAt === null
      ? 'has heard no master since it started'
      : `last heard a master at ${timeOf(masterHeardAt)}`;
  const message = lastMessageAt === null ? '' : `, and its last message is of ${timeOf(lastMessageAt)}`;
  const risks = [
    `The log of ${id} ends at entry ${lastIndex}${message}. It ${heard}. What the group acknowledged about then or later may be missing.`,
  ];
  const committed = Math.max(...members.map(({ groupCommitIndex }) => groupCommitIndex));
  if (committed > lastIndex) risks.push(`${committed - lastIndex} committed entries are certainly missing.`);
  if (own.memberState !== 'full')
    risks.push(`${id} is ${own.memberState}: it has lost data, or is new, and may lack older entries too.`);
  if (replaced)
    risks.push('If an earlier recovery has completed on another node, all that was sent since is given up.');
  if (lastIndex > committed)
    risks.push(
      `${lastIndex - committed} entries are not known to be committed. They are kept, although their senders may have got errors.`,
    );
  return risks;
}

function votersOf({ voters, votersOutgoing = [] }: Member): string[] {
  return [...new Set([...voters, ...votersOutgoing])];
}

function hasMajority(voters: readonly string[], voting: readonly string[]): boolean {
  return voters.length === 0 || 2 * voters.filter((id) => voting.includes(id)).length > voters.length;
}

function timeOf(ms: number): string {
  return new Date(ms).toISOString();
}

function refused(reason: string): RecoveryPlan {
  return { type: 'refused', reason };
}

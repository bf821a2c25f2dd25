import type { ReplicaState } from '@ledgermq/client/internal';
import type { NodeStatus } from '@ledgermq/cluster';
import { isStalled } from '@ledgermq/protocol';
import { stallOf } from '../admin-ports/membership.ts';
import { isAhead, membersOf, type Member, type Sighting } from '../admin-ports/sightings.ts';

/** The effect of `ledgermq promote`, based on the nodes that respond. */
export type PromotionPlan =
  /** The master responds, so it can transfer leadership without any loss. */
  | {
      readonly type: 'transfer';
      readonly master: string;
      readonly others: readonly string[];
      readonly lag: number;
    }
  /** The target is already master, for example because the command was repeated. */
  | { readonly type: 'done' }
  /** The master is lost. `risks` say what may be missing. */
  | { readonly type: 'promotion'; readonly risks: readonly string[] }
  | { readonly type: 'refused'; readonly reason: string };

/**
 * @param nodes the nodes that respond on their admin ports
 * @param replicas the states that the replicas report on their client ports
 */
export function planPromotion(
  nodes: readonly NodeStatus[],
  brokerName: string,
  target: string,
  replicas: readonly ReplicaState[] = [],
): PromotionPlan {
  const { reached, members } = membersOf(nodes, brokerName, replicas);
  const candidate = members.find(({ id }) => id === target);
  if (members.length === 0) return refused(`no node that responds has a replica of ${brokerName}`);
  if (candidate === undefined) {
    const names = members.map(({ id, role }) => (role === 'leader' ? `${id} (master)` : id)).sort();
    return refused(
      `${target} does not respond, or has no replica of ${brokerName}; replicas that respond: ${names.join(', ')}`,
    );
  }
  const newest = Math.max(...members.map(({ term }) => term));
  const master = members.find(({ role, term }) => role === 'leader' && term === newest);
  if (master?.id === target) return { type: 'done' };
  // The node that gets the request.
  const asked = master?.id ?? target;
  const own = reached.find(({ id }) => id === asked);
  if (own === undefined)
    return refused(
      `the admin port of ${asked} cannot be reached from here: run this command on its machine, or use --admin`,
    );
  if (own.voters.length > 1)
    return refused(
      `${brokerName} elects its master; \`ledgermq transfer\` moves the role while a majority runs`,
    );
  if (master !== undefined)
    return planTransfer(
      own,
      candidate,
      reached.find(({ id }) => id === target),
    );
  if (isStalled(own.diskStalledMs))
    return refused(`the disk of ${target} hangs; stop it, and promote another slave`);
  const better = members.find((member) => isAhead(member, own));
  if (better !== undefined) {
    const text = `${better.id} has entries that ${target} lacks: promote ${better.id}, or stop it first if that is not possible`;
    return refused(text);
  }
  return { type: 'promotion', risks: risksOf(own, members) };
}

function planTransfer(
  master: Member,
  { id: target, memberState }: Sighting,
  status: Member | undefined,
): PromotionPlan {
  if (isStalled(master.diskStalledMs))
    return refused(`the disk of ${master.id} hangs, so it cannot hand over; stop ${master.id} first`);
  if (memberState !== 'full')
    return refused(`${target} does not have everything that ${master.id} has yet; try again in some seconds`);
  const lag = master.followers.find(({ id }) => id === target)?.lag;
  if (lag === undefined) return refused(`${target} is not a member of ${master.brokerName}`);
  if (lag >= master.lastIndex)
    return refused(
      `${target} has confirmed no entry of ${master.id}. To keep the log of ${target} instead, stop ${master.id} first`,
    );
  const stall = stallOf(target, master, status);
  if (stall !== null) return refused(stall);
  const others = [...master.voters, ...master.learners].filter((id) => id !== target);
  return { type: 'transfer', master: master.id, others, lag };
}

/** `own` has the longest log of all members that respond. */
function risksOf(own: Member, members: readonly Sighting[]): string[] {
  const lost = own.voters.join(', ');
  const risks: string[] = [];
  if (own.memberState !== 'full')
    risks.push(`${own.id} has lost data and has not got everything back from ${lost} (${own.memberState}).`);
  const known = Math.max(...members.map(({ groupCommitIndex }) => groupCommitIndex)) - own.lastIndex;
  if (known > 0) risks.push(`${known} log entries are certainly missing.`);
  const sound = members.filter(({ memberState }) => memberState === 'full');
  const silent = own.learners.filter((id) => !sound.some((member) => member.id === id));
  const holders = own.inSyncReplicas - 1;
  if (holders > 0 && silent.length < holders) {
    // This replica knows of no later change.
    const since =
      own.masterHeardAt === null ? 'before this node started' : `after ${timeOf(own.masterHeardAt)}`;
    risks.push(
      `No message that was answered with SEND_OK is missing, unless the mode, the members or inSyncReplicas of ${own.brokerName} were changed ${since}.`,
    );
  } else if (holders > 0) {
    risks.push(`Messages answered with SEND_OK may be missing: only ${silent.join(' and ')} may have them.`);
  }
  const heard = own.masterHeardAt === null ? 'since this node started' : `at ${timeOf(own.masterHeardAt)}`;
  const moment =
    own.masterHeardAt === null
      ? `${own.id} has not heard ${lost} ${heard}`
      : `${own.id} last heard ${lost} ${heard}`;
  const what = holders > 0 ? 'Other messages' : 'Messages';
  risks.push(`${moment}. ${what} that ${lost} accepted about then or later may be missing.`);
  risks.push(
    'New messages reuse the offsets of missing ones: consumers that store their own offsets may skip them.',
  );
  risks.push(`If ${lost} still runs, clients must not reach it: what only it has will be quarantined.`);
  return risks;
}

function timeOf(ms: number): string {
  return new Date(ms).toISOString();
}

function refused(reason: string): PromotionPlan {
  return { type: 'refused', reason };
}

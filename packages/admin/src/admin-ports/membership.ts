import type { ReplicaStatus } from '@ledgermq/cluster';
import { countText } from '@ledgermq/platform';
import { copyFaultOf, isStalled } from '@ledgermq/protocol';
import { CommandError, IncompleteError } from '../errors.ts';
import type { AdminPorts, NodeReplica } from './admin-ports.ts';
import { refusalOf } from './refusals.ts';

/** The members of a broker: voters elect the master and acknowledge messages, learners only get them. */
export interface Membership {
  readonly voters: readonly string[];
  readonly learners: readonly string[];
}

/** A wish is a whole list, so it holds only for the members that it was made from. */
export interface MembershipChange {
  readonly from: Membership;
  readonly wish: Membership;
}

/** Transient rejections. */
const PASSING: ReadonlySet<string> = new Set([
  'not-leader',
  'transferring',
  'membership-change-pending',
  'members-not-ready',
  'starting',
]);
const PASSING_MS_MAX = 30_000;
/** A learner with fewer entries missing becomes a voter. */
const CAUGHT_UP_LAG_MAX = 100;

/**
 * A confirmation prompt that describes the redundancy lost by the change; null if the broker tolerates as many node failures
 * as before, and no copy is removed without a replacement.
 */
export function redundancyLost(before: Membership, after: Membership): string | null {
  const mayFail = (voters: readonly string[]): number => Math.floor((voters.length - 1) / 2);
  if (mayFail(after.voters) < mayFail(before.voters)) {
    const left = mayFail(after.voters);
    const most = left === 0 ? 'no node may fail any more' : `only ${left} may fail`;
    return `with the voters ${after.voters.join(', ')} ${most}`;
  }
  const copies = ({ voters, learners }: Membership): number => voters.length + learners.length;
  return copies(after) < copies(before)
    ? `${copies(after)} copies of its messages are left, not ${copies(before)}`
    : null;
}

/**
 * Changes the members of a broker and returns when the change is in effect. A new voter first gets all messages as a learner, so that
 * the broker never depends on a node without them.
 *
 * @param onWait called with the number of missing entries of a learner
 * @throws CommandError if someone else changes the members meanwhile
 */
export async function changeMembership(
  ports: AdminPorts,
  brokerName: string,
  { from, wish }: MembershipChange,
  onWait: (node: string, lag: number) => void,
): Promise<void> {
  const { status } = await ports.masterOf(brokerName);
  const joining = wish.voters.filter((id) => roleIn(from, id) === null);
  const learning = { voters: from.voters, learners: [...from.learners, ...joining] };
  requireBetween(brokerName, status, [from, learning, wish]);
  const added = wish.voters.filter((id) => !status.voters.includes(id));
  const strangers = added.filter((id) => !status.learners.includes(id));
  if (strangers.length > 0) {
    const learners = [...status.learners, ...strangers];
    await apply(ports, brokerName, { voters: status.voters, learners }, { grows: true });
  }
  const check = (now: Membership): void => requireBetween(brokerName, now, [learning, wish]);
  for (const id of added) await waitForLearner(ports, brokerName, id, (lag) => onWait(id, lag), check);
  await apply(ports, brokerName, wish);
}

function roleIn({ voters, learners }: Membership, id: string): 'voter' | 'learner' | null {
  if (voters.includes(id)) return 'voter';
  return learners.includes(id) ? 'learner' : null;
}

/** Throws unless each node has the role that it has at one of these stages. */
function requireBetween(brokerName: string, now: Membership, stages: readonly Membership[]): void {
  const ids = [now, ...stages].flatMap(({ voters, learners }) => [...voters, ...learners]);
  if (ids.every((id) => stages.some((stage) => roleIn(stage, id) === roleIn(now, id)))) return;
  throw new CommandError(
    `the members of ${brokerName} were changed meanwhile, and are now: ${membersText(now, false)}; repeat the change if it is still wanted`,
  );
}

/**
 * Asks a fixed master to transfer its role to a slave, once that has caught up. Does not wait for the new master, whose admin port may
 * not be reachable from here.
 */
export async function replaceFixedMaster(
  ports: AdminPorts,
  brokerName: string,
  target: string,
  slaves: readonly string[],
): Promise<void> {
  await waitForLearner(ports, brokerName, target, () => undefined);
  await apply(ports, brokerName, { voters: [target], learners: slaves }, { until: 'accepted' });
}

async function apply(
  ports: AdminPorts,
  brokerName: string,
  wish: Membership,
  {
    until = 'complete',
    grows = false,
  }: { readonly until?: 'accepted' | 'complete'; readonly grows?: boolean } = {},
): Promise<void> {
  await ports.poll(PASSING_MS_MAX, async (last) => {
    const { address, status } = await waitForMaster(ports, brokerName);
    if (isSame(status, wish)) return true;
    const order = async (what: 'mode' | 'members', body: object): Promise<boolean> => {
      const { accepted, reason = '' } = await ports.order(address, brokerName, what, body);
      if (accepted || reason === 'membership-unchanged') return true;
      if (!PASSING.has(reason) || last) throw refusalOf(brokerName, reason);
      return false;
    };
    // Without a stored mode, one voter with learners looks like a fixed master with slaves, which a repeated command would leave so.
    const isAlone = status.mode === 'raft' && status.voters.length + status.learners.length === 1;
    if (grows && isAlone && !(await order('mode', { mode: 'raft' }))) return false;
    return order('members', wish);
  });
  if (until === 'complete') await untilInForce(ports, brokerName, (status) => isSame(status, wish));
}

/**
 * Waits until the master, and the voters that keep up with it, have applied the wanted configuration. A member that is still in joint
 * consensus also needs a majority of the former voters, so it could not replace a master that was the only one.
 */
export function untilInForce(
  ports: AdminPorts,
  brokerName: string,
  isWanted: (status: ReplicaStatus) => boolean,
): Promise<ReplicaStatus> {
  return ports.poll(PASSING_MS_MAX, async (last) => {
    const { status } = await waitForMaster(ports, brokerName);
    const lacksIt = (replica: ReplicaStatus): boolean =>
      !isSame(replica, status) || Boolean(replica.votersOutgoing?.length);
    if (isWanted(status) && !lacksIt(status)) {
      const voters = status.voters.filter((id) => (lagOf(status, id) ?? Infinity) <= CAUGHT_UP_LAG_MAX);
      const replicas = (await ports.statuses()).flatMap(({ nodeId, groups }) =>
        voters.includes(nodeId) ? groups : [],
      );
      if (!replicas.some((one) => one.brokerName === brokerName && lacksIt(one))) return status;
    }
    if (!last) return null;
    throw new IncompleteError(
      `${brokerName} has not completed the change yet; \`ledgermq members\` shows its progress`,
    );
  });
}

/** While the members change, the master may change too. */
function waitForMaster(ports: AdminPorts, brokerName: string): Promise<NodeReplica> {
  return ports.poll(PASSING_MS_MAX, (last) =>
    ports.masterOf(brokerName).catch((error: unknown) => {
      if (!(error instanceof CommandError) || last) throw error;
      return null;
    }),
  );
}

async function waitForLearner(
  ports: AdminPorts,
  brokerName: string,
  id: string,
  onWait: (lag: number) => void,
  check?: (members: Membership) => void,
): Promise<void> {
  await ports.poll(Infinity, async () => {
    const { status } = await waitForMaster(ports, brokerName);
    check?.(status);
    if ((status.memberVersions[id] ?? Infinity) < status.clusterVersion)
      throw refusalOf(brokerName, 'node-outdated');
    const lag = lagOf(status, id);
    if (lag !== null && lag <= CAUGHT_UP_LAG_MAX && (await mayVote(ports, brokerName, id))) return true;
    onWait(lag ?? status.lastIndex);
    return false;
  });
}

/** A new member does not vote for the first few seconds, and must be able to store entries. True if its node cannot be asked. */
async function mayVote(ports: AdminPorts, brokerName: string, id: string): Promise<boolean> {
  const replica = await ports.replicaOn(id, brokerName);
  return replica === undefined || copyFaultOf(replica) === null;
}

/** Entries that a follower does not have yet; null if the master does not replicate to it now, or it is stalled. */
export function lagOf({ followers }: Pick<ReplicaStatus, 'followers'>, id: string): number | null {
  const follower = followers.find((one) => one.id === id);
  return follower === undefined || follower.state !== 'replicate' || isStalled(follower.stalledMs)
    ? null
    : follower.lag;
}

/** Why a member must not become master, if the master or the member itself says that it is stalled. */
export function stallOf(id: string, master: ReplicaStatus, own: ReplicaStatus | undefined): string | null {
  return isStalled(own?.stalledMs) || isStalled(master.followers.find((one) => one.id === id)?.stalledMs)
    ? `${id} is behind and makes no progress; \`ledgermq doctor\` says why`
    : null;
}

/** The progress of a learner that lacks `lag` entries. */
export function catchUpText(node: string, lag: number): string {
  return lag === 0
    ? `${node} is up to date and votes soon`
    : `${node} is getting the messages: ${countText(lag)} entries left`;
}

export function membersText({ voters, learners }: Membership, fixedMaster: boolean): string {
  const [first, second] = fixedMaster ? ['master', 'slaves'] : ['voters', 'learners'];
  const others = learners.length === 0 ? '' : `; ${second} ${learners.join(', ')}`;
  return `${first} ${voters.join(', ')}${others}`;
}

export function isSame(a: Membership, b: Membership): boolean {
  const text = ({ voters, learners }: Membership): string =>
    `${[...voters].sort().join()}/${[...learners].sort().join()}`;
  return text(a) === text(b);
}

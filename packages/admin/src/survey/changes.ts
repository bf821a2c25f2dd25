import { brokerStates, problemOf, refusalBy, type Cluster, type Gap } from '@ledgermq/client/internal';
import {
  decodeNodeChanges,
  RequestCode,
  ResponseCode,
  type AuditedChange,
  type NodeChanges,
} from '@ledgermq/protocol';
import { ConnectionError } from '@ledgermq/protocol/net';
import { knownCluster } from './cluster-survey.ts';

/** An entry of the audit log. */
export interface ClusterChange extends Omit<AuditedChange, 'token' | 'client' | 'group' | 'reason'> {
  readonly action: string;
  readonly address: string;
  readonly nodeId: string;
  readonly brokerName: string | null;
  readonly reason: string | null;
}

export interface ClusterChanges {
  /** The newest first. */
  readonly changes: readonly ClusterChange[];
  /** A node no longer has its changes up to this time; null if none has dropped any. */
  readonly completeSince: number | null;
  readonly missing: readonly Gap[];
}

const NAME_SERVER = 'name server ';
const ACTIONS: ReadonlyMap<string, string> = new Map([
  ['INVOKE_BROKER_TO_RESET_OFFSET', 'reset offsets'],
  ['LEDGERMQ_BEGIN_REPLAY', 'replay messages'],
  ['CLONE_GROUP_OFFSET', 'copy offsets'],
  ['DELETE_TOPIC_IN_BROKER', 'delete topic'],
  ['LEDGERMQ_PURGE_TOPIC', 'purge topic'],
  ['DELETE_SUBSCRIPTIONGROUP', 'delete group'],
  ['LEDGERMQ_DROP_FILTER', 'drop filter'],
  ['LEDGERMQ_DELETE_LETTERS', 'discard dead letters'],
  ['UNLOCK_BATCH_MQ', 'resend dead letters'],
  ['LEDGERMQ_GUARD_KEYS', 'keep the order of keys'],
  ['LEDGERMQ_END_TIMER', 'end the wait of a message'],
  ['LEDGERMQ_DELETE_SCHEDULE', 'delete schedule'],
  ['LEDGERMQ_MOVE_SCHEDULE', 'move schedule'],
  ['END_TRANSACTION', 'decide transaction'],
  ['RESUME_CHECK_HALF_MESSAGE', 'check transaction again'],
  ['UPDATE_BROKER_CONFIG', 'change settings'],
  ['POST /groups', 'create broker group'],
  ['DELETE /groups/:brokerName', 'remove broker group'],
  ['POST /groups/:brokerName/leader', 'transfer master'],
  ['POST /groups/:brokerName/members', 'change members'],
  ['POST /groups/:brokerName/mode', 'change mode'],
  ['POST /groups/:brokerName/promotion', 'promote slave'],
  ['POST /groups/:brokerName/recovery', 'recover broker group'],
  ['POST /groups/:brokerName/state', 'change state of broker group'],
  ['POST /groups/:brokerName/upgrade', 'raise cluster version'],
  ['DELETE /nodes/:id', 'remove node'],
]);

/** The latest administrative changes. Each is recorded by the node that was master then, or by a name server, so all are asked. */
export async function recentChanges(cluster: Cluster): Promise<ClusterChanges> {
  const missing: Gap[] = [];
  /** Null for a node that does not respond. */
  const addresses = new Map<string, string | null>();
  const states = await brokerStates(cluster);
  for (const { brokerName, replicas } of states) {
    if (replicas.every(({ role }) => role === null))
      missing.push({ source: brokerName, reason: 'no response' });
    for (const { nodeId, role, address } of replicas)
      addresses.set(nodeId, addresses.get(nodeId) ?? (role === null ? null : address));
  }
  for (const { id } of (await knownCluster(cluster, states)).nodes)
    if (!addresses.has(id)) addresses.set(id, null);
  for (const address of cluster.namesrvs) addresses.set(NAME_SERVER + address, address);
  const answers = await Promise.all(
    Array.from(addresses, async ([source, address]) => {
      const answer = address === null ? 'no response' : await changesAt(cluster, source, address);
      if (typeof answer === 'string') missing.push({ source, reason: answer });
      return typeof answer === 'string' ? [] : [answer];
    }),
  );
  const nodes = answers.flat();
  const dropped = nodes.flatMap(({ droppedTo }) => droppedTo ?? []);
  const changes = nodes.flatMap(({ nodeId, changes: own }) =>
    own.toReversed().map((one) => changeOf(nodeId, one)),
  );
  return {
    changes: changes.sort((a, b) => b.time - a.time),
    completeSince: dropped.length === 0 ? null : Math.max(...dropped),
    missing,
  };
}

/** Whether the action, resource, user or address contains a text, in any case. */
export function mentions({ action, resource, user, address }: ClusterChange, text: string): boolean {
  return [action, resource, user, address].some(
    (field) => field?.toLowerCase().includes(text.toLowerCase()) === true,
  );
}

/** A text says why there are none. */
async function changesAt(cluster: Cluster, nodeId: string, address: string): Promise<NodeChanges | string> {
  try {
    const response = await cluster.askServer(address, RequestCode.LEDGERMQ_LIST_CHANGES);
    if (response.code !== ResponseCode.SUCCESS) return problemOf(refusalBy(nodeId, response));
    const answer = decodeNodeChanges(response.body);
    // Brokers have the same deletion, with what the topic was.
    if (nodeId.startsWith(NAME_SERVER))
      return {
        ...answer,
        nodeId,
        changes: answer.changes.filter(({ request }) => request !== 'DELETE_TOPIC_IN_NAMESRV'),
      };
    // A gateway leads to whichever node is master.
    return answer.nodeId === nodeId ? answer : `${answer.nodeId} responds at its address`;
  } catch (error) {
    if (error instanceof ConnectionError) return 'no response';
    throw error;
  }
}

function changeOf(nodeId: string, change: AuditedChange): ClusterChange {
  const {
    time,
    request,
    resource,
    user,
    client: address,
    group = null,
    outcome,
    reason = null,
    before,
    after,
  } = change;
  return {
    time,
    action: actionOf(change),
    request,
    resource,
    user,
    address,
    nodeId,
    brokerName: group,
    outcome,
    reason,
    before,
    after,
  };
}

function actionOf({ request, resource, before, after }: AuditedChange): string {
  if (request === 'LEDGERMQ_PUT_SCHEDULE') return before === null ? 'create schedule' : 'change schedule';
  if (request.startsWith('UPDATE_AND_CREATE_'))
    return `${before === null ? 'create' : 'change'} ${resource?.startsWith('Topic:') === true ? 'topic' : 'group'}`;
  if (request === 'LEDGERMQ_ANNOUNCE_NODE_ACTION') return `${resource?.split('/').at(-1)} node`;
  if (request === 'POST /nodes/:id') return `${after?.['drained'] === false ? 'undrain' : 'drain'} node`;
  if (request.includes(' ')) return ACTIONS.get(request) ?? request;
  return (
    ACTIONS.get(request) ??
    request
      .replace(/^(?:LEDGERMQ|AUTH)_/, '')
      .replaceAll('_', ' ')
      .toLowerCase()
  );
}

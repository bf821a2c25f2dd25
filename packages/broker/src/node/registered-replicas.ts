import {
  createRequest,
  decodeClusterInfo,
  decodeKvTable,
  RequestCode,
  ResponseCode,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { connect, type Connection } from '@ledgermq/protocol/net';
import { addressesIn, parseHostPort } from '@ledgermq/settings';
import { foundedByFile } from '../cluster/founding.ts';
import { connectNamesrv } from './group-registration.ts';
import { ASKS_FOR_LOG } from '../remoting/request/forwarded-fields.ts';
import type { NodeParts } from './node-parts.ts';

const REQUEST_MS_MAX = 2_000;

/** Another replica that is registered under the name of the group. */
export interface RegisteredReplica {
  readonly brokerId: number;
  readonly address: string;
  /** Null if it does not respond. */
  readonly state: {
    readonly nodeId: string;
    readonly lastIndex: number;
    readonly isMaster: boolean;
  } | null;
}

/** Asks the name servers, and then each replica that has none of the `known` addresses. */
export async function registeredReplicas(
  node: NodeParts,
  brokerName: string,
  known: readonly string[],
): Promise<readonly RegisteredReplica[]> {
  const addresses = await Promise.all(
    addressesIn(node.config.namesrvAddr).map((namesrv) => replicasAt(node, namesrv, brokerName)),
  );
  const others = new Map(addresses.flatMap((table) => [...table].map(([id, address]) => [address, id])));
  for (const address of known) others.delete(address);
  return Promise.all(
    [...others].map(async ([address, brokerId]) => ({
      address,
      brokerId,
      state: await stateAt(node, address),
    })),
  );
}

/** Describes a replica that has entries of a group which this node would found, and that its file does not list. */
export async function findUnlistedReplica(node: NodeParts): Promise<string | null> {
  // For the other groups, see `findFormerMember`.
  const groups = foundedByFile(node.cluster.topology).filter(({ acceptNewSlaves }) => !acceptNewSlaves);
  const found = groups.map(async ({ brokerName, members }) => {
    const listed = members.map(({ listenAddress }) => listenAddress);
    return (await registeredReplicas(node, brokerName, listed))
      .filter(
        ({ state }) =>
          state !== null && state.lastIndex > 0 && !members.some(({ id }) => id === state.nodeId),
      )
      .map(
        ({ address }) =>
          `the replica of ${brokerName} at ${address}, which was registered with the name servers at its start`,
      );
  });
  return (await Promise.all(found)).flat()[0] ?? null;
}

/** Empty if the name server does not respond. */
async function replicasAt(
  node: NodeParts,
  namesrv: string,
  brokerName: string,
): Promise<ReadonlyMap<number, string>> {
  const command = createRequest(RequestCode.GET_BROKER_CLUSTER_INFO, {});
  const answer = await ask(() => connectNamesrv(node, namesrv, () => undefined), command);
  if (answer?.code !== ResponseCode.SUCCESS) return new Map();
  return decodeClusterInfo(answer.body).brokerAddrTable.get(brokerName)?.brokerAddrs ?? new Map();
}

async function stateAt(node: NodeParts, address: string): Promise<RegisteredReplica['state']> {
  // This request needs no user.
  const request = createRequest(RequestCode.LEDGERMQ_WATCH_MASTER, { [ASKS_FOR_LOG]: 'true' });
  const answer = await ask(() => connectReplica(node, address), request);
  const { nodeId, raftLastIndex, raftRole } = answer?.extFields ?? {};
  if (nodeId !== undefined)
    return { nodeId, lastIndex: Number(raftLastIndex), isMaster: raftRole === 'leader' };
  // A RocketMQ broker cannot be a member. One of 4.x may not respond to an unknown request at all.
  const info = await ask(
    () => connectReplica(node, address),
    createRequest(RequestCode.GET_BROKER_RUNTIME_INFO, {}),
  );
  const isRocketMQ =
    answer?.code === ResponseCode.REQUEST_CODE_NOT_SUPPORTED ||
    (info?.code === ResponseCode.SUCCESS && !decodeKvTable(info.body).has('nodeId'));
  return isRocketMQ ? { nodeId: '', lastIndex: 0, isMaster: false } : null;
}

function connectReplica({ connectionOptions, net }: NodeParts, address: string): Promise<Connection> {
  const target = parseHostPort(address);
  if (target === null) return Promise.reject(new Error(`"${address}" is not "host:port"`));
  const handler = { onFrames: () => undefined, onClose: () => undefined };
  return connect(target.host, target.port, connectionOptions, handler, REQUEST_MS_MAX, null, net);
}

/** Null without a response. */
async function ask(
  open: () => Promise<Pick<Connection, 'request' | 'close'>>,
  command: RemotingCommand,
): Promise<RemotingCommand | null> {
  try {
    const connection = await open();
    try {
      return await connection.request(command, REQUEST_MS_MAX);
    } finally {
      connection.close();
    }
  } catch {
    return null;
  }
}

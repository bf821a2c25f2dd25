import {
  isMeaningfulHere,
  type BrokerState,
  type Cluster,
  type ReplicaState,
} from '@ledgermq/client/internal';
import { BRIEF, decodeKvTable, decodeNodeReport, RequestCode, ResponseCode } from '@ledgermq/protocol';
import { Asking } from './asking.ts';
import { isConnected, NOT_READY, PORT_CLOSED, SETTLING_MS, STARTING } from './availability.ts';
import type { Probes } from './facts.ts';

/** A machine that is down does not answer, and must not delay the result much. */
const PROBE_MS = 1_000;
/** A node that runs needs longer to report that one of its threads is stuck. */
const CONNECTED_PROBE_MS = 3_000;

/** Only the admin port tells a node that is starting, or whose client port is closed, from one that hangs or is lost. */
export async function withStartingNodes(
  cluster: Cluster,
  state: BrokerState,
  probes: Probes,
): Promise<BrokerState> {
  const source = state.replicas.find(({ role }) => role !== null)?.address ?? null;
  if (source === null || state.replicas.every(({ role }) => role !== null)) return state;
  // Without an answer the replica stays silent, which is a finding.
  const ask = <Answer>(ms: number, question: () => Promise<Answer>): Promise<Answer | null> =>
    new Asking(cluster.ports.clock, ms).inTime(question).catch(() => null);
  const report = await ask(PROBE_MS, async () =>
    decodeNodeReport((await cluster.askServer(source, RequestCode.LEDGERMQ_GET_NODE_REPORT)).body),
  );
  const replicas = state.replicas.map(async (replica) => {
    const address = report?.adminAddresses[replica.nodeId];
    if (replica.role !== null || address === undefined || !isMeaningfulHere(address, source)) return replica;
    const probeMs = isConnected(state, replica.nodeId) ? CONNECTED_PROBE_MS : PROBE_MS;
    const condition = await ask(probeMs, () => probes.adminPort(address));
    if (condition === null) return replica;
    if (condition.notReady.length > 0)
      return { ...replica, problem: NOT_READY, work: condition.notReady.join('; ') };
    // It may have finished since its client port was asked.
    const isStarting =
      condition.started === false || (await ask(PROBE_MS, () => hasJustStarted(cluster, replica)));
    if (isStarting === true) return { ...replica, problem: STARTING };
    const runs = condition.groups?.some(({ brokerName }) => brokerName === state.brokerName) === true;
    return runs && isStarting === null ? { ...replica, problem: PORT_CLOSED } : replica;
  });
  return { ...state, replicas: await Promise.all(replicas) };
}

/** Rejects if the client port still does not respond. */
async function hasJustStarted(cluster: Cluster, { address }: ReplicaState): Promise<boolean> {
  if (address === null) return false;
  const { code, body } = await cluster.askServer(address, RequestCode.GET_BROKER_RUNTIME_INFO, {
    [BRIEF]: 'true',
  });
  // With access control, a replica is not available until it knows the users.
  if (code !== ResponseCode.SUCCESS) return code === ResponseCode.SERVICE_NOT_AVAILABLE;
  return Number(decodeKvTable(body).get('uptimeMs') ?? Infinity) < SETTLING_MS;
}

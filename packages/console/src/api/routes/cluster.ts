import { drainNode, electionsOf, execute, hasFixedMaster, resumeNode, transferMaster } from '@ledgermq/admin';
import type { Change } from '@ledgermq/admin';
import { ledgermq, type BrokerState } from '@ledgermq/client/internal';
import { createRequest, RequestCode } from '@ledgermq/protocol';
import { CANNOT_PAUSE, system } from '@ledgermq/platform';
import type { LocalNodes, ProcessAction } from '../../callers/local-nodes.ts';
import { nodeAccess } from '../../callers/node-control.ts';
import type { ReplicaLoad } from '../../callers/replica-load.ts';
import { expireKnownCluster, SURVEY, type Survey } from '../../callers/survey.ts';
import { Problem } from '../../errors.ts';
import { route, type Call, type Result, type Route } from '../route.ts';
import { BrokerPath, ClusterChange, ClusterState, NodeActionPath, Transfer } from '../schemas/cluster.ts';
import type { BrokerGroup, ClusterNode, Replica } from '../schemas/cluster.ts';
import { ChangeQuery } from '../schemas/common.ts';

const SIGNALS = { kill: 'KILL', pause: 'STOP', resume: 'CONT' } as const;
const EFFECTS: Readonly<Record<ProcessAction, string>> = {
  kill: 'ends at once, as in a crash, and stays down until it is started',
  pause: 'hangs with its connections open, until it is resumed',
  start: 'starts, and catches up with the others',
  resume: 'goes on, and catches up with the others',
};

export const clusterRoutes: readonly Route[] = [
  route({
    method: 'GET',
    path: '/cluster',
    id: 'getCluster',
    summary: 'The nodes, and the Raft state of each replica',
    answer: ClusterState,
    async handle({ caller, gaps, nodes: { local } }) {
      const { value, time } = await caller.figure(SURVEY, gaps);
      const nodes = nodesOf(value, local);
      for (const { nodeId, reachable, spare } of nodes)
        if (!reachable && !spare) gaps.add({ source: nodeId, reason: 'it does not respond' });
      const brokers = value.brokers.map((one) => brokerJson(one, value.known));
      return { time, nodes, brokers, command: ledgermq('status') };
    },
  }),
  route({
    method: 'POST',
    path: '/brokers/:broker/transfer',
    id: 'transferMaster',
    summary: 'Make another node the master of a broker group, also after later failures',
    params: BrokerPath,
    query: ChangeQuery,
    body: Transfer,
    answer: ClusterChange,
    async handle({ params: { broker }, query: { dryRun = false }, body: { to }, caller, nodes }) {
      await caller.cluster.brokers({ broker });
      const { ports } = await nodeAccess(nodes, caller.cluster);
      const change = await carryOut(transferMaster(ports, broker, to), dryRun);
      expireKnownCluster(caller);
      return { ...change, command: ledgermq('transfer', broker, to ?? '--auto') };
    },
  }),
  route({
    method: 'POST',
    path: '/nodes/:node/:action',
    id: 'actOnNode',
    summary: 'Move the masters away from a node, or kill or pause its process',
    params: NodeActionPath,
    query: ChangeQuery,
    answer: ClusterChange,
    async handle(call) {
      const { params, query, caller, nodes } = call;
      const { node, action } = params;
      const { dryRun = false } = query;
      if (action !== 'drain' && action !== 'undrain') return actOnProcess(call, node, action, dryRun);
      const change = await carryOut(
        (action === 'drain' ? drainNode : resumeNode)(await nodeAccess(nodes, caller.cluster), node),
        dryRun,
      );
      expireKnownCluster(caller);
      return { ...change, command: ledgermq('nodes', action === 'drain' ? 'drain' : 'resume', node) };
    },
  }),
];

export function nodesOf({ brokers, known }: Survey, local: LocalNodes | null): ClusterNode[] {
  const replicas = brokers.flatMap(({ state }) => state.replicas);
  const members = new Set(known.groups.flatMap((group) => group.members.map(({ id }) => id)));
  const ids = new Set([...known.nodes.map(({ id }) => id), ...replicas.map(({ nodeId }) => nodeId)]);
  return [...(ids.size === 0 ? (local?.ids ?? []) : ids)].sort().map((nodeId) => {
    const node = known.nodes.find(({ id }) => id === nodeId);
    const responding = replicas.find((one) => one.nodeId === nodeId && one.role !== null);
    return {
      nodeId,
      address: responding?.adminAddress ?? null,
      reachable: responding !== undefined,
      spare: node !== undefined && !replicas.some((one) => one.nodeId === nodeId) && !members.has(nodeId),
      drained: node?.drained ?? false,
      release: responding?.release ?? null,
      process: local?.stateOf(nodeId) ?? null,
    };
  });
}

function brokerJson(
  { state, answers, loads }: Survey['brokers'][number],
  { groups }: Survey['known'],
): BrokerGroup {
  const { brokerName, mode, master, failuresTolerated, voters } = state;
  const group = groups.find((one) => one.brokerName === brokerName);
  return {
    ...{ brokerName, mode, master, failuresTolerated },
    preferredMaster: hasFixedMaster(state) ? null : (group?.preferredLeader ?? null),
    replicas: state.replicas.map((replica) => {
      const { nodeId, role, term, lastIndex, commitIndex, appliedIndex, lag, diskUsedRatio, work, problem } =
        replica;
      const indexes = { term, lastIndex, commitIndex, appliedIndex, lag };
      const load = loadJson(loads.get(nodeId));
      return {
        nodeId,
        role,
        voter: voters.includes(nodeId),
        ...indexes,
        diskUsedRatio,
        work,
        ...load,
        problem,
      };
    }),
    elections: electionsOf(answers).map(({ term, master: winner, at }) => ({
      term,
      master: winner,
      time: at,
    })),
  };
}

function loadJson(load: ReplicaLoad | undefined): Pick<Replica, 'logBytes' | 'syncs' | 'operations'> {
  const { logBytes = null, syncs = null, operations = null } = load ?? {};
  return {
    ...{ logBytes, syncs },
    operations:
      operations?.map(({ work, member = null, percent, msLeft = null }) => ({
        work,
        member,
        percent,
        msLeft,
      })) ?? null,
  };
}

export const NOTHING_TO_DO = 'nothing to do';

/** @param signal ends the wait for a node that catches up */
export async function carryOut(
  change: Change,
  dryRun: boolean,
  signal?: AbortSignal,
): Promise<Omit<Result<ClusterChange>, 'command'>> {
  const { steps, warnings = [] } = await (dryRun ? change.plan() : execute(change, { signal }));
  return {
    dryRun,
    effect: steps.map(({ description }) => description).join(', then ') || NOTHING_TO_DO,
    warnings,
  };
}

async function actOnProcess(
  { caller, gaps, nodes: { local } }: Call,
  node: string,
  action: ProcessAction,
  dryRun: boolean,
): Promise<Result<ClusterChange>> {
  if (local === null)
    throw new Problem('refused', `only the console of \`ledgermq up\` can ${action} a node`);
  if (action === 'pause' && !system.hasSignals) throw new Problem('refused', CANNOT_PAUSE);
  const survey = dryRun || action === 'kill' || action === 'pause' ? await caller.figure(SURVEY, gaps) : null;
  const isNew = local.stateOf(node) === null;
  if (isNew && action !== 'start') throw new Problem('not-found', `\`ledgermq up\` runs no node ${node}`);
  if (isNew) local.requireNew(node);
  const pid = isNew ? null : local.pidOf(node);
  const states = action === 'kill' || action === 'pause' ? (survey?.value.brokers ?? []) : [];
  const led = states.filter(({ state }) => state.master === node && !needs(state, node));
  if (!dryRun) {
    const announcement = createRequest(RequestCode.LEDGERMQ_ANNOUNCE_NODE_ACTION, { node, action });
    await caller.cluster.nameServers.request(announcement);
    await local.act(node, action, caller.user);
    if (isNew) expireKnownCluster(caller);
    if (action === 'pause')
      for (const address of addressesOf(node, states)) caller.cluster.expectSilence(address);
  }
  if (isNew) {
    const effect = `${node} starts on this machine and joins the cluster, without replicas`;
    return { dryRun, effect, warnings: local.warningsAbout(node, true), command: null };
  }
  const names = led.map(({ state }) => state.brokerName).join(', ');
  return {
    dryRun,
    effect: `${node} ${EFFECTS[action]}${names === '' ? '' : `; the others elect a new master of ${names}`}`,
    warnings: states
      .filter(({ state }) => needs(state, node))
      .map(({ state }) => `${state.brokerName} accepts no messages without ${node}`),
    command:
      action === 'start' || pid === null || !system.hasSignals ? null : `kill -${SIGNALS[action]} ${pid}`,
  };
}

/** The addresses at which the replicas of a node respond. For a master, that includes the gateway. */
function addressesOf(node: string, brokers: Survey['brokers']): string[] {
  return brokers
    .flatMap(({ state }) => state.replicas.filter(({ nodeId }) => nodeId === node))
    .flatMap(({ address, listenAddress }) => [address, listenAddress])
    .filter((address) => address !== null);
}

function needs({ voters, replicas, failuresTolerated }: BrokerState, node: string): boolean {
  const isCopy = replicas.some((one) => one.nodeId === node && one.isCopy);
  return failuresTolerated === 0 && isCopy && voters.includes(node);
}

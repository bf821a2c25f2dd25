import {
  checkAvailability,
  checkKnownCluster,
  hasFixedMaster,
  knownCluster,
  probesWith,
  unregisteredBrokers,
  withGatewayConfirmed,
  withStartingNodes,
  worstFirst,
} from '@ledgermq/admin';
import {
  brokerStates,
  type Administration,
  type BrokerSelection,
  type BrokerState,
  type ReplicaState,
  type SetAsideMessage,
} from '@ledgermq/client/internal';
import process from 'node:process';
import { countOf, countText, durationText } from '@ledgermq/platform';
import { printFindings } from '../screen/findings.ts';
import { print } from '../screen/output.ts';
import { printJson } from '../screen/results.ts';
import { printTable, type Column } from '../screen/table.ts';
import type { ClusterCommand, ClusterOptions } from './cluster-command.ts';

type BrokerRow = BrokerState & { readonly preferredMaster: string | null };

const BROKERS: readonly Column<BrokerRow>[] = [
  { title: 'BROKER GROUP', cell: ({ brokerName }) => brokerName, long: true },
  { title: 'MASTER', cell: ({ master, replicas }) => master ?? (replicas.length === 0 ? 'unknown' : 'none') },
  { title: 'VOTERS', cell: ({ voters, mode }) => (hasFixedMaster({ mode }) ? '-' : voters.join(',')) },
  {
    title: 'COPIES',
    cell: ({ copies, voters, learners }) =>
      voters.length === 0 ? '-' : `${copies} of ${voters.length + learners.length}`,
  },
  {
    title: 'MAY FAIL',
    cell: ({ master, mode, failuresTolerated }) => {
      if (master === null) return '-';
      return hasFixedMaster({ mode }) ? 'no failover' : countOf(failuresTolerated, 'node');
    },
  },
  { title: 'MODE', cell: ({ mode }) => mode ?? '-' },
  { title: 'VERSION', cell: ({ clusterVersion }) => numberText(clusterVersion), right: true },
  { title: 'PREFERRED', cell: ({ preferredMaster }) => preferredMaster ?? '', optional: true },
];

type ReplicaRow = ReplicaState & Pick<BrokerState, 'brokerName' | 'mode' | 'voters'>;

const REPLICAS: readonly Column<ReplicaRow>[] = [
  { title: 'BROKER GROUP', cell: ({ brokerName }) => brokerName, long: true },
  { title: 'NODE', cell: ({ nodeId }) => nodeId },
  { title: 'ROLE', cell: roleText },
  { title: 'ADDRESS', cell: ({ address }) => address ?? '-' },
  {
    title: 'TERM',
    cell: ({ term, mode }) => numberText(hasFixedMaster({ mode }) ? null : term),
    right: true,
  },
  { title: 'COMMITTED', cell: ({ commitIndex }) => numberText(commitIndex), right: true },
  { title: 'LAG', cell: ({ lag }) => numberText(lag), right: true },
  { title: 'RELEASE', cell: releaseText },
  { title: 'THREADS', cell: ({ groupThreads }) => numberText(groupThreads), right: true },
  { title: 'WORK', cell: ({ work }) => work, long: true, optional: true },
];

const SET_ASIDE: readonly Column<SetAsideMessage>[] = [
  { title: 'DUTY', cell: ({ duty }) => duty },
  { title: 'LOG ADDRESS', cell: ({ physicalOffset }) => String(physicalOffset), right: true },
  { title: 'FAILURES', cell: ({ failures }) => countText(failures), right: true },
  { title: 'RETRY IN', cell: ({ retryInMs }) => durationText(retryInMs), right: true },
  { title: 'ERROR', cell: ({ error }) => error, long: true },
];

export function addStatus(program: ClusterCommand): void {
  program
    .command('status')
    .description(
      'show the master, the voters and the copies of each broker group; exits with 1 if one does not serve its clients',
    )
    .selects('broker', 'cluster')
    .examples('ledgermq status', 'ledgermq status --json | jq .failuresTolerated')
    .administer(status);
}

async function status({ cluster }: Administration, options: ClusterOptions & BrokerSelection): Promise<void> {
  const names = await cluster.brokers(options);
  const asked = await brokerStates(cluster, names);
  const probes = probesWith(cluster.ports.tls);
  const states = await Promise.all(
    asked.map(async (state) =>
      withStartingNodes(cluster, await withGatewayConfirmed(cluster, state), probes),
    ),
  );
  const isWhole = options.broker === undefined && options.cluster === undefined;
  const all = await knownCluster(cluster, states);
  const known = isWhole ? all : { nodes: [], groups: [] };
  states.push(...(await unregisteredBrokers(cluster, known, names)));
  const findings = worstFirst([...states.flatMap(checkAvailability), ...checkKnownCluster(known)]);
  if (findings.some(({ severity }) => severity === 'critical')) process.exitCode = 1;
  const brokers = states.map((state): BrokerRow => {
    const group = all.groups.find(({ brokerName }) => brokerName === state.brokerName);
    return { ...state, preferredMaster: hasFixedMaster(state) ? null : (group?.preferredLeader ?? null) };
  });
  if (options.json) {
    for (const state of brokers) printJson({ ...state, findings: worstFirst(checkAvailability(state)) });
    return;
  }
  await printTable(brokers, BROKERS, process.stdout);
  print();
  const rows = states.flatMap(({ brokerName, mode, voters, replicas }) =>
    replicas.map((replica) => ({ ...replica, brokerName, mode, voters })),
  );
  await printTable(rows, REPLICAS, process.stdout);
  if (findings.length > 0) print();
  printFindings(findings);
  for (const { brokerName, warnings } of states)
    for (const warning of warnings) print(`${brokerName}: ${warning}`);
  for (const { brokerName, setAsideCount, setAside } of states) {
    if (setAsideCount === 0) continue;
    print();
    print(`${brokerName}: ${countOf(setAsideCount, 'message')} set aside; see the log of its master`);
    await printTable(setAside, SET_ASIDE, process.stdout);
  }
}

/** `--json` calls every replica that follows a master a slave, as RocketMQ does. */
function roleText({ role, problem, mode, voters, nodeId }: ReplicaRow): string {
  if (role === 'none') return 'no member';
  if (role !== 'slave' || hasFixedMaster({ mode })) return role ?? problem ?? '';
  return voters.includes(nodeId) ? 'follower' : 'learner';
}

/** With the highest cluster version that it supports. */
function releaseText({ release, supportedClusterVersion }: ReplicaState): string {
  return supportedClusterVersion === null ? '-' : `${release ?? '-'} (v${supportedClusterVersion})`;
}

function numberText(number: number | null): string {
  return number === null ? '-' : countText(number);
}

import {
  groupSummariesOn,
  joinedSummaries,
  knownCluster,
  type GroupSummary,
  type KnownCluster,
} from '@ledgermq/admin';
import { askReplicas, brokerStateOf, type BrokerState, type ReplicaAnswers } from '@ledgermq/client/internal';
import type { Caller, Figure } from './caller.ts';
import { ReplicaLoads, type ReplicaLoad } from './replica-load.ts';

export interface Survey {
  readonly brokers: readonly {
    readonly state: BrokerState;
    readonly answers: ReplicaAnswers;
    /** By node. */
    readonly loads: ReadonlyMap<string, ReplicaLoad>;
  }[];
  readonly known: KnownCluster;
}

/** What the nodes said last, for the time when none responds. */
const LAST_KNOWN = new WeakMap<Caller, { readonly known: KnownCluster; readonly at: number }>();
const KNOWN_MS = 5_000;
const LOADS = new WeakMap<Caller, ReplicaLoads>();

/** The state of every replica, as `ledgermq status` reads it. */
export const SURVEY: Figure<Survey> = {
  freshMs: ({ brokers }) => 100 * Math.max(2, brokers.length),
  async read(caller, gaps) {
    const { cluster } = caller;
    const loads = LOADS.get(caller) ?? new ReplicaLoads();
    LOADS.set(caller, loads);
    const withState = (answers: ReplicaAnswers) => ({
      answers,
      state: brokerStateOf(answers),
      loads: loads.of(answers, Date.now()),
    });
    const names = [...(await cluster.info()).brokerAddrTable.keys()];
    const registered = (await Promise.all(names.map((name) => askReplicas(cluster, name)))).map(withState);
    const known = await knownTo(
      caller,
      registered.map(({ state }) => state),
    );
    const others = known.groups
      .filter(({ brokerName }) => !names.includes(brokerName))
      .map((group) => askReplicas(cluster, group.brokerName, group));
    const brokers = [...registered, ...(await Promise.all(others)).map(withState)];
    brokers.sort((a, b) => a.state.brokerName.localeCompare(b.state.brokerName));
    for (const { state } of brokers) {
      if (!state.replicas.some(({ role }) => role === 'master'))
        gaps.add({ source: state.brokerName, reason: 'it has no master that responds' });
    }
    return { brokers, known };
  },
};

/** For after a change of the cluster's state. */
export function expireKnownCluster(caller: Caller): void {
  const last = LAST_KNOWN.get(caller);
  if (last !== undefined) LAST_KNOWN.set(caller, { ...last, at: -Infinity });
}

async function knownTo(caller: Caller, states: readonly BrokerState[]): Promise<KnownCluster> {
  const last = LAST_KNOWN.get(caller);
  if (last !== undefined && performance.now() - last.at < KNOWN_MS) return last.known;
  const known = await knownCluster(caller.cluster, states);
  if (known.nodes.length === 0) return last?.known ?? known;
  LAST_KNOWN.set(caller, { known, at: performance.now() });
  return known;
}

/** All consumer groups. The more there are, the less often they are read, so the cost for the brokers stays the same. */
export const GROUPS: Figure<readonly GroupSummary[]> = {
  freshMs: (groups) => 1_000 + 30 * groups.length,
  async read({ cluster }, gaps) {
    return joinedSummaries((await gaps.fromBrokers((name) => groupSummariesOn(cluster, name))).flat());
  },
};

export const TOPIC_COUNT: Figure<number> = {
  freshMs: (count) => 2_000 + 6 * count,
  read: async ({ admin }) => (await admin.topics.names()).length,
};

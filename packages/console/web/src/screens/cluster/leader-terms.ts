import type { BrokerGroup, ClusterState } from '../../data/api.ts';

/** A time with one master, or with none. */
export interface LeaderTerm {
  readonly from: number;
  readonly master: string | null;
  readonly term: number | null;
}

const KEPT = 32;

/** Combines the elections that the nodes remember with the times in which this page saw no master. */
export class LeaderTerms {
  readonly #byBroker = new Map<string, readonly LeaderTerm[]>();

  observe({ time, brokers }: ClusterState): void {
    for (const broker of brokers) this.#byBroker.set(broker.brokerName, this.#merged(broker, time));
  }

  /** The oldest first. */
  of(brokerName: string): readonly LeaderTerm[] {
    return this.#byBroker.get(brokerName) ?? [];
  }

  #merged({ brokerName, elections, master, replicas }: BrokerGroup, now: number): readonly LeaderTerm[] {
    const known = this.of(brokerName);
    const added = elections.filter(({ term }) => !known.some((leaderTerm) => leaderTerm.term === term));
    const leaderTerms = [...known, ...added.map(({ time, ...won }) => ({ from: time, ...won }))].sort(
      (a, b) => a.from - b.from,
    );
    const last = leaderTerms.at(-1);
    if (master !== (last?.master ?? null) && now > (last?.from ?? 0)) {
      const term = replicas.find(({ nodeId }) => nodeId === master)?.term ?? null;
      // No replica has said when this master was elected. The first one that this page sees may be much older.
      leaderTerms.push({ from: now, master, term: last === undefined ? null : term });
    }
    return leaderTerms.slice(-KEPT);
  }
}

import type { ReplicaAnswers } from '@ledgermq/client/internal';
import {
  decodeOperations,
  decodeSyncs,
  OPERATIONS_FACT,
  SYNCS_FACT,
  type LongOperation,
} from '@ledgermq/protocol';

export interface ReplicaLoad {
  readonly logBytes: number | null;
  /** Null if the node does not tell. */
  readonly operations: readonly LongOperation[] | null;
  readonly syncs: RecentSyncs | null;
}

export interface RecentSyncs {
  readonly count: number;
  /** The bound of the bucket that has the 99th percentile; null without syncs, and above the last bound. */
  readonly p99MsMax: number | null;
  /** Ms since 1970; null for the start of the replica. */
  readonly since: number | null;
}

interface Sample {
  readonly time: number;
  readonly counts: ReadonlyMap<number, number>;
}

interface Watched {
  /** A replica that has started again counts from 0. */
  readonly boot: string | undefined;
  older: Sample | null;
  newer: Sample;
}

const WINDOW_MS = 60_000;

/** The load of replicas, from the facts that were read for their Raft state anyway. */
export class ReplicaLoads {
  /** By broker group and node. */
  readonly #watched: Map<string, Watched> = new Map();

  /** By node. Syncs are those of the last one to two minutes or, in the first minute of watching, all since the replica's start. */
  of({ brokerName, answered }: ReplicaAnswers, time: number): Map<string, ReplicaLoad> {
    for (const [key, { newer }] of this.#watched)
      if (time - newer.time > 2 * WINDOW_MS) this.#watched.delete(key);
    return new Map(
      answered.map(({ address, facts }) => {
        const nodeId = facts.get('nodeId') ?? address;
        const bytes = Number(facts.get('commitLogMaxOffset')) - Number(facts.get('commitLogMinOffset'));
        const counts = decodeSyncs(facts.get(SYNCS_FACT));
        const key = JSON.stringify([brokerName, nodeId]);
        return [
          nodeId,
          {
            logBytes: bytes >= 0 ? bytes : null,
            operations: decodeOperations(facts.get(OPERATIONS_FACT)),
            syncs: counts && this.#recent(key, facts.get('bootTimestamp'), { time, counts }),
          },
        ];
      }),
    );
  }

  #recent(key: string, boot: string | undefined, sample: Sample): RecentSyncs {
    const known = this.#watched.get(key);
    const watched = known !== undefined && known.boot === boot ? known : { boot, older: null, newer: sample };
    this.#watched.set(key, watched);
    if (sample.time - watched.newer.time >= WINDOW_MS)
      [watched.older, watched.newer] = [watched.newer, sample];
    const { older } = watched;
    const added = [...sample.counts].map(([bound, all]) => ({
      bound,
      count: Math.max(0, all - (older?.counts.get(bound) ?? 0)),
    }));
    const count = added.reduce((sum, bucket) => sum + bucket.count, 0);
    let missing = Math.ceil(0.99 * count);
    const { bound = Infinity } = added.find((bucket) => (missing -= bucket.count) <= 0) ?? {};
    return { count, p99MsMax: count === 0 || bound === Infinity ? null : bound, since: older?.time ?? null };
  }
}

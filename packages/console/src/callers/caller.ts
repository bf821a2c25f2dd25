import type { Probes } from '@ledgermq/admin';
import { DefaultMQProducer } from '@ledgermq/client';
import { Administration, type Cluster } from '@ledgermq/client/internal';
import type { Credentials } from '@ledgermq/protocol';
import { ResponseGaps } from './gaps.ts';
import { AdaptiveTimeout, CONFIRMED_SILENCE_MS } from './adaptive-timeout.ts';
import { Kept } from './kept.ts';
import { LateTakes } from './late-takes.ts';
import { WatchedCluster } from './watched-cluster.ts';

/** Where the cluster is. */
export interface ClusterAddress {
  readonly namesrvs: readonly string[];
  readonly ports: Cluster['ports'];
  readonly probes: Probes;
}

/** Something that is costly to read, and that needs `Get` on the cluster. */
export interface Figure<Value> {
  read(caller: Caller, gaps: ResponseGaps): Promise<Value>;
  /** For how long a value is used. */
  freshMs(value: Value): number;
}

export interface Reading<Value> {
  readonly value: Value;
  /** Milliseconds since 1970. */
  readonly time: number;
  readonly gaps: ResponseGaps;
}

const SILENT_BROKER_MS = 300;

/** One user's connections to the cluster. Every request is signed with its keys, so the cluster decides what it may do. */
export class Caller {
  readonly admin: Administration;
  readonly cluster: WatchedCluster;
  readonly namesrvs: readonly string[];
  readonly probes: Probes;
  readonly lateTakes: LateTakes = new LateTakes();
  readonly #timeout: AdaptiveTimeout = new AdaptiveTimeout(CONFIRMED_SILENCE_MS, SILENT_BROKER_MS);
  readonly #figures: Map<object, Kept<Reading<unknown>>> = new Map();
  readonly #requireClusterGet: (cluster: Cluster) => Promise<void>;
  #producer: DefaultMQProducer | null = null;

  /** @param requireClusterGet rejects unless the user has `Get` on the cluster now */
  constructor(
    { namesrvs, ports, probes }: ClusterAddress,
    credentials: Credentials | null,
    requireClusterGet: (cluster: Cluster) => Promise<void>,
  ) {
    this.namesrvs = namesrvs;
    this.probes = probes;
    this.cluster = new WatchedCluster(namesrvs, ports, credentials);
    this.admin = new Administration(this.cluster);
    this.#requireClusterGet = requireClusterGet;
  }

  /** Null without access control. */
  get user(): string | null {
    return this.cluster.credentials?.accessKey ?? null;
  }

  get producer(): DefaultMQProducer {
    return (this.#producer ??= new DefaultMQProducer('ledgermq_console', {
      namesrvAddr: this.namesrvs.join(';'),
      credentials: this.cluster.credentials ?? undefined,
      tls: this.cluster.ports.tls,
    }));
  }

  newGaps(): ResponseGaps {
    return new ResponseGaps(this.cluster, this.#timeout);
  }

  /** A recent value, which was read with the keys of this user. Adds what it lacks to `gaps`. */
  async figure<Value>(figure: Figure<Value>, gaps: ResponseGaps): Promise<Reading<Value>> {
    await this.#requireClusterGet(this.cluster);
    const reading = await this.#keptOf(figure).get();
    gaps.add(...reading.gaps.list);
    return reading;
  }

  /** After a change, so that the user sees its effect. */
  forgetFigures(): void {
    for (const kept of this.#figures.values()) kept.forget();
  }

  async close(): Promise<void> {
    this.cluster.close();
    await this.#producer?.shutdown();
  }

  #keptOf<Value>(figure: Figure<Value>): Kept<Reading<Value>> {
    const read = async (): Promise<Reading<Value>> => {
      const gaps = this.newGaps();
      const time = Date.now();
      return { value: await figure.read(this, gaps), time, gaps };
    };
    const known = this.#figures.get(figure) as Kept<Reading<Value>> | undefined;
    const kept = known ?? new Kept(read, ({ value }) => figure.freshMs(value));
    this.#figures.set(figure, kept as Kept<Reading<unknown>>);
    return kept;
  }
}

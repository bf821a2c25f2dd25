import { AccessDeniedException, MQError, NoResponseError, problemOf } from '@ledgermq/client/internal';
import type { Cluster } from '@ledgermq/client/internal';
import { Problem } from '../errors.ts';
import type { Impatience } from './impatience.ts';

export interface Gap {
  readonly source: string;
  readonly reason: string;
}

const GAPS_MAX = 50;

/** Reads what can be read, and records what a response leaves out. */
export class Gaps {
  readonly list: Gap[] = [];
  /** Those of `fromBrokers`. */
  readonly #failed: Map<string, MQError> = new Map();
  readonly #cluster: Cluster;
  readonly #impatience: Impatience;

  constructor(cluster: Cluster, impatience: Impatience) {
    this.#cluster = cluster;
    this.#impatience = impatience;
  }

  add(...gaps: readonly Gap[]): void {
    for (const gap of gaps) {
      const isKnown = this.list.some(({ source }) => source === gap.source);
      if (!isKnown && this.list.length < GAPS_MAX) this.list.push(gap);
    }
  }

  /** For a part of a response: null if the cluster fails or refuses. */
  async optional<Value>(source: string, read: () => Promise<Value>): Promise<Value | null> {
    try {
      return await read();
    } catch (error) {
      if (!(error instanceof MQError || error instanceof Problem)) throw error;
      this.add({ source, reason: problemOf(error) });
      return null;
    }
  }

  /**
   * Asks each broker group by itself, and returns the results of those that respond soon.
   *
   * @param brokers default: all
   * @throws AccessDeniedException, because a refusal is no gap.
   */
  async fromBrokers<Value>(
    read: (brokerName: string) => Promise<Value>,
    brokers?: readonly string[],
  ): Promise<Value[]> {
    const results = (brokers ?? (await this.#cluster.brokers())).map(async (source) => {
      const late = (): Error => new NoResponseError('no response', { outcome: 'unavailable' });
      try {
        return [await this.#impatience.wait(source, read(source), late)];
      } catch (error) {
        if (!(error instanceof MQError) || error instanceof AccessDeniedException) throw error;
        this.#failed.set(source, error);
        this.add({ source, reason: problemOf(error) });
        return [];
      }
    });
    return (await Promise.all(results)).flatMap((result): Value[] => result);
  }

  /** Before a change, which would otherwise be made in only some broker groups. */
  requireNone(): void {
    for (const [source, error] of this.#failed)
      throw new Problem(
        'unavailable',
        `nothing was changed, because ${source} is missing: ${problemOf(error)}`,
      );
  }

  /** Throws the first failure if all of these broker groups have failed. */
  requireSome(brokers: readonly string[]): void {
    const [first] = this.#failed.values();
    if (first !== undefined && brokers.every((name) => this.#failed.has(name))) throw first;
  }

  /** The error for something that was not found. Where a broker group is missing, it may still exist. */
  notFound(what: string): Problem {
    const [gap] = this.list;
    return gap === undefined
      ? new Problem('not-found', `there is no ${what}`)
      : new Problem('unavailable', `the ${what} was not found, but ${gap.source} is missing: ${gap.reason}`);
  }
}

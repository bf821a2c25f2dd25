import { Gaps, MQError, NoResponseError, problemOf, type Cluster } from '@ledgermq/client/internal';
import { Problem } from '../errors.ts';
import type { AdaptiveTimeout } from './adaptive-timeout.ts';

/** What a response leaves out. It does not wait for broker groups that hang. */
export class ResponseGaps extends Gaps {
  constructor(cluster: Cluster, timeout: AdaptiveTimeout) {
    const late = (): Error => new NoResponseError('no response', { outcome: 'unavailable' });
    super(cluster, (brokerName, answer) => timeout.wait(brokerName, answer, late));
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

  /** The error for something that was not found. Where a broker group is missing, it may still exist. */
  notFound(what: string): Problem {
    const [gap] = this.list;
    return gap === undefined
      ? new Problem('not-found', `there is no ${what}`)
      : new Problem('unavailable', `the ${what} was not found, but ${gap.source} is missing: ${gap.reason}`);
  }
}

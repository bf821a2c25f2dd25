import { LOSSES, type Failover, type Loss } from './failover-run.ts';
import type { ElectionLog } from './election-log.ts';
import type { Profile } from './failover-options.ts';
import { distributionOf, type Distribution } from './percentiles.ts';

/** Milliseconds after the loss of a master; if a majority was killed, after its restart. */
export interface FailoverFigures {
  /** Another member stopped waiting for the master. */
  readonly detected: Distribution | null;
  readonly elected: Distribution | null;
  /** The new master had committed its first entry. */
  readonly committed: Distribution | null;
  /** The first send that began after the loss was acknowledged. */
  readonly acknowledged: Distribution | null;
  /** The first message that was sent after the loss reached the consumer. */
  readonly delivered: Distribution | null;
  /** The duration of the slowest acknowledged send. Some stored results lack it. */
  readonly slowest?: Distribution | null;
}

/** The file failover.json in the directory of the results. */
export interface FailoverResult {
  readonly commit: string;
  readonly command: string;
  readonly startedAt: number;
  readonly machine: Readonly<Record<string, unknown>>;
  /** Sends that failed although their group had a majority. */
  readonly failedSends: number;
  readonly lost: number;
  readonly repeated: number;
  /** Losses after which no send was acknowledged, or no message was delivered. */
  readonly unfinished: number;
  /** Acknowledged messages that never reached the consumer. */
  readonly undelivered: number;
  /** Cases of the checker that did not pass. */
  readonly problems: readonly string[];
  readonly profile: Profile;
  /** See `convergenceIn`. */
  readonly convergenceMs: number | null;
  readonly figures: Readonly<Partial<Record<Loss, FailoverFigures>>>;
}

export const STEPS = ['detected', 'elected', 'committed', 'acknowledged', 'delivered', 'slowest'] as const;

/** The distributions by kind of loss, with the elections from the logs of the nodes. */
export function figuresOf(failovers: readonly Failover[], elections: ElectionLog): FailoverResult['figures'] {
  const figures: Partial<Record<Loss, FailoverFigures>> = {};
  for (const loss of LOSSES) {
    const own = failovers.filter((failover) => failover.loss === loss);
    if (own.length === 0) continue;
    const steps = own.map(({ group, lostAt, firstAckMs, endedAt }) => {
      const { detected, elected, committed } = elections.after(
        group,
        lostAt,
        // A master whose disk hangs acknowledges sends before it is replaced.
        loss === 'hung-disk' ? endedAt : lostAt + Math.ceil(firstAckMs ?? Infinity),
      );
      const since = (time: number | null): number | null => (time === null ? null : time - lostAt);
      return { detected: since(detected), elected: since(elected), committed: since(committed) };
    });
    figures[loss] = {
      detected: known(steps.map(({ detected }) => detected)),
      elected: known(steps.map(({ elected }) => elected)),
      committed: known(steps.map(({ committed }) => committed)),
      acknowledged: known(own.map(({ firstAckMs }) => firstAckMs)),
      delivered: known(own.map(({ consumerGapMs }) => consumerGapMs)),
      slowest: known(own.map(({ slowestMs }) => slowestMs)),
    };
  }
  return figures;
}

function known(samples: readonly (number | null)[]): Distribution | null {
  const figures = distributionOf(samples.filter((sample) => sample !== null));
  if (figures === null) return null;
  const { count, p50, p90, p99, max } = figures;
  const round = Math.round;
  return { count, p50: round(p50), p90: round(p90), p99: round(p99), max: round(max) };
}

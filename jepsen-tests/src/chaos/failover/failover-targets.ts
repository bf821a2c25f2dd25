import type { FailoverResult } from './failover-result.ts';
import type { Loss } from './failover-run.ts';

/** A target time. Times depend on the machine, so a run that misses one does not fail. */
export interface Target {
  readonly name: string;
  readonly limitMs: number;
  /** Null if it never happened. */
  readonly measuredMs: number | null;
  readonly outcome: 'met' | 'missed';
}

type Limit = readonly [loss: Loss, figure: 'p50' | 'p99' | 'max', limitMs: number];

const SILENT_MS = { default: 3_000, fast: 1_000 } as const;
const RESTART_MS = 3_000;
const CONVERGENCE_MS = 10_000;

/** The targets for the first acknowledgement after the losses of a run, and for convergence. */
export function targetsOf({
  figures,
  profile,
  convergenceMs,
}: Pick<FailoverResult, 'figures' | 'profile' | 'convergenceMs'>): Target[] {
  const limits: readonly Limit[] = [
    ['kill', 'p50', 150],
    ['kill', 'p99', 500],
    ['kill', 'max', 2_000],
    ['pause', 'p99', SILENT_MS[profile]],
    ['isolate', 'p99', SILENT_MS[profile]],
    ['kill-majority', 'max', RESTART_MS],
    ['kill-all', 'max', RESTART_MS],
    ['hung-disk', 'max', 5_000],
    ['forgotten-connections', 'max', 10_000],
  ];
  return [
    ...limits
      .filter(([loss]) => figures[loss] !== undefined)
      .map(([loss, figure, limitMs]) =>
        target(`${loss}: acknowledged, ${figure}`, limitMs, figures[loss]?.acknowledged?.[figure] ?? null),
      ),
    convergenceTarget(convergenceMs),
  ];
}

function convergenceTarget(measuredMs: number | null): Target {
  return target('convergence, max', CONVERGENCE_MS, measuredMs);
}

function target(name: string, limitMs: number, measuredMs: number | null): Target {
  return {
    name,
    limitMs,
    measuredMs,
    outcome: measuredMs !== null && measuredMs <= limitMs ? 'met' : 'missed',
  };
}

import { TRAFFIC_STEP_MS, TRAFFIC_STEPS, type TrafficPoint } from '@ledgermq/protocol';
import type { TrafficStep } from './schemas/traffic.ts';

const FIGURES = ['stored', 'consumed', 'lag'] as const;
/** Replicas take their sample within the first 10 s of a step. */
const SAMPLED_MS = 12_000;

/**
 * Every step from the first that is known until now, summed over the broker groups.
 *
 * @param brokerGroups for each, the points of all its replicas
 */
export function trafficSums(brokerGroups: readonly (readonly TrafficPoint[])[], now: number): TrafficStep[] {
  const best = brokerGroups.map(bestByTime);
  let last = Math.floor((now - SAMPLED_MS) / TRAFFIC_STEP_MS) * TRAFFIC_STEP_MS;
  while (best.length > 0 && best.every((points) => points.has(last + TRAFFIC_STEP_MS)))
    last += TRAFFIC_STEP_MS;
  const times = Array.from({ length: TRAFFIC_STEPS }, (_, ago) => last - ago * TRAFFIC_STEP_MS).reverse();
  const first = times.findIndex((time) => best.some((points) => points.has(time)));
  return (first < 0 ? [] : times.slice(first)).map((time) =>
    sumOf(
      time,
      best.map((points) => points.get(time)),
    ),
  );
}

/** Replicas record the same traffic, so one point of each step counts: one with rates, and of those the master's. */
function bestByTime(points: readonly TrafficPoint[]): Map<number, TrafficPoint> {
  const rank = ({ stored, byMaster }: TrafficPoint): number => (stored === null ? 0 : 2) + Number(byMaster);
  return new Map(points.toSorted((a, b) => rank(a) - rank(b)).map((point) => [point.time, point]));
}

function sumOf(time: number, points: readonly (TrafficPoint | undefined)[]): TrafficStep {
  const step: TrafficStep = { time, stored: null, consumed: null, lag: null, partial: false };
  for (const name of FIGURES) {
    const known = points.flatMap((point) => point?.[name] ?? []);
    const sum = Math.round(100 * known.reduce((all, one) => all + one, 0)) / 100;
    const isPartial = known.length > 0 && known.length < points.length;
    step.partial ||= isPartial;
    // "At least 0" says nothing, and would look like a standstill.
    if (known.length > 0 && (sum > 0 || !isPartial)) step[name] = sum;
  }
  return step;
}

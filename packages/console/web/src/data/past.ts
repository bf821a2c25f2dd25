import type { Traffic } from './api.ts';
import { locate } from './route.ts';
import { useResource } from './use-resource.ts';

/** A point of a chart. */
export interface Point {
  readonly time: number;
  /** Null leaves a gap. */
  readonly value: number | null;
  /** The value lacks a broker group. */
  readonly partial?: boolean;
}

const EVERY_MS = 10_000;
/** The readings of the page are finer and more recent than the steps of the nodes, and replace them for this time. */
const RECENT_MS = 120_000;

/** The last hour as the nodes remember it: of the cluster, or of the topic or group at this path. */
export function usePast(...path: readonly string[]): Traffic | null {
  const { data, stale } = useResource<Traffic>(locate([...path, 'traffic']), EVERY_MS);
  return stale ? null : data;
}

/** Brokers of RocketMQ remember nothing, and nodes that have just started no rate. */
export function hasPast(past: Traffic | null): past is Traffic {
  return past?.steps.some(({ stored }) => stored !== null) === true;
}

/** One figure of the past, continued by the readings that the page has made since their last gap. */
export function withPast(
  past: Traffic | null,
  figure: 'stored' | 'consumed' | 'lag',
  readings: readonly Point[] = [],
): readonly Point[] {
  if (!hasPast(past)) return readings;
  const from = Date.now() - RECENT_MS;
  const recent = readings.slice(
    readings.findLastIndex(({ time, value }) => value === null || time < from) + 1,
  );
  const earlier = past.steps.filter(({ time }) => time < (recent[0]?.time ?? Infinity));
  return [
    ...earlier.map((step) => ({ time: step.time, value: step[figure], partial: step.partial })),
    ...recent,
  ];
}

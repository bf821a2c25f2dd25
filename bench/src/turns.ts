import type { LoadCost } from './cost-meter.ts';
import { sum } from './report.ts';

/** The speed of a shared machine changes within seconds, so what is compared takes short turns. */
const TURN = { warmupMs: 100, durationMs: 250 };

export type Figures = Omit<LoadCost, 'failed'>;
export type Timing = typeof TURN;

/** Warms each subject up, then measures them in turns until each has had `durationMs`. */
export async function inTurns<Subject>(
  subjects: readonly Subject[],
  { warmupMs, durationMs }: Timing,
  measure: (subject: Subject, timing: Timing) => Promise<LoadCost>,
): Promise<LoadCost[]> {
  for (const subject of subjects) await measure(subject, { warmupMs: 0, durationMs: warmupMs });
  const measured = subjects.map((subject) => ({ subject, turns: [] as LoadCost[] }));
  for (let turn = 0; turn * TURN.durationMs < durationMs; turn++) {
    for (const { subject, turns } of rotated(measured, turn)) turns.push(await measure(subject, TURN));
  }
  return measured.map(({ turns }) => combined(turns));
}

export function rotated<Item>(items: readonly Item[], by: number): Item[] {
  return [...items.slice(by % items.length), ...items.slice(0, by % items.length)];
}

export function figures(valueOf: (name: keyof Figures) => number): Figures {
  return {
    messagesPerSecond: valueOf('messagesPerSecond'),
    clusterMicros: valueOf('clusterMicros'),
    clientMicros: valueOf('clientMicros'),
  };
}

/** The cost of turns of equal length, as if they were one. */
function combined(turns: readonly LoadCost[]): LoadCost {
  const counted = turns.filter(({ messagesPerSecond }) => messagesPerSecond > 0);
  const rates = sum(counted.map(({ messagesPerSecond }) => messagesPerSecond));
  return {
    ...figures((name) => sum(counted.map((turn) => turn[name] * turn.messagesPerSecond)) / rates),
    messagesPerSecond: rates / turns.length,
    failed: sum(turns.map(({ failed }) => failed)),
  };
}

import type { LocalCluster } from '@ledgermq/cluster';
import { decodeProperties } from '@ledgermq/protocol';
import { JobProperty } from '@ledgermq/protocol/internal';
import { storedRecords } from '../../src/interop/stored-payloads.ts';

export interface Tick {
  readonly plannedAt: number;
  readonly storedAt: number;
}

/** The stored messages of a schedule, by planned time. */
export async function ticksOf(cluster: LocalCluster, topic: string, name: string): Promise<Tick[]> {
  const ticks = (await storedRecords(cluster, topic)).flatMap(({ properties, storeTimestamp }) => {
    const pairs = decodeProperties(properties);
    const tick = { plannedAt: Number(pairs.get(JobProperty.SCHEDULED_AT)), storedAt: storeTimestamp };
    return pairs.get(JobProperty.SCHEDULE_NAME) === name ? tick : [];
  });
  return ticks.sort((a, b) => a.plannedAt - b.plannedAt);
}

/** For a schedule of every second: the times that do not follow their predecessor, because one is missing or stored twice. */
export function irregular(ticks: readonly Tick[]): Tick[] {
  return ticks.slice(1).filter(({ plannedAt }, at) => plannedAt - (ticks[at] as Tick).plannedAt !== 1_000);
}

/** Empty if each of `expected` is stored once, and nothing else. */
export function miscounted(stored: readonly string[], expected: readonly string[]): string[] {
  const surplus = new Map(expected.map((one) => [one, -1]));
  for (const one of stored) surplus.set(one, (surplus.get(one) ?? 0) + 1);
  return [...surplus].flatMap(([one, count]) =>
    count === 0 ? [] : `${one}: ${count > 0 ? '+' : ''}${count}`,
  );
}

export const numbered = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, at) => `${prefix}-${at}`);

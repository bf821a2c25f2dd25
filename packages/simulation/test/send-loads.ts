import type { ExecutionContext } from 'ava';
import { runLoads, type Load, type LoadFigures, type LoadPlan } from '../src/scenarios/send-loads.ts';
import type { RunParameters } from '../src/seed/parameters.ts';

/** On a disk of 4 MiB/s: 3,000 messages of 16 kB, at most 1,000 at a time. */
export const IMPORT: Load = { seconds: 11.6, inFlightSeconds: 3.86, timeoutMs: 30_000, expects: 'stored' };

export type Variation = Partial<LoadPlan> & Pick<Partial<RunParameters>, 'waitTimeMillsInSendQueue'>;

/** Asserts that the loads get what they expect from three nodes, by default with disks of 2 MiB/s and messages of 16 kB. */
export async function assertLoads(
  t: ExecutionContext,
  gateway: boolean,
  loads: readonly Load[],
  { waitTimeMillsInSendQueue = 2_000, ...plan }: Variation = {},
): Promise<readonly LoadFigures[]> {
  const cluster = { masters: 'elected', nodes: 3, spareNodes: 0, groups: 1, groupThreads: 1 } as const;
  const { violations, figures } = await runLoads(
    1,
    { mibPerSecond: 2, bodyBytes: 16_000, loads, ...plan },
    { parameters: { ...cluster, gateway, flushDiskType: 'SYNC_FLUSH', waitTimeMillsInSendQueue } },
  );
  t.deepEqual(violations, []);
  t.true(figures.every(({ stored }) => stored > 0));
  return figures;
}

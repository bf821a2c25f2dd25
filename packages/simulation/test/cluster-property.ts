import { randomInt } from 'node:crypto';
import process from 'node:process';
import type { ExecutionContext } from 'ava';
import * as fc from 'fast-check';
import type { FaultStep } from '../src/faults/fault.ts';
import type { RunResult } from '../src/run/run-result.ts';
import { runSeed } from '../src/scenarios/elected.ts';
import type { RunParameters } from '../src/seed/parameters.ts';

/** Each seed selects one run of twelve faults. */
const SEEDS = [20_813, 20_261_159];
const VIRTUAL_MS = 15_000;
/** Maximum number of attempts to shrink a failing script; each is a whole run. */
const SHRINKS_MAX = 40;

/** Three nodes and a light load, because these tests are about the fault script. */
export const smallCluster: Partial<RunParameters> = {
  nodes: 3,
  spareNodes: 0,
  groups: 1,
  nameServers: 1,
  producers: 2,
  consumers: 2,
  topics: 1,
  queuesPerTopic: 2,
  burstShare: 0.5,
  bodyBytesMax: 64,
  flushDiskType: 'SYNC_FLUSH',
  liveness: null,
};

export interface ClusterProperty {
  readonly scripts: fc.Arbitrary<readonly FaultStep[]>;
  readonly parameters?: Partial<RunParameters>;
  /** Additional assertions for a run without violations. */
  readonly also?: (t: ExecutionContext, result: RunResult) => void;
}

/**
 * Asserts that no check reports a violation for any seed and script. A failure prints the seed and the shortest script found.
 * `npx ava dist/test/properties*.test.js -- --runs=500` tries many cases, different ones each time.
 */
export async function holdsUnderFaults(t: ExecutionContext, property: ClusterProperty): Promise<void> {
  const { scripts, parameters, also } = property;
  const runs = runsWanted();
  let left = Infinity;
  const holds = fc.property(fc.nat({ max: 1_000_000 }), scripts, async (seed, schedule) => {
    if (left === 0) return;
    left -= 1;
    const result = await runSeed(seed, {
      virtualMs: VIRTUAL_MS,
      schedule,
      parameters: { ...smallCluster, ...parameters },
    });
    const broken = result.violations.map(({ checker, message }) => `${checker}: ${message}`);
    if (broken.length > 0) {
      left = Math.min(left, SHRINKS_MAX);
      throw new Error(broken.join('\n'));
    }
    also?.(t, result);
  });
  // Without a seed, fast-check would use the fixed one of all tests.
  for (const seed of runs === null ? SEEDS : [randomInt(2 ** 31)]) {
    await fc.assert(holds, {
      seed,
      numRuns: runs ?? 1,
      noDefaultPlugins: true,
      plugins: [fc.defaultReporter({ includeErrorInReport: true })],
    });
  }
  t.pass();
}

function runsWanted(): number | null {
  const given = process.argv.find((argument) => argument.startsWith('--runs='));
  const runs = Number(given?.slice('--runs='.length));
  return Number.isSafeInteger(runs) && runs > 0 ? runs : null;
}

import { runFeatures } from './feature-run.ts';
import type { RunOptions, RunResult } from './run-result.ts';

/** The run of all features, in which consumers also take the messages by leases. */
export function runSeed(seed: number, options: RunOptions = {}): Promise<RunResult> {
  return runFeatures(seed, options, true);
}

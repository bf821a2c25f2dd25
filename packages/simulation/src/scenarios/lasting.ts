import { drawFaultPlan } from '../faults/fault-plan.ts';
import type { FaultStep } from '../faults/fault.ts';
import type { RunOptions, RunResult } from '../run/run-result.ts';
import { runScenario } from '../run/runner.ts';
import type { Scenario } from '../run/scenario.ts';
import { drawLastingParameters } from '../seed/parameter-drawing.ts';
import { overlappingFaults } from './elected.ts';

const VIRTUAL_MS = 9_000;

/** Runs one seed that consists mostly of the liveness phase, with a light load and often a gateway. */
export function runSeed(seed: number, options: RunOptions = {}): Promise<RunResult> {
  const { virtualMs = VIRTUAL_MS } = options;
  const scenario: Scenario<FaultStep> = {
    ...overlappingFaults(virtualMs),
    parameters: drawLastingParameters,
    // The plan is cut in the middle, so that the phase finds faults under way.
    schedule: (random, parameters) =>
      drawFaultPlan(random, parameters, 2 * virtualMs).filter(({ atMs }) => atMs < virtualMs),
  };
  return runScenario(scenario, seed, options);
}

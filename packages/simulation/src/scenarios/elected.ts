import { drawFaultPlan } from '../faults/fault-plan.ts';
import type { FaultStep } from '../faults/fault.ts';
import { Injector } from '../faults/injector.ts';
import type { RunOptions, RunResult } from '../run/run-result.ts';
import type { Run } from '../run/run.ts';
import { runScenario } from '../run/runner.ts';
import type { Scenario, Script } from '../run/scenario.ts';
import { drawElectedParameters } from '../seed/parameter-drawing.ts';

const VIRTUAL_MS = 120_000;
/** Time after the faults during which clients continue, so that they use the recovered cluster. */
const RECOVERY_MS = 5_000;

/** Runs one seed with elected masters and overlapping faults of all kinds. */
export function runSeed(seed: number, options: RunOptions = {}): Promise<RunResult> {
  return runScenario(overlappingFaults(options.virtualMs ?? VIRTUAL_MS), seed, options);
}

export function overlappingFaults(virtualMs: number): Scenario<FaultStep> {
  return {
    parameters: drawElectedParameters,
    schedule: (random, parameters) => drawFaultPlan(random, parameters, virtualMs),
    script: (run, schedule) => timedFaults(run, schedule, virtualMs),
  };
}

function timedFaults(run: Run, schedule: readonly FaultStep[], virtualMs: number): Script {
  const { world, checks } = run;
  const injector = new Injector(world, checks.atlas);
  for (const { atMs, fault } of schedule) world.after(atMs, () => injector.apply(fault));
  return {
    relaxes: {},
    get faults() {
      return injector.applied;
    },
    async play() {
      await run.pass(virtualMs);
      injector.stop();
      if (world.parameters.liveness !== null) return;
      world.heal();
      await run.pass(RECOVERY_MS);
    },
  };
}

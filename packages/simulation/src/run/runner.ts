import process from 'node:process';
import { Checks } from '../checks/checks.ts';
import { disturbClients } from '../faults/churn.ts';
import { EventLimitError } from '../machines/scheduler.ts';
import { SeededRandom } from '../seed/seeded-random.ts';
import { RawClient } from '../workload/raw-client.ts';
import { converged, isReplicated } from '../world/convergence.ts';
import { scrub } from '../world/scrub.ts';
import { SimWorld } from '../world/sim-world.ts';
import { LivenessPhase } from './liveness-phase.ts';
import type { RunOptions, RunResult } from './run-result.ts';
import { Run, RunAborted } from './run.ts';
import type { Scenario, Script } from './scenario.ts';
import { StrayRejections } from './stray-rejections.ts';
import { Turns } from './turns.ts';

/** Maximum time until everything must have converged. */
const CONVERGENCE_MS = 60_000;
/** After this time a background sync has run on every node. */
const FLUSH_MS = 2_000;

const turns = new Turns();

/**
 * Runs one seed of a scenario: the whole cluster with workload and faults, then the liveness phase and its convergence, under all invariants. Runs in one
 * process do not overlap.
 */
export function runScenario<Step>(
  scenario: Scenario<Step>,
  seed: number,
  options: RunOptions<Step>,
): Promise<RunResult<Step>> {
  return turns.take(() => execute(scenario, seed, options));
}

async function execute<Step>(
  scenario: Scenario<Step>,
  seed: number,
  options: RunOptions<Step>,
): Promise<RunResult<Step>> {
  const startedAt = process.hrtime.bigint();
  const root = new SeededRandom(seed);
  const parameters = { ...scenario.parameters(root), ...options.parameters };
  const schedule = options.schedule ?? scenario.schedule(root.stream('faults'), parameters);
  const world = new SimWorld(
    seed,
    parameters,
    options.onEvent ?? null,
    (ports) => script.client?.(ports) ?? new RawClient(ports),
  );
  const checks = new Checks(world, () => script.relaxes);
  const run = new Run(world, checks, options.untilViolation === true);
  const script: Script = scenario.script(run, schedule);
  const rejections = new StrayRejections((error) => world.thrown(world.scheduler.current, error));
  try {
    world.start();
    disturbClients(world);
    const liveness = new LivenessPhase(run);
    if (parameters.liveness === 'old clients') liveness.startProbes();
    await script.play();
    if (parameters.liveness !== null) await liveness.play();
    await converge(run, script);
    script.check?.();
    await checks.finish();
  } catch (error) {
    if (error instanceof EventLimitError) world.report('liveness', error.message);
    else if (!(error instanceof RunAborted)) throw error;
  } finally {
    world.end();
    await rejections.end();
  }
  return {
    seed,
    parameters,
    schedule,
    traceHash: world.scheduler.trace.digest(),
    virtualMs: world.now,
    events: world.scheduler.executed,
    coverage: Object.fromEntries([...world.coverage].sort(([a], [b]) => (a < b ? -1 : 1))),
    realMs: Number(process.hrtime.bigint() - startedAt) / 1e6,
    violations: world.violations,
    acked: script.acked ?? world.history.filter(({ f, type }) => f === 'send' && type === 'ok').length,
    faults: script.faults,
  };
}

async function converge(run: Run, { relaxes }: Script): Promise<void> {
  const { world } = run;
  world.drain();
  const isAtRest = relaxes.nothingPendingAtEnd === true ? isReplicated : converged;
  const rest = (): Promise<boolean> => run.pass(CONVERGENCE_MS, () => isAtRest(world));
  if (!((await rest()) && (await scrub(world, rest))))
    world.report('convergence', `not converged: ${run.describe()}`);
  if (world.parameters.flushDiskType !== 'ASYNC_FLUSH') return;
  world.count('run with ASYNC_FLUSH');
  await run.pass(FLUSH_MS);
  // An idle group may still append, as when its preferred master returns. Those entries get the same time.
  await run.pass(
    FLUSH_MS,
    () =>
      isReplicated(world) &&
      world
        .members()
        .every(
          ({ replica }) =>
            replica === null || replica.inspect().log.durableIndex >= replica.status().lastIndex,
        ),
  );
}

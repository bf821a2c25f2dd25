import process from 'node:process';
import { Checks } from '../checks/checks.ts';
import { drawFaultPlan } from '../faults/fault-plan.ts';
import { Injector } from '../faults/injector.ts';
import { EventLimitError } from '../machines/scheduler.ts';
import { drawParameters } from '../seed/parameter-drawing.ts';
import type { RunParameters } from '../seed/parameters.ts';
import { SeededRandom } from '../seed/seeded-random.ts';
import { converged, openTransactions } from '../world/convergence.ts';
import { scrub } from '../world/scrub.ts';
import { SimWorld } from '../world/sim-world.ts';
import { summaryOf, type RunOptions, type RunResult } from './run-result.ts';
import { StrayRejections } from './stray-rejections.ts';
import { Turns } from './turns.ts';

const VIRTUAL_MS = 120_000;
/** Time after the faults during which clients continue, so that they use the recovered cluster. */
const RECOVERY_MS = 5_000;
/** Maximum time until everything must have converged. */
const CONVERGENCE_MS = 60_000;

/** After this time a background sync has run on every node. */
const FLUSH_MS = 2_000;

const turns = new Turns();

/**
 * Runs one seed: the whole cluster with workload and faults, then its convergence, and all checks. Runs in one process do
 * not overlap.
 */
export function runSeed(seed: number, options: RunOptions = {}): Promise<RunResult> {
  return turns.take(() => run(seed, options));
}

async function run(seed: number, options: RunOptions): Promise<RunResult> {
  const startedAt = process.hrtime.bigint();
  const virtualMs = options.virtualMs ?? VIRTUAL_MS;
  const root = new SeededRandom(seed);
  const parameters: RunParameters = {
    ...drawParameters(root.stream('parameters')),
    ...options.parameters,
  };
  const schedule = options.schedule ?? drawFaultPlan(root.stream('faults'), parameters, virtualMs);
  const world = new SimWorld(seed, parameters, options.onEvent ?? null);
  const checks = new Checks(world);
  const injector = new Injector(world, checks.atlas);
  const rejections = new StrayRejections((error) => world.thrown(world.scheduler.current, error));
  const stop = (): boolean =>
    options.untilViolation === true && world.violations.length + checks.violations.length > 0;
  try {
    for (const { atMs, fault } of schedule) world.after(atMs, () => injector.apply(fault));
    await live({ world, checks, injector, virtualMs, stop });
  } catch (error) {
    if (!(error instanceof EventLimitError)) throw error;
    world.report('liveness', error.message);
  } finally {
    world.end();
    await rejections.end();
  }
  return {
    ...summaryOf(world),
    schedule,
    realMs: Number(process.hrtime.bigint() - startedAt) / 1e6,
    violations: [...world.violations, ...checks.violations],
    acked: world.history.filter(({ f, type }) => f === 'send' && type === 'ok').length,
    faults: injector.applied,
  };
}

interface Life {
  readonly world: SimWorld;
  readonly checks: Checks;
  readonly injector: Injector;
  readonly virtualMs: number;
  /** Whether to end the run early. */
  readonly stop: () => boolean;
}

/** The phases of a run. */
async function live({ world, checks, injector, virtualMs, stop }: Life): Promise<void> {
  world.start();
  if (await world.scheduler.run(virtualMs, stop)) return;
  injector.heal();
  world.heal();
  if (await world.scheduler.run(virtualMs + RECOVERY_MS, stop)) return;
  world.drain();
  const rest = (): Promise<boolean> =>
    world.scheduler.run(world.now + CONVERGENCE_MS, () => stop() || converged(world));
  const rested = (await rest()) && (stop() || (await scrub(world, rest)));
  if (stop()) return;
  if (!rested) world.report('convergence', describeUnrest(world));
  if (world.parameters.flushDiskType === 'ASYNC_FLUSH') {
    world.count('run with ASYNC_FLUSH');
    await world.scheduler.run(world.now + FLUSH_MS);
  }
  await checks.finish();
}

function describeUnrest(world: SimWorld): string {
  const members = world.members().map(({ id, group, replica }) => {
    const status = replica?.status();
    if (replica === null || status === undefined) return `${id} ${group} down`;
    const { role, term, appliedIndex, lastIndex } = status;
    const applied = `passed ${appliedIndex}, applied ${replica.inspect().machineIndex()} of ${lastIndex}`;
    return `${id} ${group} ${role} term ${term} ${applied}`;
  });
  const undelivered = world.undelivered().join(', ');
  return (
    `not converged: ${world.openOperations} pending operations, ${openTransactions(world)} open transactions; ` +
    `${members.join('; ')}; ` +
    `undelivered messages in: ${undelivered === '' ? 'nothing' : undelivered}`
  );
}

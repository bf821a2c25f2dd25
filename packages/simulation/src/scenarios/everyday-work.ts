import type { ProgramHost } from '../machines/program-host.ts';
import type { Run } from '../run/run.ts';
import type { SeededRandom } from '../seed/seeded-random.ts';
import { LEASE_MS, type WorkerTeam } from '../world/worker-team.ts';

// Episodes in which nobody does anything wrong, so no job may wait, repeat for ever or become a dead letter.

/** A deploy kills the workers of long jobs again and again. */
export async function killedDeploy(run: Run, team: WorkerTeam, random: SeededRandom): Promise<void> {
  team.send({ workMs: 15_000 }, 10);
  for (let kills = 0; kills < 2; kills += 1) {
    await run.pass(random.between(3_000, 5_000));
    for (const host of team.workers) void team.crash(host);
  }
  await run.pass(5_000);
}

/** A job blocks each worker that runs it for longer than its lease. */
export async function blockedLoop(run: Run, team: WorkerTeam, random: SeededRandom): Promise<void> {
  const key = team.options.hasKeys ? 'blocking' : null;
  const workMs = LEASE_MS + random.between(1_000, 5_000);
  team.send({ key, workMs, blocks: true });
  team.send({ key }, 3);
  await run.pass(workMs);
}

/** Every handler fails for a while, because it cannot send its result. */
export async function failingHandlers(run: Run, team: WorkerTeam, random: SeededRandom): Promise<void> {
  team.isCutOff = true;
  team.send({}, 40);
  await run.pass(random.between(2_000, 12_000));
  team.isCutOff = false;
}

/** The only worker for a tag is away while its jobs arrive. */
export async function absentWorker(
  run: Run,
  team: WorkerTeam,
  random: SeededRandom,
  meanwhile: () => Promise<void>,
): Promise<void> {
  const host = team.workers.at(-1) as ProgramHost;
  const change = async (state: 'up' | 'down'): Promise<void> => {
    if (state === 'up') host.start();
    else host.stop();
    await run.until(`${host.id} is ${state}`, () => host.state === state);
  };
  team.subscription = { ...team.subscription, selector: 'c' };
  for (const state of ['down', 'up', 'down'] as const) await change(state);
  team.send({ tag: 'c' }, random.pick([20, 800]));
  await run.pass(2_000);
  if (random.chance(0.5)) await meanwhile();
  await change('up');
  for (const job of team.ledger.jobs.values())
    if (job.tag === 'c' && job.stored !== null) job.stored = { ...job.stored, at: run.world.now };
}

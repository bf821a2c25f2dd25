import type { ProgramHost } from '../machines/program-host.ts';
import type { Run } from '../run/run.ts';
import type { SeededRandom } from '../seed/seeded-random.ts';
import type { WorkerTeam } from '../world/worker-team.ts';

/** A minute, the master's next round, and a slow clock. */
const SET_ASIDE_MS = 72_000;
const CATCH_UP_MS_MAX = 90_000;
const KEYS = [null, 'key-0', 'key-1', 'busy'];
/** Around the numbers at which rows give way to cursors, a step of a backlog ends, and a queue is crowded. */
const COUNTS = [5, 5, 120, 120, 300, 300, 700, 700, 2_500, 10_500];

/**
 * A deploy narrows the filter of a team from `a || b` to `a`, and is taken back more than a minute later, perhaps twice. The jobs for `a`
 * must not wait once the old filter is set aside, and each job for `b` must come once and in order.
 *
 * @param outage a fault of the master or the gateway
 */
export async function narrowedFilter(
  run: Run,
  team: WorkerTeam,
  random: SeededRandom,
  outage: () => Promise<void>,
): Promise<void> {
  const { world } = run;
  const order = random.pick(['key', 'key', 'none'] as const);
  const deploy = async (selector: string, hosts: readonly ProgramHost[]): Promise<void> => {
    team.subscription = { selector, order };
    for (const host of hosts) host.stop();
    await run.until('the workers have stopped', () => hosts.every(({ state }) => state === 'down'));
    for (const host of hosts) host.start();
    await run.until('the workers have started', () => hosts.every(({ state }) => state === 'up'));
  };
  const send = async (count: number): Promise<void> => {
    for (let left = count; left > 0; left -= 100) {
      team.send({ tag: 'b', key: random.pick(KEYS) }, Math.min(left, 100));
      team.send({ tag: 'a', key: random.pick(KEYS) });
      await run.pass(20);
    }
  };
  const perhapsOutage = (): Promise<void> => (random.chance(0.4) ? outage() : Promise.resolve());

  // Jobs may wait while a filter is absent but not set aside, and behind the older jobs of a member that has returned.
  let waitsFrom = world.now;
  await deploy('a || b', team.workers);
  team.traffic = { tags: ['a'], ordered: order === 'key' };
  for (let absences = random.pick([1, 1, 2]); absences > 0; absences -= 1) {
    team.send({ tag: 'b', key: 'busy', failures: 1, retryMs: random.pick([1, 20_000]) });
    await send(random.pick([0, 300]));
    await deploy('a', team.workers);
    await send(random.pick(COUNTS));
    await perhapsOutage();
    await run.pass(SET_ASIDE_MS - random.pick([0, 10_000]));
    await perhapsOutage();
    await run.pass(10_000);
    team.blocks.push({ from: waitsFrom, to: world.now });
    await send(random.pick(COUNTS.slice(0, -1)));
    await perhapsOutage();
    await run.pass(5_000);
    waitsFrom = world.now;
    for (const { backlogs } of run.master()?.tables.leases.queuesOf(team.options.name) ?? [])
      world.count('backlog at a return', backlogs.all.length);
    await deploy(random.pick(['a || b', 'a || b', 'b', '*']), team.workers.slice(0, 1));
    await run.pass(random.between(0, 300));
    await perhapsOutage();
  }
  team.traffic = { ...team.traffic, tags: [] };
  await run.eventually(() => team.ledger.isFinished, CATCH_UP_MS_MAX, 500);
  team.blocks.push({ from: waitsFrom, to: world.now });
  for (const job of team.ledger.jobs.values())
    if (job.tag === 'b' && job.stored !== null) job.stored = { ...job.stored, at: waitsFrom };
}

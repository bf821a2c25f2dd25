import type { ExecutionContext } from 'ava';
import { KINDS, SETTLE_MS, type SmallFleet } from './small-fleet.ts';

/** The intervals of all periodic requests divide this time, so each such period has the same number of them. */
const PERIOD_MS = 60_000;

/** Kills n1 under idle members of every kind, and starts it after this time. Their requests must be those of a time without faults. */
export async function assertQuietFailover(
  t: ExecutionContext,
  fleet: SmallFleet,
  awayMs: number,
): Promise<void> {
  const { cluster } = fleet;
  const { world } = cluster;
  const size = 2;
  await fleet.populate(KINDS, size);
  await cluster.pass(SETTLE_MS);
  const idle = await fleet.countByKind(() => cluster.pass(PERIOD_MS));
  const periods = Math.ceil((awayMs + 40_000) / PERIOD_MS);
  world.node('n1').kill('kill');
  world.after(awayMs, () => world.node('n1').start());
  const counts = await fleet.countByKind(() => cluster.pass(periods * PERIOD_MS));
  t.is(cluster.master()?.memberId, 'n1');
  for (const kind of KINDS) {
    const { notices, moves, lookups, lists } = counts[kind];
    // Each of the two new masters tells a worker to repeat its waiting request, and the worker looks up the route before it does.
    const repeats = kind === 'worker' ? 2 * size : 0;
    t.deepEqual({ notices, moves }, { notices: 0, moves: 0 }, kind);
    t.true(lists <= periods * idle[kind].lists, `${kind}: ${lists} lists`);
    t.true(
      lookups <= periods * idle[kind].lookups + repeats,
      `${kind}: ${lookups} lookups, idle ${idle[kind].lookups}`,
    );
  }
}

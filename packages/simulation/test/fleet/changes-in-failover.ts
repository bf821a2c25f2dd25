import type { ExecutionContext } from 'ava';
import { SETTLE_MS, type Kind, type SmallFleet } from './small-fleet.ts';

/** `takeover`: n1 has been away for long, starts, and becomes master again. `outage`: n1 and n2 are killed, and n2 returns. */
export type Failover = 'kill' | 'freeze' | 'takeover' | 'outage';

const CHANGES = ['joins', 'stops', 'dies'] as const;
const STEP_MS = 50;
const OUTAGE_MS = 6_000;

/**
 * Lets a member join, stop or die in each of many groups of three, at these times after a failover begins. Checks that
 * the queues are allocated within `limitMs` of each change. A takeover is timed from the moment at which n1 is master.
 */
export async function assertChangesDuring(
  t: ExecutionContext,
  fleet: SmallFleet,
  failover: Failover,
  kinds: readonly Kind[],
  offsets: readonly number[],
  limitMs: number,
): Promise<void> {
  const { cluster } = fleet;
  const { world } = cluster;
  const cases = kinds.flatMap((kind) =>
    CHANGES.flatMap((change) =>
      offsets.map((offset) => {
        const group = `${kind}_${change}_${offset}`;
        const first = fleet.start(kind, 'm', group);
        for (let i = 0; i < 2; i += 1) fleet.start(kind, 'm', group);
        return { kind, change, offset, group, first };
      }),
    ),
  );
  await cluster.pass(5_000);
  if (failover === 'takeover') world.node('n1').kill('kill');
  // The failover falls between the periodic rebalances, which would hide a missing notice.
  await cluster.pass(SETTLE_MS - 10_000);
  const leadMs = failover === 'takeover' ? 0 : -Math.min(0, ...offsets);
  if (failover === 'takeover') {
    await cluster.start('n1');
    await fleet.untilMaster('n1');
  }
  const failoverAt = world.now + leadMs;
  if (failover === 'outage') {
    world.after(leadMs, () => world.node('n2').kill('kill'));
    world.after(leadMs + OUTAGE_MS, () => world.node('n2').start());
  }
  if (failover === 'kill' || failover === 'outage') world.after(leadMs, () => world.node('n1').kill('kill'));
  if (failover === 'freeze') world.after(leadMs, () => world.node('n1').pause());
  for (const { kind, change, offset, group, first } of cases) {
    world.after(Math.max(0, leadMs + offset), () => {
      if (change === 'joins') fleet.start(kind, 'a', group);
      else if (change === 'stops') fleet.stop(first);
      else fleet.kill(first);
    });
  }
  const lateness = new Map(cases.map(({ group }) => [group, 0]));
  while (world.now < failoverAt + Math.max(...offsets) + Math.max(10_000, limitMs + 1_000)) {
    await cluster.pass(STEP_MS);
    const wrong = new Set(fleet.misallocated());
    for (const { group, offset } of cases)
      if (wrong.has(group)) lateness.set(group, Math.round(world.now - failoverAt - offset));
  }
  t.deepEqual(
    [...lateness].filter(([, ms]) => ms > limitMs),
    [],
  );
}

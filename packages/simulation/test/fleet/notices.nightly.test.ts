import test from 'ava';
import { assertChangesDuring } from './changes-in-failover.ts';
import { assertQuietFailover } from './idle-failover.ts';
import { assertCosts, countChanges } from './one-change.ts';
import { KINDS, SETTLE_MS, SmallFleet } from './small-fleet.ts';

// Together, they would exceed the events that one simulation may have.
for (const kind of KINDS) {
  test(`in a group of 200, a client that starts or stops causes the stated requests: ${kind}`, (t) =>
    assertCosts(t, 200, [kind]));
}

for (const [groups, awayMs] of [
  [3, 10_000],
  [1, 1_000],
  [1, 60_000],
  [1, 200_000],
] as const) {
  test(`a master that is away for ${awayMs} ms causes no notice in ${groups} broker groups`, (t) =>
    SmallFleet.run({ gateway: true, groups }, (fleet) => assertQuietFailover(t, fleet, awayMs)));
}

for (const [failover, offsets, limitMs] of [
  ['kill', [-150, -8, -4, -1, 0, 20, 150, 500], 2_000],
  ['freeze', [-150, -4, 0, 500, 1_500, 3_000], 4_000],
  ['takeover', [0, 5, 20, 100, 3_000], 2_000],
  ['outage', [-4, 500, 1_500, 4_000], 9_000],
] as const) {
  for (const kind of ['reversed', 'consumer'] as const) {
    // Without a master, a consumer cannot release the lock of a queue, so the next owner waits for `handoverTimeout` despite its notice.
    const handoverMs = failover === 'outage' && kind === 'consumer' ? 5_000 : 0;
    test(`members of the kind ${kind} learn at once of changes during: ${failover}`, (t) =>
      SmallFleet.run({ gateway: true }, (fleet) =>
        assertChangesDuring(t, fleet, failover, [kind], offsets, limitMs + handoverMs),
      ));
  }
}

test('the new connections of members cause no notice', async (t) => {
  await SmallFleet.run({ gateway: true }, async (fleet) => {
    const { cluster } = fleet;
    await fleet.populate(['push', 'consumer'], 3);
    await cluster.pass(SETTLE_MS);
    const { notices, moves } = await fleet.count(async () => {
      cluster.world.network.reset('gateway', fleet.of('consumer')[0]?.machine ?? '');
      await cluster.pass(2_000);
      for (const { machine } of fleet.members) cluster.world.network.reset('n2', machine);
      await cluster.pass(35_000);
    });
    t.deepEqual({ notices, moves }, { notices: 0, moves: 0 });
  });
});

test('while a fixed master is away its slaves notify, and its return causes no notice', async (t) => {
  await SmallFleet.run({ masters: 'sync' }, async (fleet) => {
    const { cluster } = fleet;
    await fleet.populate(['push'], 3);
    await cluster.pass(5_000);
    cluster.world.node('n1').kill('kill');
    await cluster.pass(SETTLE_MS);
    const counts = await countChanges(fleet, 'push');
    t.true(counts['first stops'].notices > 0);
    await cluster.pass(5_000);
    cluster.world.node('n1').start();
    const { notices, moves } = await fleet.count(() => cluster.pass(SETTLE_MS + 10_000));
    t.deepEqual({ notices, moves }, { notices: 0, moves: 0 });
  });
});

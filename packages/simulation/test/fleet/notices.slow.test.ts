import test from 'ava';
import { assertChangesDuring } from './changes-in-failover.ts';
import { assertQuietFailover } from './idle-failover.ts';
import { assertCosts } from './one-change.ts';
import { SETTLE_MS, SmallFleet } from './small-fleet.ts';

test('a client that starts or stops causes notices only for those whose queues it can change', (t) =>
  assertCosts(t, 20));

test('behind a gateway, a failover and the return of the master cause no notice, lookup or rebalance', (t) =>
  SmallFleet.run({ gateway: true }, (fleet) => assertQuietFailover(t, fleet, 10_000)));

for (const [failover, offsets, limitMs] of [
  ['kill', [-8, -4, -1, 20, 500], 2_000],
  ['takeover', [0, 20, 100], 2_000],
] as const) {
  test(`members learn at once of one that joins, stops or dies around a failover: ${failover}`, (t) =>
    SmallFleet.run({ gateway: true }, (fleet) =>
      assertChangesDuring(t, fleet, failover, ['reversed'], offsets, limitMs),
    ));
}

test('members whose routes still name the former master learn at once of a change', async (t) => {
  await SmallFleet.run({}, async (fleet) => {
    const { cluster } = fleet;
    await cluster.pass(1_000);
    cluster.world.node('n1').kill('kill');
    await cluster.pass(5_000);
    await fleet.populate(['push'], 3);
    await cluster.pass(5_000);
    await cluster.start('n1');
    await fleet.untilMaster('n1');
    const [first] = fleet.members;
    if (first !== undefined) fleet.kill(first);
    await cluster.pass(500);
    t.deepEqual(fleet.misallocated(), []);
  });
});

test('a member does not wait for the lock of a crashed one that it has never seen', (t) =>
  SmallFleet.run({}, async (fleet) => {
    const { cluster } = fleet;
    const [, , , last] = ['a', 'b', 'c', 'e', 'f'].map((rank) => fleet.start('consumer', rank));
    await cluster.pass(SETTLE_MS);
    const unseen = fleet.start('consumer', 'd');
    await cluster.pass(1_500);
    if (last !== undefined) fleet.kill(last);
    await cluster.pass(1_500);
    fleet.kill(unseen);
    t.deepEqual(fleet.misallocated(), ['consumer']);
    await cluster.pass(2_500);
    t.deepEqual(fleet.misallocated(), []);
  }));

import test from 'ava';
import { ACK, extend, LeaseCluster, REJECT, release } from './lease-cluster.ts';

const BY_KEY = { order: 'key', invisibleMs: 1_000, holdMs: 2_000 } as const;

async function deliveredTwice(leases: LeaseCluster) {
  await leases.send(['k:1', 'k:2']);
  return [await leases.receive(BY_KEY), await leases.receive({ ...BY_KEY, invisibleMs: 20_000 })] as const;
}

for (const [name, ending] of Object.entries({
  succeeds: ACK,
  fails: release(0),
  'is rejected': REJECT,
  lapses: extend(0),
})) {
  test(`a late success ends its message, and its key goes on when the second delivery ${name}`, async (t) => {
    const leases = await LeaseCluster.start();
    const [first, second] = await deliveredTwice(leases);
    t.deepEqual(await leases.settle(first, extend(1_000)), ['stale']);
    t.deepEqual(await leases.settle(first, ACK), ['done']);
    await leases.restartAll();
    t.deepEqual(await leases.receive(BY_KEY), []);
    await leases.settle(second, ending);
    t.deepEqual(await leases.drain(BY_KEY), ['k:2']);
    t.deepEqual([await leases.floor(), await leases.letters()], [2, []]);
  });
}

test('a late success cancels the retry of a later delivery', async (t) => {
  const leases = await LeaseCluster.start();
  const [first, second] = await deliveredTwice(leases);
  await leases.settle(second, release(3_600_000));
  await leases.settle(first, ACK);
  t.deepEqual(await leases.drain(BY_KEY), ['k:2']);
});

test('a success from before a reset does not end the repetition', async (t) => {
  const leases = await LeaseCluster.start();
  const [first] = await deliveredTwice(leases);
  await leases.reset(0);
  await leases.receive(BY_KEY);
  t.deepEqual(await leases.settle(first, ACK), ['stale']);
  t.deepEqual(await leases.drain(BY_KEY), ['k:1', 'k:2']);
});

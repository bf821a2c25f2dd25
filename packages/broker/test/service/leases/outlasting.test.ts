import test from 'ava';
import { SystemTopic } from '@ledgermq/protocol';
import type { LeasedMessage } from '../../../src/service/leases/lease-requests.ts';
import { leaseCounts } from '../../../src/service/offsets/lease-counts.ts';
import { BackupWorld } from '../../backup/backup-world.ts';
import { ACK, bodiesOf, extend, LeaseCluster, numbered, REJECT, release } from './lease-cluster.ts';

test('messages in flight, their retries and those behind them outlast the log, with their handles and order', async (t) => {
  const leases = await LeaseCluster.start(32_768);
  await leases.send(['k:1', 'k:2', 'slow', 'poison', 'hung']);
  const hour = { order: 'key', invisibleMs: 3_600_000 } as const;
  const [first, slow, poison, hung] = (await leases.take(hour)).map((one) => [one]);
  await leases.settle(first ?? [], release(3_600_000));
  await leases.send(['never taken']);
  for (const fault of ['killMaster', 'restartAll'] as const) {
    await leases.outgrow(100_000);
    await leases[fault]();
  }
  await leases.cluster.pass(6_000);
  await leases.cluster.level();
  for (const { live } of leases.cluster.members) {
    t.true(live.logRange().end - live.logRange().start < 65_536);
    t.like(live.queues.bounds(SystemTopic.LEASED, 0), { minOffset: 5, maxOffset: 10 });
    t.deepEqual(leaseCounts(live, 'g', 'T', 0), { inFlight: 3, waitingForRetry: 1, acknowledgedAhead: 1 });
  }
  await leases.send(['k:3']);
  t.deepEqual(await leases.take(hour), []);
  t.deepEqual(await leases.settle(slow ?? [], ACK), ['done']);
  t.deepEqual(await leases.settle(poison ?? [], REJECT), ['dead-letter']);
  t.deepEqual(
    (await leases.letters()).map(({ body }) => body.toString()),
    ['poison'],
  );
  await leases.settle([...(first ?? []), ...(hung ?? [])], release(0));
  const again = await leases.take(hour);
  t.deepEqual(
    again.map(({ record, attempt }) => [record, attempt]),
    [first, hung].map((one) => [one?.[0]?.record, 2]),
  );
  await leases.settle(again, ACK);
  for (const body of ['k:2', 'k:3']) {
    const taken = await leases.take(hour);
    t.deepEqual(bodiesOf(taken), [body]);
    await leases.settle(taken, ACK);
  }
  t.deepEqual(leases.warnings, []);
  await leases.outgrow(100_000);
  t.like((await leases.cluster.leader()).live.queues.bounds(SystemTopic.LEASED, 0), {
    minOffset: 10,
    maxOffset: 10,
  });
});

test('a group that is slower than its producers does not keep the log', async (t) => {
  const leases = await LeaseCluster.start(32_768);
  const { live } = await leases.cluster.leader();
  let held: readonly LeasedMessage[] = [];
  for (let i = 0; i < 60; i += 1) {
    await leases.settle(held, ACK);
    held = await leases.take({ countMax: 1 });
    await leases.send(numbered(4, '', 1_000));
    await leases.cluster.pass(300);
  }
  t.true(live.logRange().end - live.logRange().start < 100_000);
});

test('leased messages that exceed the size of the log are all kept, and not copied again and again', async (t) => {
  const leases = await LeaseCluster.start(32_768);
  const { live } = await leases.cluster.leader();
  for (let i = 0; i < 15; i += 1) {
    await leases.send(numbered(4, '', 1_000));
    await leases.take({ invisibleMs: 3_600_000, owner: 'c1' });
  }
  await leases.outgrow(150_000);
  const copies = live.queues.bounds(SystemTopic.LEASED, 0);
  for (let run = 0; run < 3; run += 1) await leases.cleanUp();
  t.is(live.queues.bounds('T', 0)?.minOffset, 60);
  t.is(live.queues.bounds(SystemTopic.LEASED, 0)?.maxOffset, copies?.maxOffset);
  (await leases.master()).leases.ownerLeft('g', 'c1');
  let count = 0;
  while (count < 60) count += (await leases.take({ holdMs: 1_000 })).length || Infinity;
  t.is(count, 60);
});

const RESCUES: Readonly<Record<string, (leases: LeaseCluster) => Promise<LeaseCluster>>> = {
  'a restore from a backup': async ({ cluster }) => {
    const world = new BackupWorld(cluster);
    await world.backUp();
    return LeaseCluster.serve(await world.restore());
  },
  'the recovery from the loss of a majority': async (leases) => {
    await leases.recover();
    return leases;
  },
};
for (const [what, rescue] of Object.entries(RESCUES)) {
  test(`handles, times, keys and copies outlast ${what}`, async (t) => {
    const before = await LeaseCluster.start(32_768);
    await before.send(['k:1', 'k:2', 'held', 'done']);
    const hour = { order: 'key', invisibleMs: 3_600_000 } as const;
    const taken = await before.take(hour);
    await before.settle(taken.slice(2), ACK);
    await before.outgrow(100_000);
    const leases = await rescue(before);
    t.is((await leases.cluster.leader()).live.queues.bounds('T', 0)?.minOffset, 4);
    t.deepEqual(await leases.take(hour), []);
    t.deepEqual(await leases.settle(taken.slice(0, 2), extend(0)), ['done', 'done']);
    await leases.settle(taken.slice(0, 1), ACK);
    t.deepEqual(await leases.bodies(hour), ['k:2', 'held']);
  });
}

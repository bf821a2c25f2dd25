import test from 'ava';
import { perform } from '../../../src/service/common/operation.ts';
import type { LeasedMessage } from '../../../src/service/leases/lease-requests.ts';
import { ACK, bodiesOf, LeaseCluster } from './lease-cluster.ts';

async function throttle(leases: LeaseCluster, messages: readonly LeasedMessage[], ms: number): Promise<void> {
  const action = {
    type: 'release',
    delayMs: ms,
    counted: false,
    throttled: true,
    attemptsMax: Infinity,
    error: null,
  } as const;
  const settlements = messages.map((message) => ({ ...message, topic: 'T', action }));
  const results: unknown[] = [];
  const service = (await leases.master()).leases;
  perform(service.settle('g', settlements, leases.caller(), { topic: 'T', ms }), (one) => results.push(one));
  await leases.result(results);
}

async function stateOf(leases: LeaseCluster): Promise<Record<string, number> | undefined> {
  return (await leases.master()).leases.throttles.stateOf('g', 'T');
}

test('a pause holds back one group; after a failover only its throttled messages still wait', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.send(['a:1', 'a:2', 'b:1']);
  await throttle(leases, await leases.receive({ order: 'key', countMax: 1 }), 20_000);
  t.deepEqual(await leases.bodies({ order: 'key' }), []);
  t.is((await leases.bodies({ group: 'other' })).length, 3);
  t.like([...(await leases.master()).counters.throttles.all()], [{ topic: 'T', messages: 1 }]);

  await leases.killMaster();
  t.deepEqual(await leases.drain({ order: 'key' }), ['b:1']);
  await leases.cluster.pass(20_000);
  t.deepEqual(await leases.drain({ order: 'key', attemptsMax: 1 }), ['a:1', 'a:2']);
});

test('a group that is deleted and created again is not paused', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.send(['1', '2']);
  await throttle(leases, await leases.receive({ countMax: 1 }), 60_000);
  await leases.change({ type: 'deleteSubscriptionGroup', groupName: 'g', cleanOffset: true });
  t.deepEqual(await leases.bodies(), ['1', '2']);
});

test('only several pauses without a success are fruitless', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.send(['1', '2']);
  await throttle(leases, await leases.receive({ countMax: 1 }), 1_000);
  await leases.cluster.pass(500);
  t.like(await stateOf(leases), { fruitlessMs: 0, repeatedMs: 0 });

  for (let i = 0; i < 9; i += 1)
    await throttle(leases, await leases.receive({ countMax: 1, holdMs: 2_000 }), 100);
  const state = await stateOf(leases);
  t.true((state?.['fruitlessMs'] ?? 0) >= 1_000 && (state?.['repeatedMs'] ?? 0) >= 1_000);

  const messages = await leases.receive({ holdMs: 2_000 });
  t.deepEqual(bodiesOf(messages), ['1', '2']);
  await leases.settle(messages.slice(1), ACK);
  t.like(await stateOf(leases), { leftMs: 0, fruitlessMs: 0 });
  await leases.settle(messages, ACK);
  t.is(await stateOf(leases), undefined);
});

for (const [cause, waitsLong] of [
  ['its service was away', false],
  ['it alone is refused', true],
] as const) {
  test(`a message yields to a long job for ${waitsLong ? 'its pause' : 'a minute'} if ${cause}`, async (t) => {
    const pauseMs = 120_000;
    const leases = await LeaseCluster.start();
    await leases.send(['refused', 'short', 'long']);
    await throttle(leases, await leases.receive({ countMax: 1 }), pauseMs);
    await leases.cluster.pass(pauseMs + 1_000);
    const [refused, short] = await leases.receive({ countMax: 2 });
    if (waitsLong) await leases.settle([short!], ACK);
    await throttle(leases, [refused!], pauseMs);
    await leases.cluster.pass(pauseMs + 1_000);
    t.true((await leases.bodies({ invisibleMs: 600_000 })).includes('long'));
    await leases.cluster.pass(61_000);
    t.deepEqual(await leases.bodies(), waitsLong ? [] : ['refused']);
  });
}

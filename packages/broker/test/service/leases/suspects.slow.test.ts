import test from 'ava';
import type { LeaseAction } from '../../../src/service/leases/lease-requests.ts';
import { ACK, bodiesOf, extend, LeaseCluster, numbered, release } from './lease-cluster.ts';

const START: LeaseAction = { type: 'extend', invisibleMs: 100, starts: true };

async function withSuspects(count: number): Promise<LeaseCluster> {
  const leases = await LeaseCluster.start();
  await leases.putGroup({ retryMaxTimes: 0 });
  await leases.send(numbered(count));
  for (let lapse = 0; lapse < 2; lapse += 1)
    await leases.receive({ invisibleMs: 10, holdMs: 1_000, countMax: count });
  await leases.cluster.pass(500);
  return leases;
}

for (const order of ['none', 'key', 'queue'] as const) {
  test(`of 40 messages, only the one that ends its consumer becomes a dead letter (order ${order})`, async (t) => {
    const leases = await LeaseCluster.start();
    const bodies = numbered(40).map((n) => `${Number(n) % 4}:${n}`);
    await leases.send(bodies);
    const handled: string[] = [];
    const crashedAt: number[] = [];
    while (handled.length < 39 || (await leases.letters()).length === 0) {
      const owner = `c${crashedAt.length}`;
      const received = await leases.receive({ order, owner, attemptsMax: 4, runMax: 8, holdMs: 5_000 });
      if (bodiesOf(received).includes('0:0')) {
        crashedAt.push(leases.cluster.clock.monotonic());
        (await leases.master()).leases.ownerLeft('g', owner);
      } else {
        handled.push(...bodiesOf(received));
        await leases.settle(received, ACK);
      }
      if ((await leases.letters()).length > 1) break;
    }
    t.deepEqual(
      (await leases.letters()).map(({ body }) => body.toString()),
      ['0:0'],
    );
    t.deepEqual(handled.sort(), bodies.slice(1).sort());
    t.is(crashedAt.length, 2 + 4);
    t.true((crashedAt[5] ?? 0) - (crashedAt[4] ?? 0) >= 1_000, 'the back-off grows');
  });
}

test('attempts that ended unsettled leave a message all its retries', async (t) => {
  const leases = await withSuspects(1);
  await leases.putGroup({ retryMaxTimes: 1 });
  await leases.killMaster();
  t.deepEqual(await leases.settle(await leases.receive({ holdMs: 2_000 }), release(0)), ['done']);
  t.deepEqual(await leases.settle(await leases.receive({ holdMs: 2_000 }), release(0)), ['dead-letter']);
});

test('a suspect whose consumer confirms pays only for attempts that have started', async (t) => {
  const leases = await withSuspects(1);
  const request = { confirms: true, attemptsMax: 1, invisibleMs: 100, holdMs: 2_000 };
  for (let lost = 0; lost < 3; lost += 1) t.like(await leases.received(request), { suspect: true });
  const givenBack = await leases.receive(request);
  await leases.settle(givenBack, START);
  await leases.settle(givenBack, release(0, false));
  await leases.receive({ ...request, attemptId: 'x' });
  const repeated = await leases.received({ ...request, attemptId: 'x' });
  t.true(repeated.suspect);
  t.deepEqual(await leases.letters(), []);
  await leases.settle(repeated.messages, START);
  t.deepEqual(await leases.receive(request), []);
  t.regex(String((await leases.letters())[0]?.properties), /crashed or ran out of time/);
});

test('an owner has one suspect at a time, and other messages go on meanwhile', async (t) => {
  const leases = await withSuspects(3);
  await leases.send(['fresh']);
  const [first, second] = await Promise.all([
    leases.receive({ owner: 'c1' }),
    leases.receive({ owner: 'c1' }),
  ]);
  t.is(first.length, 1);
  t.deepEqual(bodiesOf(second), ['fresh']);
  t.deepEqual(await leases.receive({ owner: 'c1', holdMs: 12_000 }), []);
  t.is((await leases.receive({ owner: 'c2' })).length, 1);
  await leases.settle(first, ACK);
  t.is((await leases.receive({ owner: 'c1' })).length, 1);
});

test('messages that come back unsettled stay together until their last attempt', async (t) => {
  const leases = await withSuspects(30);
  const request = { clientId: 'c1', attemptsMax: 4, invisibleMs: 100 };
  for (const count of [30, 30, 30, 1]) {
    t.is((await leases.receive(request)).length, count);
    await leases.cluster.pass(500);
  }
});

test('a member that has outlived the time of a suspect gets many in one lease time', async (t) => {
  const leases = await withSuspects(100);
  await leases.settle(await leases.receive({ clientId: 'c1' }), extend(0));
  for (let received = 0; received < 20; received += 1)
    t.is((await leases.receive({ clientId: 'c1', holdMs: 300 })).length, 1);
});

test('members without an id get their suspects far apart, even after one has run out', async (t) => {
  const leases = await withSuspects(100);
  await leases.settle(await leases.receive(), extend(0));
  t.is((await leases.receive()).length, 1);
  t.deepEqual(await leases.receive({ holdMs: 5_000 }), []);
  t.is((await leases.receive({ holdMs: 2_000 })).length, 1);
});

test('a batch that a proxy has renewed before its client crashed has not failed', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.send(numbered(20));
  const renew = {
    type: 'release',
    delayMs: 200,
    counted: true,
    mayRenew: true,
    attemptsMax: Infinity,
    error: null,
  } as const;
  const request = { attemptsMax: 1, holdMs: 500, invisibleMs: 100 };
  for (let crash = 0; crash < 2; crash += 1) await leases.settle(await leases.receive(request), renew);
  t.is((await leases.drain(request)).length, 20);
  await leases.send(['failed']);
  await leases.settle(await leases.receive({ ...request, invisibleMs: 60_000 }), renew);
  t.deepEqual(await leases.receive(request), [], 'a shorter time is no renewal');
});

test('the suspects of a member that does not ask hide none of another', async (t) => {
  const leases = await LeaseCluster.start();
  const wanting = (text: string) => ({
    clientId: text,
    expression: { type: 'TAG', text },
    countMax: 100,
    attemptsMax: 1,
    invisibleMs: 10,
  });
  for (const [tags, count] of [
    ['b', 70],
    ['a', 1],
  ] as const) {
    await leases.send(numbered(count, tags), { tags });
    for (let lapse = 0; lapse < 2; lapse += 1) await leases.receive({ ...wanting(tags), holdMs: 1_000 });
    await leases.cluster.pass(500);
  }
  t.deepEqual(await leases.bodies({ ...wanting('a'), holdMs: 2_000 }), ['a0']);
});

import test from 'ava';
import * as fc from 'fast-check';
import { Cluster, IDS } from './driver-cluster.ts';

/** Three members that n1 has led without a proposal for some seconds. */
async function idleGroup(seed: number, delayMsMax = 0): Promise<Cluster> {
  const cluster = new Cluster(seed, { preferredLeader: 'n1' });
  await cluster.awaitLeader(2_000);
  cluster.weather.delayMsMax = delayMsMax;
  await cluster.run(3_000 + (seed % 500));
  cluster.sent.length = 0;
  return cluster;
}

function heartbeatsToN2({ sent }: Cluster): number {
  return sent.filter(({ type, to }) => type === 'heartbeat-request' && to === 'n2').length;
}

test('an idle leader sends two heartbeats per second, and ten while a member is silent', async (t) => {
  const cluster = await idleGroup(1);
  await cluster.run(5_000);
  t.is(heartbeatsToN2(cluster), 10);
  cluster.isolate('n3');
  await cluster.run(1_000);
  cluster.sent.length = 0;
  await cluster.run(5_000);
  t.is(heartbeatsToN2(cluster), 50);
});

test('the followers of an idle group learn of a commit within the usual heartbeat interval', async (t) => {
  for (let seed = 0; seed < 500; seed += 50) {
    const cluster = await idleGroup(seed);
    t.true(cluster.propose('n1', 'after the rest'));
    const ms = await cluster.until('all apply it', () => IDS.every((id) => cluster.texts(id).length === 1));
    t.true(ms <= 160, `${ms} ms`);
  }
});

test('an idle leader whose event loop was blocked sends a heartbeat before it rests again', async (t) => {
  for (let seed = 0; seed < 500; seed += 100) {
    const cluster = await idleGroup(seed);
    cluster.clock.stall(1_050);
    const ms = await cluster.until('a heartbeat', () => heartbeatsToN2(cluster) > 0);
    t.true(ms <= 100, `${ms} ms`);
  }
});

test('an idle leader that is cut off loses its lease before a follower campaigns, and is replaced in time', async (t) => {
  const property = fc.property(fc.nat(10_000), fc.constantFrom(0, 30, 240), async (seed, delayMsMax) => {
    const cluster = await idleGroup(seed, delayMsMax);
    t.true(cluster.driver('n1').leaseValid);
    cluster.isolate('n1');
    const followers = ['n2', 'n3'].map((id) => cluster.driver(id));
    await cluster.until('a follower gives up', () => followers.some((one) => one.leaderSilent), 1_400);
    t.false(cluster.driver('n1').leaseValid);
    cluster.weather.delayMsMax = 0;
    await cluster.until('one campaigns', () => followers.some(({ role }) => role !== 'follower'), 1_100);
  });
  await fc.assert(property, { numRuns: 30 });
});

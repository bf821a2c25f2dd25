import test from 'ava';
import { ElectionBackoff } from '../../src/core/election-backoff.ts';
import { Cluster, IDS } from '../driver-cluster.ts';

const FIVE = [...IDS, 'n4', 'n5'];
/** A tenth of the default times, so that slow disks need less virtual time. */
const QUICK = {
  tickMs: 10,
  electionTimeoutTicks: 10,
  hintRetryMsMin: 10,
  hintRetryMsMax: 20,
  preferredLeader: 'n1',
};

async function ledByN1(config: object, ids = IDS): Promise<Cluster> {
  const cluster = new Cluster(1, { preferredLeader: 'n1', ...config }, ids, ids);
  await cluster.awaitLeader(2_000);
  await cluster.run(300);
  return cluster;
}

async function work(cluster: Cluster, ms: number): Promise<void> {
  for (let passed = 0; passed < ms; passed += 100) {
    for (const id of cluster.running()) cluster.propose(id, 'text');
    await cluster.run(100);
  }
}

const termOf = (cluster: Cluster): number =>
  Math.max(...cluster.running().map((id) => cluster.status(id).term));

for (const syncMs of [1_100, 2_500, 4_000]) {
  for (const second of ['down', 'as slow'] as const) {
    test(`a leader with syncs of ${syncMs} ms stays if a second member is ${second}, until that one recovers`, async (t) => {
      const cluster = await ledByN1({});
      if (second === 'down') cluster.kill('n3');
      for (const id of ['n1', 'n3']) cluster.member(id).mood.syncMs = syncMs;
      await work(cluster, 4 * syncMs + 2_000);
      t.is(termOf(cluster), 1);
      t.true(cluster.texts('n2').length > 0);
      cluster.member('n3').mood.syncMs = null;
      if (second === 'down') cluster.start('n3');
      await work(cluster, 2 * syncMs + 3_000);
      t.regex(cluster.status('n2').leader ?? '', /n[23]/);
    });
  }
}

for (const [n2, n3] of [
  [150, 150],
  [1_000, 1_000],
  [1, 1_000],
  [1_000, 1],
] as const) {
  test(`the first election succeeds if the votes take ${n2} and ${n3} ms, with a timeout of 100 ms`, async (t) => {
    const cluster = await ledByN1(QUICK);
    Object.assign(cluster.member('n2').mood, { syncMs: n2, saveMs: n2 });
    Object.assign(cluster.member('n3').mood, { syncMs: n3, saveMs: n3 });
    cluster.kill('n1');
    await cluster.awaitLeader(3 * Math.max(n2, n3) + 300);
    t.is(termOf(cluster), 2);
  });
}

test('members that vote quickly learn to wait for a slow vote, and the next failover is as quick as ever', async (t) => {
  const cluster = await ledByN1(QUICK, FIVE);
  cluster.member('n4').mood.saveMs = 1_000;
  cluster.kill('n5');
  cluster.kill('n1');
  const { id } = await cluster.awaitLeader(6_000);
  t.true(termOf(cluster) <= 5);
  cluster.member('n4').mood.saveMs = 1;
  for (const dead of ['n1', 'n5']) cluster.start(dead);
  await cluster.run(300);
  cluster.isolate(id);
  await cluster.until(
    'another leader',
    () => FIVE.some((one) => one !== id && cluster.status(one).role === 'leader'),
    400,
  );
});

test('leadership does not return to a preferred member that reaches no majority', async (t) => {
  const cluster = await ledByN1({ ...QUICK, preferredReturnMs: 100 }, FIVE);
  cluster.kill('n1');
  const { id } = await cluster.awaitLeader(1_000);
  const term = termOf(cluster);
  cluster.start('n1');
  const others = FIVE.filter((one) => one !== 'n1' && one !== id);
  for (const other of others) cluster.driver('n1').peerClosed(other);
  await cluster.run(500);
  t.is(termOf(cluster), term);
  cluster.driver('n1').peerOpened(others[0] ?? '');
  await cluster.until('n1 leads again', () => cluster.leader() === 'n1', 500);
});

test('the timeout follows the length of failed terms, by a factor of at most four, until a term commits', (t) => {
  const backoff = new ElectionBackoff(20);
  const factorAfter = (ticks: number, hasCommitted = false): number => {
    for (let tick = 0; tick < ticks; tick++) backoff.tick(() => hasCommitted);
    backoff.termBegan();
    return backoff.factor;
  };
  t.is(factorAfter(10_000), 1, 'the term in which the member has started');
  t.deepEqual(
    [19, 20, 200, 200, 200, 5].map((ticks) => factorAfter(ticks)),
    [1, 2, 8, 11, 11, 11],
  );
  backoff.leaderKnown();
  t.is(backoff.factor, 1);
  t.is(factorAfter(5), 11, 'that leader has committed nothing');
  t.is(factorAfter(1, true), 1);
});

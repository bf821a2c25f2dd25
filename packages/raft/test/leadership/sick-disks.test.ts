import test from 'ava';
import { Cluster, IDS } from '../driver-cluster.ts';

const NEVER_MS = 1_000_000;

async function ledByN1(config: object = {}, ids = IDS): Promise<Cluster> {
  const cluster = new Cluster(1, { preferredLeader: 'n1', ...config }, ids, ids);
  await cluster.awaitLeader(2_000);
  await cluster.run(300);
  return cluster;
}

async function work(cluster: Cluster, ms: number, everyMs = 100): Promise<void> {
  for (let passed = 0; passed < ms; passed += everyMs) {
    for (const id of cluster.running()) cluster.propose(id, 'text');
    await cluster.run(everyMs);
  }
}

async function withoutLastEntry(cluster: Cluster): Promise<void> {
  // Nobody appends the last entry.
  cluster.onTransfer = () => undefined;
  cluster.kill('n1');
  cluster.start('n1');
  await cluster.until('n1 leads again', () => cluster.leader() === 'n1', 60_000);
}

const terms = (cluster: Cluster): number[] => cluster.running().map((id) => cluster.status(id).term);

for (const syncMs of [1_100, 1_500, 4_000]) {
  for (const [everyMs, asyncFlush] of [
    [100, false],
    [5_000, false],
    [100, true],
  ] as const) {
    test(`equal syncs of ${syncMs} ms cause no transfer, with an entry every ${everyMs} ms and asyncFlush ${asyncFlush}`, async (t) => {
      const cluster = await ledByN1({ asyncFlush });
      for (const id of IDS) {
        cluster.member(id).mood.syncMs = syncMs;
        await work(cluster, 300);
      }
      await work(cluster, 20_000, everyMs);
      t.deepEqual(terms(cluster), [1, 1, 1]);
      t.is(cluster.driver('n1').metrics().leadershipTransfers, 0);
    });
  }
}

test('no transfer follows when equally slow disks recover, whichever is the last', async (t) => {
  const cluster = await ledByN1();
  for (const first of ['n2', 'n3', 'n1']) {
    cluster.member(first).mood.syncMs = 1_500;
    await work(cluster, 700);
    for (const id of IDS) cluster.member(id).mood.syncMs = 1_500;
    await work(cluster, 6_100);
    for (const id of IDS) cluster.member(id).mood.syncMs = null;
    await work(cluster, 4_000);
  }
  t.deepEqual(terms(cluster), [1, 1, 1]);
});

for (const [stalled, ms] of [
  [['n1'], 1_100],
  [['n1', 'n2'], 8_000],
  [IDS, 8_000],
] as const) {
  test(`one stall of ${ms} ms on ${stalled.join(' ')} causes no election`, async (t) => {
    const cluster = await ledByN1();
    for (const id of stalled) cluster.member(id).mood.syncMs = ms;
    await work(cluster, 100);
    for (const id of stalled) cluster.member(id).mood.syncMs = null;
    await work(cluster, ms + 3_000);
    t.deepEqual(terms(cluster), [1, 1, 1]);
  });
}

for (const syncMs of [1_500, NEVER_MS]) {
  test(`with syncs of ${syncMs} ms a transfer does not wait for the last entry`, async (t) => {
    const cluster = await ledByN1();
    await withoutLastEntry(cluster);
    cluster.member('n1').mood.syncMs = syncMs;
    await work(cluster, 5_000);
    t.regex(cluster.leader() ?? '', /n[23]/);
  });
}

test('a leader whose disk hangs steps down if its transfer fails', async (t) => {
  const cluster = await ledByN1();
  let lost = 0;
  cluster.weather.alter = (message) => (message.type === 'timeout-now' && lost++ === 0 ? null : message);
  cluster.member('n1').mood.syncMs = NEVER_MS;
  await work(cluster, 4_500);
  t.regex(cluster.leader() ?? '', /n[23]/);
});

test('a leader whose disk hangs steps down even if the others decline leadership', async (t) => {
  const cluster = await ledByN1();
  for (const id of ['n2', 'n3']) cluster.driver(id).setDiskLow(true);
  cluster.member('n1').mood.syncMs = NEVER_MS;
  await work(cluster, 5_500);
  t.regex(cluster.leader() ?? '', /n[23]/);
});

test('a disk that hangs again and again loses leadership in time, every time', async (t) => {
  const cluster = await ledByN1({ preferredReturnMs: NEVER_MS });
  for (let round = 0; round < 4; round++) {
    cluster.member('n1').mood.syncMs = 4_000;
    await work(cluster, 3_500);
    const leader = cluster.leader() ?? '';
    t.regex(leader, /n[23]/);
    cluster.member('n1').mood.syncMs = null;
    await work(cluster, 1_500);
    cluster.driver(leader).transferLeadership('n1');
    await cluster.until('n1 leads again', () => cluster.leader() === 'n1', 1_000);
  }
});

test('a member whose disk hangs saves no term and sends nothing in it, but knows the leader and catches up later', async (t) => {
  const cluster = await ledByN1({ preferredReturnMs: NEVER_MS });
  const { mood, hardState } = cluster.member('n1');
  mood.syncMs = 10_000;
  await work(cluster, 9_000);
  t.is(hardState.load().term, 1);
  t.false(cluster.sent.some(({ from, term }) => from === 'n1' && term > 1));
  t.like(cluster.status('n1'), { role: 'follower', term: 1, leader: cluster.leader() });
  mood.syncMs = null;
  await cluster.run(3_000);
  t.is(hardState.load().term, 2);
  t.deepEqual(cluster.texts('n1'), cluster.texts('n2'));
});

test('the preferred leader does not return between two syncs that hang', async (t) => {
  const cluster = await ledByN1();
  cluster.member('n1').mood.syncMs = 4_000;
  await work(cluster, 45_000, 15_000);
  t.deepEqual(terms(cluster), [2, 2, 2]);
});

function cutLink(cluster: Cluster, one: string, other: string): void {
  cluster.cut.add(`${one} ${other}`).add(`${other} ${one}`);
}

for (const asyncFlush of [false, true]) {
  test(`a quiet leader whose disk hangs is replaced long after a follower was away, with asyncFlush ${asyncFlush}`, async (t) => {
    const cluster = await ledByN1({ asyncFlush });
    cluster.kill('n3');
    await work(cluster, 10_000, 10_000);
    cluster.start('n3');
    await cluster.run(5_000);
    cluster.member('n1').mood.syncMs = NEVER_MS;
    await work(cluster, 4_500, 4_500);
    t.regex(cluster.leader() ?? '', /n[23]/);
  });
}

test('a leader whose disk hangs is replaced although it reaches only one follower', async (t) => {
  const cluster = await ledByN1();
  cutLink(cluster, 'n1', 'n3');
  cluster.member('n1').mood.syncMs = NEVER_MS;
  await work(cluster, 4_000);
  t.is(cluster.leader(), 'n2');
});

for (const mood of [{ syncMs: NEVER_MS }, { full: true }]) {
  test(`a leader is replaced whose quorum includes a disk with ${JSON.stringify(mood)}`, async (t) => {
    const cluster = await ledByN1({}, [...IDS, 'n4', 'n5']);
    for (const id of ['n4', 'n5']) cutLink(cluster, 'n1', id);
    Object.assign(cluster.member('n2').mood, mood);
    await work(cluster, 4_000);
    t.is(cluster.leader(), 'n3');
  });
}

test('a leader that is short of space does not wait for the last entry of its transfer', async (t) => {
  const cluster = await ledByN1();
  await withoutLastEntry(cluster);
  cluster.driver('n1').setDiskLow(true);
  await work(cluster, 500);
  t.regex(cluster.leader() ?? '', /n[23]/);
});

test('one stall of all disks does not keep a drained leader of an idle group in office', async (t) => {
  const cluster = await ledByN1();
  for (const id of IDS) cluster.member(id).mood.syncMs = 3_500;
  await work(cluster, 4_000, 4_000);
  for (const id of IDS) {
    cluster.member(id).mood.syncMs = null;
    cluster.driver(id).setPlacement({ preferredLeader: null, drained: ['n1'] });
  }
  await cluster.run(22_000);
  t.regex(cluster.leader() ?? '', /n[23]/);
});

test('a leader whose disk hangs steps down although it cannot bring a follower up to date', async (t) => {
  const cluster = await ledByN1();
  cluster.weather.alter = (message) =>
    message.type === 'append-request' && message.from === 'n1' ? null : message;
  cluster.member('n1').mood.syncMs = NEVER_MS;
  await work(cluster, 4_000);
  t.regex(cluster.leader() ?? '', /n[23]/);
});

test('a term that begins early in a hang is not saved either', async (t) => {
  const cluster = await ledByN1();
  cluster.member('n3').mood.syncMs = NEVER_MS;
  await work(cluster, 1_200);
  cluster.driver('n1').transferLeadership('n2');
  await cluster.until('n2 leads', () => cluster.leader() === 'n2', 500);
  t.is(cluster.member('n3').hardState.load().term, 1);
});

import { join } from 'node:path';
import test from 'ava';
import { startFaultyCluster, type FaultyCluster, type FaultyMember } from './faulty-cluster.ts';
import type { SendOutcome } from '../src/replica/outcome.ts';

const LIMITS = { slowSyncMs: 100, slowSyncCount: 3, hangingSyncMs: 2_000 };
/** Above the limit, and below the time after which a sync counts as hanging. */
const SLOW_MS = 300;
/** The pause between two messages. */
const PAUSE_MS = 100;

/** Sends one message after another for some time. Returns the masters in order. */
async function sendFor(cluster: FaultyCluster, ms: number, prefix: string): Promise<string[]> {
  const until = cluster.clock.monotonic() + ms;
  const leaders: string[] = [];
  for (let i = 0; cluster.clock.monotonic() < until; i += 1) {
    const { id } = await cluster.leader();
    if (leaders.at(-1) !== id) leaders.push(id);
    await cluster.send({ topic: 'T', uniqKey: `${prefix}${i}` });
    await cluster.pass(PAUSE_MS);
  }
  return leaders;
}

function slow({ disk }: FaultyMember, ms: number): void {
  disk.clearDelays();
  disk.addDelay({ operation: 'sync', pathEnd: '.log', ms });
}

for (const [how, slowSyncMs, ms] of [
  ['so slow that it falls behind', LIMITS.slowSyncMs, SLOW_MS],
  // It is up to date and connected, so only its slow disk prevents it from becoming leader.
  ['slow, but not behind', 20, 60],
] as const) {
  test(`a master whose disk is ${how} transfers leadership to a faster peer, and does not get it back while slow`, async (t) => {
    const cluster = await startFaultyCluster(t, {
      raft: { ...LIMITS, slowSyncMs, preferredLeader: 'n1', preferredReturnMs: 1_000 },
    });
    await cluster.createTopic('T');
    const preferred = cluster.member('n1');
    t.is((await cluster.leader()).id, 'n1');
    slow(preferred, ms);
    t.deepEqual(new Set(await sendFor(cluster, 2_000, 'a')).size, 2);
    const next = (await cluster.leader()).id;
    t.not(next, 'n1');
    const { term } = cluster.member(next).live.status();
    t.deepEqual(await sendFor(cluster, 30_000, 'b'), [next]);
    t.is(cluster.member(next).live.status().term, term, 'nobody was elected, not even for a moment');
    preferred.disk.clearDelays();
    const leaders = await sendFor(cluster, 30_000, 'c');
    t.is(leaders.at(-1), 'n1', 'the preferred one gets its place back when its disk is quick again');
    for (const member of cluster.members) t.deepEqual(member.fatal, []);
  });
}

test('leadership is transferred to a fast peer, not to a slow one', async (t) => {
  for (const alsoSlow of ['n2', 'n5']) {
    const ids = ['n1', 'n2', 'n3', 'n4', 'n5'];
    const cluster = await startFaultyCluster(t, { ids, raft: { ...LIMITS, preferredLeader: 'n1' } });
    await cluster.createTopic('T');
    t.is((await cluster.leader()).id, 'n1');
    for (const id of ['n1', alsoSlow]) slow(cluster.member(id), SLOW_MS);
    const leaders = await sendFor(cluster, 10_000, 'a');
    t.is(leaders.length, 2);
    t.false(leaders.includes(alsoSlow));
  }
});

test('a slow master stays if every commit would still need a slow disk', async (t) => {
  const cluster = await startFaultyCluster(t, { raft: { ...LIMITS, preferredLeader: 'n1' } });
  await cluster.createTopic('T');
  for (const id of ['n1', 'n3']) slow(cluster.member(id), SLOW_MS);
  t.deepEqual(await sendFor(cluster, 20_000, 'a'), ['n1']);
});

test('if all disks are slow, leadership does not change', async (t) => {
  const cluster = await startFaultyCluster(t, { raft: LIMITS });
  await cluster.createTopic('T');
  const leader = await cluster.leader();
  for (const member of cluster.members) slow(member, SLOW_MS);
  const leaders = await sendFor(cluster, 30_000, 'a');
  t.deepEqual(leaders, [leader.id]);
  t.deepEqual(leader.fatal, []);
});

test('a failed sync stops the master, acknowledges none of its entries, and the peers take over', async (t) => {
  const cluster = await startFaultyCluster(t);
  await cluster.createTopic('T');
  const master = await cluster.leader();
  const stored = await cluster.send({ topic: 'T', uniqKey: 'before', body: 'before' });
  await cluster.level();
  // Acknowledgements of followers must not be sufficient either, so they do not get this entry.
  cluster.cut(master.id);
  master.disk.addFault({ operation: 'sync', pathEnd: '.log', code: 'DISK_FAILED' });
  const told: SendOutcome[] = cluster.post(master, { topic: 'T', uniqKey: 'lost', body: 'lost' });
  await cluster.until('the replica ends', () => master.fatal.length > 0);
  t.regex(String(master.fatal[0]), /failed/);
  master.disk.addFault({ operation: 'sync', pathEnd: '.log', code: 'DISK_FAILED' });
  await cluster.pass(1_000);
  t.true(told.length > 0 && told.every(({ type }) => type === 'unknown'), JSON.stringify(told));
  // The sync is never repeated: the pages are marked clean now, so a successful sync would prove nothing. The next
  // failure that the test requested therefore remains.
  const probe = master.disk.open(join(master.directory, 'probe.log'), 'create');
  t.throws(() => probe.syncNow(), { code: 'DISK_FAILED' });
  const next = await cluster.leader();
  t.not(next.id, master.id);

  // A power failure follows the end of the process. The others may rely only on what is left then.
  cluster.kill(master.id, 'lose');
  cluster.heal(master.id);
  const after = await cluster.send({ topic: 'T', uniqKey: 'after', body: 'after' });
  t.is(after.queueOffset, stored.queueOffset + 1);
  await cluster.open(master.id);
  await cluster.level();
  for (const member of cluster.members)
    t.is(member.live.queues.bounds('T', 0)?.maxOffset, after.queueOffset + 1);
});

test('if the sync of a vote fails, the member stops before the vote is sent', async (t) => {
  const cluster = await startFaultyCluster(t);
  await cluster.createTopic('T');
  const master = await cluster.leader();
  const [one, other] = cluster.members.filter(({ id }) => id !== master.id) as [FaultyMember, FaultyMember];
  for (const { disk } of [one, other]) {
    disk.addFault({ operation: 'sync', pathEnd: 'hard-state', code: 'DISK_FAILED', times: Infinity });
  }
  cluster.kill(master.id, 'kill');
  await cluster.until('a voter ends', () => one.fatal.length + other.fatal.length > 0);
  await cluster.pass(10_000);
  for (const { live } of [one, other]) t.false(live.leadership.current().leading);
});

/** Offers ten messages a second to whoever is master, and returns what each sender was told. */
async function offerFor(cluster: FaultyCluster, ms: number): Promise<(string | undefined)[]> {
  const told: SendOutcome[][] = [];
  for (let passed = 0; passed < ms; passed += PAUSE_MS) {
    const uniqKey = `at-${cluster.clock.monotonic()}`;
    told.push(cluster.post(await cluster.leader(), { topic: 'T', uniqKey }));
    await cluster.pass(PAUSE_MS);
  }
  return told.map(([outcome]) => outcome?.type);
}

for (const [how, ms] of [
  ['hang', 1_000_000],
  ['take 1.5 s', 1_500],
] as const) {
  test(`a master whose syncs ${how} answers every send, and is replaced for good within 5 s`, async (t) => {
    const cluster = await startFaultyCluster(t, { raft: { preferredLeader: 'n1' } });
    await cluster.createTopic('T');
    slow(cluster.member('n1'), ms);
    const outcomes = await offerFor(cluster, 5_000);
    t.deepEqual(new Set(outcomes.filter((type) => type !== 'refused')), new Set(['stored']));
    t.true(outcomes.filter((type) => type === 'refused').length <= 1, 'only during the transfer');
    const next = await cluster.leader();
    t.not(next.id, 'n1');
    t.deepEqual(await sendFor(cluster, 20_000, 'a'), [next.id]);
    cluster.kill('n1', 'lose');
  });
}

test('what a master has acknowledged ahead of its own disk survives a power failure of all nodes', async (t) => {
  const cluster = await startFaultyCluster(t, { raft: { preferredLeader: 'n1', hangingSyncMs: 60_000 } });
  await cluster.createTopic('T');
  slow(cluster.member('n1'), 1_000_000);
  // Long enough for a checkpoint, which must wait for the log.
  const stored = await offerFor(cluster, 12_000);
  t.deepEqual(new Set(stored), new Set(['stored']));
  cluster.cut('n3');
  t.deepEqual(await offerFor(cluster, 200), [undefined, undefined], 'one disk is no majority');
  cluster.heal('n3');
  cluster.member('n1').disk.clearDelays();
  for (const { id } of cluster.members) cluster.kill(id, 'lose');
  for (const { id } of cluster.members) await cluster.open(id);
  await cluster.level();
  for (const { live, fatal } of cluster.members) {
    t.true((live.queues.bounds('T', 0)?.maxOffset ?? 0) >= stored.length);
    t.deepEqual(fatal, []);
  }
});

test('a single node waits for a disk that hangs, and goes on when the disk does', async (t) => {
  const cluster = await startFaultyCluster(t, { ids: ['n1'] });
  await cluster.createTopic('T');
  const { live, disk } = cluster.member('n1');
  const { term } = live.status();
  slow(cluster.member('n1'), 20_000);
  t.false((await offerFor(cluster, 19_000)).includes('stored'));
  disk.clearDelays();
  t.deepEqual(new Set(await offerFor(cluster, 2_000)), new Set(['stored']));
  t.is(live.status().term, term);
});

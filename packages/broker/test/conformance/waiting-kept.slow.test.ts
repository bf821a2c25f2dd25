import { join } from 'node:path/posix';
import test from 'ava';
import { decodeReceivedMessages } from '@ledgermq/protocol';
import { diskGuardDefaults } from '../../src/replica/storage/disk-guard.ts';
import { DIRECTORY, type Member } from '../replica-cluster.ts';
import { ask } from './changing-requests.ts';
import { receive } from './lease-samples.ts';
import { ServedCluster, type MasterRole } from './served-cluster.ts';
import { TransactionClient, type HalfMessage } from './transaction-client.ts';

// Segments have 4 KiB here, and there is a snapshot every 8 KiB.
const KIB = 1_024;
const DELAY_SEC = 150;
/** The first run of the retention, and two more. */
const RETENTION_MS = 85_000;
const TEN = Array.from({ length: 10 }, (_, i) => `delayed ${i}`);
let keys = 0;

function uniqKey(): string {
  keys += 1;
  return `UNIQ_KEY\u0001${String(keys).padStart(32, 'A')}\u0002`;
}

/** Sends about this many KiB to a queue that the tests do not read. */
async function fill(served: ServedCluster, node: string, kib: number): Promise<void> {
  const client = served.connect(node);
  for (let sent = 0; sent < kib; sent += 2)
    await served.send(client, { queueId: 1, properties: uniqKey() }, 'x'.repeat(1_800));
}

async function delay(
  served: ServedCluster,
  node: string,
  bodies: string[],
  seconds = DELAY_SEC,
): Promise<void> {
  const client = served.connect(node);
  for (const body of bodies)
    await served.send(client, { properties: `TIMER_DELAY_SEC\u0001${seconds}\u0002${uniqKey()}` }, body);
}

/** The current master commits the half message and delivers the delayed ones. */
async function outcome(served: ServedCluster, half: HalfMessage): Promise<string[]> {
  const producer = new TransactionClient(served, (await served.cluster.leader()).id);
  await producer.end(half, 'commit');
  await served.cluster.pass(DELAY_SEC * 1_000);
  return (await served.stored()).sort();
}

function damageOldestSnapshots({ disk }: Member, count: number): void {
  const directory = join(DIRECTORY, 'snapshots');
  const names = disk.list(directory).filter((name) => name.endsWith('.snap'));
  for (const name of names.sort().slice(0, count)) {
    const file = disk.open(join(directory, name), 'read-write');
    const byte = Buffer.alloc(1);
    const at = Math.floor(file.size() / 2);
    file.read(byte, at);
    file.write(Buffer.from([(byte[0] as number) ^ 1]), at);
    file.close();
  }
}

test('after a promotion, the addresses of the replaced master delete nothing that waits', async (t) => {
  const served = await ServedCluster.start({}, 16 * KIB, 'ASYNC_MASTER');
  const { cluster } = served;
  await fill(served, 'n1', 4);
  await cluster.level();
  cluster.cut('n1');
  await fill(served, 'n1', 128);
  const { administration } = cluster.member('n2').live;
  await cluster.until('the slave may be promoted', () => administration.promote() === null);
  cluster.heal('n1');
  await cluster.until('the surplus is found', () => cluster.member('n1').surplusFrom !== null);
  await cluster.pass(1_000);
  served.kill('n1');

  await delay(served, 'n2', TEN);
  const half = await new TransactionClient(served, 'n2').send('paid');
  await fill(served, 'n2', 48);
  await cluster.pass(RETENTION_MS);
  t.true(cluster.member('n2').live.logRange().start > half.commitLogOffset);
  t.deepEqual(await outcome(served, half), [...TEN, 'paid']);
});

test('an open transaction outlasts the log in which nothing else waits', async (t) => {
  const served = await ServedCluster.start({}, 16 * KIB, 'ASYNC_MASTER');
  const producer = new TransactionClient(served, 'n1');
  const half = await producer.send('paid');
  await fill(served, 'n1', 48);
  await served.cluster.pass(RETENTION_MS);
  t.true(served.cluster.member('n1').live.logRange().start > half.commitLogOffset);
  await producer.end(half, 'commit');
  await served.cluster.pass(1_000);
  t.deepEqual(await served.stored(), ['paid']);
});

/** n3 is away while the log moves on. The messages wait just behind the oldest snapshot of n1, which is then damaged. */
async function behindDamagedSnapshot(
  role: MasterRole = 'elected',
): Promise<{ served: ServedCluster; half: HalfMessage }> {
  const { served, stored } = await storedBehindDamage(role, async (cluster) => {
    await delay(cluster, 'n1', TEN);
    return new TransactionClient(cluster).send('paid');
  });
  return { served, half: stored };
}

async function storedBehindDamage<Stored extends { readonly commitLogOffset: number }>(
  role: MasterRole,
  store: (served: ServedCluster) => Promise<Stored>,
): Promise<{ served: ServedCluster; stored: Stored }> {
  const served = await ServedCluster.start({}, 20 * KIB, role);
  const { cluster } = served;
  await cluster.level();
  served.kill('n3');
  await fill(served, 'n1', 48);
  // A leader has its recent entries in memory, also those that its log has deleted.
  served.kill('n1');
  await served.open('n1');
  await cluster.until('n1 is master', () => cluster.member('n1').live.leadership.current().leading);
  const stored = await store(served);
  await fill(served, 'n1', 10);
  const master = cluster.member('n1');
  const snapshots = master.live.inspect().snapshots();
  damageOldestSnapshots(
    master,
    snapshots.filter(({ position }) => position.address <= stored.commitLogOffset).length,
  );
  await served.open('n3');
  await cluster.until(
    'n3 has a snapshot',
    () => cluster.member('n3').live.logRange().start > stored.commitLogOffset,
  );
  await cluster.level();
  return { served, stored };
}

test('a member that gets a later snapshot, because the oldest is damaged, gets the waiting messages too', async (t) => {
  const { served, half } = await behindDamagedSnapshot();
  const { cluster } = served;
  await cluster.pass(4_000);
  t.is(cluster.member('n1').live.administration.transferLeadership('n3'), null);
  await cluster.until('n3 is master', () => cluster.member('n3').live.leadership.current().leading);
  served.kill('n1');
  t.deepEqual(await outcome(served, half), [...TEN, 'paid']);
  t.is((await cluster.leader()).id, 'n3');
});

/** Takes a new message for half a minute. */
async function lease(served: ServedCluster): Promise<{ commitLogOffset: number }> {
  await served.send(served.connect('n1'), { properties: uniqKey() }, 'leased');
  const [message] = decodeReceivedMessages(await ask(served, receive({ queueId: 0, invisibleMs: 30_000 })));
  return { commitLogOffset: message?.record.physicalOffset ?? NaN };
}

/** What n3 hands out as the master, when the time of `lease` is over. */
async function leasedByThird(served: ServedCluster): Promise<string[]> {
  const { cluster } = served;
  await cluster.pass(6_000);
  await cluster.level();
  cluster.member('n1').live.administration.transferLeadership('n3');
  await cluster.until('n3 is master', () => cluster.member('n3').live.leadership.current().leading);
  served.kill('n1');
  await cluster.pass(30_000);
  const client = served.connect('n3');
  const { code, fields } = receive({ queueId: 0 });
  const messages = decodeReceivedMessages(await served.answer(client, served.request(client, code, fields)));
  return messages.map(({ record }) => record.body.toString());
}

test('a member that gets a later snapshot gets the leased messages too', async (t) => {
  const { served } = await storedBehindDamage('elected', lease);
  t.deepEqual(await leasedByThird(served), ['leased']);
});

test('a follower that has deleted a leased message on a full disk gets it again', async (t) => {
  const served = await ServedCluster.start({}, 1_024 * KIB);
  const { cluster } = served;
  const { disk, live } = cluster.member('n3');
  const { commitLogOffset } = await lease(served);
  await fill(served, 'n1', 32);
  await cluster.pass(1_000);
  disk.setCapacity(1_000 * diskGuardDefaults.diskReserveBytes);
  disk.setCapacity(disk.totalBytes(DIRECTORY) - disk.freeBytes(DIRECTORY) + 4 * KIB);
  await cluster.pass(diskGuardDefaults.diskCheckMs);
  for (let run = 0; run < 3; run += 1) await cluster.finish(live.deleteExpiredLog());
  t.true(live.logRange().start <= commitLogOffset, 'it waits until the master has made a copy');
  await cluster.pass(12_000);
  for (let run = 0; run < 3; run += 1) await cluster.finish(live.deleteExpiredLog());
  t.true(live.logRange().start > commitLogOffset);
  disk.setCapacity(1_000 * diskGuardDefaults.diskReserveBytes);
  t.deepEqual(await leasedByThird(served), ['leased']);
});

test('until it has them, a member that wins the election hands over without becoming master', async (t) => {
  const { served, half } = await behindDamagedSnapshot();
  const { cluster } = served;
  // Only n3 has the last entry, so only n3 can win.
  served.kill('n2');
  await fill(served, 'n1', 2);
  served.kill('n1');
  await served.open('n2');
  t.is((await cluster.leader()).id, 'n2');
  t.true(cluster.member('n3').roles.includes('leader false'));
  t.false(cluster.member('n3').roles.includes('leader true'));
  t.deepEqual(await outcome(served, half), [...TEN, 'paid']);
});

test('a slave that is promoted without them gives them up only when no member can have them', async (t) => {
  const { served } = await behindDamagedSnapshot('ASYNC_MASTER');
  const { cluster } = served;
  const { live } = cluster.member('n3');
  served.kill('n1');
  served.kill('n2');
  await cluster.until('the slave may be promoted', () => live.administration.promote() === null);
  await cluster.leader();
  await served.send(served.connect('n3'), { properties: uniqKey() }, 'served');
  await cluster.pass(12_000);
  t.deepEqual([live.timers.size, live.transactions.openCount], [10, 1]);
  t.is(live.administration.changeMembers({ voters: ['n3'], learners: [] }), null);
  await cluster.pass(7_000);
  t.deepEqual([live.timers.size, live.transactions.openCount], [0, 0]);
  t.false(live.timers.incomplete);
});

test('more delayed messages than logBytesMax are not rewritten, and push no other message out', async (t) => {
  const served = await ServedCluster.start({}, 32 * KIB);
  const { cluster } = served;
  const { live } = cluster.member('n1');
  await delay(
    served,
    'n1',
    Array.from({ length: 32 }, () => 'd'.repeat(1_800)),
    3_600,
  );
  await served.send(served.connect('n1'), { properties: uniqKey() }, 'newest');
  const { end } = live.logRange();
  await cluster.pass(RETENTION_MS);
  t.true(live.logRange().end - end < 1_800, 'no message was written again');
  t.deepEqual(await served.stored(), ['newest']);
});

test('they are rewritten once when that frees enough, and logBytesMax of other messages stay', async (t) => {
  const served = await ServedCluster.start({}, 32 * KIB);
  const { cluster } = served;
  const { live } = cluster.member('n1');
  await delay(
    served,
    'n1',
    Array.from({ length: 32 }, () => 'd'.repeat(1_800)),
    3_600,
  );
  const waiting = live.logRange().end;
  await fill(served, 'n1', 112);
  await served.send(served.connect('n1'), { properties: uniqKey() }, 'within logBytesMax');
  await fill(served, 'n1', 24);
  await cluster.pass(RETENTION_MS);
  const { start, end } = live.logRange();
  t.true(start > waiting);
  await cluster.pass(30_000);
  t.true(live.logRange().end - end < 1_800, 'the group is idle');
  t.is(live.timers.size, 32);
  t.deepEqual(await served.stored(), ['within logBytesMax']);
});

test('on disks that stay nearly full, the same messages are not rewritten for ever', async (t) => {
  const served = await ServedCluster.start({}, 1e9);
  const { cluster } = served;
  const { live } = cluster.member('n1');
  await fill(served, 'n1', 16);
  await delay(
    served,
    'n1',
    Array.from({ length: 16 }, () => 'd'.repeat(1_800)),
    3_600,
  );
  for (const { disk } of cluster.members) {
    disk.totalBytes = () => 1e12;
    disk.freeBytes = () => 0.14e12;
  }
  await cluster.pass(RETENTION_MS + 30_000);
  const { start, end } = live.logRange();
  t.true(start > 0);
  await cluster.pass(40_000);
  t.true(live.logRange().end - end < 1_800);
  t.is(live.timers.size, 16);
});

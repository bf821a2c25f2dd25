import { readFileSync } from 'node:fs';
import { dirname } from 'node:path/posix';
import { gunzipSync } from 'node:zlib';
import { EntryKind } from '@ledgermq/raft';
import test from 'ava';
import { timeOf } from '../../src/backup/entry-time.ts';
import { cutOf } from '../../src/backup/log-cut.ts';
import { restorePointOf } from '../../src/backup/restore-point.ts';
import { ACK, LeaseCluster, numbered, REJECT } from '../service/leases/lease-cluster.ts';
import { BackupWorld, GROUP, must } from './backup-world.ts';

/** The leases of a restore to each time, whether it has the changed setting, and the changes without a time that it leaves out. */
async function statesAt(world: BackupWorld, times: readonly number[]): Promise<unknown[]> {
  const { directory } = world;
  const states = [];
  for (const time of times) {
    const { live } = await (await world.restore({ time })).leader();
    const { undatedChanges } = await cutOf(directory, must(restorePointOf(directory.manifest, GROUP, time)));
    states.push([live.tables.leases.count, 'deleteWhen' in live.settings.changed, undatedChanges]);
  }
  return states;
}

test('a restore to a time has no later acknowledgement or change', async (t) => {
  const leases = await LeaseCluster.start();
  const { cluster } = leases;
  const world = new BackupWorld(cluster);
  const moment = async (): Promise<number> => {
    await cluster.pass(200);
    const time = cluster.clock.now();
    await cluster.pass(200);
    return time;
  };
  await leases.send(numbered(6));
  const received = await leases.receive();
  await world.backUp();
  await leases.settle(received.slice(0, 2), ACK);
  const first = await moment();
  await leases.settle(received.slice(2), ACK);
  const second = await moment();
  await leases.change({
    type: 'putSettings',
    settings: { enableSendDeduplication: true, changed: { deleteWhen: '05' } },
  });
  const third = await moment();
  const { point } = await world.backUp();

  t.deepEqual(await statesAt(world, [first, second, third, point.time]), [
    [4, false, 0],
    [0, false, 0],
    [0, true, 0],
    [0, true, 0],
  ]);
  const entries = (await cluster.leader()).live.inspect().log.entries(1, point.applied.index + 1, 1 << 20);
  t.false(
    entries
      .filter(({ kind }) => kind === EntryKind.Data)
      .map(timeOf)
      .includes(null),
  );
});

// The recording has the steps of the test above at cluster version 3, whose commands have no times.
test('a restore of an old log to a time leaves out, and counts, what may be later', async (t) => {
  const packed = readFileSync(new URL('../../../testdata/undated-backup.json.gz', import.meta.url));
  const { moments, files } = JSON.parse(gunzipSync(packed).toString()) as {
    moments: number[];
    files: Record<string, string>;
  };
  const world = await BackupWorld.start();
  for (const [path, content] of Object.entries(files)) {
    world.disk.mkdir(dirname(path));
    const file = world.disk.open(path, 'create');
    file.write(Buffer.from(content, 'base64'), 0);
    file.close();
  }
  t.deepEqual(await statesAt(world, moments), [
    [4, false, 0],
    [0, false, 1],
    [0, false, 1],
    [0, true, 0],
  ]);
});

test('a restore to a time has the dead letters that were deleted later', async (t) => {
  const leases = await LeaseCluster.start();
  const { cluster } = leases;
  const world = new BackupWorld(cluster);
  await leases.send(numbered(3));
  await leases.settle(await leases.receive(), REJECT);
  await world.backUp();
  await cluster.pass(200);
  const before = cluster.clock.now();
  await cluster.pass(5_000);
  const { topics } = (await cluster.leader()).live.tables;
  const queueNumber = topics.queueCount(false) - 1;
  t.is(topics.queueByNumber(queueNumber)?.topicName, '%DLQ%g');
  await leases.change({ type: 'deleteLetters', queueNumber, start: 0, offsets: [0, 1, 2] });
  await cluster.pass(200);
  const { point } = await world.backUp();

  const deletedAt = async (time: number): Promise<number> => {
    const { live } = await (await world.restore({ time })).leader();
    return [0, 1, 2].filter((offset) => live.tables.deletedLetters.of(queueNumber)?.has(offset) === true)
      .length;
  };
  t.is(await deletedAt(before), 0);
  t.is(await deletedAt(point.time), 3);
});

test('a restore to a time has the queue that had a reused number then', async (t) => {
  const leases = await LeaseCluster.start();
  const { cluster } = leases;
  const world = new BackupWorld(cluster);
  await leases.send(numbered(5));
  await world.backUp();
  await cluster.pass(200);
  const before = cluster.clock.now();
  await cluster.pass(5_000);
  const number = (await cluster.leader()).live.topics.topic('T')?.queues.get(0)?.number ?? -1;
  await leases.change({ type: 'deleteTopic', topicName: 'T' });
  await cluster.createTopic('U');
  await cluster.send({ topic: 'U' });
  const { point } = await world.backUp();

  const queueAt = async (time: number): Promise<unknown> => {
    const { live } = await (await world.restore({ time })).leader();
    const topic = live.tables.topics.queueByNumber(number)?.topicName ?? '';
    return [topic, live.queues.bounds(topic, 0)?.maxOffset];
  };
  t.deepEqual(await queueAt(before), ['T', 5]);
  t.deepEqual(await queueAt(point.time), ['U', 1]);
});

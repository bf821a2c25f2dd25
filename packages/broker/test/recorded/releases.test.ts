import test, { type ExecutionContext } from 'ava';
import { readRecords } from '@ledgermq/protocol';
import { ClusterVersion } from '../../src/machine/cluster-version.ts';
import { snapshotScheduleDefaults } from '../../src/replica/apply/snapshot-schedule.ts';
import { keyIndexerDefaults } from '../../src/replica/read/key-indexer.ts';
import type { GroupReplica } from '../../src/replica/replica.ts';
import { realGroup, type RealGroup } from '../damage/real-group.ts';
import { readQueue } from '../read-queue.ts';
import { findingsIn, unpackRelease, type RecordedRelease } from './release-directory.ts';

/** As in the recorded nodes. */
const DEFAULT_FILES = { keyIndex: keyIndexerDefaults, snapshots: snapshotScheduleDefaults };

async function opened(root: string, { recordedAt }: RecordedRelease): Promise<RealGroup> {
  const group = realGroup(root, { brokerName: 'broker-a', ids: ['n1'], config: DEFAULT_FILES });
  group.member('n1').wallAheadMs = recordedAt - group.clock.now();
  await group.open('n1');
  await group.level();
  return group;
}

async function bodiesOf({ queues }: GroupReplica, queueId: number): Promise<string[]> {
  const bodies: string[] = [];
  const limits = { countMax: 32, bytesMax: 100_000, filter: null };
  for (;;) {
    const { body } = await readQueue(queues, 'T', queueId, bodies.length, limits);
    if (body === null || body.length === 0) return bodies;
    for (const record of readRecords(body, { verifyBody: true })) bodies.push(record.body.toString());
  }
}

function checkWaiting(t: ExecutionContext, replica: GroupReplica): void {
  t.is(replica.timers.size, 4);
  t.deepEqual(
    Array.from(replica.transactions.open(), ({ producerGroup }) => producerGroup),
    ['shop', 'shop'],
  );
  for (const [queueId, name] of ['early', 'late'].entries()) {
    t.is(replica.queueLocks.holderOf(name, 'T', queueId), 'c1');
    t.like(replica.groups.get(name), { retryPolicy: { type: 'CUSTOMIZED', next: [2_000, 4_000] } });
  }
  t.is(replica.groups.get('deleted'), undefined);
  t.is(replica.offsets.get('deleted', 'T', 0), 2);
}

for (const commit of ['c484ee7', 'e2a4339b']) {
  const check = async (t: ExecutionContext, group: RealGroup, { queues }: RecordedRelease): Promise<void> => {
    const { live, lines } = group.member('n1');
    for (const [queueId, bodies] of queues.entries())
      t.deepEqual(await group.finish(bodiesOf(live, queueId)), bodies);
    t.deepEqual([live.offsets.get('g', 'T', 0), live.offsets.get('g', 'T', 1)], [3, 40]);
    if (commit !== 'c484ee7') checkWaiting(t, live);
    t.deepEqual(
      lines.filter(({ level }) => level !== 'info'),
      [],
    );
  };

  test(`a directory of ${commit} opens whole and passes verification, before and after the upgrade`, async (t) => {
    const release = unpackRelease(t, commit);
    const { root, directory, files } = release;
    t.true(Object.keys(files).some((path) => path.endsWith('.snap')));
    t.deepEqual(await findingsIn(directory), []);

    const before = await opened(root, release);
    t.is(before.member('n1').live.clusterVersion, ClusterVersion.LOWEST);
    await check(t, before, release);
    await before.send({ topic: 'broker-a', queueId: 0, uniqKey: 'before', body: 'before' });
    await before.stop('n1');
    t.deepEqual(await findingsIn(directory), []);

    const after = await opened(root, release);
    await after.finalizeUpgrade();
    await after.send({ topic: 'broker-a', queueId: 0, uniqKey: 'after', body: 'after' });
    await check(t, after, release);
    await after.stop('n1');
    t.deepEqual(await findingsIn(directory), []);
  });

  test(`the state of ${commit} is rebuilt from its log`, async (t) => {
    const release = unpackRelease(t, commit, (path) => !path.startsWith('derived/'));
    const group = await opened(release.root, release);
    await check(t, group, release);
    await group.stop('n1');
  });
}

import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { SystemClock } from '@ledgermq/platform';
import { readRecords } from '@ledgermq/protocol';
import { NodeDisk, nodeLevel } from '@ledgermq/store';
import { BackupDirectory } from '../../src/backup/backup-directory.ts';
import { restorePointOf } from '../../src/backup/restore-point.ts';
import { restoreReplica } from '../../src/backup/restore-replica.ts';
import { ClusterVersion } from '../../src/machine/cluster-version.ts';
import { snapshotScheduleDefaults } from '../../src/replica/apply/snapshot-schedule.ts';
import { electedMaster } from '../../src/replica/membership/membership-policy.ts';
import { keyIndexerDefaults } from '../../src/replica/read/key-indexer.ts';
import type { GroupReplica } from '../../src/replica/replica.ts';
import { perform } from '../../src/service/common/operation.ts';
import { leaseCounts } from '../../src/service/offsets/lease-counts.ts';
import { must } from '../backup/backup-world.ts';
import { realGroup, realGroupConfig, type RealGroup } from '../damage/real-group.ts';
import { readQueue } from '../read-queue.ts';
import type { ReplicaCluster } from '../replica-cluster.ts';
import { ACK, bodiesOf as receivedBodies, LeaseCluster } from '../service/leases/lease-cluster.ts';
import { member } from '../service/leases/members.ts';
import { findingsIn, unpackRelease, type RecordedLease, type RecordedRelease } from './release-directory.ts';

/** As in the recorded nodes. */
const DEFAULT_FILES = { keyIndex: keyIndexerDefaults, snapshots: snapshotScheduleDefaults };

async function opened(root: string, { recordedAt }: RecordedRelease): Promise<RealGroup> {
  const group = realGroup(root, { brokerName: 'broker-a', ids: ['n1'], config: DEFAULT_FILES });
  group.member('n1').wallAheadMs = recordedAt - group.clock.now();
  await group.open('n1');
  await group.level();
  return group;
}

async function restore({
  root,
  directory,
}: {
  readonly root: string;
  readonly directory: string;
}): Promise<void> {
  const disk = new NodeDisk();
  const backup = BackupDirectory.openOrNew(disk, join(root, 'backup'));
  await restoreReplica(
    backup,
    must(restorePointOf(backup.manifest, 'broker-a', null)),
    {
      ...{ clusterName: 'DefaultCluster', brokerName: 'broker-a', memberId: 'n1', directory },
      ...{ membership: electedMaster(['n1']), log: realGroupConfig.log, snapshotIntervalBytes: 16_384 },
    },
    { disk, level: nodeLevel, clock: new SystemClock(), onProgress: () => undefined },
  );
}

async function bodiesOf({ queues }: GroupReplica, queueId: number, topic = 'T'): Promise<string[]> {
  const bodies: string[] = [];
  const limits = { countMax: 32, bytesMax: 100_000, filter: null };
  for (;;) {
    const { body } = await readQueue(queues, topic, queueId, bodies.length, limits);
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

/** Queue 0 has its leases from before the snapshots, queue 1 from after them. */
function checkLeases(t: ExecutionContext, { tables }: GroupReplica, version: number): void {
  // From version 4 on, a message that waits behind its key has no row.
  const passedOver = version < ClusterVersion.V4 ? [2, 3, 4] : [];
  for (const queueId of [0, 1]) {
    t.like(tables.leases.of('g', 'L', queueId)?.list(0, 10), [
      { offset: 0, held: true, attempts: 1, owner: 'c1' },
      { offset: 1, held: false, attempts: 1, owner: null },
      ...passedOver.map((offset) => ({ offset, held: false, attempts: 0 })),
    ]);
  }
}

async function checkJobs(t: ExecutionContext, replica: GroupReplica): Promise<void> {
  t.is(replica.tables.deduplicationKeys.count, 2);
  for (const [priority, name] of ['early', 'late'].entries()) {
    t.deepEqual(await bodiesOf(replica, priority, 'J'), [`job ${name}`]);
    t.like(replica.tables.schedules.get({ topic: 'J', name }), {
      cron: '0 3 29 2 *',
      timeZone: 'Europe/Berlin',
    });
    t.like(replica.groups.get(`limited-${name}`), {
      attributes: { 'limits.J': 'concurrency:5;rate:100/1000' },
    });
  }
}

const VERSIONS = { c484ee7: 2, e2a4339b: 2, '383c0dd2': 3, a34c7ca3: 4, fcb995a4: 5, '08230166': 6 };

for (const [commit, version] of Object.entries(VERSIONS)) {
  const check = async (t: ExecutionContext, group: RealGroup, { queues }: RecordedRelease): Promise<void> => {
    const { live, lines } = group.member('n1');
    for (const [queueId, bodies] of queues.entries())
      t.deepEqual(await group.finish(bodiesOf(live, queueId)), bodies);
    t.deepEqual([live.offsets.get('g', 'T', 0), live.offsets.get('g', 'T', 1)], [3, 40]);
    if (commit !== 'c484ee7') checkWaiting(t, live);
    if (version >= ClusterVersion.V3) checkLeases(t, live, version);
    if (version >= ClusterVersion.V4) await group.finish(checkJobs(t, live));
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
    t.is(before.member('n1').live.clusterVersion, version);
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

  if (version < ClusterVersion.V3) continue;

  test(`a backup of ${commit} is restored whole`, async (t) => {
    const release = unpackRelease(t, commit, () => false);
    await restore(release);
    const group = await opened(release.root, release);
    t.is(group.member('n1').live.clusterVersion, ClusterVersion.CURRENT);
    await check(t, group, release);
    await group.stop('n1');
    t.deepEqual(await findingsIn(release.directory), []);
  });
}

/** The steps of the test below, after one of which the cluster version is raised. */
const RAISED = ['at once', 'after a take', 'within a key', 'never', 'by a restore'] as const;

const LEASE_CASES = [
  ...RAISED.map((raised) => ['383c0dd2', ClusterVersion.V3, raised] as const),
  ['a34c7ca3', ClusterVersion.V4, 'never'],
  ['a34c7ca3', ClusterVersion.V4, 'by a restore'],
  ['fcb995a4', ClusterVersion.V5, 'never'],
  ['fcb995a4', ClusterVersion.V5, 'by a restore'],
  ['08230166', ClusterVersion.V6, 'never'],
  ['08230166', ClusterVersion.V6, 'by a restore'],
] as const;

for (const [commit, version, raised] of LEASE_CASES) {
  test(`the leases of ${commit} are delivered in order and settled, with the version raised ${raised}`, async (t) => {
    const release = unpackRelease(t, commit, () => raised !== 'by a restore');
    if (raised === 'by a restore') await restore(release);
    const group = await opened(release.root, release);
    // Serving uses nothing in which members on a real disk differ.
    const leases = LeaseCluster.serve(group as unknown as ReplicaCluster);
    const service = await leases.master();
    const step = (name: typeof raised): Promise<void> =>
      name === raised ? group.finalizeUpgrade() : Promise.resolve();
    const acknowledge = async (messages: readonly RecordedLease[]): Promise<void> => {
      const results: unknown[] = [];
      const settlements = messages.map((one) => ({ ...one, topic: 'L', retry: false, action: ACK }));
      perform<unknown>(service.leases.settle('g', settlements, leases.caller()), (one) => results.push(one));
      t.like(await leases.result(results), { results: messages.map(() => 'done') });
    };
    /** Both queues offer this message and no other. */
    const next = async (body: string, attempt = 1): Promise<readonly RecordedLease[]> => {
      const receive = (queueId: number) => leases.receive({ topic: 'L', order: 'key', queueId });
      const received = [...(await receive(0)), ...(await receive(1))];
      t.deepEqual(receivedBodies(received), [body, body]);
      t.like(received, [{ attempt }, { attempt }]);
      return received;
    };

    await step('at once');
    await acknowledge(await next('d:0'));
    await step('after a take');
    await acknowledge(must(release.held));
    const inFlight = await next('a:1');
    await step('within a key');
    await acknowledge(inFlight);
    for (const body of ['a:2', 'a:3']) await acknowledge(await next(body));
    await group.pass(61_000);
    await acknowledge(await next('b:0', 2));
    await acknowledge(await next('b:1'));
    const { offsets, tables, clusterVersion } = group.member('n1').live;
    t.deepEqual(
      [offsets.get('g', 'L', 0), offsets.get('g', 'L', 1), tables.leases.count, tables.leases.bytes],
      [8, 8, 0, 0],
    );
    t.is(clusterVersion, raised === 'never' ? version : ClusterVersion.CURRENT);
    service.stop();
    await group.stop('n1');
    t.deepEqual(await findingsIn(release.directory), []);
  });
}

for (const raised of ['at once', 'after a take', 'never', 'by a restore'] as const) {
  test(`the set-aside rows of 08230166 reach a member that returns, with the version raised ${raised}`, async (t) => {
    const release = unpackRelease(t, '08230166-set-aside', () => raised !== 'by a restore');
    if (raised === 'by a restore') await restore(release);
    const group = await opened(release.root, release);
    const leases = LeaseCluster.serve(group as unknown as ReplicaCluster);
    const service = await leases.master();
    const { tables, offsets } = group.member('n1').live;
    const subject = { group: 'narrowed', topic: 'F' };
    const queue = () => tables.leases.of('narrowed', 'F', 0);
    const drain = async (tags: string): Promise<string[]> => {
      const bodies: string[] = [];
      const receive = () => leases.receive({ ...member(tags), ...subject });
      for (let received = await receive(); received.length > 0; received = await receive()) {
        const results: unknown[] = [];
        const settlements = received.map((one) => ({ ...one, topic: 'F', action: ACK }));
        perform<unknown>(service.leases.settle('narrowed', settlements, leases.caller()), (one) =>
          results.push(one),
        );
        await leases.result(results);
        bodies.push(...receivedBodies(received));
      }
      return bodies;
    };

    t.like(queue(), { count: 351, waitingCount: 350 });
    if (raised === 'after a take') t.deepEqual(await drain('paid'), []);
    if (raised === 'at once' || raised === 'after a take') await group.finalizeUpgrade();
    await group.pass(6_000);
    t.deepEqual(await drain('paid'), []);
    t.like(leaseCounts(group.member('n1').live, 'narrowed', 'F', 0), { setAside: 701 });
    // The retry keeps its row, and all others share a backlog.
    t.like(queue(), raised === 'never' ? { count: 351 } : { count: 1, size: 2 });
    const got = await drain('paid || viewed');
    const numbers = Array.from({ length: 700 }, (_, at) => at + 2);
    for (const [at, key] of ['a', 'b', 'c', ''].entries()) {
      const own = [...(key === 'a' ? [0] : []), ...numbers.filter((number) => number % 4 === at)];
      t.deepEqual(
        got.filter((body) => body.startsWith(`${key}:`)),
        own.map((number) => `${key}:viewed${number}`),
      );
    }
    t.deepEqual([queue(), offsets.get('narrowed', 'F', 0)], [undefined, 703]);
    service.stop();
    await group.stop('n1');
    t.deepEqual(await findingsIn(release.directory), []);
  });
}

import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { SystemClock } from '@ledgermq/platform';
import { NodeDisk, nodeLevel } from '@ledgermq/store';
import { BackupDirectory } from '../../src/backup/backup-directory.ts';
import { restorePointOf } from '../../src/backup/restore-point.ts';
import { restoreReplica } from '../../src/backup/restore-replica.ts';
import { ClusterVersion } from '../../src/machine/cluster-version.ts';
import { snapshotScheduleDefaults } from '../../src/replica/apply/snapshot-schedule.ts';
import { electedMaster } from '../../src/replica/membership/membership-policy.ts';
import { keyIndexerDefaults } from '../../src/replica/read/key-indexer.ts';
import { perform } from '../../src/service/common/operation.ts';
import { leaseCounts } from '../../src/service/offsets/lease-counts.ts';
import { must } from '../backup/backup-world.ts';
import { realGroup, realGroupConfig, type RealGroup } from '../damage/real-group.ts';
import type { ReplicaCluster } from '../replica-cluster.ts';
import { ACK, bodiesOf as receivedBodies, LeaseCluster } from '../service/leases/lease-cluster.ts';
import { member } from '../service/leases/members.ts';
import { checkContent, VERSIONS } from './release-content.ts';
import { findingsIn, unpackRelease, type RecordedLease, type RecordedRelease } from './release-directory.ts';

/** As in the recorded nodes. */
const DEFAULT_FILES = { keyIndex: keyIndexerDefaults, snapshots: snapshotScheduleDefaults };

const THREE = ['n1', 'n2', 'n3'];

async function opened(root: string, { recordedAt }: RecordedRelease, ids = ['n1']): Promise<RealGroup> {
  const group = realGroup(root, { brokerName: 'broker-a', ids, config: DEFAULT_FILES });
  for (const id of ids) {
    group.member(id).wallAheadMs = recordedAt - group.clock.now();
    await group.open(id);
  }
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

for (const [commit, version] of Object.entries(VERSIONS)) {
  const check = async (t: ExecutionContext, group: RealGroup, release: RecordedRelease, id = 'n1') => {
    const { live, lines } = group.member(id);
    await group.finish(checkContent(t, live, commit, release));
    t.deepEqual(
      lines.filter(({ level }) => level !== 'info'),
      [],
    );
  };

  test(`a directory of ${commit} opens whole and passes verification, also after a restart`, async (t) => {
    const release = unpackRelease(t, commit);
    const { root, directory, files } = release;
    t.true(Object.keys(files).some((path) => path.endsWith('.snap')));
    t.deepEqual(await findingsIn(directory), []);
    for (const body of ['first', 'second']) {
      const group = await opened(root, release);
      t.is(group.member('n1').live.clusterVersion, ClusterVersion.SERVED);
      await group.send({ topic: 'broker-a', queueId: 0, uniqKey: body, body });
      await check(t, group, release);
      await group.stop('n1');
      t.deepEqual(await findingsIn(directory), []);
    }
  });

  test(`three directories of ${commit} open whole, and the node that lagged replays the old entries`, async (t) => {
    const release = unpackRelease(t, `${commit}-three`);
    const group = await opened(release.root, release, THREE);
    await group.send({ topic: 'broker-a', queueId: 0, uniqKey: 'new', body: 'new' });
    await group.level();
    for (const id of THREE) {
      t.is(group.member(id).live.clusterVersion, ClusterVersion.SERVED);
      await check(t, group, release, id);
    }
    for (const id of THREE) await group.stop(id);
    for (const id of THREE) t.deepEqual(await findingsIn(join(release.root, id)), []);
  });

  test(`the state of ${commit} is rebuilt from its log`, async (t) => {
    const release = unpackRelease(t, commit, (path) => !path.startsWith('derived/'));
    const group = await opened(release.root, release);
    await check(t, group, release);
    await group.stop('n1');
  });

  if (version < 3) continue;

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

const SOURCES = ['directory', 'backup'] as const;
const LEASE_CASES = Object.entries(VERSIONS).flatMap(([commit, version]) =>
  version < 3 ? [] : SOURCES.map((source) => [commit, source] as const),
);

for (const [commit, source] of LEASE_CASES) {
  test(`the leases in a ${source} of ${commit} are delivered in order and settled`, async (t) => {
    const release = unpackRelease(t, commit, () => source === 'directory');
    if (source === 'backup') await restore(release);
    const group = await opened(release.root, release);
    // Serving uses nothing in which members on a real disk differ.
    const leases = LeaseCluster.serve(group as unknown as ReplicaCluster);
    const service = await leases.master();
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

    await acknowledge(await next('d:0'));
    await acknowledge(must(release.held));
    for (const body of ['a:1', 'a:2', 'a:3']) await acknowledge(await next(body));
    await group.pass(61_000);
    await acknowledge(await next('b:0', 2));
    await acknowledge(await next('b:1'));
    const { offsets, tables } = group.member('n1').live;
    t.deepEqual(
      [offsets.get('g', 'L', 0), offsets.get('g', 'L', 1), tables.leases.count, tables.leases.bytes],
      [8, 8, 0, 0],
    );
    service.stop();
    await group.stop('n1');
    t.deepEqual(await findingsIn(release.directory), []);
  });
}

/** 0.4.0 kept the messages of a set-aside filter in rows and at cursors, and 0.5.0 in a backlog. */
const SET_ASIDE_CASES = [
  ...SOURCES.map((source) => ['08230166', source, { count: 351, waitingCount: 350 }] as const),
  ...SOURCES.map((source) => ['a87ef161', source, { count: 1, waitingCount: 700 }] as const),
];

for (const [commit, source, stored] of SET_ASIDE_CASES) {
  test(`the set-aside messages in a ${source} of ${commit} reach a member that returns`, async (t) => {
    const release = unpackRelease(t, `${commit}-set-aside`, () => source === 'directory');
    if (source === 'backup') await restore(release);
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

    t.like(queue(), stored);
    t.deepEqual(await drain('paid'), []);
    await group.pass(6_000);
    t.deepEqual(await drain('paid'), []);
    t.like(leaseCounts(group.member('n1').live, 'narrowed', 'F', 0), { setAside: 701 });
    // The retry keeps its row, and all others share a backlog.
    t.like(queue(), { count: 1, size: 2 });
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

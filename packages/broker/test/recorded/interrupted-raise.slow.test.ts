import { dirname, join } from 'node:path/posix';
import test, { type ExecutionContext } from 'ava';
import { ClusterVersion } from '../../src/machine/cluster-version.ts';
import { clusterConfig, Member, ReplicaCluster } from '../replica-cluster.ts';
import { checkContent, VERSIONS } from './release-content.ts';
import { readRelease, type RecordedRelease } from './release-directory.ts';

const IDS = ['n1', 'n2', 'n3'];

/** The recorded group on disks in memory, which can lose power. The derived files are rebuilt, because they hold a real database. */
async function opened(
  { files, others = [], recordedAt }: RecordedRelease,
  capacity?: number,
): Promise<ReplicaCluster> {
  const cluster = new ReplicaCluster(
    IDS.map((id) => new Member(id)),
    clusterConfig(
      { electionTimeoutTicks: 4 },
      0,
      capacity === undefined ? {} : { diskSpace: { diskReserveBytes: 2 ** 30, diskCheckMs: 1_000 } },
    ),
  );
  for (const [at, member] of cluster.members.entries()) {
    const { disk, directory } = member;
    for (const [name, content] of Object.entries([files, ...others][at] ?? {})) {
      if (/^(derived|key-index)\//.test(name)) continue;
      const path = join(directory, name);
      disk.mkdir(dirname(path));
      const file = disk.open(path, 'create');
      file.write(Buffer.from(content, 'base64'), 0);
      file.syncNow();
      file.close();
      for (let made = path; made !== '/'; made = dirname(made)) disk.syncDirectoryNow(dirname(made));
    }
    if (capacity !== undefined) disk.setCapacity(capacity);
    member.wallAheadMs = recordedAt - cluster.clock.now();
  }
  for (const id of IDS) await cluster.open(id);
  return cluster;
}

/**
 * Lets this many messages arrive after a leader was elected, and then cuts the power. Returns the versions that the replicas had applied,
 * or null if all had the new one.
 */
async function interrupt(
  t: ExecutionContext,
  cluster: ReplicaCluster,
  messages: number,
  victims: 'the leader' | 'all nodes',
): Promise<number[] | null> {
  const leader = (): Member | undefined =>
    cluster.members.find(({ live }) => live.status().role === 'leader');
  let left = messages;
  cluster.watch = () => {
    for (const { live } of cluster.members)
      if (live.leadership.current().leading) t.is(live.clusterVersion, ClusterVersion.SERVED);
    if (leader() !== undefined && (left -= 1) <= 0) for (const id of IDS) cluster.cut(id);
  };
  await cluster.until('the network is cut', () => left <= 0);
  cluster.watch = null;
  const versions = cluster.members.map(({ live }) => live.clusterVersion);
  const ids = victims === 'all nodes' ? IDS : [leader()?.id ?? 'n1'];
  for (const id of ids) cluster.kill(id, 'lose');
  for (const id of IDS) cluster.heal(id);
  // The other two go on alone first.
  if (victims === 'the leader') await cluster.leader();
  for (const id of ids) await cluster.finish(cluster.open(id));
  return versions.every((version) => version === ClusterVersion.SERVED) ? null : versions;
}

for (const [commit, version] of Object.entries(VERSIONS)) {
  if (version === ClusterVersion.SERVED) continue;
  for (const victims of ['the leader', 'all nodes'] as const) {
    test(`a group of ${commit} stays whole if the power of ${victims} fails after any message of the raise`, async (t) => {
      const release = readRelease(`${commit}-three`);
      const seen = new Set<number>();
      for (let messages = 1; ; messages += 1) {
        const cluster = await opened(release);
        const versions = await interrupt(t, cluster, messages, victims);
        await cluster.send({ topic: 'broker-a', queueId: 0, uniqKey: 'new', body: 'new' });
        await cluster.level();
        for (const { live, fatal } of cluster.members) {
          t.deepEqual([live.clusterVersion, fatal], [ClusterVersion.SERVED, []]);
          await cluster.finish(checkContent(t, live, commit, release));
        }
        if (versions === null) break;
        seen.add(versions.filter((one) => one === ClusterVersion.SERVED).length);
      }
      t.true(seen.has(0) && seen.has(1), 'the power failed before and after the raise was committed');
    });
  }
}

test('a group whose disks have only a part of their reserve left is raised, and serves reads', async (t) => {
  const release = readRelease('08230166-three');
  const cluster = await opened(release, 2 ** 28);
  const master = await cluster.leader();
  await cluster.finish(checkContent(t, master.live, '08230166', release));
  t.like(cluster.post(master, { topic: 'broker-a', queueId: 0 }), [{ reason: 'disk-full' }]);
});

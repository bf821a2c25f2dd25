import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import type { RaftConfig } from '@ledgermq/raft';
import { NodeDisk } from '@ledgermq/store';
import { FaultyNodeDisk, scratchFolder } from '@ledgermq/store/testing';
import { CrashingMember } from './cluster-member.ts';
import { clusterConfig, ReplicaCluster, type ClusterShape } from './replica-cluster.ts';

export type FaultyMember = CrashingMember<FaultyNodeDisk>;
export type FaultyCluster = ReplicaCluster<FaultyMember>;

export interface FaultyClusterOptions extends Pick<ClusterShape, 'diskSpace'> {
  readonly raft?: Partial<RaftConfig>;
  readonly ids?: readonly string[];
}

/** Disk space reserved in these tests. A checkpoint fits into the part left for it. */
export const RESERVE_BYTES: number = 4 * 1024 * 1024;
/** Much more than a test writes. */
const PLENTY_BYTES = 64 * 1024 * 1024;

/** Three replicas in virtual time with real files. Only the state database is in memory. */
export async function startFaultyCluster(
  t: ExecutionContext,
  {
    raft = {},
    ids = ['n1', 'n2', 'n3'],
    diskSpace = { diskReserveBytes: RESERVE_BYTES, diskCheckMs: 1_000 },
  }: FaultyClusterOptions = {},
): Promise<FaultyCluster> {
  const base = new NodeDisk();
  const home = scratchFolder('ledgermq-disks-');
  const members = ids.map((id) => {
    const root = join(home, id);
    base.mkdir(root);
    const disk = new FaultyNodeDisk({
      base,
      root,
      attic: join(home, `${id}.attic`),
      syncsBase: false,
      capacityBytes: PLENTY_BYTES,
      sleep: {
        later: (ms, fn) => void cluster.clock.setTimer(ms, fn),
        // All members share one clock, so a blocked thread would stop the others too.
        block: () => undefined,
      },
    });
    return new CrashingMember(id, disk, join(root, 'data'));
  });
  t.teardown(async () => {
    await Promise.all(members.map(({ disk }) => disk.close()));
    rmSync(home, { recursive: true, force: true });
  });
  const cluster: FaultyCluster = new ReplicaCluster(members, clusterConfig(raft, 0, { diskSpace }));
  for (const { id } of members) await cluster.open(id);
  return cluster;
}

/** Fills the disk until only this many bytes are free. */
export function leaveRoom({ disk, directory }: FaultyMember, bytes: number): void {
  disk.setCapacity(PLENTY_BYTES);
  const used = PLENTY_BYTES - disk.freeBytes(directory);
  disk.setCapacity(used + bytes);
}

export function freeRoom({ disk }: FaultyMember): void {
  disk.setCapacity(PLENTY_BYTES);
}

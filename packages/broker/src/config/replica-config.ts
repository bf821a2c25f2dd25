import { raftConfigDefaults, type RaftConfig } from '@ledgermq/raft';
import { segmentLogDefaults, type DerivedStateConfig, type SegmentLogConfig } from '@ledgermq/store';
import { applierDefaults, type ApplierConfig } from '../replica/apply/applier.ts';
import { keyIndexerDefaults } from '../replica/read/key-indexer.ts';
import type { DiskSpaceConfig, ReplicaConfig } from '../replica/replica-options.ts';
import { diskGuardDefaults } from '../replica/storage/disk-guard.ts';
import { logRetentionDefaults } from '../replica/retention/log-retention.ts';
import type { BrokerConfig, GroupConfig } from './config.ts';
import { memoryPlanOf } from './memory-plan.ts';

const SPARED_BYTES_MAX = 64 * 1024 * 1024;
/** With the default size of segments, the spared logs of a node take at most a quarter of the free space. */
const SPARED_SEGMENTS = 16;

/** Replacements for constants and settings. */
export interface ReplicaConfigChange {
  readonly raft?: Partial<RaftConfig>;
  readonly log?: Partial<SegmentLogConfig>;
  readonly derived?: Partial<DerivedStateConfig>;
  readonly applier?: Partial<ApplierConfig>;
  readonly diskSpace?: Partial<DiskSpaceConfig>;
}

/** Memory for the position of one log entry. */
const POSITION_BYTES = 8;
/** A replay applies up to twice this per event-loop iteration. A MiB of small records takes about 15 ms after a start. */
const COMMITTED_BYTES_MAX = 1024 * 1024;

/**
 * Derives the configuration of a replica from the settings of its node. `uniqKeyHashSeed`: see `DerivedStateConfig`.
 */
export function replicaConfigOf(
  config: BrokerConfig,
  { brokerName, preferredLeader }: GroupConfig,
  uniqKeyHashSeed: number,
  change: ReplicaConfigChange = {},
): ReplicaConfig {
  const { store, flushDiskType, enableSendDeduplication } = config;
  const { brokerClusterName, autoCreateTopicEnable, defaultTopicQueueNums } = config;
  const memory = memoryPlanOf(config).group;
  return {
    raft: {
      ...raftConfigDefaults,
      recentBytesMax: memory.recentBytes,
      inflightBytesMax: memory.replicationBytes,
      committedBytesMax: COMMITTED_BYTES_MAX,
      electionTimeoutTicks: config.raft.electionTimeoutTicks,
      ...change.raft,
      preferredLeader,
      asyncFlush: flushDiskType === 'ASYNC_FLUSH',
    },
    log: {
      ...segmentLogDefaults,
      segmentBytes: store.segmentBytes,
      tailCacheBytes: memory.tailBytes,
      coldCacheBytes: memory.coldBytes,
      denseEntriesMax: Math.floor(memory.positionBytes / POSITION_BYTES),
      ...change.log,
    },
    derived: {
      queueCacheBytesMax: memory.queueBytes,
      queueDirtyBytesMax: Math.floor(memory.queueBytes / 4),
      ...change.derived,
      uniqKeyHashSeed,
    },
    applier: { ...applierDefaults, ...change.applier },
    snapshots: store.snapshots,
    keyIndex: { ...keyIndexerDefaults, ...store.keyIndex },
    retention: {
      ...logRetentionDefaults,
      ...store.retention,
      cleanBelowBytes: store.diskSpace.cleanBelowBytes,
      sparedBytes: sparedBytesOf(store),
      deleteWhen: store.retention.deleteWhen.split(';').map(Number),
    },
    diskSpace: { ...diskGuardDefaults, ...store.diskSpace, ...change.diskSpace },
    upgrade: { settleMs: config.upgradeSettleMs === 0 ? null : config.upgradeSettleMs },
    bootstrap: {
      brokerClusterName,
      brokerName,
      autoCreateTopicEnable,
      defaultTopicQueueNums,
      traceTopic: config.traceTopicEnable ? config.msgTraceTopicName : null,
      settings: { enableSendDeduplication },
    },
  };
}

/** Other programs can fill a shared disk. Deleting a short log would then lose all its messages, and free next to nothing. */
function sparedBytesOf({ diskSpace, segmentBytes }: BrokerConfig['store']): number {
  if (!diskSpace.sharedDisk || diskSpace.cleanBelowBytes === 0) return 0;
  return Math.min(SPARED_BYTES_MAX, SPARED_SEGMENTS * segmentBytes);
}

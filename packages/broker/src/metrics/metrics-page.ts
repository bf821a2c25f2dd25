import {
  addClientMetrics,
  addProcessMetrics,
  addRefusalMetric,
  addThreadMetrics,
  SampledMetrics,
  type Labels,
  type PagePart,
} from '@ledgermq/metrics';
import type { TlsMetric } from '@ledgermq/protocol/tls';
import { ClusterVersion } from '../machine/cluster-version.ts';
import type { ClientCounters } from './client-counters.ts';
import type { Buckets, MemoryCounter } from './counters.ts';
import { byGroup, type DiskFigures, type MeasuredGroup } from './measured-group.ts';
import { addMessageMetrics } from './message-metrics.ts';
import type { PacedClock } from './paced-value.ts';
import { RELEASE } from './release.ts';
import { addDiskMetrics, addReplicationMetrics } from './replication-metrics.ts';
import type { StoreCounters } from './store-counters.ts';
import type { StoreFigures } from './store-figures.ts';

export interface MeasuredReplica {
  readonly brokerName: string;
  readonly storeCounters: StoreCounters;
  storeFigures(): Promise<StoreFigures>;
}

/** The replicas of one thread. */
export interface GroupSources {
  readonly replicas: () => readonly MeasuredReplica[];
  readonly groups?: () => readonly MeasuredGroup[];
  readonly clusterVersions?: () => readonly {
    readonly brokerName: string;
    readonly clusterVersion: number;
  }[];
  readonly sendDeduplication?: () => readonly RepeatedSendCount[];
  readonly subscriptionConflicts?: () => readonly ConflictingMembers[];
  readonly failures?: () => readonly ReplicaFailures[];
}

export interface MetricsPageOptions extends GroupSources {
  readonly cluster: string;
  readonly nodeId: string;
  /** The number of a group thread. Its page is a part of the node's, without what the process has only once. */
  readonly thread?: number;
  /** Those of the group threads. */
  readonly parts?: () => Promise<readonly PagePart[]>;
  readonly silentThreads?: () => number;
  readonly disks?: () => readonly DiskFigures[];
  readonly clients: ClientCounters;
  /** Replaces that of `clients`. */
  readonly memory?: ClientCounters['memory'];
  readonly auditFile?: { readonly waiting: number; readonly dropped: number } | undefined;
  readonly tls?: readonly TlsMetric[];
  readonly clock: PacedClock;
}

/** What went wrong in one replica without stopping it. */
export interface ReplicaFailures {
  readonly brokerName: string;
  /** By source. */
  readonly errors: ReadonlyMap<string, number>;
  readonly setAsideCount: number;
}

/** Two members of a consumer group that subscribe differently to a topic. */
export interface ConflictingMembers {
  readonly brokerName: string;
  readonly group: string;
  readonly topic: string;
  /** Client id and expression of each. */
  readonly subscriptions: readonly [string, string];
}

/** Retried sends to one topic whose message had already been stored. */
export interface RepeatedSendCount {
  readonly brokerName: string;
  readonly topic: string;
  readonly count: number;
}

/** The names of the fields of `Source` that have this type. */
type FieldOf<Source, Value> = {
  [Name in keyof Source]: Source[Name] extends Value ? Name : never;
}[keyof Source];
type EventField = 'quarantined' | 'damageFound';

const counters: readonly (readonly [FieldOf<StoreCounters, MemoryCounter>, string, string])[] = [
  ['appendedBytes', 'ledgermq_log_appended_bytes_total', 'Bytes of entries appended to the log.'],
  ['appendedEntries', 'ledgermq_log_appended_entries_total', 'Entries appended to the log.'],
  ['appliedEntries', 'ledgermq_applied_entries_total', 'Log entries applied to the state machine.'],
  [
    'tailHits',
    'ledgermq_tail_cache_hits_total',
    'Log reads served by the tail cache, which holds the newest part of the log.',
  ],
  ['tailHitBytes', 'ledgermq_tail_cache_hit_bytes_total', 'Bytes served by the tail cache.'],
  ['tailMisses', 'ledgermq_tail_cache_misses_total', 'Log reads of data older than the tail cache.'],
  ['coldHits', 'ledgermq_cold_cache_hits_total', 'Blocks of older log data served by the cold-read cache.'],
  [
    'coldMisses',
    'ledgermq_cold_cache_misses_total',
    'Blocks and single messages of older log read from files.',
  ],
  ['coldReadBytes', 'ledgermq_cold_read_bytes_total', 'Bytes of log data read from files.'],
  [
    'holesFound',
    'ledgermq_log_holes_found_total',
    'Damaged ranges found in the log that valid entries follow.',
  ],
  [
    'holesFilled',
    'ledgermq_log_holes_filled_total',
    'Damaged ranges of the log restored from other members.',
  ],
  [
    'holesCut',
    'ledgermq_log_holes_cut_total',
    'Damaged ranges of the log that were truncated, with all entries after them.',
  ],
  [
    'surplus',
    'ledgermq_surplus_messages_total',
    'Messages in quarantine because this replica was replaced as master without them.',
  ],
];

/** With the names of their labels. */
const events: readonly (readonly [EventField, string, string, readonly string[]])[] = [
  [
    'quarantined',
    'ledgermq_quarantined_total',
    'Files and parts of files moved to quarantine.',
    ['kind', 'reason'],
  ],
  ['damageFound', 'ledgermq_damage_found_total', 'Corruptions detected, by kind of file.', ['kind']],
];

/** Durations are observed in milliseconds. */
const histograms: readonly (readonly [FieldOf<StoreCounters, Buckets>, string, string])[] = [
  ['appendMs', 'ledgermq_log_append_seconds', 'Duration of an append to the log (page cache).'],
  ['logSyncMs', 'ledgermq_log_sync_seconds', 'Duration of a log sync.'],
  ['applyMs', 'ledgermq_apply_seconds', 'Time to apply one batch of log entries.'],
  ['checkpointMs', 'ledgermq_checkpoint_seconds', 'Duration of a checkpoint of derived state.'],
  [
    'checkpointPauseMs',
    'ledgermq_checkpoint_pause_seconds',
    'Time for which a checkpoint blocks the event loop.',
  ],
  [
    'deliveryLateMs',
    'ledgermq_delayed_delivery_late_seconds',
    'Time between the due time of a delayed message and its delivery, by the master that delivered it.',
  ],
  ['snapshotMs', 'ledgermq_snapshot_seconds', 'Time to write a snapshot.'],
  ['snapshotBytes', 'ledgermq_snapshot_bytes', 'Size of a snapshot.'],
];

/** Names follow RocketMQ's exporter where it has an equivalent. */
const gauges: readonly (readonly [FieldOf<StoreFigures, number>, string, string])[] = [
  ['logBytes', 'rocketmq_storage_size', 'Size of the log.'],
  ['flushBehindBytes', 'rocketmq_storage_flush_behind_bytes', 'Bytes of the log that are not synced yet.'],
  [
    'dispatchBehindBytes',
    'rocketmq_storage_dispatch_behind_bytes',
    'Bytes of the log that are not visible to consumers yet.',
  ],
  ['applyLagEntries', 'ledgermq_apply_lag_entries', 'Committed entries that are not applied yet.'],
  [
    'consumeQueueLagEntries',
    'ledgermq_queue_index_lag_entries',
    'Applied entries that are not in a checkpoint of the consume queues yet.',
  ],
  ['delayedMessages', 'ledgermq_delayed_messages', 'Delayed messages and retries that are not due yet.'],
  ['coldCacheBytes', 'ledgermq_cold_cache_bytes', 'Memory used by the cold-read cache.'],
  [
    'keyIndexLagEntries',
    'ledgermq_key_index_lag_entries',
    'Applied entries that are not in the key index yet.',
  ],
];

const usages: readonly (readonly ['files' | 'quarantined', 'files' | 'bytes', string, string])[] = [
  ['files', 'files', 'ledgermq_store_files', 'Number of files, by kind.'],
  ['files', 'bytes', 'ledgermq_store_file_bytes', 'Total size of files, by kind.'],
  ['quarantined', 'files', 'ledgermq_quarantined_files', 'Number of files in quarantine, by kind.'],
  ['quarantined', 'bytes', 'ledgermq_quarantined_bytes', 'Total size of files in quarantine, by kind.'],
];

/** Maximum number of samples whose labels are supplied by clients. */
const CONFLICTS_MAX = 100;

/** Generates the response of GET /metrics from the current values of the replicas. */
export class MetricsPage {
  readonly #options: MetricsPageOptions;
  readonly #metrics: SampledMetrics;
  /** The values for the current page, determined once. */
  #figures: readonly (StoreFigures & { readonly brokerName: string })[] = [];
  #groups: readonly MeasuredGroup[] = [];

  constructor(options: MetricsPageOptions) {
    this.#options = options;
    const { cluster, nodeId, clock, thread, parts, disks = () => [] } = options;
    const metrics = new SampledMetrics({ cluster, node_type: 'broker', node_id: nodeId }, clock);
    this.#metrics = metrics;
    metrics.before(() => this.#measure());
    addReplicationMetrics(metrics, () => this.#groups);
    addMessageMetrics(metrics, () => this.#groups, clock);
    this.#addStore();
    this.#addGroups();
    this.#addClients();
    if (thread !== undefined) {
      addThreadMetrics(metrics, clock, thread);
      return;
    }
    this.#addNode();
    addDiskMetrics(metrics, disks);
    addProcessMetrics(metrics, clock);
    if (parts !== undefined) metrics.include(parts);
  }

  get contentType(): string {
    return this.#metrics.contentType;
  }

  /** Concurrent requests get the same page. */
  text(): Promise<string> {
    return this.#metrics.text();
  }

  /** The samples of a group thread. Only one call may be in progress. */
  part(): Promise<PagePart> {
    return this.#metrics.part((labels) => 'broker_name' in labels);
  }

  async #measure(): Promise<void> {
    this.#groups = this.#options.groups?.() ?? [];
    this.#figures = await Promise.all(
      this.#options.replicas().map(async (replica) => {
        return { brokerName: replica.brokerName, ...(await replica.storeFigures()) };
      }),
    );
  }

  #addStore(): void {
    const metrics = this.#metrics;
    const { replicas } = this.#options;
    const figures = () => this.#figures;
    for (const [field, name, help] of counters) {
      const samples = byGroup(replicas, ({ storeCounters }) => [[{}, storeCounters[field].value]]);
      metrics.add('counter', name, help, samples);
    }
    for (const [field, name, help, names] of events) {
      const labelsOf = (words: readonly string[]): Labels =>
        Object.fromEntries(names.map((label, at) => [label, words[at] ?? '']));
      const samples = byGroup(replicas, ({ storeCounters }) =>
        storeCounters[field].cases.map(({ words, counter }) => [labelsOf(words), counter.value]),
      );
      metrics.add('counter', name, help, samples);
    }
    for (const [field, name, help] of histograms) {
      const samples = byGroup(replicas, ({ storeCounters }) => [[{}, storeCounters[field]]]);
      metrics.addHistogram(name, help, samples, name.endsWith('_seconds') ? 1_000 : 1);
    }
    for (const [field, name, help] of gauges) {
      const samples = byGroup(figures, (all) => [[{}, all[field]]]);
      metrics.add('gauge', name, help, samples);
    }
    for (const [of, unit, name, help] of usages) {
      const samples = byGroup(figures, (all) =>
        Object.entries(all[of]).map(([kind, usage]) => [{ kind }, usage[unit]]),
      );
      metrics.add('gauge', name, help, samples);
    }
  }

  #addGroups(): void {
    const metrics = this.#metrics;
    const { sendDeduplication, subscriptionConflicts, failures, clusterVersions } = this.#options;
    metrics.add(
      'counter',
      'ledgermq_repeated_sends_total',
      'Retried sends whose message had already been stored, by topic.',
      byGroup(sendDeduplication, ({ topic, count }) => [[{ topic }, count]]),
    );
    metrics.add(
      'gauge',
      'ledgermq_subscription_conflict',
      'Is 1 while two members of a consumer group have different subscriptions to a topic.',
      byGroup(
        () => subscriptionConflicts?.().slice(0, CONFLICTS_MAX) ?? [],
        ({ group, topic, subscriptions: [one, other] }) => [
          [{ consumer_group: group, topic, subscription: one, other_subscription: other }, 1],
        ],
      ),
    );
    metrics.add(
      'counter',
      'ledgermq_unexpected_errors_total',
      'Errors that the replica survived, by source. The log has their stacks.',
      byGroup(failures, ({ errors }) => Array.from(errors, ([source, count]) => [{ source }, count])),
    );
    metrics.add(
      'gauge',
      'ledgermq_set_aside_messages',
      'Waiting messages that the master cannot deliver, check or relocate for now.',
      byGroup(failures, ({ setAsideCount }) => [[{}, setAsideCount]]),
    );
    metrics.add(
      'gauge',
      'ledgermq_cluster_version',
      'The cluster version in force in the broker group.',
      byGroup(clusterVersions, ({ clusterVersion }) => [[{}, clusterVersion]]),
    );
  }

  #addClients(): void {
    const metrics = this.#metrics;
    const { thread, tls = [] } = this.#options;
    const { memory, cutOff, refusals, overQuota } = this.#options.clients;
    addClientMetrics(metrics, {
      memory: this.#options.memory ?? memory,
      connections: byGroup(
        () => this.#groups,
        ({ connections }) => [[{}, connections]],
      ),
      cutOff: () => cutOff.cases.map(({ words: [reason], counter }) => [{ reason }, counter.value]),
      // The gauges describe files, which all threads share.
      tls: tls.filter(({ type }) => thread === undefined || type === 'counter'),
    });
    addRefusalMetric(metrics, refusals);
    metrics.add(
      'counter',
      'ledgermq_quota_exceeded_total',
      'Requests beyond a quota of their user, by quota and outcome. The log names the user.',
      () =>
        overQuota.cases.map(({ words: [quota, outcome], counter }) => [{ quota, outcome }, counter.value]),
    );
  }

  #addNode(): void {
    const metrics = this.#metrics;
    const { auditFile } = this.#options;
    metrics.add(
      'gauge',
      'ledgermq_audit_entries_waiting',
      'Entries that wait in memory because auditLogFile cannot be written.',
      () => [[{}, auditFile?.waiting ?? 0]],
    );
    metrics.add(
      'counter',
      'ledgermq_audit_entries_dropped_total',
      'Entries that are missing in auditLogFile because too many waited.',
      () => [[{}, auditFile?.dropped ?? 0]],
    );
    metrics.add(
      'gauge',
      'ledgermq_stuck_threads',
      'Group threads that do not respond. The samples of their broker groups are missing.',
      () => [[{}, this.#options.silentThreads?.() ?? 0]],
    );
    metrics.add('gauge', 'ledgermq_build_info', 'Is 1; the label says which release the node runs.', () => [
      [{ release: RELEASE }, 1],
    ]);
    metrics.add(
      'gauge',
      'ledgermq_supported_cluster_version',
      'The highest cluster version that the node supports.',
      () => [[{}, ClusterVersion.CURRENT]],
    );
  }
}

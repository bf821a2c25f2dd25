import { describeOperation, type Operation } from '../history/operation.ts';

/** Anomalies of a queue. `rules/anomaly-table.ts` says what each one means, and docs/internals/checker.md shows it. */
export const LOG_ANOMALY_TYPES = [
  'inconsistent-offsets',
  'duplicate',
  'duplicate-across-groups',
  'merged-sends',
  'repeated-offset',
  'gap',
  'lost-prefix',
  'lost-middle',
  'lost-suffix',
  'lost-on-node',
  'aborted-read',
  'uncommitted-read',
  'phantom',
  'future-read',
  'real-time-order',
  'nonmonotonic-send',
  'stale-read',
  'future-watermark',
  'watermark-regression',
  'read-beyond-watermark',
  'int-poll-skip',
  'int-nonmonotonic-poll',
  'poll-skip',
  'nonmonotonic-poll',
  'final-log-missing',
] as const;

/** Anomalies of jobs: checkJobs. */
export const JOB_ANOMALY_TYPES = [
  'job-lost',
  'job-unfinished',
  'key-stored-twice',
  'key-wrong-place',
  'key-kept',
  'output-lost',
  'output-twice',
  'output-unearned',
  'output-level',
  'output-overtaken',
  'schedule-twice',
  'schedule-unplanned',
  'schedule-early',
  'schedule-late',
  'schedule-missed',
  'schedule-surplus',
  'limit-concurrency',
  'limit-rate',
  'limit-stalled',
  'priority-passed',
] as const;

export type JobAnomalyType = (typeof JOB_ANOMALY_TYPES)[number];

const OTHER_ANOMALY_TYPES = [
  // Needs the faults of the history: pendingAtPacketLoss.
  'duplicate-unread-response',
  // Consumption in order: checkConsumeOrder.
  'consumed-at-once',
  'consumed-past',
  // Consumer groups: checkDeliveries.
  'unseen',
  'retry-lost',
  'committed-gap',
  'redelivered',
  // Leases: checkLeases.
  'acknowledged-redelivered',
  'leased-early',
  'lease-refused',
  'miscounted-delivery',
  'key-overtaken',
  // One message harms no other: checkFates.
  'unearned-dead-letter',
  'late-delivery',
  // Topics that are created again: checkDeletions.
  'outlived-deletion',
  // Transactions and delivery times: checkTransactions, checkTimers.
  'precommitted-read',
  'lost-transaction',
  'early-delivery',
  'lost-timer',
  // Offsets, topics, groups and locks: checkLinearizable.
  'not-linearizable',
] as const;

export type AnomalyType =
  | (typeof LOG_ANOMALY_TYPES)[number]
  | (typeof OTHER_ANOMALY_TYPES)[number]
  | JobAnomalyType;

export const ANOMALY_TYPES: readonly AnomalyType[] = [
  ...LOG_ANOMALY_TYPES,
  ...OTHER_ANOMALY_TYPES,
  ...JOB_ANOMALY_TYPES,
];

export interface Anomaly {
  readonly type: AnomalyType;
  /** The queue, topic or other object that shows it. */
  readonly queue: string;
  /** One sentence with the ids and offsets concerned. */
  readonly text: string;
  /** The operations that prove it; empty if final logs alone do. */
  readonly operations: readonly Operation[];
  /** The replicas whose final logs are part of the proof. */
  readonly nodes: readonly string[];
  /** The queue offset concerned; null if there is none. */
  readonly offset: number | null;
}

/** What a check found in one queue, consumer group or other object. */
export interface AnomalyVerdict {
  readonly valid: boolean;
  /** Number of anomalies of each type, including those not listed. */
  readonly counts: ReadonlyMap<AnomalyType, number>;
  /** The first ones of each type, with proof, including allowed ones. */
  readonly anomalies: readonly Anomaly[];
}

/** Further anomalies of the same type in a queue are counted but not stored. */
const KEPT_PER_TYPE = 20;

/** Collects the anomalies of one queue. */
export class AnomalyList {
  readonly #queue: string;
  readonly #kept: Anomaly[] = [];
  readonly #counts = new Map<AnomalyType, number>();

  constructor(queue: string) {
    this.#queue = queue;
  }

  /** @param allowed anomalies that are counted but do not make the result invalid. */
  verdict(allowed: readonly AnomalyType[] = []): AnomalyVerdict {
    const valid = [...this.#counts.keys()].every((type) => allowed.includes(type));
    return { valid, counts: this.#counts, anomalies: this.#kept };
  }

  /** `text` is called only if the anomaly is stored. */
  add(
    type: AnomalyType,
    text: () => string,
    operations: readonly (Operation | null)[] = [],
    nodes: readonly string[] = [],
    offset: number | null = null,
  ): void {
    const count = (this.#counts.get(type) ?? 0) + 1;
    this.#counts.set(type, count);
    if (count > KEPT_PER_TYPE) return;
    const proof = operations.filter((operation) => operation !== null);
    this.#kept.push({ type, queue: this.#queue, text: text(), operations: proof, nodes, offset });
  }
}

/** Describes an anomaly with its proof. */
export function describeAnomaly(anomaly: Anomaly): string {
  const { type, queue, text, operations, nodes } = anomaly;
  const lines = operations.map((operation) => `    ${describeOperation(operation)}`);
  const held = nodes.length === 0 ? [] : [`    final log of ${nodes.join(', ')}`];
  return [`${type} in ${queue}: ${text}`, ...lines, ...held].join('\n');
}

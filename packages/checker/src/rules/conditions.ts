/** The conditions that determine which anomalies a run may show. */
export interface RunConditions {
  readonly roles: 'elected' | 'classic';
  readonly singleNode: boolean;
  readonly flushDiskType: 'SYNC_FLUSH' | 'ASYNC_FLUSH';
  /** Kinds of the faults that took effect. */
  readonly faults: ReadonlySet<string>;
  /** Whether a fault damaged or deleted files of a node that was master of a group. */
  readonly masterDamaged: boolean;
  /** Whether clients other than LedgerMQ's took part. */
  readonly otherClients: boolean;
}

/** Conditions under which every guarantee holds. */
export const STRICT: RunConditions = {
  roles: 'elected',
  singleNode: false,
  flushDiskType: 'SYNC_FLUSH',
  faults: new Set(),
  masterDamaged: false,
  otherClients: false,
};

/** A case in which an anomaly is allowed. */
export interface Exception {
  /** For the documentation. */
  readonly when: string;
  readonly reason: string;
  applies(conditions: RunConditions): boolean;
}

export const UNSYNCED_LOSS: Exception = {
  when: '`ASYNC_FLUSH` and `power-loss`',
  reason: 'messages are acknowledged before they are on disk',
  applies: ({ flushDiskType, faults }) => flushDiskType === 'ASYNC_FLUSH' && faults.has('power-loss'),
};

export const FIXED_MASTER_DAMAGED: Exception = {
  when: 'classic roles and `file-damage` or `member-replace` of a master',
  reason:
    'a fixed master acknowledges messages that no slave has yet (ASYNC_MASTER, or status SLAVE_NOT_AVAILABLE)',
  applies: ({ roles, masterDamaged }) => roles === 'classic' && masterDamaged,
};

export const SLAVE_READS: Exception = {
  when: 'classic roles and any fault',
  reason: 'while a fixed master is away, its slaves serve reads, perhaps without its latest messages',
  applies: ({ roles, faults }) => roles === 'classic' && faults.size > 0,
};

export const OTHER_CLIENTS: Exception = {
  when: "clients other than LedgerMQ's",
  reason: 'they repeat a send without marking it as a retry, also on another broker group',
  applies: ({ otherClients }) => otherClients,
};

export const ONLY_CLOCK_WRONG: Exception = {
  when: 'a single node and `clock-jump`',
  reason: 'schedules follow the wall clocks of a majority of the replicas',
  applies: ({ singleNode, faults }) => singleNode && faults.has('clock-jump'),
};

export const AT_LEAST_ONCE: Exception = {
  when: 'always',
  reason: 'consumer groups receive messages at least once, and again after a rebalance or failover',
  applies: () => true,
};

/** One row of the state database. */
export interface StateRow {
  readonly key: string;
  readonly value: Buffer;
}

/** Changes of the state database since the last checkpoint. The two lists have no key in common. */
export interface StateChanges {
  readonly puts: readonly StateRow[];
  readonly deletes: readonly string[];
}

/** All changes for a checkpoint. Large tables are encoded in batches, so as not to block the event loop. */
export interface CheckpointChanges extends StateChanges {
  /** Returns the next batch, as of the time when the changes were taken; null if none are left. */
  readonly more: () => StateChanges | null;
}

/** Collects the changes of all tables of the state machine for one checkpoint. */
export class StateChangeList implements StateChanges {
  readonly puts: StateRow[] = [];
  readonly deletes: string[] = [];

  put(key: string, value: Uint8Array): void {
    this.puts.push({ key, value: Buffer.from(value.buffer, value.byteOffset, value.byteLength) });
  }

  delete(key: string): void {
    this.deletes.push(key);
  }
}

/** The first part of a row's key, which identifies its table. */
export const rowPrefix = {
  machine: 'machine',
  membership: 'membership',
  topic: 'topic/',
  subscriptionGroup: 'group/',
  consumerOffset: 'offset/',
  transaction: 'transaction/',
  queueLock: 'lock/',
  endedTransaction: 'ended/',
  recall: 'recall/',
} as const;

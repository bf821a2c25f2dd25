import type { CommandOf } from '../../src/machine/command.ts';
import { ConsumerOffsetTable } from '../../src/machine/tables/consumer-offsets.ts';
import { LeaseTable } from '../../src/machine/tables/leases/lease-table.ts';
import type { CommandReply } from '../../src/machine/table.ts';

export const ENTRY = { term: 1, incarnation: 0 };
const EXISTING = { incarnationOf: () => 0 };
export const NO_CURSORS = {
  order: 0,
  runs: false,
  sizes: [],
  resumed: [],
  deferred: [],
  kept: [],
  backlogRevision: 0,
  origin: 0,
} as const;
export const range = (from: number, to: number): number[] =>
  Array.from({ length: to - from }, (_, i) => from + i);

/** A lease table with what its commands need. */
export class Subject {
  readonly table: LeaseTable = new LeaseTable();
  readonly needs: Parameters<LeaseTable['commands']['takeLeases']['apply']>[1] & {
    offsets: ConsumerOffsetTable;
  } = {
    topics: EXISTING,
    groups: EXISTING,
    offsets: new ConsumerOffsetTable(() => Infinity),
    queueLocks: { holderOf: () => undefined },
  };
  /** The state database. */
  readonly stored: Map<string, Uint8Array> = new Map();

  take(
    offsets: readonly number[],
    from: number,
    to: number,
    change: Partial<CommandOf<'takeLeases'>> = {},
    queueId = 0,
  ): CommandReply {
    const part = { topic: 'T', topicIncarnation: 0, queueId, from, to, offsets, keys: [], ...NO_CURSORS };
    const queues = [{ ...part, attempts: offsets.map(() => 1) }];
    const take = {
      group: 'g',
      groupIncarnation: 0,
      lease: 1_000,
      owner: '',
      attemptKey: '',
      time: 0,
      visibleAt: 10,
    };
    return this.table.commands.takeLeases.apply(
      { type: 'takeLeases', ...take, queues, ...change },
      this.needs,
      ENTRY,
    );
  }

  settle(
    offsets: readonly number[],
    lease: number,
    ending: number,
    time: number,
    group = 'g',
    queueId = 0,
  ): void {
    const lists = {
      leases: offsets.map(() => lease),
      endings: offsets.map(() => ending),
      delays: offsets.map(() => 5),
    };
    const queues = [{ topic: 'T', queueId, offsets, ...lists }];
    this.table.commands.settleLeases.apply({ type: 'settleLeases', group, time, queues }, this.needs, ENTRY);
  }

  /** Writes one batch of a checkpoint. Returns false if none is left. */
  write(): boolean {
    const changes = this.table.nextChanges();
    for (const key of changes?.deletes ?? []) this.stored.delete(key);
    for (const { key, value } of changes?.puts ?? []) this.stored.set(key, value);
    return changes !== null;
  }

  restored(): LeaseTable {
    const table = new LeaseTable();
    for (const value of [...this.stored.values()].reverse()) table.restoreRow(value);
    return table;
  }
}

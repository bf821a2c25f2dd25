import type { HistoryRecord } from '@ledgermq/checker';

/** The operations that workloads repeat all the time. */
const STEADY: ReadonlySet<string> = new Set([
  'send',
  'send-delayed',
  'send-job',
  'transaction',
  'commit-offset',
  'consume',
  'deliver',
]);

/** Follows a history while it is recorded, to tell when clients are served again. Times are those of the history. */
export class ServedClients {
  /** By kind of operation, and for sends also by broker group. */
  readonly #succeededAt = new Map<string, number>();

  note({ type, f, value, time }: HistoryRecord): void {
    if (type !== 'ok' || !STEADY.has(f)) return;
    const queue = f === 'send' && Array.isArray(value) ? String(value[0]) : '';
    this.#succeededAt.set(`${f} ${queue.split('/')[0]}`, time);
  }

  /** Whether every kind of operation that has ever succeeded has done so after `time`. */
  allSince(time: number): boolean {
    return [...this.#succeededAt.values()].every((at) => at > time);
  }
}

import type { SyncCost } from '@ledgermq/store/testing';

/** A disk whose syncs take time in proportion to their bytes. Each file has the whole rate, so the capacity of the log is known. */
export class DiskRate implements SyncCost {
  readonly #bytesPerSecond: number;
  readonly #now: () => number;
  readonly #unsynced: Map<string, number> = new Map();
  readonly #busyUntil: Map<string, number> = new Map();
  #stalledUntil = 0;

  constructor(bytesPerSecond: number, now: () => number) {
    this.#bytesPerSecond = bytesPerSecond;
    this.#now = now;
  }

  /** No sync that begins in this time makes progress before its end. */
  stall(ms: number): void {
    this.#stalledUntil = this.#now() + ms;
  }

  wrote(path: string, bytes: number): void {
    this.#unsynced.set(path, (this.#unsynced.get(path) ?? 0) + bytes);
  }

  beginSync(path: string): number {
    const now = this.#now();
    const start = Math.max(now, this.#stalledUntil, this.#busyUntil.get(path) ?? 0);
    const end = start + (1_000 * (this.#unsynced.get(path) ?? 0)) / this.#bytesPerSecond;
    this.#unsynced.delete(path);
    this.#busyUntil.set(path, end);
    return end - now;
  }
}

import { ledgermq } from '#generated/command.js';
import { machineLimits } from '../machine-limits.ts';
import { RecentRows } from '../recent-rows.ts';
import type { Commands } from '../table.ts';

/** See `NoteAttempt` in command.proto. */
export interface LatestAttempt {
  readonly bornTimestamp: number;
  readonly rank: number;
}

/** The born timestamps of some retries, and perhaps of forgotten ones. They save all other sends the lookup. */
export class BornTimestamps {
  readonly #retries: () => Iterable<LatestAttempt>;
  readonly #all = new Set<number>();
  #latest = -Infinity;

  /** @param retries lists at most `retriedSendsMax` */
  constructor(retries: () => Iterable<LatestAttempt>) {
    this.#retries = retries;
  }

  has(bornTimestamp: number): boolean {
    return bornTimestamp <= this.#latest && this.#all.has(bornTimestamp);
  }

  add(bornTimestamp: number): void {
    if (this.#all.size >= 2 * machineLimits.retriedSendsMax) this.rebuild();
    this.#all.add(bornTimestamp);
    this.#latest = Math.max(this.#latest, bornTimestamp);
  }

  rebuild(): void {
    this.#all.clear();
    this.#latest = -Infinity;
    for (const { bornTimestamp } of this.#retries()) this.add(bornTimestamp);
  }
}

/** The sends of which an earlier attempt may still arrive, by `attemptKeyOf`. Every later master refuses that attempt. */
export class LatestAttempts extends RecentRows<ledgermq.machine.AttemptRow, LatestAttempt> {
  readonly born: BornTimestamps = new BornTimestamps(() => this.values());

  readonly commands: Commands<'noteAttempt'> = {
    noteAttempt: {
      apply: ({ bornTimestamp, send, rank }) => {
        const key = attemptKeyOf(bornTimestamp, send);
        if (rank <= (this.get(key)?.rank ?? 0)) return 'unchanged';
        this.add(key, { bornTimestamp, rank });
        this.born.add(bornTimestamp);
        return 'changed';
      },
    },
  };

  constructor() {
    super('retried/', ledgermq.machine.AttemptRow, machineLimits.retriedSendsMax);
  }

  restored(): void {
    this.born.rebuild();
  }
}

export function attemptKeyOf(bornTimestamp: number, send: number): string {
  return `${bornTimestamp}/${send}`;
}

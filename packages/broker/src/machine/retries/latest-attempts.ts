import { ledgermq } from '#generated/command.js';
import { Since } from '../cluster-version.ts';
import { machineLimits } from '../machine-limits.ts';
import { RecentRows } from '../recent-rows.ts';
import type { Commands } from '../table.ts';

/** See `NoteAttempt` in command.proto. */
export interface LatestAttempt {
  readonly bornTimestamp: number;
  readonly rank: number;
}

/** The sends of which an earlier attempt may still arrive, by `attemptKeyOf`. Every later master refuses that attempt. */
export class LatestAttempts extends RecentRows<ledgermq.machine.AttemptRow, LatestAttempt> {
  #latestBorn = -Infinity;

  readonly commands: Commands<'noteAttempt'> = {
    noteAttempt: {
      since: Since.loggedRetries,
      apply: ({ bornTimestamp, send, rank }) => {
        const key = attemptKeyOf(bornTimestamp, send);
        if (rank <= (this.get(key)?.rank ?? 0)) return 'unchanged';
        this.add(key, { bornTimestamp, rank });
        this.#latestBorn = Math.max(this.#latestBorn, bornTimestamp);
        return 'changed';
      },
    },
  };

  constructor() {
    super('retried/', ledgermq.machine.AttemptRow, machineLimits.retriedSendsMax);
  }

  /** No row has a later born timestamp. */
  get latestBorn(): number {
    return this.#latestBorn;
  }

  restored(): void {
    this.#latestBorn = -Infinity;
    for (const { bornTimestamp } of this.values())
      this.#latestBorn = Math.max(this.#latestBorn, bornTimestamp);
  }
}

export function attemptKeyOf(bornTimestamp: number, send: number): string {
  return `${bornTimestamp}/${send}`;
}

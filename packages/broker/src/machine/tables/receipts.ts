import { ledgermq } from '#generated/command.js';
import { RecentRows } from '../recent-rows.ts';

/** What became of a message that waited. The numbers are stored in rows. */
export const Ending = {
  COMMITTED: 1,
  /** Rolled back, abandoned or recalled. */
  CANCELLED: 2,
  /** The same transaction goes on at `successor`. */
  CONTINUED: 3,
  /** The producer is asked anew for the half message at `successor`, which may be another transaction to it. */
  REPLACED: 4,
} as const;
export type Ending = (typeof Ending)[keyof typeof Ending];

export interface Receipt {
  readonly ending: Ending;
  /** Queue offset of a half message; otherwise 0. */
  readonly queueOffset: number;
  /** Log address of the half message that took its place; 0 if none did. */
  readonly successor: number;
}

/**
 * The most recent endings of one kind of waiting message. They let every master give a repeated request the answer of the
 * first one, and tell whether the first copy of a repeated send still counts.
 */
export class Receipts extends RecentRows<ledgermq.machine.ReceiptRow, Receipt> {
  /** @param prefix of its rows */
  constructor(prefix: string, countMax: number) {
    super(prefix, ledgermq.machine.ReceiptRow, countMax);
  }
}

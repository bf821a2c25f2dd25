import type { Transaction } from '../../machine/tables/transactions.ts';
import type { TimersPort } from '../../replica/group-port.ts';

/** Without a `transactionCheckMax`, this many checks come in every round, and the later ones at `SLOW_CHECK_MS`. */
export const QUICK_CHECKS = 15;
const SLOW_CHECK_MS = 600_000;

/** How long the producer of a transaction is not asked, ms. As in RocketMQ, a message can only extend this time. */
export function immunityMs({ checkImmunitySeconds }: Transaction, transactionTimeOut: number): number {
  return Math.max(transactionTimeOut, (checkImmunitySeconds ?? 0) * 1_000);
}

/** The age at which the producer of a transaction is asked next, ms. */
export function nextCheckAgeMs(
  transaction: Transaction,
  { transactionTimeOut, transactionCheckMax }: Record<'transactionTimeOut' | 'transactionCheckMax', number>,
): number {
  const slowChecks = transactionCheckMax === 0 ? Math.max(0, transaction.checks + 1 - QUICK_CHECKS) : 0;
  return immunityMs(transaction, transactionTimeOut) + slowChecks * SLOW_CHECK_MS;
}

/** The ages of open transactions by the group clock, for rounds that visit all of them. */
export class TransactionAges {
  readonly #timers: Pick<TimersPort, 'now'>;
  /** For transactions without a time of their own, by address: when this master first saw them. */
  #seen: Map<number, number> = new Map();
  #seenBefore: Map<number, number> = new Map();

  constructor(timers: Pick<TimersPort, 'now'>) {
    this.#timers = timers;
  }

  /** Forgets the transactions that the last round did not visit. */
  nextRound(): void {
    this.#seenBefore = this.#seen;
    this.#seen = new Map();
  }

  /** Milliseconds; never more than the true age. */
  of({ address, timer }: Transaction): number {
    const now = this.#timers.now();
    if (timer !== undefined) return now - timer.now;
    const since = this.#seen.get(address) ?? this.#seenBefore.get(address) ?? now;
    this.#seen.set(address, since);
    return now - since;
  }
}

import type { History } from '../history/history.ts';
import { type Operation, invalidValue } from '../history/operation.ts';
import type { AnomalyList } from '../log/anomaly.ts';
import { Appearances, type DeferredMessage } from './appearances.ts';

/** `unknown`: only the `check-transaction` marks say whether it is committed. */
type Decision = 'commit' | 'rollback' | 'unknown';

/** A transactional message, and what its producer decided. */
export interface Transaction extends DeferredMessage {
  readonly decision: Decision;
}

/**
 * `transaction`: `{topic, id, plan, settle}`. `plan` is the result of the local transaction (commit, rollback or unknown),
 * `settle` the answer when the broker asks later.
 *
 * @throws CheckerError OPERATION_INVALID
 */
export function parseTransaction(operation: Operation): Transaction | null {
  if (operation.f !== 'transaction') return null;
  const { topic, id, plan, settle } = (operation.input ?? {}) as Record<string, unknown>;
  const decision = plan === 'unknown' ? settle : plan;
  if (typeof topic !== 'string' || typeof id !== 'string' || !isDecision(decision))
    throw invalidValue(operation, '{topic, id, plan, settle}');
  return { operation, topic, id, decision };
}

function isDecision(value: unknown): value is Decision {
  return value === 'commit' || value === 'rollback' || value === 'unknown';
}

/**
 * Checks transactional messages. The log checker reports those that were rolled back but are visible (`aborted-read`), and
 * those that are stored twice (`duplicate`).
 *
 * - `lost-transaction`: committed, but in no final log, although no transaction was open in the end.
 * - `precommitted-read`: received before the producer had decided to commit. The `check-transaction` marks `{id, answer}` record
 *   when it decided.
 *
 * @throws CheckerError OPERATION_INVALID
 */
export function checkTransactions(
  history: History,
  caughtUp: ReadonlySet<string>,
  anomalies: AnomalyList,
): number {
  const transactions = history.operations.map(parseTransaction).filter((one) => one !== null);
  if (transactions.length === 0) return 0;
  const committed = commitTimes(history);
  const appearances = new Appearances(
    transactions.map(({ id }) => id),
    history,
  );
  for (const transaction of transactions) {
    const { operation, topic, id, decision } = transaction;
    if (decision === 'rollback') continue;
    appearances.checkCopies(transaction, anomalies);
    if (decision === 'unknown' && !committed.has(id) && appearances.isStored(id))
      anomalies.add('aborted-read', () => `${id} was not committed, but entered its queue`, [operation]);
    const first = appearances.first(id);
    if (first !== null && first.index < (committed.get(id) ?? Infinity)) {
      anomalies.add('precommitted-read', () => `${id} was visible before its transaction was committed`, [
        operation,
        first.operation,
      ]);
    }
    const isOwed = decision === 'unknown' ? committed.has(id) : operation.outcome === 'ok';
    if (isOwed && caughtUp.has(topic) && appearances.isMissing(transaction))
      anomalies.add('lost-transaction', () => `${id} was committed, but no replica has it`, [operation]);
  }
  return transactions.length;
}

/** Index of the first decision to commit, by message. */
function commitTimes({ marks }: History): ReadonlyMap<string, number> {
  const times = new Map<string, number>();
  for (const { f, value, index } of marks) {
    if (f !== 'check-transaction') continue;
    const { id, answer } = (value ?? {}) as Record<string, unknown>;
    if (typeof id === 'string' && answer === 'commit' && !times.has(id)) times.set(id, index);
  }
  return times;
}

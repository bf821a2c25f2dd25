import type { Anomaly } from '@ledgermq/checker';
import { DeferredHistory } from '../record/deferred-history.ts';

/** How a local transaction ended. */
export type LocalDecision = 'committed' | 'rolled back';

/**
 * The database of the producers that send messages in transactions: all members of their group share it, and it survives their crashes. It
 * determines which messages consumers may see.
 */
export class TransactionLedger {
  readonly #history: DeferredHistory;
  /** By the id in the body. */
  readonly #decisions: Map<string, LocalDecision> = new Map();

  constructor(now: () => number) {
    this.#history = new DeferredHistory(now);
  }

  begin(topic: string, id: string): void {
    this.#history.send('transaction', topic, id, 0);
  }

  /** Ends a local transaction, unless it has already ended. Returns the decision in effect. */
  decide(id: string, wanted: LocalDecision): LocalDecision {
    const decision = this.#decisions.get(id) ?? wanted;
    this.#decisions.set(id, decision);
    if (decision === 'committed') this.#history.commit(id);
    return decision;
  }

  /** A consumer received these messages from an ordinary queue. */
  seen(ids: readonly string[]): void {
    for (const id of ids) this.#history.visible({ id });
  }

  /** @param ids the messages in the ordinary queues at the end, after all producers could be asked */
  anomalies(ids: readonly string[], isComplete: boolean, where: string): readonly Anomaly[] {
    const kept = ids.filter((id) => this.#history.has(id)).map((id) => ({ id }));
    return this.#history.anomalies({ where, kept, isComplete });
  }
}

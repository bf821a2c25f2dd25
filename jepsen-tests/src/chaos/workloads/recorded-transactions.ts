import type { HistoryRecorder } from '@ledgermq/checker';
import type { LocalTransactionState } from '@ledgermq/client';
import type { TransactionProducer } from '../clients/client-library.ts';
import { settle } from './recorded-send.ts';
import type { WorkloadPorts } from './workload.ts';

/** What the application decides: in the local transaction, and when the broker asks. */
interface Decision {
  readonly plan: 'commit' | 'rollback' | 'unknown';
  readonly settle: 'commit' | 'rollback';
}

const DECISIONS: readonly Decision[] = [
  { plan: 'commit', settle: 'commit' },
  { plan: 'rollback', settle: 'rollback' },
  { plan: 'commit', settle: 'commit' },
  { plan: 'unknown', settle: 'commit' },
  { plan: 'unknown', settle: 'rollback' },
];

/** Determined by the id, so that every producer of the group gives the same answer. */
function decisionOf(id: string): Decision {
  const decision = DECISIONS[Number(id.split('-')[1]) % DECISIONS.length];
  if (decision === undefined) throw new RangeError(`${id} is not a transaction`);
  return decision;
}

/** A producer whose transactions commit, roll back, or are decided when the broker asks. Their ids have the form `name-number`. */
export class RecordedTransactions {
  readonly #recorder: HistoryRecorder;
  readonly #producer: TransactionProducer;

  constructor({ recorder, clients }: Pick<WorkloadPorts, 'recorder' | 'clients'>, group: string) {
    this.#recorder = recorder;
    this.#producer = clients.transactionProducer(group, {
      execute: (id) => {
        const { plan } = decisionOf(id);
        return plan === 'unknown' ? 'UNKNOW' : this.#decide(id, plan);
      },
      check: (id) => this.#decide(id, decisionOf(id).settle),
    });
  }

  /** Resolves to the final decision, or to null if the message was not acknowledged. */
  async send(topic: string, id: string): Promise<Decision['settle'] | null> {
    const decision = decisionOf(id);
    const open = this.#recorder.invoke('transaction', { topic, id, ...decision });
    const isStored = await settle(open, async () => {
      const status = await this.#producer.sendInTransaction(topic, id);
      // The producer rolls back a message that may not be safe, whatever the application would decide.
      return status === 'SEND_OK' ? { value: null } : { unsafe: status };
    });
    return isStored ? decision.settle : null;
  }

  shutdown(): Promise<void> {
    return this.#producer.shutdown();
  }

  #decide(id: string, answer: 'commit' | 'rollback'): LocalTransactionState {
    this.#recorder.mark('producer', 'check-transaction', { id, answer });
    return answer === 'commit' ? 'COMMIT_MESSAGE' : 'ROLLBACK_MESSAGE';
  }
}

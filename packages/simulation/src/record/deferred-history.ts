import {
  AnomalyList,
  checkTimers,
  checkTransactions,
  collectHistory,
  type Anomaly,
  type HistoryRecord,
  type HistoryRecorder,
  type Observation,
  type OpenOperation,
  type Operation,
} from '@ledgermq/checker';
import { recorderOf, withUnknownOutcome } from './history.ts';

/** What the queues have held by the end of a run. */
interface Outcome {
  readonly where: string;
  readonly kept: readonly Observation[];
  /** False if retention may have deleted messages before anybody looked. */
  readonly isComplete: boolean;
}

/** Records delayed and transactional messages for the checker. Its wall clock is the time of the run. */
export class DeferredHistory {
  /** Operations that are not complete. */
  open = 0;
  readonly recorder: HistoryRecorder;
  readonly #now: () => number;
  readonly #toleranceMs: number;
  readonly #topics = new Set<string>();
  /** By id, whether the message has been seen. */
  readonly #isVisible = new Map<string, boolean>();

  /** @param toleranceMs how early a message may be; the default covers the rounding of a record's time */
  constructor(now: () => number, toleranceMs: number = 0.001) {
    this.recorder = recorderOf(now);
    this.#now = now;
    this.#toleranceMs = toleranceMs;
  }

  get now(): number {
    return this.#now();
  }

  send(f: 'send-delayed' | 'transaction', topic: string, id: string, delayMs: number): OpenOperation {
    this.#topics.add(topic);
    this.#isVisible.set(id, false);
    const undecided = f === 'transaction' ? { plan: 'unknown', settle: 'unknown' } : {};
    return this.recorder.invoke(f, { topic, id, due: this.now + delayMs, ...undecided });
  }

  has(id: string): boolean {
    return this.#isVisible.has(id);
  }

  commit(id: string): void {
    this.recorder.mark('producer', 'check-transaction', { id, answer: 'commit' });
  }

  /** Records only the first time, and only for messages of this history. */
  visible(observation: Observation): void {
    if (this.#isVisible.get(observation.id) !== false) return;
    this.#isVisible.set(observation.id, true);
    this.recorder.mark('observer', 'visible', observation);
  }

  /** @param isUndone whether a promotion may have discarded the effect of an operation */
  anomalies(
    { where, kept, isComplete }: Outcome,
    isUndone: (operation: Operation) => boolean = () => false,
  ): readonly Anomaly[] {
    const { operations, marks, ...rest } = collectHistory(this.recorder.records);
    const end = {
      index: this.recorder.recordCount,
      time: rest.endedAt,
      process: 'observer',
      type: 'info',
    } as const;
    const history = {
      ...rest,
      operations: operations.map((one) => (isUndone(one) ? withUnknownOutcome(one) : one)),
      marks: [...marks, ...kept.map((value): HistoryRecord => ({ ...end, f: 'kept', value }))],
    };
    const caughtUp = isComplete ? this.#topics : new Set<string>();
    const found = new AnomalyList(where);
    checkTimers(history, caughtUp, { startedAt: 0, toleranceMs: this.#toleranceMs }, found);
    checkTransactions(history, caughtUp, found);
    return found.verdict().anomalies;
  }
}

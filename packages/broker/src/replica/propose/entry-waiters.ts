import { RecordFate, type RecordOutcomes } from '../../machine/record-outcomes.ts';
import type { CommandReply } from '../../machine/table.ts';
import type {
  CommandOutcome,
  CommandSettled,
  OutcomeUnknown,
  Refused,
  RefusalReason,
  SendOutcome,
  SendSettled,
  SendsSettled,
} from '../outcome.ts';

const RECORD_REFUSALS = {
  [RecordFate.TOPIC_MISSING]: 'topic-missing',
  [RecordFate.INVALID]: 'invalid',
  [RecordFate.CONDITION_FAILED]: 'condition-failed',
  [RecordFate.TOO_MANY_TRANSACTIONS]: 'too-many-transactions',
  [RecordFate.TRANSACTION_ENDED]: 'transaction-ended',
} as const;

/** A callback for several consecutive records. */
interface ManyWaiter {
  readonly count: number;
  readonly settle: SendsSettled;
}

/** A single record is represented by its callback alone, to save an object per message. */
type RecordWaiter = SendSettled | ManyWaiter;

/**
 * The callbacks for the records and commands of one entry, in order. Exactly one of the `settle...` methods is called,
 * once. Exceptions of callbacks are reported and do not affect the other callbacks, because they run while an entry is
 * applied, where an exception would end the process.
 */
export class EntryWaiters {
  readonly #records: RecordWaiter[] = [];
  readonly #commands: CommandSettled[] = [];
  readonly #report: (error: unknown) => void;
  #recordCount = 0;

  constructor(report: (error: unknown) => void) {
    this.#report = report;
  }

  /** Number of records and commands. */
  get count(): number {
    return this.#recordCount + this.#commands.length;
  }

  get recordCount(): number {
    return this.#recordCount;
  }

  addRecord(settle: SendSettled): void {
    this.#records.push(settle);
    this.#recordCount += 1;
  }

  addRecords(count: number, settle: SendsSettled): void {
    this.#records.push({ count, settle });
    this.#recordCount += count;
  }

  addCommand(settle: CommandSettled): void {
    this.#commands.push(settle);
  }

  settleApplied(outcomes: RecordOutcomes, replies: readonly CommandReply[]): void {
    this.#commands.forEach((settle, position) => {
      this.#guard(settle, replyOutcome(replies[position]));
    });
    let position = 0;
    for (const waiter of this.#records) {
      if (typeof waiter === 'function') {
        this.#guard(waiter, sendOutcome(outcomes, position));
        position += 1;
        continue;
      }
      const settled: SendOutcome[] = [];
      for (let i = 0; i < waiter.count; i += 1) settled.push(sendOutcome(outcomes, position + i));
      this.#guard(waiter.settle, settled);
      position += waiter.count;
    }
  }

  settleRefused(reason: RefusalReason, leader: string | null): void {
    this.#settleAll({ type: 'refused', reason, leader });
  }

  settleUnknown(reason: string): void {
    this.#settleAll({ type: 'unknown', reason });
  }

  #settleAll(outcome: Refused | OutcomeUnknown): void {
    for (const settle of this.#commands) this.#guard(settle, outcome);
    for (const waiter of this.#records) {
      if (typeof waiter === 'function') this.#guard(waiter, outcome);
      else this.#guard(waiter.settle, new Array<SendOutcome>(waiter.count).fill(outcome));
    }
  }

  #guard<T>(settle: (outcome: T) => void, outcome: T): void {
    try {
      settle(outcome);
    } catch (error) {
      this.#report(error);
    }
  }
}

function refused(reason: RefusalReason): Refused {
  return { type: 'refused', reason, leader: null };
}

function sendOutcome(outcomes: RecordOutcomes, position: number): SendOutcome {
  // Every record of an applied entry has an outcome. This check only prevents reading those of an earlier entry.
  if (position >= outcomes.count) return refused('invalid');
  const fate = outcomes.fate(position);
  if (fate !== RecordFate.STORED && fate !== RecordFate.DUPLICATE && fate !== RecordFate.KEY_KNOWN)
    return refused(RECORD_REFUSALS[fate]);
  const outcome = {
    type: 'stored',
    queueId: outcomes.queueId(position),
    queueOffset: outcomes.queueOffset(position),
    physicalOffset: outcomes.physicalOffset(position),
    duplicate: fate !== RecordFate.STORED,
  } as const;
  return fate === RecordFate.KEY_KNOWN ? { ...outcome, keyKnown: true } : outcome;
}

function replyOutcome(reply: CommandReply | undefined): CommandOutcome {
  if (reply === 'changed' || reply === 'unchanged') return { type: 'applied', changed: reply === 'changed' };
  return refused(reply === 'limit-exceeded' ? 'table-full' : 'invalid');
}

import { CheckerError } from '../errors.ts';
import type { FinalLog } from './final-log.ts';
import { finalLogValues } from './final-log.ts';
import type { HistoryRecord, ProcessId, RecordType } from './record.ts';

export interface RecorderOptions {
  /** Monotonic nanoseconds with any origin. */
  readonly clock: () => number;
  /** Receives each record immediately, for example to write it to a file. */
  readonly onRecord?: (record: HistoryRecord) => void;
  /** False if `onRecord` is sufficient: `records` stays empty. */
  readonly keep?: boolean;
  readonly recordsMax?: number;
}

/** The node that responded and, if known, the term in which it was master. */
export interface AnswerPlace {
  readonly node?: string;
  readonly term?: number;
}

type Detail = AnswerPlace & { readonly error?: readonly string[] };

const RECORDS_MAX = 20_000_000;

/**
 * Records the operations of clients in the order in which they occur. Use one recorder for all clients of a program, so
 * that their order is exact; `mergeHistories` combines the histories of several programs.
 */
export class HistoryRecorder {
  readonly #options: RecorderOptions;
  readonly #records: HistoryRecord[] = [];
  readonly #startedAt: number;
  /** Idle processes, for callers that can use any of them. */
  readonly #idle: RecordedProcess[] = [];
  #recordCount = 0;
  #lastTime = 0;
  #nextProcess = 0;

  constructor(options: RecorderOptions) {
    this.#options = options;
    this.#startedAt = options.clock();
  }

  /** All records so far; a live view. */
  get records(): readonly HistoryRecord[] {
    return this.#records;
  }

  get recordCount(): number {
    return this.#recordCount;
  }

  /** The time that a record would get now, in nanoseconds. */
  get time(): number {
    return Math.max(this.#lastTime, Math.round(this.#options.clock() - this.#startedAt));
  }

  /** A client that executes one operation at a time. */
  process(): RecordedProcess {
    return new RecordedProcess(
      () => this.#nextProcess++,
      (process, type, f, value, detail) => this.#record(process, type, f, value, detail),
    );
  }

  /** Starts an operation with any idle process. */
  invoke(f: string, value: unknown, place: AnswerPlace = {}): OpenOperation {
    const process = this.#idle.pop() ?? this.process();
    return process.invoke(f, value, place, () => this.#idle.push(process));
  }

  /** Records an event that is not a client operation: a fault, a point in time, a fact. */
  mark(process: string, f: string, value: unknown, place: AnswerPlace = {}): void {
    this.#record(process, 'info', f, value, place);
  }

  /** Records the final log of a replica, in as many lines as necessary. */
  finalLog(log: FinalLog): void {
    for (const value of finalLogValues(log)) this.mark('checker', 'final-log', value, { node: log.node });
  }

  #record(process: ProcessId, type: RecordType, f: string, value: unknown, detail: Detail): void {
    if (this.#recordCount >= (this.#options.recordsMax ?? RECORDS_MAX))
      throw new CheckerError('HISTORY_TOO_LONG', `more than ${this.#recordCount} records`);
    const { error, node, term } = detail;
    this.#lastTime = this.time;
    const record: HistoryRecord = {
      index: this.#recordCount++,
      time: this.#lastTime,
      process,
      type,
      f,
      value: value ?? null,
      ...(error === undefined ? {} : { error }),
      ...(node === undefined ? {} : { node }),
      ...(term === undefined ? {} : { term }),
    };
    if (this.#options.keep !== false) this.#records.push(record);
    this.#options.onRecord?.(record);
  }
}

type Write = (process: ProcessId, type: RecordType, f: string, value: unknown, detail: Detail) => void;

/** A client of the system under test. After an unknown outcome it continues with a new id. */
export class RecordedProcess {
  readonly #newId: () => number;
  readonly #write: Write;
  #id: number | null = null;
  #busy = false;

  constructor(newId: () => number, write: Write) {
    this.#newId = newId;
    this.#write = write;
  }

  /** @throws CheckerError PROCESS_BUSY while the last operation is pending. */
  invoke(f: string, value: unknown, place: AnswerPlace = {}, settled?: () => void): OpenOperation {
    if (this.#busy)
      throw new CheckerError('PROCESS_BUSY', `process ${this.#id ?? -1} has a pending operation`);
    const id = (this.#id ??= this.#newId());
    this.#busy = true;
    this.#write(id, 'invoke', f, value, place);
    return new OpenOperation((type, result, detail) => {
      this.#write(id, type, f, type === 'ok' ? result : value, detail);
      this.#busy = false;
      if (type === 'info') this.#id = null;
      settled?.();
    });
  }
}

type Settle = (type: 'ok' | 'fail' | 'info', value: unknown, detail: Detail) => void;

/** A pending operation. Complete it exactly once, or leave it pending if the outcome will never be known. */
export class OpenOperation {
  #settle: Settle | null;

  constructor(settle: Settle) {
    this.#settle = settle;
  }

  /** It took effect, with this result. */
  ok(value: unknown, place: AnswerPlace = {}): void {
    this.#take()('ok', value, place);
  }

  /** It did not take effect and never will. */
  fail(error: readonly string[], place: AnswerPlace = {}): void {
    this.#take()('fail', null, { ...place, error });
  }

  /** The outcome is unknown. */
  info(error: readonly string[], place: AnswerPlace = {}): void {
    this.#take()('info', null, { ...place, error });
  }

  /** @throws CheckerError OPERATION_SETTLED */
  #take(): Settle {
    const settle = this.#settle;
    if (settle === null) throw new CheckerError('OPERATION_SETTLED', 'the operation is already completed');
    this.#settle = null;
    return settle;
  }
}

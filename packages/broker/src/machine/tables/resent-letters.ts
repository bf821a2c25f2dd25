import { ledgermq } from '#generated/command.js';
import type { CommandOf } from '../command.ts';
import { machineLimits } from '../machine-limits.ts';
import type { Encodable, Plain } from '../proto-fields.ts';
import { RowTable, type CommandReply, type Commands, type DecodedRow, type Pausing } from '../table.ts';
import type { DeletedLetterTable } from './deleted-letters.ts';
import type { Queue } from './queues.ts';
import { Ending, Receipts } from './receipts.ts';
import type { TopicTable } from './topics.ts';

type Row = ledgermq.machine.ResentLettersRow;

/** Queue offsets in one row. */
export const MARKS_PER_ROW = 128;

interface Needs {
  readonly topics: Pick<TopicTable, 'queueByNumber'>;
  readonly deletedLetters: Pick<DeletedLetterTable, 'of'>;
}

interface Marks {
  readonly queueNumber: number;
  readonly queueIdentity: number;
  readonly block: number;
  /** For each offset of the block, when its letter was resent; 0 if it was not. */
  readonly times: Float64Array;
}

/**
 * When dead letters were resent, and the latest requests that have stored copies; see decision 119. Queues are known by their
 * identities, so a later queue has none of the marks. Rows whose letters are gone stay until their room is needed.
 */
export class ResentLetterTable extends RowTable<Row> {
  /** By `StoreCopies.attempt`. */
  readonly attempts: Receipts = new Receipts('copies/', machineLimits.copyAttemptsMax);
  readonly #rowsMax: number;
  #rows = new Map<string, Marks>();

  readonly commands: Commands<'storeCopies', Needs> = {
    storeCopies: {
      apply: (command, tables) => {
        if (this.hasStored(command.attempt)) return 'unchanged';
        const reply = command.offsets.length === 0 ? 'changed' : this.#mark(command, tables);
        if (reply === 'changed')
          this.attempts.add(command.attempt, { ending: Ending.COMMITTED, queueOffset: 0, successor: 0 });
        return reply;
      },
    },
  };

  constructor(rowsMax: number = machineLimits.resentLetterRowsMax) {
    super('resent-letters/', ledgermq.machine.ResentLettersRow, 100);
    this.#rowsMax = rowsMax;
  }

  hasStored(attempt: string): boolean {
    return this.attempts.get(attempt) !== undefined;
  }

  /** When the letter was last resent, ms since 1970; 0 if it has no mark. */
  timeOf({ identity }: Pick<Queue, 'identity'>, offset: number): number {
    return this.#rows.get(keyOf(identity, blockOf(offset)))?.times[offset % MARKS_PER_ROW] ?? 0;
  }

  /** Whether these letters can be marked without dropping rows. */
  hasRoomFor({ identity }: Pick<Queue, 'identity'>, offsets: readonly number[]): boolean {
    const missing = [...new Set(offsets.map(blockOf))].filter((one) => !this.#rows.has(keyOf(identity, one)));
    return this.#rows.size + missing.length <= this.#rowsMax;
  }

  /** May include those of letters that are gone. */
  all(): Iterable<Marks> {
    return this.#rows.values();
  }

  override *prepareRestore(rows: readonly DecodedRow<Row>[]): Pausing<() => void> {
    const next = yield* this.fill(new ResentLetterTable(), rows);
    return () => {
      this.reset();
      this.#rows = next.#rows;
    };
  }

  protected rowOf(key: string): Encodable<Row> | undefined {
    const marks = this.#rows.get(key);
    return marks && { ...marks, times: [...marks.times] };
  }

  protected addRow({ queueNumber, queueIdentity, block, times }: Plain<Row>): void {
    const marks = { queueNumber, queueIdentity, block, times: Float64Array.from(times) };
    this.#rows.set(keyOf(queueIdentity, block), marks);
  }

  protected clear(): void {
    this.#rows.clear();
  }

  /** Marks all letters or none. */
  #mark(
    { queueNumber, queueIdentity, offsets, again, time }: CommandOf<'storeCopies'>,
    tables: Needs,
  ): CommandReply {
    const queue = tables.topics.queueByNumber(queueNumber);
    if (queue?.identity !== queueIdentity) return 'invalid';
    if (!again && offsets.some((offset) => this.timeOf(queue, offset) > 0)) return 'unchanged';
    if (!this.hasRoomFor(queue, offsets)) this.#dropUnused(tables);
    if (!this.hasRoomFor(queue, offsets)) return 'limit-exceeded';
    for (const offset of offsets) {
      const block = blockOf(offset);
      const key = keyOf(queueIdentity, block);
      this.willChange(key);
      const times = this.#rows.get(key)?.times ?? new Float64Array(MARKS_PER_ROW);
      times[offset % MARKS_PER_ROW] = Math.max(1, time);
      this.#rows.set(key, { queueNumber, queueIdentity, block, times });
    }
    return 'changed';
  }

  #dropUnused({ topics, deletedLetters }: Needs): void {
    for (const [key, { queueNumber, queueIdentity, block, times }] of this.#rows) {
      const deleted = deletedLetters.of(queueNumber);
      const isUsed =
        topics.queueByNumber(queueNumber)?.identity === queueIdentity &&
        times.some((time, at) => time > 0 && deleted?.has(block * MARKS_PER_ROW + at) !== true);
      if (isUsed) continue;
      this.willChange(key);
      this.#rows.delete(key);
    }
  }
}

function blockOf(offset: number): number {
  return Math.floor(offset / MARKS_PER_ROW);
}

function keyOf(queueIdentity: number, block: number): string {
  return `${queueIdentity}/${block}`;
}

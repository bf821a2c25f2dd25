import { decodeText } from '@ledgermq/platform';
import { CheckerError, type CheckerErrorCode } from '../errors.ts';
import { parseRecord, type HistoryRecord } from './record.ts';

export interface HistoryLimits {
  /** Maximum line length in bytes, without line end. */
  readonly lineBytesMax: number;
  readonly recordsMax: number;
}

export const HISTORY_LIMITS: HistoryLimits = { lineBytesMax: 1 << 20, recordsMax: 20_000_000 };

const NEWLINE = 0x0a;

/**
 * Encodes a record as one line.
 *
 * @throws CheckerError HISTORY_LINE_TOO_LONG: the caller must split the record.
 */
export function encodeRecord(record: HistoryRecord, limits: HistoryLimits = HISTORY_LIMITS): string {
  const line = JSON.stringify(record);
  // A UTF-16 unit takes at most three bytes, so most lines need not be measured.
  if (line.length * 3 > limits.lineBytesMax && Buffer.byteLength(line) > limits.lineBytesMax) {
    throw new CheckerError('HISTORY_LINE_TOO_LONG', `record ${record.index} is longer than a line may be`, {
      at: record.index,
    });
  }
  return `${line}\n`;
}

/**
 * Parses a history in chunks of any size. It also checks the order, because a checker could accept an incorrect history if
 * its lines were mixed up.
 */
export class HistoryReader {
  readonly #limits: HistoryLimits;
  /** Pieces of an incomplete line. */
  #pieces: Buffer[] = [];
  #pieceBytes = 0;
  #line = 0;
  #last: HistoryRecord | null = null;

  constructor(limits: HistoryLimits = HISTORY_LIMITS) {
    this.#limits = limits;
  }

  /** @throws CheckerError HISTORY_*, with the line number. */
  push(chunk: Buffer): HistoryRecord[] {
    const records: HistoryRecord[] = [];
    let start = 0;
    for (let end = chunk.indexOf(NEWLINE); end !== -1; end = chunk.indexOf(NEWLINE, start)) {
      this.#keep(chunk.subarray(start, end));
      start = end + 1;
      const record = this.#takeLine();
      if (record !== null) records.push(record);
    }
    // Copied, because a view would keep the whole chunk in memory.
    if (start < chunk.length) this.#keep(Buffer.from(chunk.subarray(start)));
    return records;
  }

  /** @throws CheckerError HISTORY_LINE_INVALID if the last line is incomplete. */
  finish(): void {
    if (this.#pieceBytes > 0) {
      throw lineError(
        'HISTORY_LINE_INVALID',
        this.#line + 1,
        'is incomplete: it does not end with a line feed',
      );
    }
  }

  #keep(piece: Buffer): void {
    this.#pieceBytes += piece.length;
    if (this.#pieceBytes > this.#limits.lineBytesMax) {
      throw lineError('HISTORY_LINE_TOO_LONG', this.#line + 1, 'is too long');
    }
    this.#pieces.push(piece);
  }

  #takeLine(): HistoryRecord | null {
    this.#line += 1;
    if (this.#line > this.#limits.recordsMax) {
      throw new CheckerError(
        'HISTORY_TOO_LONG',
        `the history has more than ${this.#limits.recordsMax} lines`,
        {
          at: this.#line,
        },
      );
    }
    const text = this.#decode();
    this.#pieces = [];
    this.#pieceBytes = 0;
    if (text.trim() === '') return null;
    const record = parseRecord(this.#parse(text), this.#line);
    requireOrder(this.#last, record);
    this.#last = record;
    return record;
  }

  #decode(): string {
    const [only] = this.#pieces;
    const reading = decodeText(
      only !== undefined && this.#pieces.length === 1 ? only : Buffer.concat(this.#pieces),
    );
    if (reading.type === 'invalid') throw lineError('HISTORY_LINE_INVALID', this.#line, reading.problem);
    return reading.text;
  }

  #parse(text: string): unknown {
    try {
      return JSON.parse(text);
    } catch (cause) {
      throw lineError('HISTORY_LINE_INVALID', this.#line, 'is not valid JSON', cause);
    }
  }
}

function lineError(code: CheckerErrorCode, at: number, what: string, cause?: unknown): CheckerError {
  return new CheckerError(code, `line ${at} of the history ${what}`, { at, cause });
}

/** @throws CheckerError HISTORY_ORDER_INVALID */
export function requireOrder(earlier: HistoryRecord | null, later: HistoryRecord): void {
  if (earlier === null || (later.index > earlier.index && later.time >= earlier.time)) return;
  const what = later.index > earlier.index ? 'time' : 'index';
  throw new CheckerError('HISTORY_ORDER_INVALID', `the ${what} of record ${later.index} goes backwards`, {
    at: later.index,
  });
}

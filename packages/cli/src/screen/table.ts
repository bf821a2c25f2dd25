import cliTruncate from 'cli-truncate';
import { styleText } from 'node:util';
import stringWidth from 'string-width';
import { printable } from '@ledgermq/platform';
import { timeAt, zoneMinutes, zoneText } from './text.ts';

export interface Column<Row> {
  readonly title: string;
  readonly cell: (row: Row) => string;
  /** Numbers are aligned on the right. */
  readonly right?: boolean;
  /** Truncated first if the terminal is too narrow. */
  readonly long?: boolean;
  /** Left out on a terminal if no row has a value. */
  readonly optional?: boolean;
  /** Also left out in a pipe, if none of the first rows has a value. */
  readonly rare?: boolean;
}

/** A column with local times. The heading names their zone. */
export function timeColumn<Row>(title: string, at: (row: Row) => number | null): Column<Row> {
  const zone = zoneMinutes();
  return {
    title: `${title} (${zoneText(zone)})`,
    cell: (row) => {
      const ms = at(row);
      return ms === null ? '-' : timeAt(ms, zone);
    },
  };
}

/** A terminal or a pipe; compatible with process.stdout. */
export interface TextOutput {
  readonly isTTY?: boolean;
  readonly columns?: number;
  write(text: string): unknown;
}

/** Rows that determine the widths of the columns. Later rows are printed as they come. */
const MEASURED_ROWS = 500;
const GAP = '  ';
const LONG_WIDTH_MIN = 8;

/**
 * Prints rows below a heading. On a terminal long cells are truncated to its width; otherwise the text is plain and complete. Returns
 * the number of rows.
 */
export async function printTable<Row>(
  rows: AsyncIterable<Row> | Iterable<Row>,
  columns: readonly Column<Row>[],
  output: TextOutput,
): Promise<number> {
  let count = 0;
  let layout: Layout<Row> | null = null;
  let measured: Row[] = [];
  const flush = (): void => {
    layout ??= new Layout(shownColumns(columns, measured, output), measured, output);
    for (const row of measured) output.write(layout.line(row));
    measured = [];
  };
  for await (const row of rows) {
    count += 1;
    measured.push(row);
    if (layout !== null || measured.length === MEASURED_ROWS) flush();
  }
  if (measured.length > 0) flush();
  return count;
}

function shownColumns<Row>(
  columns: readonly Column<Row>[],
  rows: readonly Row[],
  { isTTY }: TextOutput,
): readonly Column<Row>[] {
  // Rows that were not measured may have a value.
  const hidesOptional = isTTY === true && rows.length < MEASURED_ROWS;
  return columns.filter(
    ({ optional = false, rare = false, cell }) =>
      !(rare || (optional && hidesOptional)) || rows.some((row) => cell(row) !== ''),
  );
}

class Layout<Row> {
  readonly #columns: readonly Column<Row>[];
  readonly #widths: number[];
  readonly #cuts: boolean;

  constructor(columns: readonly Column<Row>[], rows: readonly Row[], output: TextOutput) {
    this.#columns = columns;
    this.#cuts = output.isTTY === true;
    this.#widths = columns.map(({ title, cell }) =>
      rows.reduce((width, row) => Math.max(width, stringWidth(printable(cell(row)))), title.length),
    );
    if (this.#cuts) fit(this.#widths, columns, output.columns ?? 80);
    const heading = this.#join(columns.map(({ title }) => title));
    output.write(`${this.#cuts ? styleText('bold', heading) : heading}\n`);
  }

  line(row: Row): string {
    return `${this.#join(this.#columns.map(({ cell }) => printable(cell(row))))}\n`;
  }

  #join(cells: readonly string[]): string {
    const parts = cells.map((cell, i) => {
      const width = this.#widths[i] ?? 0;
      const text = this.#cuts ? cliTruncate(cell, Math.max(1, width)) : cell;
      const padding = ' '.repeat(Math.max(0, width - stringWidth(text)));
      return this.#columns[i]?.right === true ? padding + text : text + padding;
    });
    return parts.join(GAP).trimEnd();
  }
}

/** Narrows the long columns until everything fits, the widest first. */
function fit<Row>(widths: number[], columns: readonly Column<Row>[], available: number): void {
  let excess = widths.reduce((sum, width) => sum + width, GAP.length * (widths.length - 1)) - available;
  while (excess > 0) {
    let widest = -1;
    columns.forEach(({ long }, i) => {
      if (long === true && (widest < 0 || (widths[i] ?? 0) > (widths[widest] ?? 0))) widest = i;
    });
    const width = widths[widest] ?? 0;
    if (width <= LONG_WIDTH_MIN) return;
    widths[widest] = width - 1;
    excess -= 1;
  }
}

import process from 'node:process';
import { printable } from '@ledgermq/platform';
import { print, warn } from './output.ts';
import { printTable, type Column } from './table.ts';

export interface ResultOptions<Row> {
  readonly columns: readonly Column<Row>[];
  /** One JSON object per line in place of a table. */
  readonly json: boolean;
  /** Printed to standard error if there are no rows. */
  readonly none: string;
}

/** Prints the rows of a list as a table or as JSON, while they arrive. */
export async function printResults<Row extends object>(
  rows: AsyncIterable<Row> | Iterable<Row>,
  { columns, json, none }: ResultOptions<Row>,
): Promise<void> {
  let count = 0;
  if (json) {
    for await (const row of rows) {
      printJson(row);
      count += 1;
    }
  } else {
    count = await printTable(rows, columns, process.stdout);
  }
  if (count === 0) warn(none);
}

/** Reports what a command has done: as a sentence, or as one JSON object. */
export function printOutcome({ json }: { readonly json: boolean }, fields: object, sentence: string): void {
  if (json) printJson(fields);
  else print(sentence);
}

export function printJson(value: unknown): void {
  print(JSON.stringify(value));
}

/** Prints one name and value per line; fields without a value are omitted. */
export function printFields(fields: readonly (readonly [name: string, value: string | null])[]): void {
  const width = Math.max(...fields.map(([name]) => printable(name).length));
  for (const [name, value] of fields) {
    if (value !== null) print(`${`${printable(name)}:`.padEnd(width + 2)} ${value}`);
  }
}

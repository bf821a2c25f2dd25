// The flags for the options of topics and consumer groups, derived from the protocol's table of attributes.
import {
  collectOptions,
  flagName,
  optionArgument,
  type OptionAttribute,
  type OptionChanges,
  type OptionTable,
} from '@ledgermq/protocol';
import { Option, type Command } from 'commander';
import { duration, noneAsNull, orNone, positiveNumber, wholeNumber } from './values.ts';

/** @param conflicts by the name of an option, the other flags with which it cannot be given */
export function addAttributeFlags<Table extends OptionTable>(
  command: Command,
  owner: 'topic' | 'group',
  table: Table,
  conflicts: Partial<Record<keyof Table, string[]>> = {},
): void {
  for (const [name, row] of Object.entries(table)) {
    for (const flag of flagsOf(row, owner)) command.addOption(flag.conflicts(conflicts[name] ?? []));
  }
}

/** The changes that the parsed flags of a command ask for. */
export function attributeChanges<Table extends OptionTable>(
  table: Table,
  parsed: object,
): OptionChanges<Table> {
  return collectOptions(table, ({ flag }) =>
    noneAsNull(Reflect.get(parsed, new Option(flag).attributeName())),
  );
}

/** A parser checks only the form of a value. Its range is checked with the change, as for the HTTP API. */
function flagsOf(row: OptionAttribute, owner: string): Option[] {
  const { flag, description, range, off } = row;
  if (range === null) return [new Option(flag, description), new Option(`--no-${flagName(row)}`, off)];
  const parseCount = range.minimum > 0 ? positiveNumber : wholeNumber;
  const parse = range.unit === 'ms' ? duration : parseCount;
  if (row.default !== null) {
    const usual = `${optionArgument(row, row.default)} for a new ${owner}`;
    return [new Option(flag, `${description} (${usual})`).argParser(parse)];
  }
  const example = range.unit === 'ms' ? ', such as 24h' : '';
  const help = `${description}${example}; "none" to ${off ?? 'turn it off'}`;
  return [new Option(flag, help).argParser(orNone(parse))];
}

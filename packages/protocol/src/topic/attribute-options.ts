// Reads, checks, writes and describes all options of a topic or a consumer group at once. `table` is TOPIC_OPTIONS or GROUP_OPTIONS.
import { durationArgument } from '@ledgermq/platform';
import { isInRange, rangeText } from './attribute.ts';
import type { Attributes, OptionAttribute, OptionValue } from './attribute.ts';

export type OptionTable = Readonly<Record<string, OptionAttribute>>;

/** A value for each option, by its name in the client. */
export type OptionValues<Table extends OptionTable> = {
  readonly [Name in keyof Table]: Table[Name]['default'];
};

/** A value for each option, by its name in JSON. */
export type OptionFields<Table extends OptionTable> = {
  readonly [Name in keyof Table as Table[Name]['field']]: Table[Name]['default'];
};

/** New values, by their names in the client. An option that is not given keeps its value. */
export type OptionChanges<Table extends OptionTable> = {
  readonly [Name in keyof Table]?: Table[Name]['default'] | undefined;
};

export interface GivenOption {
  /** The name in the client. */
  readonly option: string;
  readonly row: OptionAttribute;
  readonly value: OptionValue;
}

/** The options that have a value in `changes`, in the order of the table. Other properties are ignored. */
export function givenOptions<Table extends OptionTable>(
  table: Table,
  changes: OptionChanges<NoInfer<Table>>,
): GivenOption[] {
  return Object.entries(table).flatMap(([option, row]) => {
    const value: OptionValue | undefined = changes[option];
    return value === undefined ? [] : { option, row, value };
  });
}

/** The changes that `valueOf` finds for the options, such as in the flags of a command. */
export function collectOptions<Table extends OptionTable>(
  table: Table,
  valueOf: (row: OptionAttribute, option: keyof Table) => unknown,
): OptionChanges<Table> {
  const entries = Object.entries(table).map(([option, row]) => [option, valueOf(row, option)]);
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined)) as OptionChanges<Table>;
}

/** The values in the attributes of a topic or a consumer group. */
export function readOptions<Table extends OptionTable>(
  table: Table,
  attributes: Attributes,
): OptionValues<Table> {
  return collectOptions(table, (row) => row.read(attributes)) as OptionValues<Table>;
}

/** The same values by their names in JSON. */
export function toFields<Table extends OptionTable>(
  table: Table,
  values: OptionValues<NoInfer<Table>>,
): OptionFields<Table> {
  const entries = Object.entries(table).map(([option, { field }]) => [field, values[option]]);
  return Object.fromEntries(entries) as OptionFields<Table>;
}

/** The changes in a JSON object. Other fields are ignored. */
export function fromFields<Table extends OptionTable>(
  table: Table,
  fields: Partial<OptionFields<NoInfer<Table>>>,
): OptionChanges<Table> {
  return collectOptions(table, ({ field }) => Reflect.get(fields, field));
}

/** The options whose values differ from those in `attributes`. Against no attributes, those that differ from their defaults. */
export function changedOptions<Table extends OptionTable>(
  table: Table,
  changes: OptionChanges<NoInfer<Table>>,
  attributes: Attributes = {},
): GivenOption[] {
  return givenOptions(table, changes).filter(({ row, value }) => value !== row.read(attributes));
}

/** The attributes that store these options. */
export function encodeOptions(options: readonly GivenOption[]): Attributes {
  return Object.fromEntries(options.map(({ row, value }) => [row.name, row.encode(value)]));
}

/** One sentence for each value that its option does not accept. Callers in JavaScript may pass values of any type. */
export function optionFaults(
  options: readonly GivenOption[],
  nameOf: (given: GivenOption) => string = ({ option }) => option,
): string[] {
  return options.flatMap((given) => {
    const { row, value } = given;
    const { range } = row;
    const fault = (values: string): string =>
      row.outOfRange?.(value, nameOf(given)) ?? `${nameOf(given)} must be ${values}, not ${String(value)}`;
    if (range === null) return typeof value === 'boolean' ? [] : fault('true or false');
    if (isInRange(range, value) || (value === null && row.default === null)) return [];
    return fault(`${range.unit === 'ms' ? 'whole milliseconds,' : 'a whole number'} ${rangeText(range)}`);
  });
}

/** The name of the flag without its dashes in front, such as `filter-wait`. */
export function flagName({ flag }: OptionAttribute): string {
  return flag.replace(/^--| .*/g, '');
}

/** The name of an option in a sentence, such as "filter wait". */
export function optionLabel(row: OptionAttribute): string {
  return flagName(row).replaceAll('-', ' ');
}

/** A value as the command line takes it. */
export function optionArgument({ range }: OptionAttribute, value: OptionValue): string {
  if (typeof value === 'number' && range?.unit === 'ms') return durationArgument(value);
  return String(value ?? 'none');
}

/** Such as "filter wait 2m" or "one broker group". */
export function optionPhrase({ row, value }: GivenOption): string {
  return value === true ? optionLabel(row) : `${optionLabel(row)} ${optionArgument(row, value)}`;
}

/** The flags that set these options, by their names. A value of true stands for a flag without an argument. */
export function optionFlags(options: readonly GivenOption[]): Record<string, string | true> {
  return Object.fromEntries(
    options.map(({ row, value }): [string, string | true] =>
      typeof value === 'boolean'
        ? [`${value ? '' : 'no-'}${flagName(row)}`, true]
        : [flagName(row), optionArgument(row, value)],
    ),
  );
}

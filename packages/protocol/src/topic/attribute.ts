// What a row of attribute-table.ts can say about an attribute, and what follows from it for the text that brokers store.
import { countOf } from '@ledgermq/platform';

/** The attributes of one topic or consumer group, by their names on the wire. */
export type Attributes = Readonly<Record<string, string>>;

/** An attribute of topics or consumer groups, as a master checks it before it proposes a change. */
export interface Attribute {
  /** The name on the wire, or with `perTopic` the part of it before a topic. */
  readonly name: string;
  /** A consumer group has one for each topic. */
  readonly perTopic?: true;
  /** It cannot be changed once the topic exists, and a copy of the topic does not get it. */
  readonly isFixed?: true;
  /** The text that means the same as no attribute. A consumer group does not store it. */
  readonly unset?: string;
  /** The valid texts, to follow the words "must be". */
  readonly values: string;
  isValid(text: string): boolean;
  /** Why a valid text is refused nevertheless; null if it is not. */
  refusal?(text: string, topic: string): string | null;
}

export type OptionValue = number | boolean | null;

/**
 * An attribute that users set as an option of the client, a flag of the command line and a field of the HTTP API.
 *
 * @typeParam Field its name in JSON, where the name of a duration ends with `Ms`
 */
export interface OptionAttribute<
  Value extends OptionValue = OptionValue,
  Field extends string = string,
> extends Attribute {
  readonly field: Field;
  /** As the help shows it, such as `--filter-wait <duration>`. Its words also name the attribute in sentences. */
  readonly flag: string;
  /** For the help and the HTTP schema: a phrase in lower case, without a full stop. */
  readonly description: string;
  /** What null or false does, to follow the word "to". */
  readonly off?: string;
  /** The value without the attribute. A number accepts null only if that is its default. */
  readonly default: Value;
  /** Null for a switch. */
  readonly range: Range | null;
  read(this: void, attributes: Attributes): Value;
  encode(value: Value): string;
  /** How `show` commands print a value other than the default. Default: the words of the flag, and the value. */
  shown?(value: NonNullable<Value>): string;
  /** The error text for a value out of range. Default: the name of the option, and the range. */
  outOfRange?(value: unknown, name: string): string;
}

/** The whole numbers that an option accepts. */
export interface Range {
  readonly unit: 'ms' | 'count';
  readonly minimum: number;
  readonly maximum: number;
}

type Declared<Option, Derived extends keyof Option> = Omit<Option, Derived | 'range' | 'unset'> &
  Partial<Pick<Option, Derived>>;
type Derived = 'values' | 'isValid' | 'read' | 'encode';

const TIME_UNITS = [
  [86_400_000, 'a day', 'day'],
  [3_600_000, 'an hour', 'hour'],
  [60_000, 'a minute', 'minute'],
  [1_000, 'a second', 'second'],
] as const;

/** The check of an attribute that is one of these words. */
export function oneOf(...words: string[]): Pick<Attribute, 'values' | 'isValid'> {
  return { values: `one of ${words.join(', ')}`, isValid: (text) => words.includes(text) };
}

/**
 * An option that is a whole number. Unless the row says otherwise, brokers store its digits. They store null as 0, so an option whose
 * default is null needs a minimum above 0.
 */
export function numberOption<Value extends number | null, Field extends string>({
  unit,
  minimum,
  maximum,
  ...row
}: Declared<OptionAttribute<Value, Field>, Derived> & Range): OptionAttribute<Value, Field> {
  const range = { unit, minimum, maximum };
  const { name, default: usual, encode = (value: Value): string => String(value ?? 0) } = row;
  const unset = encode(usual);
  return {
    range,
    unset,
    values: `${usual === null ? '0, or ' : ''}${rangeText(range)}${unit === 'ms' ? ', in milliseconds' : ''}`,
    isValid: (text) => text === unset || (/^\d{1,15}$/.test(text) && isInRange(range, Number(text))),
    read(attributes) {
      const text = attributes[name];
      if (text === undefined) return usual;
      return (minimum > 0 ? Number(text) || usual : Number(text)) as Value;
    },
    encode,
    ...row,
  };
}

/** An option that is true or false, and false by default. Brokers store one of its `words`, of which the first means true. */
export function switchOption<Field extends string>({
  words: [on, off] = ['true', 'false'],
  ...row
}: Declared<OptionAttribute<boolean, Field>, Derived | 'default'> & {
  readonly words?: readonly [string, string];
  readonly off: string;
}): OptionAttribute<boolean, Field> {
  return {
    ...oneOf(on, off),
    range: null,
    default: false,
    unset: off,
    read: (attributes) => attributes[row.name] === on,
    encode: (value) => (value ? on : off),
    ...row,
  };
}

export function isInRange({ minimum, maximum }: Range, value: unknown): boolean {
  return typeof value === 'number' && Number.isInteger(value) && value >= minimum && value <= maximum;
}

/** Such as "from 0 to 100", or "from a minute to 30 days". */
export function rangeText({ unit, minimum, maximum }: Range): string {
  const textOf = unit === 'ms' ? timeInWords : String;
  return `from ${textOf(minimum)} to ${textOf(maximum)}`;
}

function timeInWords(ms: number): string {
  const unit = TIME_UNITS.find(([size]) => ms >= size && ms % size === 0);
  if (unit === undefined) return `${ms} ms`;
  const [size, one, noun] = unit;
  return ms === size ? one : countOf(ms / size, noun);
}

/** The row for a name on the wire. */
export function attributeNamed(table: readonly Attribute[], name: string): Attribute | undefined {
  return table.find((row) => (row.perTopic ? name.startsWith(row.name) : name === row.name));
}

/** Why a master refuses to set the attribute with this name on the wire to a text; null if it does not. */
export function attributeFault(row: Attribute, name: string, text: string): string | null {
  if (!row.isValid(text)) return `attribute ${name} must be ${row.values}, not "${text}"`;
  return row.refusal?.(text, name.slice(row.name.length)) ?? null;
}

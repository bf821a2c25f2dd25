import { UsageError } from '@ledgermq/admin';
import { readMoment, UNITS_MS } from '@ledgermq/platform';
import { InvalidArgumentError } from 'commander';

export function wholeNumber(text: string): number {
  if (!/^\d{1,15}$/.test(text)) throw new InvalidArgumentError('expected a whole number.');
  return Number(text);
}

export function positiveNumber(text: string): number {
  const number = wholeNumber(text);
  if (number === 0) throw new InvalidArgumentError('expected a number above 0.');
  return number;
}

/** `90`, `90s`, `10m`, `1.5h` or `2d`, in ms. A number without a unit means seconds. */
export function duration(text: string): number {
  const match = /^(\d+(?:\.\d+)?)(ms|s|m|h|d)?$/.exec(text);
  if (match === null) throw new InvalidArgumentError('expected a time such as 30s, 10m, 2h or 1d.');
  return Number(match[1]) * UNITS_MS[(match[2] ?? 's') as keyof typeof UNITS_MS];
}

/**
 * A moment in ms since 1970: `now`, a time before `now` (`10m`), ms since 1970, or a date with an optional time, which is local
 * unless it has a zone.
 */
export function moment(text: string, now: number = Date.now()): number {
  const reading = readMoment(text, now);
  if (reading.type === 'invalid') throw new InvalidArgumentError(`${reading.problem}.`);
  return reading.ms;
}

/** The parser of an option cannot use `moment` itself, because commander passes the previous value as second argument. */
export function momentOption(text: string): number {
  return moment(text);
}

/** A name that may be given as argument or, like in mqadmin, as option. */
export function requiredName(argument: string | undefined, option: string | undefined, what: string): string {
  const name = argument ?? option;
  if (name === undefined || name === '') throw new UsageError(`which ${what}? --help shows an example`);
  if (argument !== undefined && option !== undefined && argument !== option) {
    throw new UsageError(`two different ${what}s are given: ${argument} and ${option}`);
  }
  return name;
}

/** The parser of a setting that the word `none` removes. Commander would turn null into an empty string. */
export function orNone<Value>(parse: (text: string) => Value): (text: string) => Value | 'none' {
  return (text) => (text === 'none' ? text : parse(text));
}

export function noneAsNull<Value>(value: Value | 'none'): Value | null {
  return value === 'none' ? null : value;
}

/** Names that are separated by commas. */
export function parseNames(text: string): string[] {
  return text
    .split(',')
    .map((name) => name.trim())
    .filter((name) => name !== '');
}

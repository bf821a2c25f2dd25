import { InvalidArgumentError } from 'commander';
import { mutants } from '../mutants/catalogue.ts';

/** An integer of up to fifteen digits, which a double represents exactly. */
export function wholeNumber(text: string): number {
  if (!/^\d{1,15}$/.test(text)) throw new InvalidArgumentError('expected a whole number.');
  return Number(text);
}

export function atLeastOne(text: string): number {
  const value = wholeNumber(text);
  if (value < 1) throw new InvalidArgumentError('expected at least 1.');
  return value;
}

export function positiveNumber(text: string): number {
  const value = Number(text);
  if (!/^\d+(\.\d+)?$/.test(text) || value <= 0)
    throw new InvalidArgumentError('expected a positive number.');
  return value;
}

export function mutantName(text: string): string {
  if (!mutants.some(({ name }) => name === text))
    throw new InvalidArgumentError(`there is no mutant ${text}.`);
  return text;
}

export interface Shard {
  /** From 1 to `count`. */
  readonly index: number;
  readonly count: number;
}

export function shard(value: string): Shard {
  const [index = 0, count = 0] = /^\d+\/\d+$/.test(value) ? value.split('/').map(Number) : [];
  if (index < 1 || index > count) throw new InvalidArgumentError('expected a part such as 2/3.');
  return { index, count };
}

import type { Rate } from '@ledgermq/admin';
import { InvalidArgumentError } from 'commander';
import { duration } from './values.ts';

/** `100/s`, `1000/h` or `5/10m`. */
export function rate(text: string): Rate {
  const [, count, periods, unit] = /^(\d{1,9})\/(\d{1,9})?([smhd])$/.exec(text) ?? [];
  if (count === undefined) throw new InvalidArgumentError('expected a rate such as 100/s, 1000/h or 5/10m.');
  return { count: Number(count), periodMs: duration(`${periods ?? 1}${unit}`) };
}

import { InvalidArgumentError } from 'commander';
import { existsSync } from 'node:fs';
import { join } from 'node:path';

export function builtCheckout(directory: string): string {
  if (!existsSync(join(directory, 'node_modules', '@ledgermq', 'harness', 'dist')))
    throw new InvalidArgumentError('expected a checkout in which `npm run setup` has run.');
  return directory;
}

export function positive(text: string): number {
  const value = Number(text);
  if (!(value > 0 && value < Infinity)) throw new InvalidArgumentError('expected a number above 0.');
  return value;
}

export function count(text: string): number {
  const value = Number(text);
  if (!(Number.isSafeInteger(value) && value > 0))
    throw new InvalidArgumentError('expected a whole number above 0.');
  return value;
}

export function notNegative(text: string): number {
  const value = Number(text);
  if (!(value >= 0 && value < Infinity)) throw new InvalidArgumentError('expected a number from 0.');
  return value;
}

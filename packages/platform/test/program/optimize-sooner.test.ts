import test from 'ava';
import { OptimizerBudget } from '../../src/program/optimize-sooner.ts';

const SECONDS = { idle: [0.01, 0.01], light: [0.2, 0.2], starved: [0.3, 0.95], threads: [1.5, 0.2] } as const;

function isSooner(seconds: readonly (keyof typeof SECONDS)[]): boolean {
  const budgets = new OptimizerBudget();
  const usual = budgets.afterSecond(0, 0);
  return (seconds.map((kind) => budgets.afterSecond(SECONDS[kind][0], SECONDS[kind][1])).at(-1) ?? 0) < usual;
}

test('code is optimised sooner after three light seconds in a row, also through later pauses', (t) => {
  t.false(isSooner(['light', 'light', 'idle', 'light']));
  t.true(isSooner(['light', 'light', 'light', 'idle']));
});

test('a heavy load gets the usual threshold back at once, also if other programs have the processors', (t) => {
  t.false(isSooner(['light', 'light', 'light', 'starved']));
  t.false(isSooner(['light', 'light', 'light', 'threads', 'light']));
});

import { sourceStack } from '@ledgermq/platform/program';
import type { SeedOutcome } from './seed-worker.ts';

/** The failure of a seed. */
export interface Finding {
  readonly seed: number;
  /**
   * The checks that reported violations, first one first; `crash` for an exception, `liveness` for a run that did not end.
   */
  readonly checkers: readonly string[];
  readonly message: string;
}

/** Null for a run without failure. */
export function findingOf(outcome: SeedOutcome): Finding | null {
  const { seed } = outcome;
  switch (outcome.type) {
    case 'crashed':
      return { seed, checkers: ['crash'], message: sourceStack(outcome.message) };
    case 'hung':
      return { seed, checkers: ['liveness'], message: outcome.message };
    case 'ran': {
      const { violations } = outcome.result;
      const [first] = violations;
      if (first === undefined) return null;
      const checkers = [...new Set(violations.map(({ checker }) => checker))];
      const more = violations.length > 1 ? ` (and ${violations.length - 1} more)` : '';
      return { seed, checkers, message: `${sourceStack(first.message)}${more}` };
    }
  }
}

import { counted } from './doctor/words.ts';
import type { QueueReset } from './offsets.ts';

/** Numbers of messages. */
export interface ResetTotals {
  readonly repeated: number;
  readonly skipped: number;
}

export function resetTotals(planned: readonly QueueReset[]): ResetTotals {
  const moves = planned.map(({ fromOffset, toOffset }) => toOffset - fromOffset);
  return {
    repeated: moves.reduce((sum, move) => sum + Math.max(0, -move), 0),
    skipped: moves.reduce((sum, move) => sum + Math.max(0, move), 0),
  };
}

/** What the group does, such as "skips 3 messages". */
export function resetWords({ repeated, skipped }: ResetTotals): string {
  const parts = [
    ...(repeated === 0 ? [] : [`consumes ${counted(repeated, 'message')} again`]),
    ...(skipped === 0 ? [] : [`skips ${counted(skipped, 'message')}`]),
  ];
  return parts.length === 0 ? 'continues where it is' : parts.join(' and ');
}

import { countOf } from '@ledgermq/platform';
import type { LeaseReset } from '@ledgermq/protocol';

/** Numbers of messages. */
export type ResetTotals = Omit<LeaseReset, 'queueId'>;

export function resetTotals(planned: readonly ResetTotals[]): ResetTotals {
  const sumOf = (name: Exclude<keyof ResetTotals, 'estimated'>): number =>
    planned.reduce((sum, one) => sum + one[name], 0);
  const estimated = planned.some((one) => one.estimated);
  return {
    repeated: sumOf('repeated'),
    skipped: sumOf('skipped'),
    kept: sumOf('kept'),
    restarted: sumOf('restarted'),
    unfinished: sumOf('unfinished'),
    estimated,
  };
}

/** What the group does, such as "skips 3 messages". */
export function resetWords({ repeated, skipped, kept, restarted, estimated }: ResetTotals): string {
  const about = estimated ? 'about ' : '';
  const parts = [
    ...(repeated === 0 ? [] : [`consumes ${about}${countOf(repeated, 'message')} again`]),
    ...(skipped === 0 && !estimated ? [] : [`skips ${about}${countOf(skipped, 'message')}`]),
    ...(restarted === 0
      ? []
      : [`restarts ${countOf(restarted, 'message')} in flight or waiting for a retry`]),
    ...(kept === 0 ? [] : [`keeps ${countOf(kept, 'earlier message')} in flight or waiting for a retry`]),
  ];
  return parts.length === 0 ? 'continues where it is' : parts.join(' and ');
}

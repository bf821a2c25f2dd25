import { atDeadline, type Clock } from '@ledgermq/platform';
import { badOptions } from '../errors.ts';

/** @throws MQClientException ERR_MQ_BAD_OPTIONS for a timeout with which no deadline would ever be reached. */
export function requireTimeout(ms: number): void {
  if (typeof ms !== 'number' || Number.isNaN(ms))
    throw badOptions(`timeout must be a number of ms, not ${ms}`);
}

/** Like `atDeadline`, for a deadline that may have moved to a later time when it is reached. */
export function atMovingDeadline(clock: Clock, deadlineNow: () => number, fn: () => void): () => void {
  let cancel: () => void;
  const waitFor = (deadline: number): void => {
    cancel = atDeadline(clock, deadline, () => {
      const later = deadlineNow();
      if (later > deadline && later > clock.monotonic()) waitFor(later);
      else fn();
    });
  };
  waitFor(deadlineNow());
  return () => cancel();
}

import { nearBeat, type Clock } from '@ledgermq/platform';
import { RepeatingTimer } from '@ledgermq/protocol/net';

/** A timer for the periodic requests of a client. Those of a fleet reach a server in batches, which costs it much less than one at a time. */
export function periodicTimer(clock: Clock, periodMs: number, work: () => void): RepeatingTimer {
  const onBeat: Pick<Clock, 'setTimer' | 'clearTimer'> = {
    setTimer: (ms, fn) => clock.setTimer(nearBeat(clock, ms), fn),
    clearTimer: (timer) => clock.clearTimer(timer),
  };
  return new RepeatingTimer(onBeat, periodMs, work);
}

import { inspect, types } from 'node:util';
import { readMoment } from '@ledgermq/platform';
import type { QueuePosition } from '../messages/queue-reader.ts';

/** Where a reset goes, with a time in ms since 1970, or a clause that shows the right forms. */
export type ResetReading =
  | { readonly type: 'position'; readonly to: 'start' | 'end' | number }
  | { readonly type: 'invalid'; readonly problem: string };

/** Reads the target of a reset for the library, the HTTP API and the command line. */
export function readResetPosition(given: unknown, now: number): ResetReading {
  if (types.isDate(given) && !Number.isNaN(given.getTime())) return atTime(given.getTime());
  const text = typeof given === 'string' ? given : inspect(given);
  if (text === 'start' || text === 'begin' || text === '0') return { type: 'position', to: 'start' };
  if (text === 'end') return { type: 'position', to: 'end' };
  const reading = readMoment(text, now);
  if (reading.type === 'time') return atTime(reading.ms);
  return { type: 'invalid', problem: `${inspect(given)} is not start, end or a time: ${reading.problem}` };
}

/** Brokers would take a negative time for the end of the queue. */
function atTime(ms: number): ResetReading {
  return { type: 'position', to: ms < 1 ? 'start' : Math.floor(ms) };
}

/** The time that may pass between `new Date()` and the call that gets it. */
const CALL_MS = 10;

/** Whether a position says by itself that unfinished messages before it are to be dropped. A time in the past does not. */
export function saysSkip(to: QueuePosition, now: number): boolean {
  return typeof to === 'number' ? to >= now - CALL_MS : to !== 'start';
}

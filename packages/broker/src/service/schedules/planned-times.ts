import { CronExpressionParser } from 'cron-parser';
import { SCHEDULE_EVERY_MS } from '@ledgermq/protocol/internal';
import type { Schedule } from '../../machine/tables/schedules.ts';
import { changeBetween, offsetIn } from './time-zone.ts';

export type Timing = Pick<Schedule, 'cron' | 'everyMs' | 'timeZone'>;

const DAY_MS = 86_400_000;
const PATTERN_LENGTH_MAX = 256;
/** Releases of Node differ in whether they take an offset such as +02:00 for a zone, so none may. */
const ZONE_NAME = /^[A-Za-z][\w+/-]{0,63}$/;
const KNOWN_MAX = 4_096;
/** Many schedules share their pattern, and are due together. */
const known = new Map<string, number>();

/** Null if the timing has a planned time after `now`. */
export function timingFault(timing: Timing, now: number): string | null {
  const { cron, everyMs, timeZone } = timing;
  if (!isZone(timeZone)) return `"${timeZone.slice(0, 64)}" is not a time zone such as Europe/Berlin or UTC`;
  if (cron === '') {
    if (timeZone !== 'UTC') return 'an interval has no time zone; use a cron pattern for a time of day';
    const { min, max } = SCHEDULE_EVERY_MS;
    return everyMs >= min && everyMs <= max
      ? null
      : `an interval must be from a second to 366 days, not ${everyMs} ms`;
  }
  const invalid = (why: string): string => `the cron pattern "${cron.slice(0, 64)}" is invalid: ${why}`;
  if (cron.length > PATTERN_LENGTH_MAX) return invalid(`it has more than ${PATTERN_LENGTH_MAX} characters`);
  // The parser would fill in missing fields, and choose values for H at random.
  if (!/^(@[a-z]+|\S+( \S+){4,5})$/.test(cron))
    return invalid('it needs five fields, or six with seconds first');
  if (/h/i.test(cron.replace(/^@.*|thu/gi, ''))) return invalid('H is not supported');
  try {
    plannedAfter(timing, now);
    return null;
  } catch (error) {
    const { message } = error as Error;
    return invalid(/loop limit|explicit day of month/.test(message) ? 'it never matches' : message);
  }
}

/**
 * The first planned time after `time`, ms since 1970. An interval counts from 1970, so it has no phase to keep or to move.
 *
 * @throws Error if there is none, or this node does not know the zone
 */
export function plannedAfter({ cron, everyMs, timeZone }: Timing, time: number): number {
  if (cron === '') return (Math.floor(time / everyMs) + 1) * everyMs;
  const key = `${Math.floor(time / 1_000)} ${timeZone} ${cron}`;
  const planned = known.get(key) ?? matchInZone(cron, timeZone, time);
  if (known.size >= KNOWN_MAX) known.clear();
  known.set(key, planned);
  return planned;
}

/**
 * A time of day that clocks skip comes as much later as they were set forward, and one that they repeat counts the first time. A pattern
 * for every hour just follows the clocks.
 *
 * The parser only matches clock readings. Its own zones repeat or skip a run when a search begins near a change, as it does after a
 * failover.
 */
function matchInZone(cron: string, timeZone: string, after: number): number {
  const pattern = CronExpressionParser.parse(cron, { tz: 'UTC', currentDate: after });
  const isHourly = pattern.fields.hour.values.length === 24;
  const matchWith = (offset: number, from: number): number => {
    pattern.reset(new Date(from + offset));
    return pattern.next().getTime() - offset;
  };
  for (let from = after; ;) {
    const offset = offsetIn(timeZone, from + 1);
    const recent = isHourly ? null : changeBetween(timeZone, from - DAY_MS, from + 1);
    let match = matchWith(
      offset,
      recent !== null && recent.by < 0 ? Math.max(from, recent.at - recent.by - 1) : from,
    );
    if (recent !== null && from < recent.at + recent.by) {
      const skipped = matchWith(offset - recent.by, from);
      if (skipped < recent.at + recent.by) match = Math.min(match, skipped);
    }
    if (match - from > 3 * DAY_MS) {
      from = match - 2 * DAY_MS;
      continue;
    }
    const change = changeBetween(timeZone, from + 1, match);
    if (change === null) return match;
    from = change.at - 1;
  }
}

/** A pattern counts as running every minute, or every second if it has more than a number for the seconds. */
export function runsPerSecondMax({ cron, everyMs }: Timing): number {
  if (cron === '') return 1_000 / everyMs;
  return cron === '@secondly' || /^(?!\d+ )\S+( \S+){5}$/.test(cron) ? 1 : 1 / 60;
}

function isZone(timeZone: string): boolean {
  try {
    return ZONE_NAME.test(timeZone) && Number.isFinite(offsetIn(timeZone, 0));
  } catch {
    return false;
  }
}

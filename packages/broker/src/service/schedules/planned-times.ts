import { CronExpressionParser } from 'cron-parser';
import { SCHEDULE_EVERY_MS } from '@ledgermq/protocol';
import type { Schedule } from '../../machine/tables/schedules.ts';
import {
  hasNewerSyntax,
  misreading,
  patternDoubts,
  plainSpelling,
  remedyFor,
  zoneDoubt,
} from './cron-dialects.ts';
import { changeBetween, offsetIn } from './time-zone.ts';

export type Timing = Pick<Schedule, 'cron' | 'everyMs' | 'timeZone'>;

const DAY_MS = 86_400_000;
const PATTERN_LENGTH_MAX = 256;
/** Releases of Node differ in whether they take an offset such as +02:00 for a zone, so none may. */
const ZONE_NAME = /^[A-Za-z][\w+/-]{0,63}$/;
const TIMES_SHOWN = 3;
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
  if (cron.length > PATTERN_LENGTH_MAX)
    return invalidPattern(cron, `it has more than ${PATTERN_LENGTH_MAX} characters`);
  const plain = plainSpelling(cron);
  const invalid = (why: string): string => invalidPattern(cron, misreading(cron) ?? remedyFor(plain) ?? why);
  // The parser would fill in missing fields, and choose values for H at random.
  if (!/^(@[a-z]+|\S+( \S+){4,5})$/.test(plain))
    return invalid('it needs five fields, or six with seconds first');
  if (/h/i.test(plain.replace(/^@.*|thu/gi, ''))) return invalid('H is not supported');
  if (hasNewerSyntax(plain)) return invalid('a range of weekdays must ascend; write 7 for Sunday at its end');
  try {
    plannedAfter(timing, now);
    return null;
  } catch (error) {
    const { message } = error as Error;
    return invalid(/loop limit|explicit day of month/.test(message) ? 'it never matches' : message);
  }
}

/** Why a valid pattern is refused all the same, unless its schedule has it already; otherwise null. */
export function newPatternFault(cron: string): string | null {
  const why = misreading(cron);
  return why === null ? null : invalidPattern(cron, why);
}

/**
 * Why a valid timing may run at other times than are meant; otherwise null.
 *
 * @param now adds the planned times after it
 */
export function timingWarning(timing: Timing, now?: number): string | null {
  const { cron, timeZone } = timing;
  if (cron === '' || !isZone(timeZone)) return null;
  const misread = misreading(cron);
  const doubts = [misread ?? patternDoubts(cron), zoneDoubt(timeZone) ?? []].flat();
  if (doubts.length === 0) return null;
  const text = `"${cron}" in ${timeZone} may not run when you expect: ${doubts.join('. Also, ')}`;
  if (now === undefined || timingFault(timing, now) !== null) return text;
  const times: string[] = [];
  for (let time = now; times.length < TIMES_SHOWN;) {
    time = plannedAfter(timing, time);
    times.push(readingAt(timeZone, time));
  }
  return `${text}. Its next planned times are ${times.join('; ')}`;
}

/**
 * The first planned time after `time`, ms since 1970. An interval counts from 1970, so it has no phase to keep or to move.
 *
 * @throws Error if there is none, or this node does not know the zone
 */
export function plannedAfter({ cron, everyMs, timeZone }: Timing, time: number): number {
  if (cron === '') return (Math.floor(time / everyMs) + 1) * everyMs;
  const key = `${Math.floor(time / 1_000)} ${timeZone} ${cron}`;
  const planned = known.get(key) ?? matchInZone(plainSpelling(cron), timeZone, time);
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
  // A stored pattern may give the week of the month as `#1.0` or `#+1`, which the parser refuses.
  const parsed = cron.replace(/(?<=#)[^#\s]+$/, (week) => String(Number(week)));
  const pattern = CronExpressionParser.parse(parsed, { tz: 'UTC', currentDate: after });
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
  return cron.toLowerCase() === '@secondly' || /^(?!\d+ )\S+( \S+){5}$/.test(cron) ? 1 : 1 / 60;
}

function invalidPattern(cron: string, why: string): string {
  return `the cron pattern "${cron.slice(0, 64)}" is invalid: ${why}`;
}

/** Such as `Mon, 04 Jan 2027 15:00:00 +06:00`. */
function readingAt(timeZone: string, time: number): string {
  const offset = offsetIn(timeZone, time);
  const distance = new Date(Math.abs(offset)).toISOString().slice(11, 16);
  return new Date(time + offset).toUTCString().replace('GMT', `${offset < 0 ? '-' : '+'}${distance}`);
}

function isZone(timeZone: string): boolean {
  try {
    return ZONE_NAME.test(timeZone) && Number.isFinite(offsetIn(timeZone, 0));
  } catch {
    return false;
  }
}

import { UNITS_MS } from './words.ts';

/** A moment in ms since 1970, or why a text names none. */
export type TimeReading =
  | { readonly type: 'time'; readonly ms: number }
  | {
      readonly type: 'invalid';
      /** A clause that shows a right form. */
      readonly problem: string;
    };

/** How far local time is ahead of UTC at a moment, in ms. */
export type LocalOffset = (ms: number) => number;

/** `2026-12-24`, with an optional time, seconds and offset; `#` and `:SSS` as mqadmin writes them. */
const DATE_TIME =
  /^(?<year>\d{4})-(?<month>\d\d)-(?<day>\d\d)(?:[T #](?<hour>\d\d):(?<minute>\d\d)(?::(?<second>\d\d)(?:\.(?<fraction>\d{1,9})|:(?<ms>\d{1,3}))?)?)?(?<offset>Z|[+-]\d\d:?\d\d)?$/;
/** `yyyyMMddHHmmss` in local time, as RocketMQ's clients take it. */
const COMPACT = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)$/;
/** `202612241800` is meant as a date, but would be milliseconds in 1976. */
const DATE_AS_NUMBER = /^20\d\d(0[1-9]|1[0-2])\d{6}(\d\d)?$/;

/** `Temporal.Now.timeZoneId` would not do: it is UTC for `TZ=CST-8`, while `Date`, and so all that we print, follows that rule. */
function offsetOfProcess(ms: number): number {
  return -new Date(ms).getTimezoneOffset() * UNITS_MS.m;
}

/**
 * Reads a date and time that a user has typed, such as `2026-12-24 18:00`. It is local unless it ends with `Z` or an offset. Refuses what
 * the calendar lacks, and a local time that is skipped or repeated when the clocks change.
 *
 * @returns null if the text has another form
 */
export function readTime(text: string, localOffset: LocalOffset = offsetOfProcess): TimeReading | null {
  const parts = DATE_TIME.exec(text)?.groups;
  if (parts === undefined) return null;
  const { year, month, day, hour = 0, minute = 0, second = 0, fraction = '', ms, offset } = parts;
  const fields = {
    ...{ year: Number(year), month: Number(month), day: Number(day) },
    ...{ hour: Number(hour), minute: Number(minute), second: Number(second) },
    millisecond: Number(ms ?? fraction.padEnd(3, '0').slice(0, 3)),
  };
  let time: Temporal.ZonedDateTime;
  try {
    const timeZone = offset === undefined || offset === 'Z' ? 'UTC' : offset;
    time = Temporal.ZonedDateTime.from({ ...fields, timeZone }, { overflow: 'reject' });
  } catch {
    return invalid('there is no such date or time; write one such as "2026-12-24 18:00"');
  }
  return offset === undefined
    ? localReading(time, localOffset)
    : { type: 'time', ms: time.epochMilliseconds };
}

/** Reads `yyyyMMddHHmmss` in local time, or any form that `readTime` reads. Returns null for another form. */
export function readCompactTime(text: string, localOffset?: LocalOffset): TimeReading | null {
  return readTime(text.replace(COMPACT, '$1-$2-$3 $4:$5:$6'), localOffset);
}

/**
 * Reads a moment: `now`, a time before `now` such as `10m`, ms since 1970, or any form that `readTime` reads. A number needs 12 to 14
 * digits, because others are seconds, microseconds or offsets.
 */
export function readMoment(text: string, now: number): TimeReading {
  if (text === 'now') return { type: 'time', ms: now };
  if (/^\d{12,14}$/.test(text) && !DATE_AS_NUMBER.test(text)) return { type: 'time', ms: Number(text) };
  const ago = /^(\d+(?:\.\d+)?)(ms|s|m|h|d)$/.exec(text);
  if (ago !== null)
    return { type: 'time', ms: now - Number(ago[1]) * UNITS_MS[ago[2] as keyof typeof UNITS_MS] };
  return readTime(text) ?? invalid('expected 10m (ago), "2026-12-24 18:00", or milliseconds since 1970');
}

/** @param wall what the local clocks show, as a time in UTC */
function localReading(wall: Temporal.ZonedDateTime, localOffset: LocalOffset): TimeReading {
  const wallMs = wall.epochMilliseconds;
  const offsets = [...new Set([localOffset(wallMs - UNITS_MS.d), localOffset(wallMs + UNITS_MS.d)])];
  const [offset, another] = offsets.filter((one) => localOffset(wallMs - one) === one);
  if (offset !== undefined && another === undefined) return { type: 'time', ms: wallMs - offset };
  const forms = offsets.map((one) => `"${wall.toPlainDateTime().toString()}${offsetText(one)}"`).join(' or ');
  const what = offset === undefined ? 'is skipped' : 'occurs twice';
  return invalid(`this local time ${what}, because the clocks change; write ${forms}`);
}

function offsetText(ms: number): string {
  const distance = new Temporal.PlainTime().add({ milliseconds: Math.abs(ms) });
  return `${ms < 0 ? '-' : '+'}${distance.toString({ smallestUnit: 'minute' })}`;
}

function invalid(problem: string): TimeReading {
  return { type: 'invalid', problem };
}

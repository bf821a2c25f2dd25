// Patterns and zones as other schedulers spell them: Unix cron, Spring, Quartz, EventBridge and node-cron. The patterns here have single
// spaces between their fields. See docs/decisions/0084-schedules.md.
import { fullNameOf } from './time-zone.ts';

const DAYS = ['SUN', 'MON', 'TUE', 'WED', 'THU', 'FRI', 'SAT'];
const MONTHS = ['JAN', 'FEB', 'MAR', 'APR', 'MAY', 'JUN', 'JUL', 'AUG', 'SEP', 'OCT', 'NOV', 'DEC'];
const LONG_NAME =
  /\b((sun|mon|tues|wednes|thurs|fri|satur)day|january|february|march|april|june|july|august|september|october|november|december)\b/gi;
const MACROS =
  '@yearly @annually @monthly @weekly @daily @hourly @minutely @secondly @weekdays @weekends'.split(' ');
/** The first and last values of the fields for seconds, minutes, hours and the day of the month. */
const RANGES = [
  [0, 59],
  [0, 59],
  [0, 23],
  [1, 31],
] as const;
/** A number that names a weekday, and is no step and no week of the month. */
const DAY_NUMBER = /(?<![/#\d])\d+/g;
/** Zones of three letters that have one meaning. */
const PLAIN_ZONES = ['UTC', 'UCT', 'GMT', 'CET', 'EET', 'MET', 'WET', 'HST', 'JST', 'PRC', 'ROC', 'ROK'];
/** What people also mean by an abbreviation. */
const OTHER_ZONES: Readonly<Record<string, string>> = {
  ART: 'America/Argentina/Buenos_Aires',
  AST: 'America/Halifax or Asia/Riyadh',
  BST: 'Europe/London',
  CST: 'Asia/Shanghai',
  ECT: 'America/Guayaquil',
  EST: 'America/New_York, which has summer time',
  IST: 'Europe/Dublin or Asia/Jerusalem',
  MST: 'America/Denver, which has summer time',
  NST: 'America/St_Johns',
  PST: 'Asia/Manila',
  SST: 'Asia/Singapore or Pacific/Pago_Pago',
};

/** The pattern as `cron-parser` spells it. This changes only spellings that the parser refuses, and that have one meaning. */
export function plainSpelling(cron: string): string {
  if (cron.startsWith('@')) return cron.toLowerCase().replace(/^@midnight$/, '@daily');
  const fields = cron.replace(LONG_NAME, (name) => name.slice(0, 3).toUpperCase()).split(' ');
  if (fields.length !== 5 && fields.length !== 6) return cron;
  const [month = '', weekday = ''] = fields.splice(-2);
  return [...fields, unwrapped(month, MONTHS), unwrapped(weekday, DAYS)].join(' ');
}

/**
 * Whether the pattern has `LW`, or a range that ends the week with `SUN`. The parser accepts these, but not every release that may
 * become master can run them.
 */
export function hasNewerSyntax(plain: string): boolean {
  const [day = '', , weekday = ''] = plain.split(' ').slice(-3);
  return !plain.startsWith('@') && (/W/i.test(day) || /(?<!(^|,)(0+|SUN))-SUN/i.test(weekday));
}

/** Why the parser would certainly run the pattern at other times than are meant, and what to write instead. Otherwise null. */
export function misreading(cron: string): string | null {
  return eventBridgeForm(cron) ?? longStep(cron);
}

/** A step counts within its field, so one of 90 minutes matches only the minute 0. */
function longStep(cron: string): string | null {
  const given = cron.split(' ');
  if (given.length !== 5 && given.length !== 6) return null;
  const sizes = [...RANGES.map(([min, max]) => max - min + 1), MONTHS.length, DAYS.length].slice(
    -given.length,
  );
  const isLong = (field: string, at: number): boolean =>
    field.split(',').some((part) => Number(/\/(\d+)$/.exec(part)?.[1] ?? 0) > (sizes[at] as number));
  const long = given.find(isLong);
  return long === undefined
    ? null
    : `the step in "${long}" is longer than its field, so only the first value would match; give an interval instead of a pattern`;
}

function eventBridgeForm(cron: string): string | null {
  const fields = (/^cron\((.*)\)$/i.exec(cron)?.[1] ?? cron).split(' ');
  const [minute, hour, day, month, weekday = '', year = ''] = fields;
  // Dialects with seconds first have a ? only in the fourth or the sixth field.
  if (fields.length !== 6 || (day !== '?' && weekday !== '?') || !/^(\*|\d{4})/.test(year)) return null;
  // Such as `0 30 9 * ? *`, which has no hour 30 and so does begin with the seconds.
  if (numbersIn(hour).some((one) => one > 23) || numbersIn(day).some((one) => one < 1 || one > 31))
    return null;
  const meant = [minute, hour, day, month, namedDays(weekday, 1)].join(' ').replaceAll('?', '*');
  return (
    `it is in EventBridge's form, with the year last, but here six fields begin with the seconds; write "${meant}"` +
    (year === '*' ? '' : ', and delete the schedule after its last year')
  );
}

/** Those of a field, without its steps. */
function numbersIn(field = ''): number[] {
  return (field.replace(/\/\d+/g, '').match(/\d+/g) ?? []).map(Number);
}

/** What to write instead of a pattern that the parser refuses; null if that is not known. */
export function remedyFor(cron: string): string | null {
  if (/^(rate\(|@every\b)/i.test(cron)) return 'give an interval instead of a pattern';
  const inner = /^cron\((.*)\)$/i.exec(cron)?.[1];
  if (inner !== undefined) return `write "${inner}"`;
  if (/^(CRON_)?TZ=/.test(cron)) return 'give the time zone apart from the pattern';
  if (cron.startsWith('@')) return `the names are ${MACROS.join(', ')} and @midnight`;
  const fields = cron.split(' ');
  if (fields.length === 7 && /^(\*|\d{4})/.test(fields[6] ?? '')) {
    const meant = [...fields.slice(0, 5), namedDays(fields[5] ?? '', 1)].join(' ');
    return `it has a field for the year, as in Quartz; without one it is "${meant}"`;
  }
  if (fields.length !== 5 && fields.length !== 6) return null;
  if (/W|L-/i.test(fields.at(-3) ?? ''))
    return 'the day of the month can be L for the last one, but has no W and no distance from L';
  const weekday = fields.at(-1) ?? '';
  const named = namedDays(weekday, 0);
  if (unwrapped(named, DAYS) !== named)
    return `name the weekdays: "${[...fields.slice(0, -1), named].join(' ')}"`;
  if (weekday === 'L') return 'write SAT for the last day of the week, or 5L for the last Friday of a month';
  const split = fields.map((field, at) => {
    const [min, max] = RANGES[at + 6 - fields.length] ?? [];
    return field.replace(/(?<=^|,)(\d+)-(\d+)(?=,|$)/g, (range, from: string, to: string) =>
      max !== undefined && Number(from) > Number(to) ? `${from}-${max},${min}-${to}` : range,
    );
  });
  return split.join(' ') === cron
    ? null
    : `a range must ascend; to pass the end of its field, write "${split.join(' ')}"`;
}

/** The parts of a valid pattern that may be meant otherwise than they are read. */
export function patternDoubts(cron: string): string[] {
  const given = cron.split(' ');
  if (given.length < 5) return [];
  const fields = given.length === 5 ? ['0', ...given] : given;
  const [, , , day = '', , weekday = ''] = fields;
  const isAny = (field: string): boolean => field === '*' || field === '?';
  const withDays = (sunday: number): string => [...given.slice(0, -1), namedDays(weekday, sunday)].join(' ');
  const numbers = weekday.match(DAY_NUMBER)?.map(Number) ?? [];
  // Quartz and EventBridge need the ?, and have no day 0.
  const mayCountFromOne = day === '?' && numbers.length > 0 && !numbers.includes(0) && weekday !== '1-7';
  return [
    mayCountFromOne &&
      `weekday 1 is Monday, as in Unix cron and Spring, but Sunday in Quartz and EventBridge; write "${withDays(0)}" to keep the days, or "${withDays(1)}" for those of Quartz`,
    !isAny(day) &&
      !isAny(weekday) &&
      'it runs if the day of the month or the weekday matches, as in Unix cron, while Spring needs both; the first Monday of a month is MON#1',
    [0, 1, 2, 4].some((at) => fields[at] === '?') &&
      'a ? outside the fields for days is read as *; check that no field is missing',
  ].filter((doubt) => doubt !== false);
}

/** Why a known zone may not be the one that is meant; otherwise null. */
export function zoneDoubt(timeZone: string): string | null {
  const name = timeZone.toUpperCase();
  const [, sign, hours] = /^ETC\/GMT([+-])([1-9]\d?)$/.exec(name) ?? [];
  if (hours !== undefined && sign === '+')
    return `${timeZone} is ${hours} h behind UTC; write Etc/GMT-${hours} for a zone that is ahead, or name a city`;
  if (hours !== undefined)
    return `${timeZone} is ${hours} h ahead of UTC; write Etc/GMT+${hours} for a zone that is behind, or name a city`;
  if (!/^[A-Z]{3}$/.test(name) || PLAIN_ZONES.includes(name)) return null;
  const read = fullNameOf(timeZone);
  const other = OTHER_ZONES[name];
  return `the zone ${timeZone} is read as ${read === name ? 'a fixed offset' : read}; name the zone by its city${other === undefined ? '' : `, such as ${other}`}`;
}

/** @param sunday the number that stands for Sunday */
function namedDays(weekday: string, sunday: number): string {
  return weekday.replace(DAY_NUMBER, (number) =>
    Number(number) > 7 ? number : (DAYS[(Number(number) - sunday) % 7] ?? number),
  );
}

/** Turns each range of names that passes the end of the week or the year into a list. */
function unwrapped(field: string, names: readonly string[]): string {
  return field.replace(/(?<=^|,)([a-z]{3})-([a-z]{3})(?=,|$)/gi, (range, first: string, last: string) => {
    const [from, to] = [names.indexOf(first.toUpperCase()), names.indexOf(last.toUpperCase())];
    return to < 0 || from <= to ? range : [...names.slice(from), ...names.slice(0, to + 1)].join(',');
  });
}

import test from 'ava';
import * as fc from 'fast-check';
import { plannedAfter, timingFault } from '../../src/service/schedules/planned-times.ts';

const MINUTE = 60_000;
const QUARTER = 15 * MINUTE;
const DAY = 86_400_000;

/** A pattern, and the clock readings that it means. They are in UTC fields. All are at full quarters of an hour. */
type Pattern = readonly [cron: string, matches: (reading: Date) => boolean];

const at = (hour: number, minute: number): Pattern => [
  `${minute} ${hour} * * *`,
  (reading) => reading.getUTCHours() === hour && reading.getUTCMinutes() === minute,
];
const HOURLY: readonly Pattern[] = [
  ['*/15 * * * *', () => true],
  ['30 * * * *', (reading) => reading.getUTCMinutes() === 30],
  ['0 * * * 0', (reading) => reading.getUTCMinutes() === 0 && reading.getUTCDay() === 0],
];
const DAILY: readonly Pattern[] = [
  ...[at(0, 0), at(0, 30), at(1, 45), at(2, 0), at(2, 15), at(2, 30), at(3, 0), at(23, 30)],
  ['*/15 0-3,23 * * *', (reading) => reading.getUTCHours() <= 3 || reading.getUTCHours() === 23],
  ['0 */2 * * *', (reading) => reading.getUTCMinutes() === 0 && reading.getUTCHours() % 2 === 0],
  [
    '15 0,2 * * 0',
    (reading) => reading.getUTCDay() === 0 && [at(0, 15), at(2, 15)].some(([, is]) => is(reading)),
  ],
];

/** Lord Howe changes by half an hour, Santiago at midnight, and Apia has skipped a day. */
const CHANGES = [
  ['Europe/Berlin', '2027-03-28T01:00Z'],
  ['Europe/Berlin', '2027-10-31T01:00Z'],
  ['Australia/Lord_Howe', '2027-04-03T15:00Z'],
  ['Australia/Lord_Howe', '2027-10-02T15:30Z'],
  ['America/Santiago', '2024-04-07T03:00Z'],
  ['America/Santiago', '2024-09-08T04:00Z'],
  ['Pacific/Apia', '2011-12-30T10:00Z'],
] as const;

/** What clocks show at each quarter of an hour, as a time in UTC. */
function readingsOf(timeZone: string, from: number, to: number): Map<number, number> {
  const format = new Intl.DateTimeFormat('sv-SE', { timeZone, dateStyle: 'short', timeStyle: 'short' });
  const readings = new Map<number, number>();
  for (let time = from; time < to; time += QUARTER)
    readings.set(time, Date.parse(`${format.format(time).replace(' ', 'T')}Z`));
  return readings;
}

/** An hourly pattern follows the clocks. For others a repeated reading counts once, and a skipped one comes late by the change. */
function bruteForce(readings: ReadonlyMap<number, number>, pattern: Pattern): number[] {
  const matches = (reading: number): boolean => pattern[1](new Date(reading));
  if (HOURLY.includes(pattern))
    return [...readings].flatMap(([time, reading]) => (matches(reading) ? time : []));
  const times = new Set<number>();
  let latest: number | null = null;
  for (const [time, reading] of readings) {
    const expected: number = latest === null ? reading : latest + QUARTER;
    for (let skipped = expected; skipped < reading; skipped += QUARTER)
      if (matches(skipped)) times.add(time + skipped - expected);
    if (reading >= expected && matches(reading)) times.add(time);
    latest = Math.max(reading, latest ?? reading);
  }
  return [...times].sort((a, b) => a - b);
}

for (const [timeZone, text] of CHANGES) {
  test(`planned times around ${text} in ${timeZone} are those of a search by brute force, from any moment`, async (t) => {
    const change = Date.parse(text);
    const readings = readingsOf(timeZone, change - 7 * DAY, change + 10 * DAY);
    t.not((readings.get(change) ?? 0) - (readings.get(change - QUARTER) ?? 0), QUARTER, 'the clocks change');
    const planned = new Map([...HOURLY, ...DAILY].map((one) => [one[0], bruteForce(readings, one)]));
    const nearQuarter = fc.tuple(fc.integer({ min: -10, max: 10 }), fc.constantFrom(-1_000, -1, 0, 1, 999));
    const distance = fc.oneof(
      nearQuarter.map(([quarters, ms]) => quarters * QUARTER + ms),
      fc.integer({ min: -2 * 60 * MINUTE, max: 2 * 60 * MINUTE }),
      fc.integer({ min: -6 * DAY, max: 2 * DAY }),
    );
    const property = fc.property(fc.constantFrom(...planned.keys()), distance, (cron, ms) => {
      const expected = planned.get(cron)?.find((time) => time > change + ms);
      return plannedAfter({ cron, everyMs: 0, timeZone }, change + ms) === expected;
    });
    await t.notThrowsAsync(fc.assert(property, { seed: 84, numRuns: 400, plugins: [fc.unbiased()] }));
  });
}

test('rare days are found, also across a century without a leap day', (t) => {
  const next = (cron: string, after: string): string =>
    new Date(plannedAfter({ cron, everyMs: 0, timeZone: 'Europe/Berlin' }, Date.parse(after))).toISOString();
  t.is(next('0 12 29 2 *', '2028-02-29T11:00Z'), '2032-02-29T11:00:00.000Z');
  t.is(next('0 12 29 2 *', '2096-03-01T00:00Z'), '2104-02-29T11:00:00.000Z');
  t.is(next('0 0 L * *', '2028-02-01T00:00Z'), '2028-02-28T23:00:00.000Z');
  t.is(next('30 0 0 1 7 *', '2028-01-01T00:00Z'), '2028-06-30T22:00:30.000Z');
  t.is(next('@yearly', '2028-07-01T00:00Z'), '2028-12-31T23:00:00.000Z');
});

test('an interval counts from 1970', (t) => {
  const after = (time: number): number => plannedAfter({ cron: '', everyMs: 7_000, timeZone: 'UTC' }, time);
  t.deepEqual([13_999, 14_000, 14_001].map(after), [14_000, 21_000, 21_000]);
});

test('bad patterns and zones get a sentence', (t) => {
  const faultOf = (cron: string, timeZone = 'UTC'): string =>
    timingFault({ cron, everyMs: 0, timeZone }, 1.8e12) ?? '';
  for (const cron of [
    '* * *',
    '* * * * * * *',
    '60 * * * *',
    '*/0 * * * *',
    '5-1 * * * *',
    '@never',
    '@constructor',
    'H * * * *',
    '1-H * * * *',
  ])
    t.regex(faultOf(cron), /^the cron pattern .* is invalid: \w/, cron);
  for (const cron of ['@hourly', '@monthly', '0 0 * * mon-Thu']) t.is(faultOf(cron), '');
  for (const cron of ['0 0 30 2 *', '0 0 31 4,6 *']) t.regex(faultOf(cron), /never matches/);
  for (const zone of ['', '+02:00', 'Europe/Nowhere', 'local', 'x'.repeat(1_000)])
    t.regex(faultOf('* * * * *', zone), /^".{0,64}" is not a time zone/);
});

test('whatever pattern is accepted has later and later planned times', async (t) => {
  const now = Date.parse('2027-10-30T12:00Z');
  const odd = [
    '0',
    '1',
    '5',
    '31',
    '?',
    'L',
    '5L',
    '1#2',
    '*/7',
    '1-5',
    '1,1',
    '0-7',
    'MON',
    'feb',
    '1/H',
    '1-H',
    '-1',
    '1e1',
    'W',
  ];
  const field = fc.oneof(
    { weight: 2, arbitrary: fc.constant('*') },
    { weight: 1, arbitrary: fc.constantFrom(...odd) },
  );
  const property = fc.property(fc.array(field, { minLength: 5, maxLength: 6 }), (fields) => {
    const timing = { cron: fields.join(' '), everyMs: 0, timeZone: 'Europe/Berlin' };
    if (timingFault(timing, now) !== null) return true;
    const first = plannedAfter(timing, now);
    return first > now && plannedAfter(timing, first - 1) === first && plannedAfter(timing, first) > first;
  });
  await t.notThrowsAsync(fc.assert(property, { seed: 84, numRuns: 400 }));
});

import { execFileSync } from 'node:child_process';
import test from 'ava';
import { readCompactTime, readTime, type LocalOffset, type TimeReading } from '../src/text/typed-time.ts';

function zone(name: string): LocalOffset {
  return (ms) => Temporal.Instant.fromEpochMilliseconds(ms).toZonedDateTimeISO(name).offsetNanoseconds / 1e6;
}

const BERLIN = zone('Europe/Berlin');

function textOf(reading: TimeReading | null): string {
  if (reading === null) return 'another form';
  return reading.type === 'time' ? new Date(reading.ms).toISOString() : reading.problem;
}

test('a time is local unless it has an offset', (t) => {
  for (const [text, expected] of Object.entries({
    '2026-12-24': '2026-12-23T23:00:00.000Z',
    '2026-12-24Z': '2026-12-24T00:00:00.000Z',
    '2026-07-01 18:00': '2026-07-01T16:00:00.000Z',
    '2028-02-29T18:00:05.25Z': '2028-02-29T18:00:05.250Z',
    '2026-12-24T18:00:05.123456789-0330': '2026-12-24T21:30:05.123Z',
    '2026-12-24#18:00:05:25': '2026-12-24T17:00:05.025Z',
    '2026-03-29 01:59:59': '2026-03-29T00:59:59.000Z',
    '2026-03-29 03:00': '2026-03-29T01:00:00.000Z',
    '2026-10-25 01:59:59': '2026-10-24T23:59:59.000Z',
    '2026-10-25 03:00': '2026-10-25T02:00:00.000Z',
    '2026-10-25 02:30+01:00': '2026-10-25T01:30:00.000Z',
  }))
    t.is(textOf(readTime(text, BERLIN)), expected, text);
  t.is(textOf(readCompactTime('20261224180005', BERLIN)), '2026-12-24T17:00:05.000Z');
});

test('an impossible time is refused', (t) => {
  const times = ['25:00', '24:00', '10:60', '10:00:60', '10:00+25:00'].map((time) => `2026-12-24 ${time}`);
  for (const text of ['2026-02-30 10:00', '2026-02-29', '2026-13-01', '2026-00-10', '2026-04-31Z', ...times])
    t.regex(textOf(readTime(text, BERLIN)), /no such date or time.*"2026-12-24 18:00"/, text);
  t.regex(textOf(readCompactTime('20260230000000', BERLIN)), /no such date or time/);
  for (const text of ['', '01/02/2026', '24.12.2026', '18:00', '2026-12-24 6pm'])
    t.is(readTime(text), null, text);
});

test('a local time in a change of the clocks is refused with the forms that are exact', (t) => {
  t.is(
    textOf(readTime('2026-10-25 02:30', BERLIN)),
    'this local time occurs twice, because the clocks change; write "2026-10-25T02:30:00+02:00" or "2026-10-25T02:30:00+01:00"',
  );
  t.regex(
    textOf(readTime('2026-03-08 02:00', zone('America/New_York'))),
    /is skipped.*:00-05:00" or .*:00-04:00"/,
  );
  t.regex(textOf(readCompactTime('20260405014500', zone('Australia/Lord_Howe'))), /twice.*\+10:30"/);
});

test('local time follows TZ, also if that is a rule and not a name', (t) => {
  const source = `import { readTime } from '${import.meta.resolve('../src/text/typed-time.js')}';
    console.log(new Date(readTime('2026-12-24 18:00').ms).toString());`;
  for (const TZ of ['Asia/Shanghai', 'CST-8', '']) {
    const options = { env: { ...process.env, TZ }, encoding: 'utf8' } as const;
    t.regex(
      execFileSync(process.execPath, ['--input-type=module', '-e', source], options),
      /Dec 24 2026 18:00/,
    );
  }
});

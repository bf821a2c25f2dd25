import test from 'ava';
import {
  newPatternFault,
  plannedAfter,
  timingFault,
  timingWarning,
} from '../../src/service/schedules/planned-times.ts';

/** A Friday. */
const NOW = Date.parse('2027-01-01T00:00:01Z');
const timingOf = (cron: string, timeZone = 'UTC') => ({ cron, everyMs: 0, timeZone });
const faultOf = (cron: string): string => timingFault(timingOf(cron), NOW) ?? newPatternFault(cron) ?? '';
const warningOf = (cron: string, timeZone?: string): string =>
  timingWarning(timingOf(cron, timeZone), NOW) ?? '';

function timesOf(cron: string): number[] {
  let time = NOW;
  return Array.from({ length: 12 }, () => (time = plannedAfter(timingOf(cron), time)));
}

test('a refusal names a spelling that is accepted without a warning', (t) => {
  const spellings = {
    '0 12 * * ? *': '0 12 * * *',
    '0 8 1 * ? *': '0 8 1 * *',
    '0/15 * * * ? *': '0/15 * * * *',
    '0 18 ? * MON-FRI *': '0 18 * * MON-FRI',
    '0 10 ? * 2 *': '0 10 * * MON',
    '15 10 ? * 6L 2027-2029': '15 10 * * FRIL',
    'cron(0 9 ? * 3#2 *)': '0 9 * * TUE#2',
    'cron(0 9 * * *)': '0 9 * * *',
    '0 15 10 ? * 2-6 *': '0 15 10 ? * MON-FRI',
    '0 22-2 * * *': '0 22-23,0-2 * * *',
    '0 9 * * 6-0': '0 9 * * SAT-SUN',
  };
  for (const [typed, right] of Object.entries(spellings)) {
    t.true(faultOf(typed).includes(`"${right}"`), `${typed}: ${faultOf(typed)}`);
    t.is(faultOf(right) + warningOf(right), '');
  }
});

test('what has no spelling here is explained', (t) => {
  t.regex(faultOf('rate(5 minutes)'), /give an interval/);
  t.regex(faultOf('@every 5m'), /give an interval/);
  t.regex(faultOf('@reboot'), /the names are @yearly/);
  t.regex(faultOf('CRON_TZ=UTC 0 9 * * *'), /time zone apart/);
  for (const day of ['15W', 'LW', 'L-2']) t.regex(faultOf(`0 0 9 ${day} * ?`), /has no W/);
  t.regex(faultOf('0 0 9 ? * L'), /write SAT/);
  t.regex(faultOf('0 9 * * 5-SUN'), /"0 9 \* \* FRI-SUN"/);
  t.regex(faultOf('0 9 * * MON-SUN/2'), /write 7 for Sunday/);
  for (const days of ['SUN-SUN', '0-SUN', '3,00-sun'])
    t.deepEqual(timesOf(`0 9 * * ${days}`), timesOf(`0 9 * * ${days.startsWith('3') ? '3,0' : '0'}`), days);
});

test('the week of the month may be written as any number', (t) => {
  for (const week of ['2.0', '+2', '02', '2e0'])
    t.deepEqual(timesOf(`0 9 * * MON#${week}`), timesOf('0 9 * * MON#2'), week);
  for (const week of ['L', '6', '1#2']) t.not(faultOf(`0 9 * * MON#${week}`), '', week);
});

test('spellings with one meaning work, once every node knows them', (t) => {
  const same = {
    '@midnight': '0 0 * * *',
    '@Daily': '0 0 * * *',
    '0 9 * * SAT-SUN': '0 9 * * 0,6',
    '0 0 9 * * mon-sun': '0 9 * * *',
    '0 9 * * WED,FRI-MON': '0 9 * * 0,1,3,5,6',
    '0 9 1 NOV-FEB *': '0 9 1 1,2,11,12 *',
    '0 9 * March Thursday-Sunday': '0 9 * 3 4-7',
  };
  for (const [typed, plain] of Object.entries(same)) {
    t.is(faultOf(typed) + warningOf(typed), '');
    t.deepEqual(timesOf(typed), timesOf(plain), typed);
  }
});

test('a reading that may be meant stays, with a warning and the next planned times', (t) => {
  t.regex(
    warningOf('0 0 15 ? * 1'),
    /"0 0 15 \? \* MON" to keep.*"0 0 15 \? \* SUN".*are Mon, 04 Jan 2027 15:00:00 \+00:00; Mon, 11 Jan.*; Mon, 18 Jan/,
  );
  t.regex(warningOf('0 0 15 ? * 6#3'), /SAT#3.*FRI#3/);
  t.regex(warningOf('0 9 1-7 * MON'), /Spring needs both/);
  t.regex(warningOf('*/90 * * * *'), /is longer than its field/);
  t.regex(warningOf('0 0 12 ? *'), /no field is missing/);
  t.regex(warningOf('0 9 * * *', 'BST'), /Asia\/Dhaka.*Europe\/London.*Fri, 01 Jan 2027 09:00:00 \+06:00/);
  t.regex(warningOf('0 9 * * *', 'cst'), /America\/Chicago.*Asia\/Shanghai.*09:00:00 -06:00/);
  t.regex(warningOf('0 9 * * *', 'EST'), /America\/New_York/);
  t.regex(warningOf('0 9 * * *', 'Etc/GMT+8'), /8 h behind UTC/);
});

test('a step that is longer than its field is refused, and one of its length is not', (t) => {
  for (const cron of [
    '*/90 * * * *',
    '*/61 * * * * *',
    '0 */25 * * *',
    '0 0 */32 * *',
    '0 0 1 */13 *',
    '0 0 * * */8',
    '*/90,5 * * * *',
  ])
    t.regex(faultOf(cron), /is longer than its field.*give an interval/, cron);
  for (const cron of ['*/60 * * * * *', '0 */24 * * *', '0 0 */31 * *', '0 0 1 */12 *', '0 0 * * */7'])
    t.is(faultOf(cron), '', cron);
});

test('what all dialects read alike gets no warning', (t) => {
  const patterns = [
    '0 9 * * 1-5',
    '0 0 9 * * 1',
    '0 0/5 * * * ?',
    '0 0 9 ? * 0',
    '0 0 9 ? * MON#2',
    '0 12 * * ?',
    '*/60 * * * *',
    '0 0 L * *',
    '@weekly',
  ];
  for (const cron of patterns)
    for (const zone of ['UTC', 'CET', 'Asia/Dhaka']) t.is(faultOf(cron) + warningOf(cron, zone), '');
});

test('a pattern that is valid only with the seconds first is not taken for one of EventBridge', (t) => {
  for (const cron of ['0 30 9 * ? *', '0 0 0 * ? *']) t.is(newPatternFault(cron), null, cron);
});

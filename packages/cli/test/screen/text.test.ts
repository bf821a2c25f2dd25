import test from 'ava';
import { countOf, countText, durationText } from '@ledgermq/platform';
import { timeText } from '../../src/screen/text.ts';

test('numbers are readable', (t) => {
  t.deepEqual([0, 999, 1_234_567].map(countText), ['0', '999', '1,234,567']);
  t.deepEqual([countOf(1, 'message'), countOf(2, 'message')], ['1 message', '2 messages']);
});

test('durations have at most two units', (t) => {
  const durations = [0, 350, 12_000, 60_000, 200_000, 7_500_000, 356_400_000];
  t.deepEqual(durations.map(durationText), [
    '0 ms',
    '350 ms',
    '12 s',
    '1 min',
    '3 min 20 s',
    '2 h 5 min',
    '4 d 3 h',
  ]);
});

test('a time is local and names its zone', (t) => {
  const text = timeText(Date.parse('2026-12-24T18:00:05Z'));
  t.regex(text, /^\d{4}-\d\d-\d\d \d\d:\d\d:05 [+-]\d\d:\d\d$/);
  t.is(Date.parse(text.replace(' ', 'T').replace(' ', '')), Date.parse('2026-12-24T18:00:05Z'));
});

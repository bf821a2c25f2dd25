import test from 'ava';
import { localTimeProblem } from '../src/display/local-time.ts';

function berlin(ms: number): number {
  return (
    Temporal.Instant.fromEpochMilliseconds(ms).toZonedDateTimeISO('Europe/Berlin').offsetNanoseconds / 1e6
  );
}

test('the page refuses a local time in a change of the clocks', (t) => {
  for (const value of ['', '2026-03-29T01:59:59', '2026-03-29T03:00', '2026-10-25T01:59', '2026-10-25T03:00'])
    t.is(localTimeProblem(value, berlin), '', value);
  t.regex(localTimeProblem('2026-03-29T02:00', berlin), /is skipped/);
  t.regex(localTimeProblem('2026-10-25T02:59:59', berlin), /occurs twice/);
  t.regex(localTimeProblem('12026-10-25T02:00', berlin), /such as 2026-12-24 18:00/);
});

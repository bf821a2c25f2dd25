// The page imports this file. It runs in browsers, of which some lack `Temporal`.
const DAY_MS = 86_400_000;

/** How far the browser's time is ahead of UTC at a moment, in ms. */
function offsetOfBrowser(ms: number): number {
  return -new Date(ms).getTimezoneOffset() * 60_000;
}

/**
 * Why the value of a `datetime-local` input is not exactly one moment; empty if it is one, or if there is no value. The browser refuses
 * impossible dates, but takes a time that is skipped or repeated when the clocks change.
 */
export function localTimeProblem(value: string, offsetAt: (ms: number) => number = offsetOfBrowser): string {
  if (value === '') return '';
  const wall = Date.parse(`${value}Z`);
  if (Number.isNaN(wall)) return 'Enter a time such as 2026-12-24 18:00.';
  const offsets = new Set([offsetAt(wall - DAY_MS), offsetAt(wall + DAY_MS)]);
  const { length } = [...offsets].filter((offset) => offsetAt(wall - offset) === offset);
  if (length === 1) return '';
  const what = length === 0 ? 'is skipped' : 'occurs twice';
  return `This local time ${what}, because the clocks change. Choose a time before or after the change.`;
}

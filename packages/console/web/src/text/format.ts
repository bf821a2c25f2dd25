/** Stands for a figure that is not known. */
export const UNKNOWN = '–';

const WHOLE = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const COMPACT = new Intl.NumberFormat('en', { notation: 'compact', maximumFractionDigits: 1 });
const UNITS = [
  [86_400, 'd'],
  [3600, 'h'],
  [60, 'min'],
] as const;

export function number(value: number | null | undefined): string {
  return value === null || value === undefined ? UNKNOWN : WHOLE.format(value);
}

export function compact(value: number): string {
  return COMPACT.format(value);
}

/** With one decimal below 10, so that a trickle does not look like nothing. */
export function rate(value: number | null | undefined): string {
  return typeof value === 'number' && value > 0 && value < 10 ? value.toFixed(1) : number(value);
}

export function countOf(count: number, noun: string, plural: string = `${noun}s`): string {
  return `${number(count)} ${count === 1 ? noun : plural}`;
}

/** A sum that lacks a part is only a lower bound, and tells nothing if it is 0. */
export function sum(
  value: number | null,
  partial: boolean,
  format: (value: number) => string = number,
): string {
  if (value === null || (partial && value === 0)) return UNKNOWN;
  return `${partial ? '≥ ' : ''}${format(value)}`;
}

export function bytes(size: number): string {
  if (size < 1024) return `${size} B`;
  const power = Math.min(4, Math.floor(Math.log2(size) / 10));
  return `${(size / 1024 ** power).toFixed(1)} ${'KMGT'.charAt(power - 1)}iB`;
}

export function duration(ms: number | null | undefined): string {
  if (ms === null || ms === undefined) return UNKNOWN;
  const seconds = Math.round(Math.max(0, ms) / 1000);
  // A unit is used from two of it on, so that rounding loses little, and for exactly one.
  const [size, unit] = UNITS.find(([one]) => seconds >= 2 * one || seconds === one) ?? [1, 's'];
  return `${number(seconds / size)} ${unit}`;
}

/** For a setting, which must not be rounded. */
export function exactDuration(ms: number): string {
  const [size, unit] = UNITS.find(([one]) => ms % (one * 1000) === 0) ?? [1, 's'];
  return `${ms / 1000 / size} ${unit}`;
}

export function relative(time: number, now: number): string {
  if (Math.abs(time - now) < 1500) return 'just now';
  return time > now ? `in ${duration(time - now)}` : `${duration(now - time)} ago`;
}

/** `2026-12-26T19:54:39.120` in the time zone of the browser. */
export function localTime(time: number): string {
  return new Date(time - new Date(time).getTimezoneOffset() * 60_000).toISOString().slice(0, -1);
}

export function timeOfDay(time: number): string {
  return localTime(time).slice(11, 19);
}

export function dateAndTime(time: number): string {
  return localTime(time).replace('T', ' ');
}

export function capitalised(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

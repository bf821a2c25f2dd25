export const UNITS_MS = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 } as const;
const SECONDS = { minute: 60, hour: 3_600, day: 86_400 } as const;
const ROUGH_UNITS = [
  ['d', UNITS_MS.d],
  ['h', UNITS_MS.h],
  ['min', UNITS_MS.m],
] as const;
const NAMES_MAX = 5;

/** Created on first use: loading the locale data would slow down every start. */
let countFormat: Intl.NumberFormat | undefined;

/** 1234567 as 1,234,567. */
export function countText(count: number): string {
  countFormat ??= new Intl.NumberFormat('en-US', { maximumFractionDigits: 0 });
  return countFormat.format(count);
}

/** `1 message`, `2 messages`. */
export function countOf(count: number, noun: string): string {
  return `${countText(count)} ${noun}${count === 1 ? '' : 's'}`;
}

/** `512 B`, `3.4 KiB`, `12.0 GiB`. */
export function bytesText(bytes: number): string {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return power === 0 ? `${bytes} B` : `${(bytes / 1024 ** power).toFixed(1)} ${'KMGT'[power - 1]}iB`;
}

/** Two units at most: `350 ms`, `12 s`, `3 min 20 s`, `2 h 5 min`, `4 d 3 h`. */
export function durationText(ms: number): string {
  if (ms < 1_000) return `${Math.round(ms)} ms`;
  const seconds = Math.round(ms / 1_000);
  if (seconds < SECONDS.minute) return `${seconds} s`;
  if (seconds < SECONDS.hour) return twoUnits(seconds, SECONDS.minute, 'min', 1, 's');
  if (seconds < SECONDS.day) return twoUnits(seconds, SECONDS.hour, 'h', SECONDS.minute, 'min');
  return twoUnits(seconds, SECONDS.day, 'd', SECONDS.hour, 'h');
}

function twoUnits(seconds: number, large: number, name: string, small: number, smallName: string): string {
  const rest = Math.floor((seconds % large) / small);
  const whole = `${countText(Math.floor(seconds / large))} ${name}`;
  return rest === 0 ? whole : `${whole} ${rest} ${smallName}`;
}

/** The exact time in the largest unit that needs no fraction, as the command line reads it. */
export function durationArgument(ms: number): string {
  const [unit, unitMs] = Object.entries(UNITS_MS).findLast(([, size]) => ms >= size && ms % size === 0) ?? [
    'ms',
    1,
  ];
  return `${ms / unitMs}${unit}`;
}

/** A duration in the largest unit of which there are at least two. */
export function roughly(ms: number): string {
  const [unit, size] = ROUGH_UNITS.find(([, one]) => ms >= 2 * one) ?? ['s', 1_000];
  return `${Math.round(ms / size)} ${unit}`;
}

/** The first few names, and the number of the others. */
export function listed(names: readonly string[], separator: string = ', '): string {
  const more = names.length > NAMES_MAX ? ` and ${names.length - NAMES_MAX} more` : '';
  return names.slice(0, NAMES_MAX).join(separator) + more;
}

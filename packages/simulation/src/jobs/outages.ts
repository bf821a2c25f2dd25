import type { Period } from '@ledgermq/checker/internal';

/** How much of a period lies outside all of the outages, which may overlap. */
export function timeOutside(outages: readonly Period[], { from, to }: Period): number {
  let outside = 0;
  let at = from;
  for (const outage of outages.toSorted((one, other) => one.from - other.from)) {
    outside += Math.max(0, Math.min(outage.from, to) - at);
    at = Math.max(at, outage.to);
  }
  return outside + Math.max(0, to - at);
}

// Bits 10 to 17 of the `flag` of a send count its earlier attempts, if one of them may still arrive. No signature covers them, and
// RocketMQ ignores them.

const SHIFT = 10;
const ATTEMPTS_MAX = 0xff;

export function earlierAttemptsFlag(attempts: number): number {
  return Math.min(attempts, ATTEMPTS_MAX) << SHIFT;
}

export function earlierAttemptsOf(flag: number): number {
  return (flag >>> SHIFT) & ATTEMPTS_MAX;
}

import { until } from './until.ts';

/** Like `until`, for a caller that goes on if the time runs out: resolves to whether the condition came to hold. */
export async function holdsWithin(
  timeoutMs: number,
  condition: () => boolean | Promise<boolean>,
): Promise<boolean> {
  const deadline = performance.now() + timeoutMs;
  const look = async () => ((await condition()) ? 'holds' : performance.now() >= deadline && 'too late');
  return (await until(look, 'a condition can be checked', timeoutMs)) === 'holds';
}

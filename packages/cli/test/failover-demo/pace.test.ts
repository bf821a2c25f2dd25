import test from 'ava';
import { Pace } from '../../src/failover-demo/pace.ts';

/** A minute of 500 sends/s, in steps of 5 ms, to a cluster that stores so many every 100 ms. */
function offer(storedAtOnce: number) {
  const pace = new Pace(2.5);
  const pending: number[] = [];
  const waits: number[] = [];
  for (let now = 5; now <= 60_000; now += 5) {
    for (let left = pace.step(pending.length, now - (pending[0] ?? now)); left > 0; left--) pending.push(now);
    if (now % 100 === 0) waits.push(...pending.splice(0, storedAtOnce).map((at) => now - at));
  }
  return { stored: waits.length, longestMs: Math.max(...waits) };
}

test('the demo keeps its rate if the cluster does', (t) => {
  t.is(offer(100).stored, 30_000);
});

test('the demo keeps a slow cluster busy, with waits far below its deadline', (t) => {
  const { stored, longestMs } = offer(10);
  t.true(stored > 5_700 && longestMs < 4_000, `${stored} ${longestMs}`);
});

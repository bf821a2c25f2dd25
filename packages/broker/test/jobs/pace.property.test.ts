import test from 'ava';
import * as fc from 'fast-check';
import { Pace, type RateShare } from '../../src/service/leases/limits/pace.ts';

const period = fc.constantFrom(1_000, 1_500, 2_000, 10_000, 29_999, 30_000, 60_000);

function exceeds(times: readonly number[], rate: RateShare): boolean {
  return times.some((time, at) => time - (times[at - rate.count] ?? -Infinity) < rate.period);
}

test('no period has more deliveries than the count, whatever the takes and failovers', async (t) => {
  const take = fc.record({
    afterMs: fc.oneof(fc.nat(30), fc.nat(1_200), fc.nat(6_000)),
    max: fc.constantFrom(1, 7, 1_000),
    failsOver: fc.nat(30).map((one) => one === 0),
  });
  const rates = fc.record({ count: fc.integer({ min: 1, max: 200 }), period });
  const property = fc.property(rates, fc.array(take, { minLength: 100, maxLength: 200 }), (rate, takes) => {
    const times: number[] = [];
    let [now, masterSince] = [0, 0];
    let pace = new Pace(0);
    for (const { afterMs, max, failsOver } of takes) {
      if (failsOver) masterSince = now;
      now += afterMs;
      if (failsOver || pace.isRested(rate, now)) pace = new Pace(masterSince);
      const count = Math.min(max, pace.allowed(rate, now));
      if (count > 0) pace.delivered(rate, now, count);
      times.push(...Array<number>(count).fill(now));
    }
    return !exceeds(times, rate);
  });
  await t.notThrowsAsync(fc.assert(property, { seed: 85, numRuns: 300 }));
});

test('a loop that works up to a second on each batch reaches 90 % of the rate, also after a trickle', async (t) => {
  const loops = fc.record({
    perSecond: fc.constantFrom(1, 5, 33, 100, 1_000),
    period: fc.constantFrom(1_000, 1_500, 2_000, 5_000, 10_000, 30_000, 60_000),
    workMs: fc.integer({ min: 5, max: 1_000 }),
    trickleMs: fc.nat(3_000),
  });
  const property = fc.property(loops, ({ perSecond, period: periodMs, workMs, trickleMs }) => {
    // A second of credit does not fill such a period with fewer batches.
    fc.pre(periodMs === 1_000 || periodMs >= 5_000 || workMs <= 700);
    const rate = { count: Math.ceil((perSecond * periodMs) / 1_000), period: periodMs };
    const pace = new Pace(-60_000);
    let now = 0;
    for (; now < trickleMs; now += 1_100 / perSecond)
      if (pace.allowed(rate, now) > 0) pace.delivered(rate, now, 1);
    const end = now + 180_000;
    let total = 0;
    while (now < end) {
      const count = pace.allowed(rate, now);
      if (count > 0) pace.delivered(rate, now, count);
      total += count;
      now += count > 0 ? workMs : Math.max(1, Math.ceil(pace.waitMs(rate, now)));
    }
    const share = total / ((rate.count * 180_000) / rate.period);
    if (share < 0.9) throw new Error(`${share}`);
  });
  await t.notThrowsAsync(fc.assert(property, { seed: 85, numRuns: 300 }));
});

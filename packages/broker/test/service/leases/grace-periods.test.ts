import test from 'ava';
import { LeaseOwners } from '../../../src/machine/tables/leases/lease-owners.ts';
import { LeasedQueue } from '../../../src/machine/tables/leases/leased-queue.ts';
import { GracePeriods } from '../../../src/service/leases/settle/grace-periods.ts';

const OUTAGE = { type: 'release', delayMs: 5_000, counted: false, attemptsMax: 1, error: null } as const;

test('an outage or a new term begins the minute again, and other releases do not', (t) => {
  const queue = new LeasedQueue({ group: 'g', topic: 'T', queueId: 0 }, 0, new LeaseOwners());
  queue.rows.put(queue.rows.open(0, 1), 0, 0, 0, 0);
  let term = 1;
  const grace = new GracePeriods(() => term);
  const failAt = (seconds: number): number | null | 'counts' => {
    const { counted, delayMs } = grace.resolve(queue, 0, { ...OUTAGE, hasGrace: true }, seconds * 1_000);
    return counted ? 'counts' : delayMs;
  };
  t.deepEqual([0, 5, 20, 60].map(failAt), [5_000, 15_000, 40_000, 'counts']);
  for (const change of [{ delayMs: 0 }, { delayMs: 3_000 }, { counted: true }])
    grace.resolve(queue, 0, { ...OUTAGE, ...change }, 70_000);
  t.is(failAt(80), 'counts');
  t.is(grace.resolve(queue, 0, OUTAGE, 90_000), OUTAGE);
  t.deepEqual([100, 160].map(failAt), [5_000, 'counts']);
  term = 3;
  t.deepEqual([200, 260].map(failAt), [5_000, 'counts']);
});

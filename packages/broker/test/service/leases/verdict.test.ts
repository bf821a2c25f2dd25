import test from 'ava';
import { LeaseRows, Order } from '../../../src/machine/tables/leases/lease-rows.ts';
import { poppedReconsumeTimes } from '../../../src/service/leases/older-clients.ts';
import { dueAt, verdictOn, verdictOnFailure, type Verdict } from '../../../src/service/leases/verdict.ts';

const ENDS_AT = 1_000;
const LATER = 20_000;
const TWO_RETRIES = { attemptsMax: 3 };

/**
 * A row in slot 0, with one letter for each delivery: `f` has failed, `u` is unsettled, `c` is unsettled and was counted in advance,
 * and during `s` an earlier delivery has succeeded.
 */
function rowAfter(deliveries: string): LeaseRows {
  const rows = new LeaseRows();
  rows.put(rows.open(0, 1), 0, 0, 0, 0);
  rows.schedule(0, ENDS_AT);
  deliveries.split('').forEach((kind, at) => {
    const holder = { lease: 1_000 + at, owner: 0, visibleAt: ENDS_AT, order: Order.NONE };
    rows.handOut(0, { ...holder, excused: kind !== 'c', unreported: kind === 'c' }, at + 1, 1, false);
    if (kind === 's') rows.setSucceeded(0);
    if (kind !== 'f') return;
    rows.charge(0);
    rows.assign(0, holder.lease, at + 1, false);
  });
  return rows;
}

/** The verdict at the end of the lease or delay, after the back-off, and then without a policy. */
const VERDICTS: Record<string, Verdict[]> = {
  '': ['deliver', 'deliver', 'deliver'],
  ff: ['deliver', 'deliver', 'deliver'],
  fff: ['dead-letter', 'dead-letter', 'deliver'],
  ffu: ['deliver', 'deliver', 'deliver'],
  ffc: ['dead-letter', 'dead-letter', 'deliver'],
  uu: ['wait', 'deliver', 'deliver-alone'],
  uuu: ['wait', 'deliver', 'deliver-alone'],
  uuuu: ['wait', 'deliver-alone', 'deliver-alone'],
  uuff: ['deliver-alone', 'deliver-alone', 'deliver-alone'],
  uuuc: ['wait', 'deliver-alone', 'deliver-alone'],
  uuuuu: ['wait', 'deliver-alone', 'deliver-alone'],
  uuuuf: ['deliver-alone', 'deliver-alone', 'deliver-alone'],
  uuuuc: ['dead-letter', 'dead-letter', 'deliver-alone'],
  us: ['discard', 'discard', 'discard'],
  ffcs: ['discard', 'discard', 'discard'],
};

test('the verdict follows from the deliveries, the policy and the time', (t) => {
  for (const [deliveries, expected] of Object.entries(VERDICTS)) {
    const rows = rowAfter(deliveries);
    const later = [TWO_RETRIES, null].map((policy) => verdictOn(rows, 0, policy, LATER));
    t.deepEqual([verdictOn(rows, 0, TWO_RETRIES, ENDS_AT), ...later], expected, deliveries);
    t.is(verdictOn(rows, 0, TWO_RETRIES, ENDS_AT - 1), 'wait', deliveries);
    t.is(verdictOn(rows, 0, TWO_RETRIES, dueAt(rows, 0)), later[0] as Verdict, deliveries);
  }
});

test('a reported failure counts once, and unsettled attempts do not', (t) => {
  const table = { u: 'wait', uuufu: 'wait', ff: 'wait', fc: 'wait', ffu: 'dead-letter', ffus: 'discard' };
  for (const [deliveries, expected] of Object.entries(table))
    t.is<string, string>(verdictOnFailure(rowAfter(deliveries), 0, 3), expected, deliveries);
});

test('a POP client sees the retries of its group only at the last attempt', (t) => {
  for (const [deliveries, expected] of Object.entries({ fu: 1, ffu: 2, uu: 1, uuuu: 1, uuuuc: 2 }))
    t.is(poppedReconsumeTimes(rowAfter(deliveries), 0, deliveries.length, 2), expected, deliveries);
});

import { ManualClock } from '@ledgermq/harness';
import { nodeNet } from '@ledgermq/protocol/net';
import test from 'ava';
import { FlightLimit, RENEWED_BYTES_MAX } from '../../src/producer/flight-limit.ts';
import { Deadline } from '../../src/producer/send-deadline.ts';
import { turns } from '../signals.ts';

const after = (ms: number, now: number = performance.now()): Deadline =>
  new Deadline({ source: 'default', ms, stalls: { between: () => 0 } }, now);
const soon = (): Deadline => after(1);
/** Timer delays must fit in an int32 of milliseconds. */
const far = (): Deadline => after(60_000);

test('places are assigned in the order of the calls', async (t) => {
  const limit = new FlightLimit(2, nodeNet.clock);
  const entered: number[] = [];
  t.true(limit.tryEnter());
  t.true(limit.tryEnter());
  t.false(limit.tryEnter());
  const waiting = [1, 2, 3].map((i) => limit.enter(far(), undefined).then(() => entered.push(i)));
  limit.exit();
  await turns(2);
  t.deepEqual(entered, [1]);
  limit.exit();
  limit.exit();
  await Promise.all(waiting);
  t.deepEqual(entered, [1, 2, 3]);
});

test('a waiting call keeps its place in the queue', async (t) => {
  const limit = new FlightLimit(1, nodeNet.clock);
  t.true(limit.tryEnter());
  const waiting = limit.enter(far(), undefined);
  limit.exit();
  t.false(limit.tryEnter());
  await waiting;
  t.false(limit.tryEnter());
});

test('a deadline or an abort signal ends the wait and releases the place', async (t) => {
  const limit = new FlightLimit(1, nodeNet.clock);
  t.true(limit.tryEnter());
  const abort = new AbortController();
  const late = t.throwsAsync(limit.enter(soon(), undefined), { code: 'ERR_MQ_TOO_MANY' });
  const aborted = t.throwsAsync(limit.enter(far(), abort.signal), { code: 'ERR_MQ_ABORTED' });
  const last = limit.enter(far(), undefined);
  abort.abort();
  await Promise.all([late, aborted]);
  limit.exit();
  await last;
  limit.exit();
  t.true(limit.tryEnter());
});

test('empty means that nothing is in flight or waiting', async (t) => {
  const limit = new FlightLimit(1, nodeNet.clock);
  await limit.empty();
  t.true(limit.tryEnter());
  let empty = false;
  const becomesEmpty = limit.empty().then(() => (empty = true));
  const next = limit.enter(far(), undefined);
  limit.exit();
  await next;
  await turns(2);
  t.false(empty);
  limit.exit();
  await becomesEmpty;
});

test('sends wait while the pending ones have the maximum size, and one of any size may start', async (t) => {
  const limit = new FlightLimit(100, nodeNet.clock, 10);
  t.true(limit.tryEnter(25));
  t.false(limit.tryEnter(1));
  await t.throwsAsync(limit.enter(soon(), undefined, 1), {
    message: /maxInFlightBytes.*raise retryDeadline/,
  });
  const entered: number[] = [];
  const waiting = [6, 5, 4].map((bytes) =>
    limit.enter(far(), undefined, bytes).then(() => entered.push(bytes)),
  );
  limit.exit(25);
  await turns(2);
  t.deepEqual(entered, [6, 5]);
  limit.exit(6);
  await Promise.all(waiting);
  t.deepEqual(entered, [6, 5, 4]);
});

test('deadlines are renewed only as far as the waiting sends are within their limit', async (t) => {
  const clock = new ManualClock();
  const limit = new FlightLimit(1, clock);
  t.true(limit.tryEnter());
  const enter = (): Promise<void> =>
    limit.enter(after(10, clock.monotonic()), undefined, RENEWED_BYTES_MAX, () => clock.monotonic());
  const [refused, renewed] = [enter(), enter()];
  clock.advance(100);
  await t.throwsAsync(refused, { code: 'ERR_MQ_TOO_MANY' });
  limit.exit();
  await t.notThrowsAsync(renewed);
  t.is(clock.timerCount, 0);
});

for (const [source, isMoving, waitMs] of [
  ['default', true, 30_000],
  ['default', false, 10_000],
  ['retryDeadline', true, 10_000],
  ['timeout', true, 10_000],
] as const) {
  test(`a send with a ${source} of 10 s waits ${waitMs} ms for a slot behind ${isMoving ? 'stored' : 'stuck'} sends`, async (t) => {
    const clock = new ManualClock();
    const limit = new FlightLimit(1, clock, Infinity, () => (isMoving ? clock.monotonic() : -1));
    limit.tryEnter();
    const deadline = new Deadline({ source, ms: 10_000, stalls: { between: () => 0 } }, clock.monotonic());
    const refused = t.throwsAsync(limit.enter(deadline, undefined), { code: 'ERR_MQ_TOO_MANY' });
    clock.advance(waitMs - 100);
    t.true(limit.hasWaiters);
    clock.advance(200);
    await refused;
  });
}

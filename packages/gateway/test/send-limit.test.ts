import test from 'ava';
import { RelayBacklog } from '../src/relay/relay-backlog.ts';
import { SendLimit } from '../src/relay/send-limit.ts';

/** A master stores sends in their order. Both functions return sends per 10 ms. */
function relay(
  offered: (now: number, pending: number) => number,
  capacity: (now: number) => number,
  latencyMs = 0,
  waitMs = 0,
) {
  const limit = new SendLimit(() => waitMs);
  const pending: number[] = [];
  const result = { stored: 0, refused: 0, lateSlowestMs: 0, refusedAt: 0, told: 0, limit };
  for (let now = 0; now < 30_000; now += 10) {
    for (let left = offered(now, pending.length); left > 0; left -= 1) {
      if (limit.isReached(0, now)) {
        limit.refused(now);
        result.refused += 1;
        result.refusedAt = now;
      } else {
        if (limit.tellsMaster(now)) result.told += 1;
        limit.add(now);
        pending.push(now);
      }
    }
    const due = pending.slice(0, capacity(now)).filter((arrivedAt) => now - arrivedAt >= latencyMs);
    for (const arrivedAt of pending.splice(0, due.length)) {
      limit.stored(arrivedAt, now);
      limit.remove(arrivedAt, now);
      result.stored += 1;
      if (now > 10_000) result.lateSlowestMs = Math.max(result.lateSlowestMs, now - arrivedAt);
    }
  }
  return result;
}

test('at twice the capacity, the master stays busy and the sends that pass are answered in time', (t) => {
  const { stored, lateSlowestMs } = relay(
    () => 20,
    () => 10,
  );
  t.is(stored, 30_000);
  t.true(lateSlowestMs < 1_500, `${lateSlowestMs}`);
});

test('a client that keeps four seconds of work in flight is not refused', (t) => {
  const { stored, refused, told } = relay(
    (_, pending) => 4_000 - pending,
    () => 10,
  );
  t.deepEqual([stored, refused, told], [30_000, 0, 0]);
});

test('a client that the gateway stops reading is no longer steady if that goes on for a second', (t) => {
  const isPatientAfter = (pausesMs: number): boolean => {
    const limit = new SendLimit();
    limit.add(0);
    for (let now = 0; now <= pausesMs; now += 20) limit.paused(now);
    limit.stored(0, 2_000);
    return limit.isPatient(2_000);
  };
  t.deepEqual([300, 1_500].map(isPatientAfter), [true, false]);
});

test('the master is told twice a second that sends are held back', (t) => {
  const { told } = relay(
    () => 20,
    () => 10,
  );
  t.true(told > 45 && told <= 60, `${told}`);
});

test('waitTimeMillsInSendQueue raises the limit, and never lowers it', (t) => {
  const slowestWith = (waitMs: number): number =>
    relay(
      () => 20,
      () => 10,
      0,
      waitMs,
    ).lateSlowestMs;
  t.is(slowestWith(200), slowestWith(0));
  t.true(slowestWith(8_000) > 8_000 && slowestWith(8_000) < 9_000, `${slowestWith(8_000)}`);
});

test('waves of retries do not lift the limit', (t) => {
  const { lateSlowestMs } = relay(
    (now) => (now < 5_000 ? 20 : now % 2_000 === 0 ? 5_000 : 0),
    () => 10,
  );
  t.true(lateSlowestMs < 2_600, `${lateSlowestMs}`);
});

test('refusals end when the load falls, or the master gets faster', (t) => {
  t.true(
    relay(
      (now) => (now < 10_000 ? 20 : 7),
      () => 10,
    ).refusedAt < 10_100,
  );
  t.true(
    relay(
      () => 20,
      (now) => (now < 10_000 ? 1 : 30),
    ).refusedAt < 12_000,
  );
});

test('long syncs do not keep the limit of an overload that has ended', (t) => {
  const capacity = (now: number): number => (now < 5_000 ? 1 : 1_000);
  const bursts = relay((now) => (now < 5_000 ? 3 : now % 2_000 === 0 ? 500 : 0), capacity, 700);
  t.true(bursts.refused > 0 && bursts.refusedAt <= 12_000, `${bursts.refusedAt}`);
  const steady = relay((now) => (now < 5_000 ? 3 : 1), capacity, 1_500);
  t.true(steady.refused > 0 && steady.stored > 2_500, `${steady.stored}`);
});

test('a send with little time left is refused only beside others that are', (t) => {
  const [overloaded, busy] = [20, 10].map(
    (offered) =>
      relay(
        (now) => (now === 0 ? 1_500 : offered),
        () => 10,
      ).limit,
  );
  t.deepEqual(
    [
      overloaded?.isTooLate(1_000, 30_000),
      overloaded?.isTooLate(2_500, 30_000),
      busy?.isTooLate(1_000, 30_000),
    ],
    [true, false, false],
  );
});

test('the gateway refuses nothing for a burst, or for a failover under high load', (t) => {
  t.is(
    relay(
      (now) => (now === 0 ? 8_000 : 0),
      () => 10,
    ).refused,
    0,
  );
  t.is(
    relay(
      () => 8,
      (now) => (now > 1_000 && now < 3_500 ? 0 : 10),
    ).refused,
    0,
  );
});

test('the backlog of large sends is the work of one second, within its limits', (t) => {
  const MIB = 2 ** 20;
  const backlogAt = (mibPerSecond: number): number => {
    const backlog = new RelayBacklog(128 * MIB);
    let waiting = 0;
    for (let now = 0; now < 5_000; now += 100) {
      for (let i = 0; i < mibPerSecond / 10 && waiting > 0; i += 1, waiting -= 1) backlog.remove(MIB);
      for (; !backlog.isFull(now, 0); waiting += 1) backlog.add(MIB);
    }
    return waiting;
  };
  t.deepEqual([10, 60, 1_000].map(backlogAt), [32, 60, 128]);
});

import test from 'ava';
import type { MessageQueue } from '@ledgermq/protocol';
import { QueueLocks } from '../../../src/service/locks/queue-locks.ts';
import { QueueLockTable } from '../../../src/machine/tables/queue-lock-table.ts';

const LIFE_MS = 60_000;

const queue = (queueId: number): MessageQueue => ({ brokerName: 'broker-a', topic: 'T', queueId });

/** The locks of one master, and the table that all replicas have. */
class Fixture {
  readonly table: QueueLockTable = new QueueLockTable();
  readonly locks: QueueLocks = new QueueLocks(this.table, LIFE_MS);

  constructor() {
    this.locks.masterChanged(1, 0);
  }

  /** Locks queues and stores the new locks. */
  lock(clientId: string, ids: readonly number[], now: number, group = 'g'): number[] {
    const { renewed, free } = this.locks.lock(group, clientId, ids.map(queue), now);
    const queueIds = free.map((one) => one.queue.queueId);
    this.table.apply({ type: 'lockQueues', group, clientId, queues: [{ topic: 'T', queueIds }] });
    const granted = free.filter(({ lease }) => this.locks.granted(lease, now));
    return [...renewed, ...granted.map((one) => one.queue)].map(({ queueId }) => queueId);
  }

  /** Stores the ages that are due, and returns them. */
  age(now: number): number[] {
    return [...this.table.all()].flatMap((lock) => {
      const ageMs = this.locks.age(lock, now);
      if (ageMs === null) return [];
      this.locks.aged(lock);
      this.table.age({ ...lock, queues: [{ topic: 'T', queueIds: [lock.queueId] }], ageMs });
      return ageMs;
    });
  }

  /** Removes the locks that have ended. */
  removeEnded(now: number): number {
    const ended = this.locks.ended(now);
    for (const { group, clientId, topic, queueId } of ended)
      this.table.apply({ type: 'unlockQueues', group, clientId, queues: [{ topic, queueIds: [queueId] }] });
    return ended.length;
  }
}

test('one client at a time locks a queue, and can renew its lock', (t) => {
  const fixture = new Fixture();
  t.deepEqual(fixture.lock('c1', [0, 1], 0), [0, 1]);
  t.deepEqual(fixture.lock('c2', [1, 2], 10), [2]);
  t.deepEqual(fixture.locks.lock('g', 'c1', [queue(1)], 20), { renewed: [queue(1)], free: [] });
});

test('locks of different groups are independent', (t) => {
  const fixture = new Fixture();
  fixture.lock('c1', [0], 0);
  t.deepEqual(fixture.lock('c2', [0], 0, 'other'), [0]);
});

test('other clients get a lock only after it has ended', (t) => {
  const fixture = new Fixture();
  fixture.lock('c1', [0], 0);
  t.deepEqual(fixture.lock('c2', [0], LIFE_MS), []);
  t.deepEqual(fixture.lock('c2', [0], LIFE_MS + 1), [0]);
  t.deepEqual(fixture.lock('c1', [0], LIFE_MS + 2), []);
  t.is(fixture.locks.holderOf('g', 'T', 0, LIFE_MS + 2), 'c2');
});

test('only the owner can unlock a queue', (t) => {
  const { locks, ...fixture } = new Fixture();
  const { table } = fixture;
  locks.granted(locks.lock('g', 'c1', [queue(0)], 0).free[0]?.lease ?? t.fail(), 0);
  table.apply({ type: 'lockQueues', group: 'g', clientId: 'c1', queues: [{ topic: 'T', queueIds: [0] }] });
  t.deepEqual(locks.unlock('g', 'c2', [queue(0)]), []);
  t.is(locks.holderOf('g', 'T', 0, 1), 'c1');
  t.is(locks.unlock('g', 'c1', [queue(0)]).length, 1);
  t.is(locks.holderOf('g', 'T', 0, 1), null, 'at once, although it is still stored');
  t.is(
    locks.lock('g', 'c1', [queue(0)], 2).free.length,
    1,
    'it must be stored again, because its removal is under way',
  );
});

test('a lock is not granted if another client got the queue while it was being stored', (t) => {
  const { locks } = new Fixture();
  const [first] = locks.lock('g', 'c1', [queue(0)], 0).free;
  if (first === undefined) return t.fail();
  t.deepEqual(locks.lock('g', 'c2', [queue(0)], 1), { renewed: [], free: [] }, 'it is reserved');
  locks.refused(first.lease);
  const [second] = locks.lock('g', 'c2', [queue(0)], 2).free;
  t.false(locks.granted(first.lease, 3));
  t.true(second !== undefined && locks.granted(second.lease, 3));
});

test('a new master keeps the locks of the former one for a whole life, and renews them for their owners', (t) => {
  const fixture = new Fixture();
  fixture.lock('c1', [0, 1], 0);
  fixture.locks.masterChanged(null, 50_000);
  fixture.locks.masterChanged(3, 55_000);
  t.deepEqual(fixture.lock('c2', [0], 55_000 + LIFE_MS), []);
  t.deepEqual(fixture.lock('c1', [1], 55_000 + LIFE_MS), [1]);
  t.deepEqual(fixture.lock('c2', [0, 1], 55_001 + LIFE_MS), [0]);
});

test('a lock that was requested from a former master is not granted by the next one', (t) => {
  const { locks } = new Fixture();
  const [asked] = locks.lock('g', 'c1', [queue(0)], 0).free;
  locks.masterChanged(2, 1);
  t.false(asked === undefined || locks.granted(asked.lease, 2));
});

test('ended locks do not indicate orderly consumption and are removed', (t) => {
  const fixture = new Fixture();
  fixture.lock('c1', [0], 0);
  fixture.lock('c2', [1], 30_000);
  t.true(fixture.locks.holdsAny('g', LIFE_MS + 1));
  t.is(fixture.removeEnded(LIFE_MS + 1), 1);
  t.is(fixture.table.count, 1);
  t.is(fixture.removeEnded(LIFE_MS + 30_001), 1);
  t.false(fixture.locks.holdsAny('g', LIFE_MS + 30_001));
  t.is(fixture.table.count, 0);
});

test('a released queue stays free until its lock is no longer stored', (t) => {
  const fixture = new Fixture();
  fixture.lock('c1', [0], 0);
  fixture.locks.unlock('g', 'c1', [queue(0)]);
  // The removal failed.
  t.is(fixture.locks.ended(10).length, 1);
  t.is(fixture.locks.ended(20).length, 1);
  t.is(fixture.locks.holderOf('g', 'T', 0, 20), null);
  t.deepEqual(fixture.lock('c2', [0], 30), [0]);
  t.is(fixture.removeEnded(40), 0);
});

test('an abandoned lock ends although the master changes every ten seconds, and a renewed one stays', (t) => {
  const fixture = new Fixture();
  fixture.lock('gone', [0], 0);
  for (let now = 0; now <= LIFE_MS; now += 10_000) {
    fixture.age(now);
    if (now % 20_000 === 0) t.deepEqual(fixture.lock('alive', [1], now), [1]);
    fixture.locks.masterChanged(now + 2, now);
    t.deepEqual(fixture.lock('next', [0, 1], now), []);
  }
  t.deepEqual(fixture.lock('next', [0, 1], LIFE_MS + 1), [0]);
  t.deepEqual(fixture.lock('next', [1], 2 * LIFE_MS), []);
});

test('a lock gets an age only when its renewal is overdue', (t) => {
  const fixture = new Fixture();
  fixture.lock('c1', [0], 1_000);
  t.deepEqual(fixture.age(22_000), []);
  t.deepEqual(fixture.age(32_000), [31_000]);
});

test('a renewal that cannot be stored does not end the lock', (t) => {
  const fixture = new Fixture();
  fixture.lock('c1', [0], 0);
  fixture.locks.masterChanged(2, 1_000);
  fixture.age(3_000);
  fixture.locks.refused(fixture.locks.lock('g', 'c1', [queue(0)], 4_000).free[0]?.lease ?? t.fail());
  t.deepEqual(fixture.lock('c2', [0], 5_000), []);
});

test('a promoted slave ignores an age, because it may lack the renewal after it', (t) => {
  const fixture = new Fixture();
  fixture.lock('c1', [0], 0);
  fixture.age(50_000);
  fixture.locks.masterChanged(2, 100_000, true);
  t.deepEqual(fixture.lock('c2', [0], 100_000 + LIFE_MS), []);
  t.deepEqual(fixture.lock('c2', [0], 100_001 + LIFE_MS), [0]);
});

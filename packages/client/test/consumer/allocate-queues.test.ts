import test from 'ava';
import * as fc from 'fast-check';
import {
  allocateQueuesAveragely,
  allocateQueuesByCircle,
  allocateQueuesByHash,
} from '../../src/consumer/allocate-queues.ts';

const queuesOf = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

test('the first members get the remaining queues', (t) => {
  const share = (queues: number, members: string[], member: string): number[] =>
    allocateQueuesAveragely(queuesOf(queues), members, member);
  const three = ['c', 'a', 'b'];
  t.deepEqual(
    ['a', 'b', 'c'].map((member) => share(8, three, member)),
    [
      [0, 1, 2],
      [3, 4, 5],
      [6, 7],
    ],
  );
  t.deepEqual(
    ['a', 'b', 'c'].map((member) => share(2, three, member)),
    [[0], [1], []],
  );
  t.deepEqual(share(4, three, 'stranger'), []);
});

test('all queues are assigned exactly once, in ranges that differ by at most one', async (t) => {
  const memberships = fc.uniqueArray(fc.string({ minLength: 1, maxLength: 4 }), {
    minLength: 1,
    maxLength: 12,
  });
  await fc.assert(
    fc.property(memberships, fc.nat({ max: 40 }), (members, count) => {
      const queues = queuesOf(count);
      const shares = [...members].sort().map((member) => allocateQueuesAveragely(queues, members, member));
      t.deepEqual(shares.flat(), queues);
      const sizes = shares.map((share) => share.length);
      t.true(Math.max(...sizes) - Math.min(...sizes) <= 1);
    }),
    { seed: 20_260_101 },
  );
});

/** RocketMQ's own arithmetic (broker semantics, allocation AVG), as an independent way to compute the same assignment. */
function allocateByIndex(count: number, members: number, index: number): number[] {
  const mod = count % members;
  const longer = mod > 0 && index < mod;
  const average =
    count <= members ? 1 : longer ? Math.floor(count / members) + 1 : Math.floor(count / members);
  const start = longer ? index * average : index * average + mod;
  return queuesOf(Math.max(0, Math.min(average, count - start))).map((i) => start + i);
}

test('assignments equal those of RocketMQ', (t) => {
  for (let count = 0; count <= 20; count += 1) {
    for (let members = 1; members <= 9; members += 1) {
      const ids = queuesOf(members).map((i) => `c${i}`);
      for (const [index, id] of ids.entries()) {
        t.deepEqual(
          allocateQueuesAveragely(queuesOf(count), ids, id),
          allocateByIndex(count, members, index),
        );
      }
    }
  }
});

test('members take turns, so that each gets queues of every broker', (t) => {
  const share = (member: string): number[] => allocateQueuesByCircle(queuesOf(5), ['b', 'a'], member);
  t.deepEqual([share('a'), share('b'), share('c')], [[0, 2, 4], [1, 3], []]);
});

test('only the queues of a member that leaves move', (t) => {
  const queues = queuesOf(64).map((queueId) => ({ topic: 'Orders', brokerName: 'broker-a', queueId }));
  const ownersOf = (members: readonly string[]): (string | undefined)[] =>
    queues.map((queue) => {
      const owners = members.filter((member) =>
        allocateQueuesByHash(queues, members, member).includes(queue),
      );
      t.is(owners.length, 1);
      return owners[0];
    });
  const before = ownersOf(['a', 'b', 'c']);
  const after = ownersOf(['c', 'a']);
  t.deepEqual([...new Set(before)].sort(), ['a', 'b', 'c']);
  for (const [at, owner] of before.entries()) if (owner !== 'b') t.is(after[at], owner);
});

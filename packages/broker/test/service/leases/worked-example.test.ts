import test from 'ava';
import { ACK, LeaseCluster, release } from './lease-cluster.ts';

const WORKER = { order: 'key', countMax: 3, runMax: 2 } as const;

/** The rows, the cursors, the next offset, and the group's offset. */
async function stateOf(leases: LeaseCluster): Promise<unknown[]> {
  const queue = await leases.queue();
  const rows = queue?.list(0, 10).map(({ offset, held }) => (held ? `${offset}` : `${offset} waits`)) ?? [];
  const cursors = [...(queue?.cursors.all() ?? [])].map(({ first, last, count }) => [first, last, count]);
  return [rows, cursors, queue?.next, (await leases.cluster.leader()).live.tables.offsets.get('g', 'T', 0)];
}

test('rows, a cursor and runs change as in the example of docs/internals/leases.md', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.send(['A:0', 'A:1', 'A:2', 'B:3', 'A:4', 'C:5']);

  const first = await leases.receive(WORKER);
  t.deepEqual(await stateOf(leases), [['0', '1', '3'], [[2, 2, 1]], 4, 0]);
  const second = await leases.receive(WORKER);
  t.deepEqual(await stateOf(leases), [['0', '1', '3', '5'], [[2, 4, 2]], 6, 0]);
  await leases.settle(first.slice(1, 2), ACK);
  t.deepEqual(await stateOf(leases), [['3', '5'], [[2, 4, 2]], 6, 2]);
  await leases.settle(first.slice(2), release(1_000));
  t.deepEqual(await stateOf(leases), [['3 waits', '5'], [[2, 4, 2]], 6, 2]);
  const third = await leases.receive(WORKER);
  t.deepEqual(await stateOf(leases), [['2', '3 waits', '4', '5'], [], 6, 2]);
  await leases.settle([...third, ...second], ACK);
  t.deepEqual(await stateOf(leases), [['3 waits'], [], 6, 3]);
  const retry = await leases.receive({ ...WORKER, holdMs: 2_000 });
  t.like(retry, [{ offset: 3, attempt: 2 }]);
  await leases.settle(retry, ACK);
  t.deepEqual(await stateOf(leases), [[], [], undefined, 6]);
});

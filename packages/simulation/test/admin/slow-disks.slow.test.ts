import { createProducer } from '@ledgermq/client/ports';
import { sleep } from '@ledgermq/platform';
import test from 'ava';
import { AdminCluster } from './admin-cluster.ts';
import { createOrders } from './scaling.ts';

/** The segments are small, so that some of them end during each test. */
const DEFAULT_TIMES = { tickMs: 50, heartbeatTicks: 2, electionTimeoutTicks: 20, segmentBytes: 16_384 };
const REPLICATION = { appendEntriesMax: 1_024, inflightMessagesMax: 256, checkpointBytes: 16_777_216 };

/** Begins 100 sends with a timeout of 20 s, two a second. Resolves to the number that have failed. */
function failuresOf100(cluster: AdminCluster, fault: () => void): Promise<number> {
  return cluster.command(async ({ options, client }) => {
    const producer = createProducer('shop', { ...options, sendMsgTimeout: 20_000 }, client);
    await producer.send({ topic: 'orders', body: 'before' });
    fault();
    const sends: Promise<boolean>[] = [];
    for (; sends.length < 100; await sleep(client.clock, 500))
      sends.push(
        producer.send({ topic: 'orders', body: 'order' }, { timeout: 20_000 }).then(
          () => false,
          () => true,
        ),
      );
    return (await Promise.all(sends)).filter(Boolean).length;
  });
}

const CASES = [
  ['a second node is down', ['slow', 'down', 'quick'], 0],
  ['a second node is just as slow', ['slow', 'slow', 'quick'], 0],
  ['all disks are as slow, and the master is killed', ['down', 'slow', 'slow'], 1],
] as const;

for (const [title, states, elections] of CASES) {
  for (const groups of [1, 3]) {
    test.serial(`with syncs of 2.5 s, sends succeed although ${title}; ${groups} on each node`, (t) =>
      AdminCluster.run(
        async (cluster) => {
          await cluster.command(createOrders('broker-a'));
          const { id: master, term } = cluster.master()!.status();
          const ids = [master, ...['n1', 'n2', 'n3'].filter((id) => id !== master)];
          const failures = await failuresOf100(cluster, () => {
            for (const [at, id] of ids.entries()) {
              if (states[at] === 'slow') cluster.world.node(id).setSyncDelay(2_500);
              if (states[at] === 'down') cluster.world.node(id).kill('kill');
            }
          });
          t.deepEqual([failures, (cluster.master()?.status().term ?? NaN) - term], [0, elections]);
        },
        { ...DEFAULT_TIMES, ...REPLICATION, groups },
      ),
    );
  }
}

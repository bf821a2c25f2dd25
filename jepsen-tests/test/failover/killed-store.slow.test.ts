import { setTimeout as delay } from 'node:timers/promises';
import { verifyFolder } from '@ledgermq/broker';
import { DefaultMQProducer, MQError } from '@ledgermq/client';
import { scratchFolder, until } from '@ledgermq/harness';
import { ensureTopic, startCluster, waitForCatchUp } from '@ledgermq/harness/cluster';
import { testDay } from '@ledgermq/store/testing';
import test from 'ava';

const KILLS = 16;
const LOAD_MS_MAX = 600;
/** Between the sends while a node is away. The full load would only make all later verifications longer. */
const PAUSE_MS = 250;

/** The damage that `ledgermq store verify` reports for the data directory of a stopped node. */
async function damagesIn(directory: string, scratch: string): Promise<string[]> {
  const found: string[] = [];
  await verifyFolder({
    directory,
    scratch,
    repair: false,
    clock: { immediate: (fn) => void setImmediate(fn) },
    onReplica: () => undefined,
    onProgress: () => undefined,
    onReport: (_replica, { findings }) => {
      for (const { kind, part, text } of findings) if (kind === 'damage') found.push(`${part}: ${text}`);
    },
  });
  return found;
}

test('SIGKILL at any moment under load leaves nothing that a verification calls damage', async (t) => {
  t.timeout(240_000);
  const cluster = await startCluster(
    {
      nodes: 3,
      groups: 1,
      broker: { store: { segmentBytes: 262_144, snapshots: { intervalBytes: 524_288 } } },
    },
    t,
  );
  await using producer = new DefaultMQProducer('killed_store', { namesrvAddr: cluster.namesrvAddr });
  await ensureTopic(cluster.namesrvAddr, 'Killed', 4);
  let loading = true;
  t.teardown(() => void (loading = false));
  let acknowledged = 0;
  let isNodeAway = false;
  const load = async (): Promise<void> => {
    for (let number = 0; loading; number += 1) {
      if (isNodeAway) await delay(PAUSE_MS);
      try {
        await producer.send({ topic: 'Killed', body: `${number} `.repeat(100) });
        acknowledged += 1;
      } catch (error) {
        if (!(error instanceof MQError)) throw error;
        // A closed producer refuses at once, which would leave the event loop no turn.
        await delay(0);
      }
    }
  };
  const loads = Array.from({ length: 16 }, load);
  t.log(`the moments are those of day ${testDay}`);
  let draw = testDay;
  for (let kill = 0; kill < KILLS; kill += 1) {
    draw = (Math.imul(draw, 1_664_525) + 1_013_904_223) >>> 0;
    const before = acknowledged;
    await delay(50 + (draw % LOAD_MS_MAX));
    await until(() => acknowledged > before + 10, 'messages are acknowledged');
    const { id, dataDir } = cluster.layout.nodes[kill % cluster.layout.nodes.length] ?? {
      id: '',
      dataDir: '',
    };
    await cluster.killNode(id);
    isNodeAway = true;
    t.deepEqual(await damagesIn(dataDir, scratchFolder(t)), [], `kill ${kill} of ${id}`);
    await cluster.startNode(id);
    isNodeAway = false;
    await delay(PAUSE_MS);
    await waitForCatchUp(cluster);
  }
  loading = false;
  await Promise.all(loads);
  t.true(acknowledged > KILLS * 10, `only ${acknowledged} messages were acknowledged`);
});

import { Producer, type MQError } from '@ledgermq/client';
import { fetchClusterStatus, findLeader, type LocalCluster } from '@ledgermq/cluster';
import { setTimeout as delay } from 'node:timers/promises';
import { startBenchCluster, TOPIC } from './bench-cluster.ts';
import { runSendLoad } from './cluster-load.ts';
import type { Verdict } from './report.ts';

/** The nodes are suspended for most of the time. Otherwise the client could not offer twice their capacity on the same machine. */
const RUNNING_MS = 5;
const SUSPENDED_MS = 75;
const BODY_BYTES = 2_048;
const CAPACITY_LOAD = { topic: TOPIC, inFlight: 4_096, bodyBytes: BODY_BYTES, batch: true };
/** By then the sends that wait have reached their deadline of 10 s. */
const FILLING_MS = 20_000;
const PHASE_MS = 20_000;
const OFFER_EVERY_MS = 10;

interface Outcomes {
  acknowledged: number;
  attempts: number;
  notStored: number;
  unknown: number;
}

/** A default producer offers one broker group twice its capacity, first without a fault and then while the master is killed. */
export async function benchOverload(directory: string): Promise<Verdict[]> {
  const cluster = await startBenchCluster(directory, 'SYNC_FLUSH', 1);
  const { namesrvAddr, layout } = cluster;
  const ended = new AbortController();
  let throttling: Promise<void> | undefined;
  try {
    await runSendLoad({ ...CAPACITY_LOAD, namesrvAddr, warmupMs: 0, durationMs: 3_000 });
    throttling = throttle(cluster, ended.signal);
    const full = await runSendLoad({ ...CAPACITY_LOAD, namesrvAddr, warmupMs: 2_000, durationMs: PHASE_MS });
    const capacity = full.messagesPerSecond;
    await using producer = new Producer('bench_overload', { namesrvAddr, logger: false });
    const offer = offering(producer, 2 * capacity);
    await offer(FILLING_MS);
    const finding = fetchClusterStatus(layout, PHASE_MS);
    const steady = await offer(PHASE_MS);
    const master = findLeader(await finding, layout.groups[0]?.brokerName ?? '') ?? '';
    const [failover] = await Promise.all([offer(PHASE_MS), cluster.killNode(master)]);
    ended.abort();
    return [judge('', steady, capacity), judge(', master killed', failover, capacity)];
  } finally {
    ended.abort();
    await throttling;
    await cluster.stop();
  }
}

async function throttle(cluster: LocalCluster, ended: AbortSignal): Promise<void> {
  const nodes = cluster.layout.nodes.map(({ id }) => cluster.node(id));
  const signal = (name: NodeJS.Signals): void => {
    for (const node of nodes) if (node.running) node.signal(name);
  };
  while (!ended.aborted) {
    signal('SIGSTOP');
    await delay(SUSPENDED_MS);
    signal('SIGCONT');
    // A timer would be late while the producer is busy, and so give the nodes more time.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, RUNNING_MS);
  }
}

/** Returns a function that starts sends at a fixed rate for some time, and counts all sends that end meanwhile. */
function offering(producer: Producer, perSecond: number): (ms: number) => Promise<Outcomes> {
  const message = { topic: TOPIC, body: Buffer.alloc(BODY_BYTES, 'x') };
  let outcomes: Outcomes;
  const send = (): Promise<unknown> =>
    producer.send(message).then(
      ({ attempts }) => {
        outcomes.acknowledged += 1;
        outcomes.attempts += attempts;
      },
      ({ outcome }: MQError) => (outcomes[outcome === 'unknown' ? 'unknown' : 'notStored'] += 1),
    );
  return async (ms) => {
    outcomes = { acknowledged: 0, attempts: 0, notStored: 0, unknown: 0 };
    const startedAt = performance.now();
    for (let sent = 0, passed = 0; passed < ms; passed = performance.now() - startedAt) {
      for (; sent < (passed * perSecond) / 1_000; sent += 1) void send();
      await delay(OFFER_EVERY_MS);
    }
    return { ...outcomes };
  };
}

function judge(
  fault: string,
  { acknowledged, attempts, notStored, unknown }: Outcomes,
  capacity: number,
): Verdict {
  const used = acknowledged / ((capacity * PHASE_MS) / 1_000);
  const total = acknowledged + notStored + unknown;
  return {
    figure: `twice the capacity of ${capacity.toFixed(0)} msg/s${fault}`,
    asked: 'at least 80 % of the capacity acknowledged, under 1 % of the outcomes unknown',
    reached:
      `${(100 * used).toFixed(0)} % acknowledged, with ${(attempts / acknowledged).toFixed(2)} attempts each; ` +
      `${unknown} of ${total} unknown, ${notStored} not stored`,
    met: used >= 0.8 && unknown < total / 100,
  };
}

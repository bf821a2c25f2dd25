import { readFileSync } from 'node:fs';
import test from 'ava';
import { ManualClock } from '@ledgermq/harness';
import { PAGE_PAUSE_MS } from '@ledgermq/metrics';
import { ClientCounters } from '../../src/metrics/client-counters.ts';
import { MetricsPage } from '../../src/metrics/metrics-page.ts';
import { StoreCounters } from '../../src/metrics/store-counters.ts';
import { startFaultyCluster } from '../faulty-cluster.ts';
import { noFigures } from './no-figures.ts';

const memory = { used: 10, bytesMax: 20 };
const LIST = new URL('../../../../../docs/reference/metrics.md', import.meta.url);

test('the page contains counters, histograms and gauges of each replica', async (t) => {
  const clock = new ManualClock();
  const storeCounters = new StoreCounters({ monotonic: () => 0 });
  const figures = { ...noFigures, logBytes: 500, quarantined: { log: { files: 2, bytes: 30 } } };
  const replica = { brokerName: 'broker-a', storeCounters, storeFigures: () => Promise.resolve(figures) };
  const page = new MetricsPage({
    cluster: 'c',
    nodeId: 'n1',
    replicas: () => [replica],
    sendDeduplication: () => [{ brokerName: 'broker-a', topic: 'T', count: 3 }],
    clients: new ClientCounters(memory),
    clock,
  });
  storeCounters.appendedBytes.add(10);
  storeCounters.appendedBytes.add(5);
  storeCounters.quarantined.add('log', 'torn');
  for (const ms of [0.25, 0.3, 9_000]) storeCounters.logSyncMs.observe(ms);
  const labels = 'cluster="c",node_type="broker",node_id="n1",broker_name="broker-a"';
  for (const round of [1, 2]) {
    clock.advance(PAGE_PAUSE_MS);
    const lines = (await page.text()).split('\n');
    for (const line of [
      `ledgermq_log_appended_bytes_total{${labels}} 15`,
      `ledgermq_log_sync_seconds_bucket{${labels},le="+Inf"} 3`,
      `ledgermq_log_sync_seconds_bucket{${labels},le="0.00025"} 1`,
      `ledgermq_log_sync_seconds_bucket{${labels},le="0.0005"} 2`,
      `ledgermq_log_sync_seconds_count{${labels}} 3`,
      `ledgermq_log_sync_seconds_sum{${labels}} ${9000.55 / 1_000}`,
      '# TYPE ledgermq_log_sync_seconds histogram',
      `ledgermq_repeated_sends_total{${labels},topic="T"} 3`,
      `rocketmq_storage_size{${labels}} 500`,
      `ledgermq_quarantined_files{${labels},kind="log"} 2`,
      'ledgermq_clients_memory_bytes{cluster="c",node_type="broker",node_id="n1"} 10',
      'ledgermq_clients_cut_off_total{cluster="c",node_type="broker",node_id="n1",reason="stalled"} 0',
    ]) {
      t.true(lines.includes(line), `round ${round}: ${line}`);
    }
  }
});

test('at most ten pages are generated per second', async (t) => {
  const clock = new ManualClock();
  let made = 0;
  const replicas = (): [] => {
    made += 1;
    return [];
  };
  const clients = new ClientCounters(memory);
  const page = new MetricsPage({ cluster: 'c', nodeId: 'n1', replicas, clients, clock });
  await page.text();
  const madeByOne = made;
  let asking = true;
  const askers = Array.from({ length: 5 }, async () => {
    while (asking) await page.text();
  });
  for (let ms = 0; ms < 1_000; ms += 10) {
    clock.advance(10);
    await new Promise(setImmediate);
  }
  asking = false;
  clock.advance(PAGE_PAUSE_MS);
  await Promise.all(askers);
  t.true(made >= 9 * madeByOne && made <= 12 * madeByOne, `${made / madeByOne} pages`);
});

test('docs/reference/metrics.md lists exactly the exposed metrics, with their types', async (t) => {
  const page = new MetricsPage({
    cluster: 'c',
    nodeId: 'n1',
    replicas: () => [],
    clients: new ClientCounters(memory),
    clock: new ManualClock(),
  });
  const exposed = [...(await page.text()).matchAll(/^# TYPE (\S+) (\S+)$/gm)].map(
    ([, name, kind]) => `${name} ${kind}`,
  );
  const listed = [...readFileSync(LIST, 'utf8').matchAll(/^\| `(\S+)` \| (\S+) \|/gm)].map(
    ([, name, kind]) => `${name} ${kind}`,
  );
  t.true(exposed.length > 20);
  t.deepEqual(listed.sort(), exposed.sort());
  // Prometheus expects base units.
  for (const line of exposed) t.notRegex(line, /_milliseconds/);
});

test('a slow disk changes only the sync times, and requests change all other metrics', async (t) => {
  const cluster = await startFaultyCluster(t);
  await cluster.createTopic('T');
  const { live, disk } = await cluster.leader();
  disk.addDelay({ operation: 'sync', pathEnd: '.log', ms: 300 });
  for (let i = 0; i < 3; i += 1) await cluster.send({ topic: 'T', uniqKey: `k${i}` });
  await cluster.pass(2_000);
  const { storeCounters: counters } = live;
  const at = counters.logSyncMs.bounds.indexOf(500);
  t.true((counters.logSyncMs.counts[at] as number) >= 1, JSON.stringify(counters.logSyncMs.counts));
  t.is(counters.appendedEntries.value, live.status().lastIndex);
  t.is(counters.appendedBytes.value, live.logRange().end);
  t.is(counters.appliedEntries.value, live.status().appliedIndex);
  t.true(counters.checkpointMs.count >= 1);
  const figures = await live.monitor.storeFigures();
  t.is(figures.logBytes, live.logRange().end);
  t.is(figures.applyLagEntries, 0);
  t.true((figures.files['log']?.bytes ?? 0) > live.logRange().end);
  t.true((figures.files['derived']?.files ?? 0) >= 1);
});

import { readFileSync } from 'node:fs';
import test from 'ava';
import { SocketNode } from '../socket-node.ts';

const LIST = new URL('../../../../../docs/reference/metrics.md', import.meta.url);
const SCRAPES = 50;
/** Directories of a replica and the kinds of files in them. */
const FOLDERS_MAX = 30;

interface Scrape {
  readonly contentType: string;
  readonly text: string;
  /** Sum of all samples with this name. */
  readonly value: (name: string) => number;
}

async function scrape(node: SocketNode): Promise<Scrape> {
  const response = await fetch(`http://127.0.0.1:${node.adminPort}/metrics`);
  const text = await response.text();
  const value = (name: string): number => {
    const samples = text.split('\n').filter((line) => line.startsWith(`${name}{`));
    return samples.reduce((sum, line) => sum + Number(line.slice(line.lastIndexOf(' ') + 1)), 0);
  };
  return { contentType: response.headers.get('content-type') ?? '', text, value };
}

test('Prometheus gets every documented metric of each group over HTTP', async (t) => {
  const node = await SocketNode.start(t);
  await node.sendStored('first');
  await node.pullAll();
  const { contentType, text } = await scrape(node);
  t.is(contentType, 'text/plain; version=0.0.4; charset=utf-8');
  const listed = [...readFileSync(LIST, 'utf8').matchAll(/^\| `(\S+)` \| (\S+) \|/gm)];
  t.true(listed.length > 20);
  for (const [, name = '', kind = ''] of listed) {
    t.true(text.includes(`# TYPE ${name} ${kind}\n`), name);
    // Have samples only for topics with such sends or consumers.
    if (name === 'ledgermq_repeated_sends_total' || name === 'ledgermq_subscription_conflict') continue;
    // Need consumers or other members; see message-metrics.test.ts.
    if (/_lag_(messages|latency)|retries|dlq|dead_letters|_missed_|er_connections|_follower_/.test(name))
      continue;
    // Need leases; see message-metrics.test.ts and leases.slow.test.ts.
    if (/_leases_|_inflight_|_retry_waiting_|_consumer_set_aside_|_consumer_throttles_/.test(name)) continue;
    // Need keys, steps, schedules or limits; see message-metrics.test.ts.
    if (/_duplicate_keys_|_steps?_|_scheduled_|_schedule_outages_|_concurrency_/.test(name)) continue;
    // Need a large backlog; see backlogs.slow.test.ts.
    if (name.startsWith('ledgermq_backlog_')) continue;
    // Has samples only with access control.
    if (name === 'ledgermq_access_refusals_total') continue;
    // Has a sample only with limits in bytes; see shared-disk.slow.test.ts of the package cluster.
    if (name === 'ledgermq_disk_clean_below_bytes') continue;
    // All clients of the process share one budget.
    const group =
      /^(process_|nodejs_|ledgermq_(clients_|audit_|quota_|build_info|supported_|stuck_|disk_|event_loop_))/.test(
        name,
      )
        ? ''
        : 'broker_name="broker-a"[^}]*';
    const sample = new RegExp(`^${name}${kind === 'histogram' ? '_count' : ''}\\{[^}]*${group}\\} \\d`, 'm');
    t.regex(text, sample, name);
  }
});

test('requests of clients change the metrics', async (t) => {
  const node = await SocketNode.start(t);
  await node.sendStored('first');
  const before = await scrape(node);
  const startedAt = performance.now();
  for (let i = 0; i < 10; i += 1) t.is((await node.send(`m${i}`, 'blue')).code, 0);
  const sent = await scrape(node);
  for (const name of [
    'ledgermq_log_appended_bytes_total',
    'ledgermq_log_appended_entries_total',
    'ledgermq_log_append_seconds_count',
    'ledgermq_log_sync_seconds_count',
    'ledgermq_applied_entries_total',
    'ledgermq_apply_seconds_count',
    'rocketmq_storage_size',
  ]) {
    t.true(sent.value(name) > before.value(name), name);
  }
  t.true(
    sent.value('ledgermq_log_sync_seconds_sum') <=
      (performance.now() - startedAt) / 1_000 + before.value('ledgermq_log_sync_seconds_sum'),
  );
  const hits = sent.value('ledgermq_tail_cache_hits_total');
  t.is((await node.pullAll()).length, 11);
  const pulled = await scrape(node);
  t.true(pulled.value('ledgermq_tail_cache_hits_total') > hits);
  const query = {
    topic: 'T',
    key: 'blue',
    maxNum: '64',
    beginTimestamp: '0',
    endTimestamp: '9223372036854775807',
  };
  t.is((await node.ask(12, query)).code, 0);
  const queried = await scrape(node);
  t.true(queried.value('ledgermq_tail_cache_hits_total') > pulled.value('ledgermq_tail_cache_hits_total'));
  t.is(queried.value('ledgermq_key_index_lag_entries'), 0);
});

test('simultaneous scrapes measure the files once', async (t) => {
  const node = await SocketNode.start(t);
  let looks = 0;
  const look = node.disk.listSizes.bind(node.disk);
  node.disk.listSizes = (directory, countMax) => {
    looks += 1;
    return look(directory, countMax);
  };
  const pages = await Promise.all(Array.from({ length: SCRAPES }, () => scrape(node)));
  t.true(pages.every(({ value }) => value('ledgermq_store_files') > 0));
  t.true(looks > 0 && looks <= FOLDERS_MAX, `${looks} looks`);
});

import test from 'ava';
import { SystemClock } from '@ledgermq/platform';
import { setTimeout as delay } from 'node:timers/promises';
import { addHeapMetrics } from '../src/heap-metrics.ts';
import { PAGE_PAUSE_MS, SampledMetrics } from '../src/sampled-metrics.ts';

test('the page shows the heap, and the collections that garbage causes', async (t) => {
  const metrics = new SampledMetrics({}, new SystemClock());
  addHeapMetrics(metrics, { thread: '1' });
  const valueOf = (page: string, sample: string) => Number(page.split(`\n${sample} `)[1]?.split('\n')[0]);
  const MINOR = 'nodejs_gc_duration_seconds_count{thread="1",kind="minor"}';
  let page = await metrics.text();
  const used = valueOf(page, 'nodejs_heap_size_used_bytes{thread="1"}');
  t.true(used > 1e6 && used < 2 * valueOf(page, 'nodejs_heap_size_total_bytes{thread="1"}'));
  t.is(valueOf(page, MINOR), 0);
  while (valueOf(page, MINOR) === 0) {
    Array.from({ length: 500_000 }, (_, at) => ({ at }));
    [page] = await Promise.all([metrics.text(), delay(PAGE_PAUSE_MS)]);
  }
  t.true(valueOf(page, MINOR.replace('count', 'sum')) > 0);
});

import { constants, PerformanceObserver } from 'node:perf_hooks';
import { getHeapStatistics, type HeapInfo } from 'node:v8';
import { Buckets } from './buckets.ts';
import type { Labels, SampledMetrics } from './sampled-metrics.ts';

const GC_BOUNDS_MS: readonly number[] = [1, 10, 100, 1_000, 2_000, 5_000];
const GC_KINDS: ReadonlyMap<number, string> = new Map([
  [constants.NODE_PERFORMANCE_GC_MINOR, 'minor'],
  [constants.NODE_PERFORMANCE_GC_MAJOR, 'major'],
  [constants.NODE_PERFORMANCE_GC_INCREMENTAL, 'incremental'],
  [constants.NODE_PERFORMANCE_GC_WEAKCB, 'weakcb'],
]);

/** By kind. One observer serves all pages of this thread, from the first scrape on. */
let collections: ReadonlyMap<string, Buckets> | null = null;

function observeCollections(): ReadonlyMap<string, Buckets> {
  const byKind = new Map([...GC_KINDS.values()].map((kind) => [kind, new Buckets(GC_BOUNDS_MS)]));
  new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      const { duration, detail } = entry as typeof entry & { readonly detail: { readonly kind: number } };
      byKind.get(GC_KINDS.get(detail.kind) ?? '')?.observe(duration);
    }
  }).observe({ type: 'gc' });
  return byKind;
}

/**
 * The heap of this thread, with the names, kinds and buckets of prom-client's default metrics. Those cannot be used themselves: they
 * come with a timer that wakes an idle server a hundred times a second.
 */
export function addHeapMetrics(metrics: SampledMetrics, labels: Labels): void {
  const add = (name: string, help: string, field: keyof HeapInfo): void =>
    metrics.add('gauge', name, help, () => [[labels, getHeapStatistics()[field]]]);
  add('nodejs_heap_size_total_bytes', 'Memory that the JavaScript heap has reserved.', 'total_heap_size');
  add('nodejs_heap_size_used_bytes', 'Objects in the heap, including garbage.', 'used_heap_size');
  add(
    'nodejs_external_memory_bytes',
    'Buffers, including caches that are not resident yet.',
    'external_memory',
  );
  metrics.addHistogram(
    'nodejs_gc_duration_seconds',
    'Pauses of the garbage collector since the first scrape.',
    () => [...(collections ??= observeCollections())].map(([kind, ms]) => [{ ...labels, kind }, ms]),
    1_000,
  );
}

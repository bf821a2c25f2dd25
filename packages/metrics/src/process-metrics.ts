import { performance } from 'node:perf_hooks';
import process from 'node:process';
import { EventLoopDelay } from './event-loop-delay.ts';
import { addHeapMetrics } from './heap-metrics.ts';
import type { MetricsClock, SampledMetrics } from './sampled-metrics.ts';

/** Processor time, memory and event loop of this process. The names `process_...` are those of all Prometheus clients. */
export function addProcessMetrics(metrics: SampledMetrics, clock: MetricsClock): void {
  const add = (type: 'counter' | 'gauge', name: string, help: string, value: () => number): void =>
    metrics.add(type, name, help, () => [[{}, value()]]);
  add('counter', 'process_cpu_seconds_total', 'Processor time of all threads.', () => {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1e6;
  });
  add('gauge', 'process_resident_memory_bytes', 'Resident memory.', () => process.memoryUsage.rss());
  add(
    'gauge',
    'process_start_time_seconds',
    'Start of the process, since 1970.',
    () => performance.timeOrigin / 1_000,
  );
  addThreadMetrics(metrics, clock);
}

/** The event loop and the heap of this thread. Threads besides the main one have a `number`. */
export function addThreadMetrics(metrics: SampledMetrics, clock: MetricsClock, number?: number): void {
  const labels: Record<string, string> = number === undefined ? {} : { thread: String(number) };
  metrics.add(
    'counter',
    'ledgermq_event_loop_busy_seconds_total',
    'Time in which the event loop was not waiting for input. The group threads of a node have the label thread.',
    () => [[labels, performance.eventLoopUtilization().active / 1_000]],
  );
  addHeapMetrics(metrics, labels);
  const delay = new EventLoopDelay(clock);
  metrics.before(() => delay.watch());
  metrics.addHistogram(
    'ledgermq_event_loop_delay_seconds',
    'Time by which a timer is late, sampled four times a second while the server is scraped.',
    () => [[labels, delay.ms]],
    1_000,
  );
}

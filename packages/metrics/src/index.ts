export { addClientMetrics, addRefusalMetric, type ClientMemory } from './client-metrics.ts';
export { serveMetrics } from './metrics-server.ts';
export { addProcessMetrics, addThreadMetrics } from './process-metrics.ts';
export {
  PAGE_PAUSE_MS,
  SampledMetrics,
  type Labels,
  type Samples,
  type MetricsClock,
  type PagePart,
} from './sampled-metrics.ts';

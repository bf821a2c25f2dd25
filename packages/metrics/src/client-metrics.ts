import type { TlsMetric } from '@ledgermq/protocol/tls';
import type { MemoryBudget } from '@ledgermq/protocol/net';
import type { SampledMetrics, Samples } from './sampled-metrics.ts';

export type ClientMemory = Pick<MemoryBudget, 'used' | 'bytesMax'>;

interface ClientSamples {
  readonly memory: ClientMemory;
  readonly connections: Samples;
  /** With the label `reason`. */
  readonly cutOff: Samples;
  readonly tls: readonly TlsMetric[];
}

/** The metrics of the ports on which a server accepts clients. */
export function addClientMetrics(
  metrics: SampledMetrics,
  { memory, connections, cutOff, tls }: ClientSamples,
): void {
  metrics.add('gauge', 'ledgermq_connections', 'Open connections to the ports for clients.', connections);
  metrics.add(
    'gauge',
    'ledgermq_clients_memory_bytes',
    'Memory used by responses that clients have not read, incomplete frames and waiting requests.',
    () => [[{}, memory.used]],
  );
  metrics.add(
    'gauge',
    'ledgermq_clients_memory_limit_bytes',
    'Limit of ledgermq_clients_memory_bytes.',
    () => [[{}, memory.bytesMax]],
  );
  metrics.add(
    'counter',
    'ledgermq_clients_cut_off_total',
    'Connections refused or closed because of a limit or an invalid frame, by reason.',
    cutOff,
  );
  for (const { type, name, help, samples } of tls) metrics.add(type, name, help, samples);
}

interface RefusalCounts {
  readonly counts: readonly { readonly reason: string; readonly outcome: string; readonly count: number }[];
}

/** @param refusals null while access control is off */
export function addRefusalMetric(metrics: SampledMetrics, refusals: RefusalCounts | null): void {
  metrics.add(
    'counter',
    'ledgermq_access_refusals_total',
    'Requests that access control has refused, or in audit-only mode would have refused, by reason and outcome.',
    () => (refusals?.counts ?? []).map(({ reason, outcome, count }) => [{ reason, outcome }, count]),
  );
}

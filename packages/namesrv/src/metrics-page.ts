import type { RefusalLog } from '@ledgermq/access';
import {
  addClientMetrics,
  addProcessMetrics,
  addRefusalMetric,
  SampledMetrics,
  type ClientMemory,
  type MetricsClock,
} from '@ledgermq/metrics';
import { MASTER_ID } from '@ledgermq/protocol';
import type { TlsMetric } from '@ledgermq/protocol/tls';
import { REJECTIONS, type Rejection } from '@ledgermq/protocol/net';
import type { RouteTable } from './routes/route-table.ts';
import type { BrokerView } from './routes/route-view.ts';

/** The live state of a name server. */
export interface NamesrvFigures {
  readonly routes: Pick<RouteTable, 'brokers' | 'topicCount'>;
  readonly memory: ClientMemory;
  readonly rejections: ReadonlyMap<Rejection, number>;
  /** Null while access control is off. */
  readonly refusals: Pick<RefusalLog, 'counts'> | null;
  connections(): number;
  requests(): number;
}

/** The metrics of a name server. It may serve several clusters, so only those of broker groups have the label `cluster`. */
export function metricsPage(
  figures: NamesrvFigures,
  clock: MetricsClock,
  tls: readonly TlsMetric[],
): SampledMetrics {
  const { routes, memory, rejections, refusals } = figures;
  const metrics = new SampledMetrics({ node_type: 'namesrv' }, clock);
  const byBroker = (name: string, help: string, of: (broker: BrokerView) => number): void =>
    metrics.add('gauge', name, help, () =>
      routes
        .brokers()
        .map((broker) => [{ cluster: broker.cluster, broker_name: broker.brokerName }, of(broker)]),
    );
  byBroker(
    'ledgermq_master_known',
    'Is 1 while the routes of a broker group have a master.',
    ({ brokerAddrs }) => Number(brokerAddrs.has(MASTER_ID)),
  );
  byBroker(
    'ledgermq_namesrv_addresses',
    'Addresses in the routes of a broker group.',
    ({ brokerAddrs }) => brokerAddrs.size,
  );
  byBroker('ledgermq_namesrv_topics', 'Topics that a broker group has registered.', ({ brokerName }) =>
    routes.topicCount(brokerName),
  );
  metrics.add('counter', 'ledgermq_namesrv_requests_total', 'Requests of clients and brokers.', () => [
    [{}, figures.requests()],
  ]);
  addClientMetrics(metrics, {
    memory,
    connections: () => [[{}, figures.connections()]],
    cutOff: () => REJECTIONS.map((reason) => [{ reason }, rejections.get(reason) ?? 0]),
    tls,
  });
  addRefusalMetric(metrics, refusals);
  addProcessMetrics(metrics, clock);
  return metrics;
}

import { addClientMetrics, addProcessMetrics, SampledMetrics, type MetricsClock } from '@ledgermq/metrics';
import type { TlsMetric } from '@ledgermq/protocol/tls';
import { REJECTIONS } from '@ledgermq/protocol/net';
import type { GatewayFigures, GroupFigures } from './gateway.ts';

/** The metrics of a gateway. */
export function metricsPage(
  cluster: string,
  figures: () => GatewayFigures,
  clock: MetricsClock,
  tls: readonly TlsMetric[] = [],
): SampledMetrics {
  const metrics = new SampledMetrics({ cluster, node_type: 'gateway' }, clock);
  metrics.add(
    'gauge',
    'ledgermq_master_known',
    'Is 1 while the gateway is connected to the master of a broker group.',
    () =>
      figures().groups.map(({ brokerName, hasMaster }) => [{ broker_name: brokerName }, Number(hasMaster)]),
  );
  metrics.add(
    'counter',
    'ledgermq_grpc_calls_total',
    'gRPC calls that the gateway has answered, by the code of their status.',
    () =>
      [...(figures().grpc?.calls ?? [])].flatMap(([call, codes]) =>
        Array.from(codes, ([code, count]) => [{ call, code: String(code) }, count] as const),
      ),
  );
  metrics.add(
    'counter',
    'ledgermq_gateway_refused_sends_total',
    'Sends that the gateway has refused because their client had more pending than the master stores in time.',
    () =>
      figures().groups.map(
        ({ brokerName, refusedSends = 0 }) => [{ broker_name: brokerName }, refusedSends] as const,
      ),
  );
  // The gRPC endpoint serves all groups.
  const ports = (): Pick<GroupFigures, 'brokerName' | 'connections' | 'rejections'>[] => {
    const { groups, grpc } = figures();
    if (grpc === null) return [...groups];
    return [...groups, { brokerName: 'grpc', connections: grpc.connections, rejections: grpc.rejections }];
  };
  addClientMetrics(metrics, {
    memory: figures().memory,
    connections: () =>
      ports().map(({ brokerName, connections }) => [{ broker_name: brokerName }, connections]),
    cutOff: () =>
      ports().flatMap(({ brokerName, rejections }) =>
        REJECTIONS.map(
          (reason) => [{ broker_name: brokerName, reason }, rejections.get(reason) ?? 0] as const,
        ),
      ),
    tls,
  });
  addProcessMetrics(metrics, clock);
  return metrics;
}

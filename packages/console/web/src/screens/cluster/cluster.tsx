import type { VNode } from 'preact';
import type { ClusterState } from '../../data/api.ts';
import { useSession } from '../../data/session.ts';
import { useResource } from '../../data/use-resource.ts';
import { SameCommand } from '../../parts/command.tsx';
import { Heading } from '../../parts/layout.tsx';
import { Empty, Failure, Loading, MissingFigures } from '../../parts/notices.tsx';
import { BrokerCard } from './broker-card.tsx';
import { LogLegend } from './log-strip.tsx';
import { NodeCard } from './node-card.tsx';
import { Timeline } from './timeline.tsx';
import { TrafficCard } from './traffic-card.tsx';

const CLUSTER_MS = 400;
const COLOURS = 5;

function Cluster({ cluster }: { readonly cluster: ClusterState }): VNode {
  const { local, readOnly } = useSession();
  const { nodes, brokers } = cluster;
  const colourOf = (id: string): string =>
    `node-${
      Math.max(
        0,
        nodes.findIndex(({ nodeId }) => nodeId === id),
      ) % COLOURS
    }`;
  if (brokers.length === 0 && nodes.length === 0)
    return (
      <div class="card">
        <Empty title="No broker group is known" command="ledgermq doctor">
          None has registered with the name servers of this console.
        </Empty>
      </div>
    );
  return (
    <>
      {local && !readOnly && <TrafficCard brokerNames={brokers.map(({ brokerName }) => brokerName)} />}
      <ul class="tiles" aria-label="Nodes">
        {nodes.map((node) => (
          <NodeCard key={node.nodeId} node={node} colour={colourOf(node.nodeId)} brokers={brokers} />
        ))}
      </ul>
      <div class="tiles">
        {brokers.map((broker) => (
          <BrokerCard key={broker.brokerName} broker={broker} />
        ))}
      </div>
      <Timeline cluster={cluster} colourOf={colourOf} />
    </>
  );
}

export function ClusterScreen(): VNode {
  const { data, error } = useResource<ClusterState>('cluster', CLUSTER_MS);
  return (
    <>
      <Heading title="Cluster">
        <LogLegend />
      </Heading>
      {error !== null && <Failure error={error} outdated={data !== null} />}
      {data === null ? error === null && <Loading /> : <Cluster cluster={data} />}
      {/* Below, so that the screen does not jump when a node fails. */}
      <MissingFigures missing={data?.missing ?? []} />
      <SameCommand command={data?.command} />
    </>
  );
}

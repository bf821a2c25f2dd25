import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { ClusterState } from '../../data/api.ts';
import { useSession } from '../../data/session.ts';
import { useResource } from '../../data/use-resource.ts';
import { SameCommand } from '../../parts/command.tsx';
import { DialogButton } from '../../parts/dialog.tsx';
import { Heading } from '../../parts/layout.tsx';
import { Empty, Failure, Loading, MissingFigures } from '../../parts/notices.tsx';
import { BrokerCard } from './broker-card.tsx';
import { LogLegend } from './log-strip.tsx';
import { MemberDialog } from './member-dialog.tsx';
import { NodeCard } from './node-card.tsx';
import { Timeline } from './timeline.tsx';
import { TrafficCard } from './traffic-card.tsx';

/** While test traffic runs or replicas follow a new master. */
const LIVELY_MS = 400;
const CALM_MS = 2000;
const ELECTED_MS = 10_000;
const COLOURS = 5;

interface ClusterProps {
  readonly cluster: ClusterState;
  readonly onTraffic: (runs: boolean) => void;
}

function hasJustElected({ time, brokers }: ClusterState): boolean {
  return brokers.some(({ elections }) => time - (elections.at(-1)?.time ?? 0) < ELECTED_MS);
}

function Cluster({ cluster, onTraffic }: ClusterProps): VNode {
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
      {local && !readOnly && (
        <TrafficCard brokerNames={brokers.map(({ brokerName }) => brokerName)} onRunning={onTraffic} />
      )}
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
  const [hasTraffic, setHasTraffic] = useState(false);
  const [isUnsettled, setUnsettled] = useState(false);
  const { data, error } = useResource<ClusterState>(
    'cluster',
    hasTraffic || isUnsettled ? LIVELY_MS : CALM_MS,
  );
  useEffect(() => setUnsettled(data !== null && hasJustElected(data)), [data]);
  return (
    <>
      <Heading title="Cluster">
        <LogLegend />
        {data !== null && (
          <DialogButton label="Add or replace a node">
            {(close) => <MemberDialog nodes={data.nodes} brokers={data.brokers} onClose={close} />}
          </DialogButton>
        )}
      </Heading>
      {error !== null && <Failure error={error} outdated={data !== null} />}
      {data === null ? error === null && <Loading /> : <Cluster cluster={data} onTraffic={setHasTraffic} />}
      {/* Below, so that the screen does not jump when a node fails. */}
      <MissingFigures missing={data?.missing ?? []} />
      <SameCommand of={data} />
    </>
  );
}

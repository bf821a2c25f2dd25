import type { VNode } from 'preact';
import type { BrokerGroup, ClusterNode, NodeAction } from '../../data/api.ts';
import { locate } from '../../data/route.ts';
import { ChangeButton } from '../../parts/change.tsx';
import { Badge, type Tone } from '../../parts/layout.tsx';
import { capitalised, countOf } from '../../text/format.ts';

const ACTIONS = { running: ['kill', 'pause'], paused: ['kill', 'resume'], killed: ['start'] } as const;

function stateOf({ process, reachable, spare, drained }: ClusterNode): readonly [Tone, string] {
  if (process === 'killed') return ['critical', 'killed'];
  if (process === 'paused') return ['warning', 'paused'];
  if (spare) return ['neutral', 'no replicas'];
  if (!reachable) return ['critical', 'no response'];
  return drained ? ['info', 'drained'] : ['good', 'up'];
}

interface NodeProps {
  readonly node: ClusterNode;
  readonly colour: string;
  readonly brokers: readonly BrokerGroup[];
}

export function NodeCard({ node, colour, brokers }: NodeProps): VNode {
  const { nodeId, address, process, drained, release } = node;
  const [tone, state] = stateOf(node);
  const replicas = brokers.flatMap((broker) =>
    broker.replicas.filter((replica) => replica.nodeId === nodeId),
  );
  const disk = Math.max(-1, ...replicas.map(({ diskUsedRatio }) => diskUsedRatio ?? -1));
  const mastered = brokers.filter(({ master }) => master === nodeId).map(({ brokerName }) => brokerName);
  const details = [
    `master of ${mastered.length > 2 ? countOf(mastered.length, 'group') : mastered.join(', ') || 'none'}`,
    disk >= 0 && `disk ${Math.round(disk * 100)} %`,
    release !== null && `v${release}`,
  ];
  const actions: NodeAction[] = [
    ...(process === null ? [] : ACTIONS[process]),
    drained ? 'undrain' : 'drain',
  ];
  return (
    <li class="card node" aria-label={`Node ${nodeId}`}>
      <div class="row">
        <span class={`swatch ${colour}`} />
        <strong title={address ?? undefined}>{nodeId}</strong>
        <Badge tone={tone}>{state}</Badge>
        <div class="row end">
          {actions.map((action, index) => (
            // Keyed by position: Kill turns into Start without losing the focus.
            <ChangeButton
              key={index === 0 ? 'first' : action}
              small
              destructive={action === 'kill'}
              label={capitalised(action)}
              title={`${capitalised(action)} ${nodeId}`}
              confirm={`${capitalised(action)} the node`}
              change={{ method: 'POST', path: locate(['nodes', nodeId, action]) }}
            />
          ))}
        </div>
      </div>
      <p class="detail">{details.filter(Boolean).join(' · ')}</p>
    </li>
  );
}

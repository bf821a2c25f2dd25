import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { BrokerGroup, ClusterNode, Joining, NewMember } from '../../data/api.ts';
import { locate } from '../../data/route.ts';
import { useSession } from '../../data/session.ts';
import { useResource, useSettled } from '../../data/use-resource.ts';
import { ChangeDialog } from '../../parts/change.tsx';
import { Command } from '../../parts/command.tsx';
import { Field } from '../../parts/fields.tsx';
import { Failure, Sentence } from '../../parts/notices.tsx';

interface Props {
  readonly nodes: readonly ClusterNode[];
  readonly brokers: readonly BrokerGroup[];
  readonly onClose: () => void;
}

/** A node whose change was interrupted, or one that waits for replicas, or else the next name of the usual kind. */
function proposedName(nodes: Props['nodes'], brokers: Props['brokers']): string {
  const learner = brokers
    .flatMap(({ mode, replicas }) => (mode === 'raft' ? replicas : []))
    .find(({ role }) => role === 'learner');
  if (learner !== undefined) return learner.nodeId;
  const numbers = nodes.map(({ nodeId }) => Number(/^n(\d{1,2})$/.exec(nodeId)?.[1] ?? 0));
  return nodes.find(({ spare }) => spare)?.nodeId ?? `n${Math.max(nodes.length, ...numbers) + 1}`;
}

function Steps({ node, steps }: { readonly node: string } & Pick<Joining, 'steps'>): VNode {
  return (
    <>
      <ol class="stack">
        {steps.map(({ text, code }, at) => (
          <li>
            <p>
              {steps.length > 1 && `${at + 1}. `}
              <Sentence text={text} />
            </p>
            {code !== null && <Command text={code} verbatim />}
          </li>
        ))}
      </ol>
      <p class="muted" role="status">
        Waiting for {node}. This dialog goes on when it has joined.
      </p>
    </>
  );
}

/** Leads through the start of a new node, and then gives it replicas. */
export function MemberDialog({ nodes, brokers, onClose }: Props): VNode {
  const { local } = useSession();
  const [node, setNode] = useState(proposedName(nodes, brokers));
  const [host, setHost] = useState('');
  const [replaces, setReplaces] = useState('');
  const path = node === '' ? null : locate(['new-nodes', node], { host });
  const asked = useSettled(path);
  const { data, error, stale } = useResource<Joining>(asked, 2000);
  const joining = stale || asked !== path ? null : data;
  const waits = joining?.joined === false;
  const starts = waits && local;
  const body: NewMember = replaces === '' ? { node } : { node, replaces };
  return (
    <ChangeDialog
      title="Add or replace a node"
      confirm={starts ? 'Start the node' : replaces === '' ? 'Add the node' : 'Replace the node'}
      destructive={!starts && replaces !== ''}
      change={
        starts
          ? { method: 'POST', path: locate(['nodes', node, 'start']) }
          : joining?.joined === true
            ? { method: 'POST', path: 'members', body }
            : null
      }
      outcome={({ effect }) => ({
        tone: 'good',
        title: 'Done',
        text: starts ? `${node} has joined; “Add or replace a node” now gives it replicas` : effect,
      })}
      onClose={onClose}
    >
      <div class="fields">
        <Field label="New node">
          <input required value={node} onInput={(event) => setNode(event.currentTarget.value.trim())} />
        </Field>
        {!local && data?.joined !== true && (
          <Field label="Address of its machine">
            <input value={host} onInput={(event) => setHost(event.currentTarget.value.trim())} />
          </Field>
        )}
        {!starts && (
          <Field label="In place of">
            <select value={replaces} onChange={(event) => setReplaces(event.currentTarget.value)}>
              <option value="">no other node</option>
              {nodes.flatMap(({ nodeId }) =>
                nodeId === node ? [] : <option value={nodeId}>{nodeId}</option>,
              )}
            </select>
          </Field>
        )}
      </div>
      {error !== null && <Failure error={error} />}
      {waits && !local && <Steps node={node} steps={joining.steps} />}
      {joining?.joined === true && (
        <p class="muted">Close this dialog after confirming, to watch the new replicas catch up.</p>
      )}
    </ChangeDialog>
  );
}

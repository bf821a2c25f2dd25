import type { VNode } from 'preact';
import { useRef, useState } from 'preact/hooks';
import type { BrokerGroup, Replica, Transfer } from '../../data/api.ts';
import { locate } from '../../data/route.ts';
import { ChangeDialog } from '../../parts/change.tsx';
import { DialogButton } from '../../parts/dialog.tsx';
import { Choices } from '../../parts/fields.tsx';
import { Badge, Card } from '../../parts/layout.tsx';
import { countOf, number } from '../../text/format.ts';
import { CELLS, LogStrip, windowStart, type LogEnd } from './log-strip.tsx';
import { ReplicaLoad } from './replica-load.tsx';

const TONES = {
  master: 'info',
  slave: 'neutral',
  learner: 'neutral',
  candidate: 'warning',
  none: 'warning',
} as const;

interface ReplicaProps {
  readonly replica: Replica;
  readonly first: number;
  readonly elects: boolean;
  readonly isPreferred: boolean;
}

function ReplicaRow({ replica, first, elects, isPreferred }: ReplicaProps): VNode {
  const { nodeId, role, voter, term, lastIndex, commitIndex, lag, problem } = replica;
  /** A replica that does not respond keeps its last known log, which the others then leave behind. */
  const known = useRef<LogEnd | null>(null);
  if (lastIndex !== null && commitIndex !== null) known.current = { lastIndex, commitIndex };
  const log = known.current;
  const uncommitted = log === null ? 0 : log.lastIndex - log.commitIndex;
  const end = role === null ? `last seen at ${number(log?.lastIndex)}` : `committed ${number(commitIndex)}`;
  return (
    <li class={role === null ? 'replica silent' : 'replica'}>
      <div class="row">
        <strong>{nodeId}</strong>
        <span title={problem ?? undefined}>
          <Badge tone={role === null ? 'critical' : TONES[role]}>
            {role === 'slave' && elects ? (voter ? 'follower' : 'learner') : (role ?? 'no response')}
          </Badge>
        </span>
        {isPreferred && (
          <span class="detail" title="The master role returns to it while it is healthy and not drained">
            preferred
          </span>
        )}
        {term !== null && <span class="detail">term {term}</span>}
        <span class="detail end">
          {log !== null && end}
          {role !== null && uncommitted > 0 && (
            <span class="toned warning" title="Entries that it does not yet know to be committed">
              {' '}
              +{number(uncommitted)}
            </span>
          )}
        </span>
      </div>
      <LogStrip first={first} log={log ?? { lastIndex: 0, commitIndex: 0 }} />
      {(lag ?? 0) > CELLS && <p class="detail">{countOf(lag ?? 0, 'entry', 'entries')} behind the master</p>}
      <ReplicaLoad replica={replica} />
    </li>
  );
}

/** No node has this id. */
const AUTOMATIC = '';

/** The present master can be chosen too, if it would otherwise give the role back. */
function successorsOf({ replicas, master, preferredMaster }: BrokerGroup): readonly string[] {
  const others = replicas
    .filter(({ nodeId, voter, role }) => voter && role !== null && nodeId !== master)
    .map(({ nodeId }) => nodeId);
  return master === null || master === preferredMaster ? others : [...others, master];
}

function TransferDialog({
  broker,
  onClose,
}: {
  readonly broker: BrokerGroup;
  readonly onClose: () => void;
}): VNode {
  const [successors] = useState(successorsOf(broker));
  const [to, setTo] = useState(successors[0] ?? AUTOMATIC);
  return (
    <ChangeDialog
      title={`Choose the master of ${broker.brokerName}`}
      confirm="Hand over"
      change={{
        method: 'POST',
        path: locate(['brokers', broker.brokerName, 'transfer']),
        body: { to: to === AUTOMATIC ? null : to } satisfies Transfer,
      }}
      onClose={onClose}
    >
      <Choices
        label="New master"
        choices={{ ...Object.fromEntries(successors.map((id) => [id, id])), [AUTOMATIC]: 'Automatic' }}
        value={to}
        onChange={setTo}
      />
      <p class="muted">The choice lasts. While that node is down, sick or drained, another one stands in.</p>
    </ChangeDialog>
  );
}

function Health({ broker: { master, failuresTolerated } }: { readonly broker: BrokerGroup }): VNode {
  if (master === null) return <Badge tone="critical">no master</Badge>;
  if (failuresTolerated === 0) return <Badge tone="warning">next failure may stop it</Badge>;
  return <Badge tone="good">survives {countOf(failuresTolerated, 'failure')}</Badge>;
}

export function BrokerCard({ broker }: { readonly broker: BrokerGroup }): VNode {
  const { brokerName, mode, replicas } = broker;
  const highest = useRef(0);
  const ends = replicas.flatMap(({ lastIndex }) => lastIndex ?? []);
  if (ends.length > 0) highest.current = Math.max(...ends);
  const first = windowStart(highest.current);
  return (
    <Card title={brokerName} aside={<Health broker={broker} />}>
      <ul class="replicas">
        {replicas.map((replica) => (
          <ReplicaRow
            key={replica.nodeId}
            replica={replica}
            first={first}
            elects={mode === 'raft'}
            isPreferred={replica.nodeId === broker.preferredMaster}
          />
        ))}
      </ul>
      <div class="pager">
        <span>
          Entries {number(first)}–{number(first + CELLS - 1)}
        </span>
        {mode === 'raft' ? (
          <DialogButton small label="Hand over" name={`Hand over ${brokerName}`}>
            {(close) => <TransferDialog broker={broker} onClose={close} />}
          </DialogButton>
        ) : (
          mode
        )}
      </div>
    </Card>
  );
}

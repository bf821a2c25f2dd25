import type { VNode } from 'preact';
import type { Attempt, Deliveries, Unfinished } from '../../data/api.ts';
import { href } from '../../data/route.ts';
import type { Resource } from '../../data/use-resource.ts';
import { Card } from '../../parts/layout.tsx';
import { Empty } from '../../parts/notices.tsx';
import { PagedTable } from '../../parts/paging.tsx';
import { Shown } from '../../parts/shown.tsx';
import { Table } from '../../parts/table.tsx';
import { Ago } from '../../parts/time.tsx';
import { countOf, duration, number } from '../../text/format.ts';

interface Props {
  readonly deliveries: Resource<Deliveries>;
}

function MessageLink({ message, queueOffset }: Unfinished): VNode {
  if (message === null) return <>offset {number(queueOffset)}</>;
  const { id, msgId, keys } = message;
  return (
    <a href={href(['messages', id])} title={msgId}>
      {keys.length > 0 ? keys.join(' ') : `…${msgId.slice(-12)}`}
    </a>
  );
}

/** Nothing while all queues move. */
export function UnfinishedCard({ deliveries: { data } }: Props): VNode | null {
  if (data === null || data.unfinished.length === 0) return null;
  const { unfinished, stalledQueues } = data;
  const leases = unfinished.some(({ attempt }) => attempt !== null);
  return (
    <Card
      title="Unfinished messages"
      aside={<span class="muted">{countOf(stalledQueues, 'queue stands', 'queues stand')}</span>}
    >
      <Table
        label="Unfinished messages"
        rows={unfinished}
        keyOf={({ topic, brokerName, queueId }) => `${topic} ${brokerName} ${queueId}`}
        columns={[
          { title: 'Message', cell: MessageLink },
          {
            title: 'Held by',
            kind: 'rest',
            cell: ({ member }) => member ?? <span class="muted">not known</span>,
          },
          {
            title: 'Queue',
            secondary: true,
            cell: ({ topic, brokerName, queueId }) => `${topic}: ${brokerName} / ${queueId}`,
          },
          leases && {
            title: 'Attempt',
            kind: 'number',
            secondary: true,
            cell: ({ attempt }) => number(attempt),
          },
          leases && {
            title: 'Lease ends',
            kind: 'number',
            secondary: true,
            cell: ({ leaseEndsAt }) => <Ago time={leaseEndsAt} />,
          },
          { title: 'Stands for', kind: 'number', cell: ({ stalledMs }) => duration(stalledMs) },
        ]}
      />
    </Card>
  );
}

function Attempts({ attempts }: { readonly attempts: readonly Attempt[] }): VNode {
  if (attempts.length === 0)
    return <Empty title="Nothing is on lease, and nothing was retried in the last hour" />;
  const leases = attempts.some(({ inFlight, waitingForRetry }) => inFlight + waitingForRetry > 0);
  return (
    <PagedTable
      label="Attempts"
      size={6}
      rows={attempts}
      keyOf={({ attempt }) => String(attempt)}
      columns={[
        { title: 'Attempt', cell: ({ attempt }) => number(attempt) },
        leases && { title: 'In flight', kind: 'number', cell: ({ inFlight }) => number(inFlight) },
        leases && { title: 'Failed, to retry', kind: 'number', cell: (row) => number(row.waitingForRetry) },
        attempts.some(({ retried }) => retried > 0) && {
          title: 'Of the latest retries',
          kind: 'number',
          cell: ({ retried }) => number(retried),
        },
      ]}
    />
  );
}

export function AttemptsCard({ deliveries }: Props): VNode {
  return (
    <Card title="Attempts">
      <Shown resource={deliveries}>{({ attempts }) => <Attempts attempts={attempts} />}</Shown>
    </Card>
  );
}

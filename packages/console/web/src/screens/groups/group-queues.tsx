import type { VNode } from 'preact';
import type { GroupQueue } from '../../data/api.ts';
import { Amount } from '../../parts/amount.tsx';
import { Badge } from '../../parts/layout.tsx';
import { TopicLink } from '../../parts/links.tsx';
import { PagedTable } from '../../parts/paging.tsx';
import { duration, number, UNKNOWN } from '../../text/format.ts';

/** As for `ledgermq groups show`. */
const STALLED_MS = 10_000;
const PAGE = 12;

const keyOf = ({ topic, brokerName, queueId }: GroupQueue): string => `${topic} ${brokerName} ${queueId}`;
const BY_NAME = new Intl.Collator('en', { numeric: true });

function Holder({ holder, ordered, stalledMs }: GroupQueue): VNode {
  return (
    <>
      {stalledMs >= STALLED_MS && <Badge tone="warning">stands for {duration(stalledMs)}</Badge>}{' '}
      {ordered && <Badge tone="neutral">in order</Badge>} {holder ?? UNKNOWN}
    </>
  );
}

export function GroupQueues({ queues }: { readonly queues: readonly GroupQueue[] }): VNode {
  const longest = Math.max(...queues.map(({ lag }) => lag));
  // They arrive by lag. If all fit on one page, rows that stay in place are easier to watch.
  const rows = queues.length > PAGE ? queues : queues.toSorted((a, b) => BY_NAME.compare(keyOf(a), keyOf(b)));
  const leases = queues.some(({ inFlight }) => inFlight !== null);
  return (
    <PagedTable
      label="Queues"
      size={PAGE}
      rows={rows}
      keyOf={keyOf}
      columns={[
        { title: 'Topic', cell: ({ topic }) => <TopicLink topic={topic} /> },
        { title: 'Queue', cell: ({ brokerName, queueId }) => `${brokerName} / ${queueId}` },
        queues.some(({ priority }) => priority !== null) && {
          title: 'Priority',
          kind: 'number',
          cell: ({ priority }) => number(priority),
        },
        { title: 'Held by', kind: 'rest', secondary: true, cell: Holder },
        {
          title: 'Next offset',
          kind: 'number',
          secondary: true,
          cell: ({ nextOffset }) => number(nextOffset),
        },
        {
          title: 'Lag',
          kind: 'number',
          cell: ({ lag }) => <Amount value={lag} of={longest} />,
        },
        queues.some(({ setAside }) => setAside > 0) && {
          title: 'Set aside',
          kind: 'number',
          cell: ({ setAside }) => number(setAside),
        },
        {
          title: 'Oldest',
          kind: 'number',
          cell: ({ lag, oldestAgeMs }) => (lag > 0 ? duration(oldestAgeMs) : UNKNOWN),
        },
        leases && {
          title: 'In flight',
          kind: 'number',
          secondary: true,
          cell: ({ inFlight }) => number(inFlight),
        },
        leases && {
          title: 'To retry',
          kind: 'number',
          secondary: true,
          cell: (queue) => number(queue.waitingForRetry),
        },
      ]}
    />
  );
}

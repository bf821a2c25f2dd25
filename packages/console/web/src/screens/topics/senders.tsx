import type { VNode } from 'preact';
import type { Senders } from '../../data/api.ts';
import { locate } from '../../data/route.ts';
import { useResource } from '../../data/use-resource.ts';
import { Card } from '../../parts/layout.tsx';
import { Empty } from '../../parts/notices.tsx';
import { PagedTable } from '../../parts/paging.tsx';
import { Shown } from '../../parts/shown.tsx';
import { Ago } from '../../parts/time.tsx';
import { countOf, number, UNKNOWN } from '../../text/format.ts';

/** Each reading fetches up to 50 messages. */
const SENDERS_MS = 30_000;

export function SendersCard({ topic }: { readonly topic: string }): VNode {
  const senders = useResource<Senders>(locate(['topics', topic, 'senders']), SENDERS_MS);
  const sampled = senders.data?.sampled ?? 0;
  return (
    <Card
      title="Senders"
      aside={sampled > 0 && <span class="muted">of {countOf(sampled, 'recent message')}</span>}
    >
      <Shown resource={senders}>
        {({ items }) =>
          items.length === 0 ? (
            <Empty title="No message tells who sends" />
          ) : (
            <PagedTable
              label="Senders"
              size={6}
              rows={items}
              keyOf={({ address }) => address}
              columns={[
                { title: 'Client', kind: 'rest', cell: ({ clientId, address }) => clientId ?? address },
                { title: 'Address', secondary: true, cell: ({ address }) => address },
                {
                  title: 'Its producer groups',
                  secondary: true,
                  cell: (one) => one.producerGroups.join(', ') || UNKNOWN,
                },
                { title: 'Messages', kind: 'number', cell: ({ messages }) => number(messages) },
                { title: 'Last', kind: 'number', cell: ({ lastAt }) => <Ago time={lastAt} /> },
              ]}
            />
          )
        }
      </Shown>
    </Card>
  );
}

import type { VNode } from 'preact';
import type { MessageFields, Messages } from '../../data/api.ts';
import { href, locate, useRoute } from '../../data/route.ts';
import { useResource } from '../../data/use-resource.ts';
import { Card } from '../../parts/layout.tsx';
import { Empty } from '../../parts/notices.tsx';
import { Filter } from '../../parts/paging.tsx';
import { Shown } from '../../parts/shown.tsx';
import { Table, type Column } from '../../parts/table.tsx';
import { Moment } from '../../parts/time.tsx';
import { UNKNOWN } from '../../text/format.ts';
import { keyOf, MESSAGE, MessageTable } from '../messages/message-table.tsx';

const LATEST = 8;
const COLUMNS_MAX = 8;

function FieldTable({ paths, items }: MessageFields): VNode {
  const columns = paths.map((path, at): Column<MessageFields['items'][number]> => ({
    title: path,
    cell: ({ fields: { [at]: value = null } }) =>
      value === null ? UNKNOWN : <code title={value}>{value}</code>,
  }));
  return (
    <Table
      label="Messages"
      rows={items}
      keyOf={keyOf}
      columns={[
        MESSAGE,
        ...columns,
        {
          title: 'Stored',
          kind: 'number',
          secondary: true,
          cell: ({ storedAt }) => <Moment time={storedAt} />,
        },
      ]}
    />
  );
}

/** The parameter `columns` of the address names fields of JSON bodies, which are then shown in place of the body. */
export function LatestMessages({ topic }: { readonly topic: string }): VNode {
  const typed = useRoute().query.get('columns') ?? '';
  const paths = typed
    .split(',')
    .flatMap((path) => path.trim() || [])
    .slice(0, COLUMNS_MAX)
    .join();
  const latest = useResource<Messages | MessageFields>(
    paths === ''
      ? locate(['messages'], { topic, limit: LATEST })
      : locate(['topics', topic, 'fields'], { paths, limit: LATEST }),
  );
  return (
    <Card
      title="Latest messages"
      aside={
        <>
          <span class="muted">Columns</span>
          <Filter label="JSON fields: id, user.name" parameter="columns" />
          <a href={href(['messages'], { topic })}>Browse all</a>
        </>
      }
    >
      <Shown resource={latest}>
        {(shown) => {
          if (shown.items.length === 0) return <Empty title="None is stored" />;
          return 'paths' in shown ? <FieldTable {...shown} /> : <MessageTable messages={shown.items} />;
        }}
      </Shown>
    </Card>
  );
}

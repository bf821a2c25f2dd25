import type { VNode } from 'preact';
import type { LetterGroups } from '../../data/api.ts';
import { href, locate, useRoute } from '../../data/route.ts';
import { useResource } from '../../data/use-resource.ts';
import { SameCommand } from '../../parts/command.tsx';
import { Card, Heading } from '../../parts/layout.tsx';
import { Empty } from '../../parts/notices.tsx';
import { Filter, Pager, useOffset } from '../../parts/paging.tsx';
import { Shown } from '../../parts/shown.tsx';
import { Table } from '../../parts/table.tsx';
import { Ago } from '../../parts/time.tsx';
import { countOf, number } from '../../text/format.ts';

export function LettersScreen(): VNode {
  const [offset, search] = [useOffset(), useRoute().query.get('search')];
  const groups = useResource<LetterGroups>(locate(['dead-letters'], { offset, search }), 10_000);
  return (
    <>
      <Heading title="Dead letters" about="Messages that a consumer group has given up on." />
      <Card
        title={
          groups.data === null || groups.data.missing.length > 0
            ? 'Groups'
            : countOf(groups.data.total, 'group')
        }
        aside={<Filter label="Filter by name" />}
      >
        <Shown resource={groups}>
          {({ items, total }) =>
            total > 0 ? (
              <>
                <Table
                  label="Groups with dead letters"
                  rows={items}
                  keyOf={({ group }) => group}
                  columns={[
                    {
                      title: 'Group',
                      cell: ({ group }) => <a href={href(['dead-letters', group])}>{group}</a>,
                    },
                    { title: 'Letters', kind: 'number', cell: ({ letters }) => number(letters) },
                    { title: 'Newest', kind: 'number', cell: ({ lastAt }) => <Ago time={lastAt} /> },
                  ]}
                />
                <Pager total={total} offset={offset} />
              </>
            ) : (
              <Empty
                title={
                  search === null
                    ? 'No dead letters'
                    : `No group with dead letters has “${search}” in its name`
                }
              >
                A message becomes one when its last retry fails, or when a consumer rejects it.
              </Empty>
            )
          }
        </Shown>
      </Card>
      <SameCommand of={groups.data} />
    </>
  );
}

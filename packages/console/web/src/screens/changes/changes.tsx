import type { VNode } from 'preact';
import type { Change, Changes } from '../../data/api.ts';
import { locate, useRoute } from '../../data/route.ts';
import { useResource } from '../../data/use-resource.ts';
import { SameCommand } from '../../parts/command.tsx';
import { Badge, Card, Facts, Heading, type Fact } from '../../parts/layout.tsx';
import { GroupLink, TopicLink } from '../../parts/links.tsx';
import { Empty } from '../../parts/notices.tsx';
import { Filter, Pager, useOffset } from '../../parts/paging.tsx';
import { Shown } from '../../parts/shown.tsx';
import { Table } from '../../parts/table.tsx';
import { Moment } from '../../parts/time.tsx';
import { capitalised, countOf, UNKNOWN } from '../../text/format.ts';

const TONES = { done: 'good', accepted: 'info', rejected: 'critical', unknown: 'warning' } as const;

function Resource({ resource }: Change): VNode {
  const [, kind, name = ''] = /^(Topic|Group):(.+)$/.exec(resource ?? '') ?? [];
  if (kind === 'Topic') return <TopicLink topic={name} />;
  return kind === 'Group' ? <GroupLink group={name} /> : <>{resource ?? UNKNOWN}</>;
}

function differences({ before, after }: Change): Fact[] {
  return Object.keys({ ...before, ...after }).map((name) => {
    const values = [before, after].flatMap((state) =>
      state === null ? [] : [JSON.stringify(state[name] ?? null)],
    );
    return [name, <code>{values.join(' → ')}</code>];
  });
}

function Action(change: Change): VNode {
  const { action, outcome, reason, request, nodeId } = change;
  return (
    <details class="change">
      <summary>
        {capitalised(action)} {outcome !== 'done' && <Badge tone={TONES[outcome]}>{outcome}</Badge>}
      </summary>
      <Facts facts={[['Reason', reason], ...differences(change), ['Request', `${request}, on ${nodeId}`]]} />
    </details>
  );
}

export function ChangesScreen(): VNode {
  const [offset, search] = [useOffset(), useRoute().query.get('search')];
  const changes = useResource<Changes>(locate(['changes'], { offset, search }), 5000);
  return (
    <>
      <Heading title="Changes" about="Who changed what, from the audit logs of the nodes." />
      <Card
        title={changes.data === null ? 'Changes' : countOf(changes.data.total, 'change')}
        aside={<Filter label="Action, name or user" />}
      >
        <Shown resource={changes}>
          {({ items, total, completeSince }) => (
            <>
              {total > 0 ? (
                <Table
                  label="Changes"
                  rows={items}
                  keyOf={(change) => JSON.stringify(change)}
                  columns={[
                    { title: 'Time', cell: ({ time }) => <Moment time={time} /> },
                    { title: 'Change', kind: 'prose', cell: Action },
                    { title: 'Of', cell: Resource },
                    { title: 'User', cell: ({ user }) => user ?? UNKNOWN },
                    {
                      title: 'From',
                      secondary: true,
                      cell: ({ address }) => <span class="muted">{address}</span>,
                    },
                    {
                      title: 'Broker group',
                      secondary: true,
                      cell: ({ brokerName }) => brokerName ?? UNKNOWN,
                    },
                  ]}
                />
              ) : (
                <Empty
                  title={search === null ? 'Nothing has been changed yet' : `No change mentions “${search}”`}
                >
                  Changes of topics, groups, offsets, users and nodes appear here, whichever tool made them.
                </Empty>
              )}
              <Pager total={total} offset={offset} />
              {completeSince !== null && (
                <p class="pager">
                  <span>
                    Complete since <Moment time={completeSince} />. Earlier changes are in the audit logs.
                  </span>
                </p>
              )}
            </>
          )}
        </Shown>
      </Card>
      <SameCommand command={changes.data?.command} />
    </>
  );
}

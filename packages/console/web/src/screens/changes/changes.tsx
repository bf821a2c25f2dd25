import type { VNode } from 'preact';
import type { Change, Changes } from '../../data/api.ts';
import { href, locate, useRoute } from '../../data/route.ts';
import { useResource } from '../../data/use-resource.ts';
import { SameCommand } from '../../parts/command.tsx';
import { Badge, Card, Facts, Heading, type Fact } from '../../parts/layout.tsx';
import { GroupLink, TopicLink } from '../../parts/links.tsx';
import { Empty } from '../../parts/notices.tsx';
import { Filter, Pager, useOffset } from '../../parts/paging.tsx';
import { Shown } from '../../parts/shown.tsx';
import { Table } from '../../parts/table.tsx';
import { Ago, Moment } from '../../parts/time.tsx';
import { capitalised, countOf, UNKNOWN } from '../../text/format.ts';
import { merged, type MergedChange } from './merged.ts';
import { differencesOf, summaryOf } from './summary.ts';

const TONES = { done: 'good', accepted: 'info', rejected: 'critical', unknown: 'warning' } as const;

/** The audit log names them by their log address. */
const MESSAGES: Readonly<Record<string, string>> = {
  Timer: 'a delayed message',
  Transaction: 'a transaction',
};

function Resource({ resource, messageId }: Change): VNode {
  const message = MESSAGES[/^(Timer|Transaction):/.exec(resource ?? '')?.[1] ?? ''];
  if (message !== undefined)
    return messageId === null ? <>{message}</> : <a href={href(['messages', messageId])}>{message}</a>;
  const [, kind, name = ''] = /^(Topic|Group|Node|Broker):(.+)$/.exec(resource ?? '') ?? [];
  if (kind === 'Node' || kind === 'Broker') return <a href={href(['cluster'])}>{name.split('/')[0]}</a>;
  if (kind === 'Topic') return <TopicLink topic={name} />;
  return kind === 'Group' ? <GroupLink group={name} /> : <>{resource ?? UNKNOWN}</>;
}

function Action({ action, outcome }: Change): VNode {
  return (
    <>
      {capitalised(action)} {outcome !== 'done' && <Badge tone={TONES[outcome]}>{outcome}</Badge>}
    </>
  );
}

function Details(change: Change): VNode {
  const { time, reason, request } = change;
  const facts = differencesOf(change).map(([name, values]): Fact => [name, <code>{values}</code>]);
  return (
    <details class="change">
      <summary>{reason ?? (summaryOf(change) || 'details')}</summary>
      <Facts
        facts={[
          ['Time', <Moment time={time} />],
          ['Reason', reason],
          ...facts,
          ['Request', <code>{request}</code>],
        ]}
      />
    </details>
  );
}

function Place({ brokerNames, nodeId }: MergedChange): VNode {
  const names = brokerNames.join(', ') || nodeId;
  return (
    <span class="muted" title={names}>
      {brokerNames.length > 1
        ? countOf(brokerNames.length, 'broker group')
        : names.replace(/^(name server) .*/, '$1')}
    </span>
  );
}

export function ChangesScreen(): VNode {
  const [offset, search] = [useOffset(), useRoute().query.get('search')];
  const changes = useResource<Changes>(locate(['changes'], { offset, search }), 5000);
  return (
    <>
      <Heading title="Changes" about="Who changed what, from the audit logs of the nodes." />
      <Card title="Newest first" aside={<Filter label="Action, name or user" />}>
        <Shown resource={changes}>
          {({ items, total, completeSince }) => (
            <>
              {total > 0 ? (
                <Table<MergedChange>
                  label="Changes"
                  rows={merged(items)}
                  keyOf={(change) => JSON.stringify(change)}
                  columns={[
                    { title: 'Time', cell: ({ time }) => <Ago time={time} /> },
                    { title: 'Change', cell: Action },
                    { title: 'Of', cell: Resource },
                    { title: 'Details', kind: 'rest', cell: Details },
                    items.some(({ user }) => user !== null) && {
                      title: 'User',
                      cell: ({ user }) => user ?? UNKNOWN,
                    },
                    {
                      title: 'From',
                      secondary: true,
                      cell: ({ address }) => <span class="muted">{address}</span>,
                    },
                    { title: 'In', secondary: true, cell: Place },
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
                    Complete since <Moment time={completeSince} />. Of earlier changes, some are only in the
                    audit logs.
                  </span>
                </p>
              )}
            </>
          )}
        </Shown>
      </Card>
      <SameCommand of={changes.data} />
    </>
  );
}

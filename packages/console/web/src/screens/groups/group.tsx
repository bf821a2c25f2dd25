import type { VNode } from 'preact';
import type { Deliveries, Group, GroupUpdate } from '../../data/api.ts';
import { isPartial } from '../../data/partial.ts';
import { go, href, locate } from '../../data/route.ts';
import { slopeOf, useReadings } from '../../data/trend.ts';
import { useResource } from '../../data/use-resource.ts';
import { BacklogFigures } from '../../parts/backlog.tsx';
import { ChangeButton } from '../../parts/change.tsx';
import { SameCommand } from '../../parts/command.tsx';
import { DialogButton } from '../../parts/dialog.tsx';
import { FindingList } from '../../parts/findings.tsx';
import { Card, Figure, Heading } from '../../parts/layout.tsx';
import { TopicLink } from '../../parts/links.tsx';
import { Empty } from '../../parts/notices.tsx';
import { PagedTable } from '../../parts/paging.tsx';
import { Shown } from '../../parts/shown.tsx';
import { duration, number, sum, UNKNOWN } from '../../text/format.ts';
import { clearsAt } from './clearing.ts';
import { AttemptsCard, UnfinishedCard } from './group-deliveries.tsx';
import { LimitsCard, LimitsDialog } from './group-limits.tsx';
import { GroupMembers } from './group-members.tsx';
import { GroupQueues } from './group-queues.tsx';
import { GroupState } from './group-table.tsx';
import { GroupTrend } from './group-trend.tsx';
import { ReplayDialog } from './replay-dialog.tsx';
import { ResetDialog } from './reset-dialog.tsx';

/** Each reading fetches messages. */
const DELIVERIES_MS = 10_000;

function topicsOf({ topics, subscriptions }: Group): readonly string[] {
  return [...new Set([...topics, ...subscriptions].map(({ topic }) => topic))];
}

function Actions({ group }: { readonly group: Group }): VNode {
  const { group: name, paused } = group;
  const path = locate(['groups', name]);
  const topics = topicsOf(group);
  const replayable = group.broadcasting ? [] : topics.filter((topic) => !topic.startsWith('%'));
  const toggle = paused ? 'Resume' : 'Pause';
  return (
    <>
      <a class="button" href={href(['dead-letters', name])}>
        Dead letters
      </a>
      {replayable.length > 0 && (
        <DialogButton label="Replay">
          {(close) => <ReplayDialog group={name} topics={replayable} onClose={close} />}
        </DialogButton>
      )}
      {topics.length > 0 && (
        <DialogButton label="Rewind or skip">
          {(close) => <ResetDialog group={name} topics={topics} onClose={close} />}
        </DialogButton>
      )}
      <DialogButton label="Limits">
        {(close) => (
          <LimitsDialog
            group={group}
            topics={topics.filter((topic) => !topic.startsWith('%RETRY%'))}
            onClose={close}
          />
        )}
      </DialogButton>
      <ChangeButton
        label={toggle}
        title={`${toggle} ${name}`}
        confirm={toggle}
        change={{ method: 'PATCH', path, body: { paused: !paused } satisfies GroupUpdate }}
      />
      <ChangeButton
        label="Delete"
        title={`Delete ${name}`}
        confirm="Delete the group"
        destructive
        change={{ method: 'DELETE', path }}
        onDone={() => go(href(['groups']))}
      />
    </>
  );
}

function Subscriptions({ group }: { readonly group: Group }): VNode {
  const topics = topicsOf(group);
  if (topics.length === 0)
    return <Empty title="None yet">Topics appear when a consumer subscribes to them.</Empty>;
  const filtersOf = (name: string): string =>
    group.subscriptions.flatMap(({ topic, expression }) => (topic === name ? [expression] : [])).join('; ');
  return (
    <PagedTable
      label="Subscriptions"
      size={6}
      rows={topics}
      keyOf={(topic) => topic}
      columns={[
        { title: 'Topic', cell: (topic) => <TopicLink topic={topic} /> },
        { title: 'Filter', kind: 'prose', cell: (topic) => <code>{filtersOf(topic) || UNKNOWN}</code> },
        {
          title: 'Lag',
          kind: 'number',
          cell: (name) => number(group.topics.find(({ topic }) => topic === name)?.lag),
        },
        group.missed > 0 && {
          title: 'Missed',
          kind: 'number',
          cell: (name) => number(group.topics.find(({ topic }) => topic === name)?.missed),
        },
      ]}
    />
  );
}

function Details({ group }: { readonly group: Group }): VNode {
  const { lag, findings, queues } = group;
  const partial = isPartial(group);
  const readings = useReadings(group, () => [['lag', lag]]);
  const deliveries = useResource<Deliveries>(locate(['groups', group.group, 'deliveries']), DELIVERIES_MS);
  return (
    <>
      <dl class="card padded figures">
        <Figure label="State" value={<GroupState {...group} members={group.members.length} />} />
        <Figure label="Lag" value={group.broadcasting ? UNKNOWN : sum(lag, partial)} />
        {group.setAside > 0 && <Figure label="Set aside" value={sum(group.setAside, partial)} />}
        {group.missed > 0 && <Figure label="Missed" value={sum(group.missed, partial)} />}
        <Figure label="Oldest waiting" value={lag > 0 ? duration(group.oldestAgeMs) : UNKNOWN} />
        <Figure label="Clears at" value={partial ? UNKNOWN : clearsAt(group, slopeOf(readings, 'lag'))} />
        <Figure label="In flight" value={sum(group.inFlight, partial)} />
        <Figure label="To retry" value={sum(group.waitingForRetry, partial)} />
        <Figure label="Retries allowed" value={number(group.retries)} />
        {group.priorityFactor < 100 && (
          <Figure label="Priority factor" value={group.priorityFactor} unit="%" />
        )}
        {group.temporary && <Figure label="Retention" value="temporary group" />}
        <BacklogFigures backlogs={group.backlogs} of="group" />
      </dl>
      {findings.length > 0 && (
        <Card title="Needs attention">
          <FindingList findings={findings} />
        </Card>
      )}
      {group.limits.length > 0 && <LimitsCard limits={group.limits} />}
      <UnfinishedCard deliveries={deliveries} />
      {!group.broadcasting && <GroupTrend group={group} />}
      <div class="columns">
        <Card title="Subscriptions">
          <Subscriptions group={group} />
        </Card>
        <AttemptsCard deliveries={deliveries} />
      </div>
      <Card title="Consumers">
        <GroupMembers members={group.members} />
      </Card>
      <Card title="Queues">
        {queues.length > 0 ? (
          <GroupQueues queues={queues} />
        ) : (
          <Empty title="The brokers have no offsets of this group">
            {group.broadcasting
              ? 'Broadcasting consumers keep their own.'
              : 'It has not consumed anything yet.'}
          </Empty>
        )}
      </Card>
      <SameCommand of={group} />
    </>
  );
}

export function GroupScreen({ name }: { readonly name: string }): VNode {
  const group = useResource<Group>(locate(['groups', name]));
  return (
    <>
      <Heading title={name} parent={<a href={href(['groups'])}>Consumer groups</a>}>
        {group.data !== null && <Actions group={group.data} />}
      </Heading>
      <Shown resource={group}>{(data) => <Details group={data} />}</Shown>
    </>
  );
}

import type { VNode } from 'preact';
import type { Topic, TopicChange } from '../../data/api.ts';
import { isPartial } from '../../data/partial.ts';
import { usePast, withPast } from '../../data/past.ts';
import { go, href, locate } from '../../data/route.ts';
import { rateOf, ratesOf, useReadings, type Reading } from '../../data/trend.ts';
import { useResource } from '../../data/use-resource.ts';
import { BacklogFigures } from '../../parts/backlog.tsx';
import { ChangeButton } from '../../parts/change.tsx';
import { SameCommand } from '../../parts/command.tsx';
import { DialogButton } from '../../parts/dialog.tsx';
import { Card, Figure, Heading } from '../../parts/layout.tsx';
import { LineChart } from '../../parts/line-chart.tsx';
import { GroupLink } from '../../parts/links.tsx';
import { Empty } from '../../parts/notices.tsx';
import { PagedTable } from '../../parts/paging.tsx';
import { Shown } from '../../parts/shown.tsx';
import { Ago } from '../../parts/time.tsx';
import { duration, exactDuration, number, rate, sum, UNKNOWN } from '../../text/format.ts';
import { SendDialog } from '../messages/send-dialog.tsx';
import { LatestMessages } from './latest-messages.tsx';
import { SendersCard } from './senders.tsx';
import { sizeOf } from './size.ts';
import {
  Affected,
  DeduplicationDialog,
  hasPriorities,
  homesOf,
  LevelsDialog,
  PlacementDialog,
  QueuesDialog,
} from './topic-dialogs.tsx';

function readersOf(topic: Topic | null): string[] {
  return topic?.groups.map(({ group }) => group) ?? [];
}

function Traffic({
  topic,
  readings,
}: {
  readonly topic: string;
  readonly readings: readonly Reading[];
}): VNode {
  const points = withPast(usePast('topics', topic), 'stored', ratesOf(readings, 'stored'));
  return (
    <Card title="Traffic" aside={<span class="muted">messages per second</span>}>
      <LineChart format={rate} series={[{ name: 'Stored', colour: 1, points }]} />
    </Card>
  );
}

function Figures({
  topic,
  readings,
}: {
  readonly topic: Topic;
  readonly readings: readonly Reading[];
}): VNode {
  const { messages, lastMessageAt } = topic;
  const brokers = homesOf(topic);
  const left = topic.brokers.filter((one) => !brokers.includes(one));
  const partial = isPartial(topic, readersOf(topic));
  /** A setting is that of each broker group, and they may differ. */
  const all = (of: (broker: Topic['brokers'][number]) => string): string =>
    [...new Set(brokers.map(of))].join(', ');
  const access = all(({ readable, writable }) =>
    readable ? (writable ? 'read, write' : 'read only') : writable ? 'write only' : 'closed',
  );
  return (
    <dl class="card padded figures">
      <Figure label="Messages" value={sum(messages, partial)} />
      <Figure label="Size" value={sizeOf(topic, partial)} />
      <Figure label="Per second" value={partial ? UNKNOWN : rate(rateOf(readings, 'stored'))} />
      <Figure label="Oldest message" value={<Ago time={topic.oldestMessageAt} />} />
      <Figure label="Last message" value={<Ago time={lastMessageAt} />} />
      <Figure
        label="Queues"
        value={sum(
          brokers.reduce(
            (total, { writeQueues, movingTo }) => total + (movingTo === null ? writeQueues : 0),
            0,
          ),
          partial,
        )}
      />
      <Figure
        label="Retention"
        value={all(({ retentionMs }) => (retentionMs === null ? 'default' : duration(retentionMs)))}
      />
      <Figure label="Access" value={access} />
      {brokers.some(({ type }) => type !== 'unspecified') && (
        <Figure label="Type" value={all(({ type }) => type)} />
      )}
      {hasPriorities(topic) && (
        <Figure label="Priority levels" value={all(({ priorityLevels }) => number(priorityLevels))} />
      )}
      {brokers.some(({ deduplicationWindowMs }) => deduplicationWindowMs !== null) && (
        <Figure
          label="Deduplication"
          value={all(({ deduplicationWindowMs: ms }) => (ms === null ? 'none' : exactDuration(ms)))}
        />
      )}
      {brokers.some(
        (one) => (one.deduplicationWindowKeptMs ?? Infinity) < (one.deduplicationWindowMs ?? 0),
      ) && (
        <Figure
          label="Room for keys of only"
          value={duration(Math.min(...brokers.flatMap((one) => one.deduplicationWindowKeptMs ?? [])))}
        />
      )}
      {brokers.some(({ oneBrokerGroup }) => oneBrokerGroup) && (
        <Figure label="Stays in" value={all(({ brokerName, movingTo }) => movingTo ?? brokerName)} />
      )}
      {left.length > 0 && (
        <Figure label="Old queues in" value={left.map(({ brokerName }) => brokerName).join(', ')} />
      )}
      <BacklogFigures backlogs={topic.backlogs} of="topic" />
    </dl>
  );
}

function Readers({ topic: { groups } }: { readonly topic: Topic }): VNode {
  if (groups.length === 0) return <Empty title="No group consumes this topic" />;
  return (
    <PagedTable
      label="Consumer groups"
      size={8}
      rows={groups}
      keyOf={({ group }) => group}
      columns={[
        { title: 'Group', cell: ({ group }) => <GroupLink group={group} /> },
        { title: 'Consumers', kind: 'number', cell: ({ members }) => number(members) },
        { title: 'Lag', kind: 'number', cell: ({ lag }) => number(lag) },
        {
          title: 'Oldest',
          kind: 'number',
          cell: ({ lag, oldestAgeMs }) => (lag === 0 ? UNKNOWN : duration(oldestAgeMs)),
        },
      ]}
    />
  );
}

function Queues({ topic }: { readonly topic: Topic }): VNode {
  const isOld = (name: string): boolean =>
    topic.brokers.some(({ brokerName, movingTo }) => brokerName === name && movingTo !== null);
  return (
    <PagedTable
      label="Queues"
      size={8}
      rows={topic.queues.toSorted((a, b) => Number(isOld(a.brokerName)) - Number(isOld(b.brokerName)))}
      keyOf={({ brokerName, queueId }) => `${brokerName} ${queueId}`}
      columns={[
        {
          title: 'Queue',
          cell: ({ brokerName, queueId }) => `${brokerName} / ${queueId}${isOld(brokerName) ? ' (old)' : ''}`,
        },
        hasPriorities(topic) && {
          title: 'Priority',
          kind: 'number',
          cell: ({ priority }) => number(priority),
        },
        {
          title: 'First offset',
          kind: 'number',
          secondary: true,
          cell: ({ firstOffset }) => number(firstOffset),
        },
        { title: 'Next offset', kind: 'number', cell: ({ nextOffset }) => number(nextOffset) },
        { title: 'Last message', kind: 'number', cell: ({ lastMessageAt }) => <Ago time={lastMessageAt} /> },
      ]}
    />
  );
}

export function TopicScreen({ name }: { readonly name: string }): VNode {
  const path = locate(['topics', name]);
  const topic = useResource<Topic>(path);
  const { data } = topic;
  const readings = useReadings(data, ({ storedEver }) => [['stored', storedEver]], readersOf(data));
  return (
    <>
      <Heading title={name} parent={<a href={href(['topics'])}>Topics</a>}>
        {data !== null && (
          <>
            <a class="button" href={href(['schedules'], { topic: name })}>
              Schedules
            </a>
            <DialogButton label="Send a message">
              {(close) => <SendDialog topic={name} onClose={close} />}
            </DialogButton>
            {!hasPriorities(data) && (
              <DialogButton label="Change queues">
                {(close) => <QueuesDialog topic={data} onClose={close} />}
              </DialogButton>
            )}
            <DialogButton label={hasPriorities(data) ? 'Change levels' : 'Priorities'}>
              {(close) => <LevelsDialog topic={data} onClose={close} />}
            </DialogButton>
            <DialogButton label="Placement">
              {(close) => <PlacementDialog topic={data} onClose={close} />}
            </DialogButton>
            <DialogButton label="Deduplication">
              {(close) => <DeduplicationDialog topic={data} onClose={close} />}
            </DialogButton>
            <ChangeButton<TopicChange>
              label="Purge"
              title={`Purge ${name}`}
              confirm="Remove its messages"
              destructive
              change={{ method: 'POST', path: locate(['topics', name, 'purge']) }}
              details={Affected}
            />
            <ChangeButton<TopicChange>
              label="Delete"
              title={`Delete ${name}`}
              confirm="Delete the topic"
              destructive
              change={{ method: 'DELETE', path }}
              details={Affected}
              onDone={() => go(href(['topics']))}
            />
          </>
        )}
      </Heading>
      <Shown resource={topic}>
        {(shown) => (
          <>
            <Figures topic={shown} readings={readings} />
            <div class="columns">
              <Traffic topic={shown.topic} readings={readings} />
              <Card title="Consumer groups">
                <Readers topic={shown} />
              </Card>
            </div>
            <LatestMessages topic={name} />
            <SendersCard topic={name} />
            <Card title="Queues">
              <Queues topic={shown} />
            </Card>
            <SameCommand of={shown} />
          </>
        )}
      </Shown>
    </>
  );
}

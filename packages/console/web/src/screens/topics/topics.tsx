import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { Topics, TopicSummary } from '../../data/api.ts';
import { isPartial } from '../../data/partial.ts';
import { go, hrefWith, locate, useRoute } from '../../data/route.ts';
import { rateOf, useReadings } from '../../data/trend.ts';
import { useResource } from '../../data/use-resource.ts';
import { SameCommand } from '../../parts/command.tsx';
import { DialogButton } from '../../parts/dialog.tsx';
import { Badge, Card, Heading } from '../../parts/layout.tsx';
import { TopicLink } from '../../parts/links.tsx';
import { Empty } from '../../parts/notices.tsx';
import { Filter, Pager, useOffset } from '../../parts/paging.tsx';
import { Shown } from '../../parts/shown.tsx';
import { Table } from '../../parts/table.tsx';
import { Ago } from '../../parts/time.tsx';
import { countOf, exactDuration, rate, sum, UNKNOWN } from '../../text/format.ts';
import { sizeOf } from './size.ts';
import { CreateTopicDialog } from './topic-dialogs.tsx';

/** Each reading asks every broker group about every topic of the page. */
const TOPICS_MS = 10_000;
/** A rate needs two readings, so the second comes early. */
const SECOND_MS = 2_000;

function Kind({ type, features }: TopicSummary): VNode {
  const { priorityLevels = null, deduplicationWindowMs: windowMs = null, oneBrokerGroup } = features ?? {};
  return (
    <>
      {type === 'unspecified' ? <span class="muted">any</span> : (type ?? UNKNOWN)}
      {priorityLevels !== null && `, ${countOf(priorityLevels, 'level')}`}{' '}
      {windowMs !== null && <Badge tone="neutral">keys for {exactDuration(windowMs)}</Badge>}{' '}
      {oneBrokerGroup === true && <Badge tone="neutral">one group</Badge>}
    </>
  );
}

export function TopicsScreen(): VNode {
  const { query } = useRoute();
  const [offset, search, all] = [useOffset(), query.get('search'), query.has('all')];
  const [everyMs, setEveryMs] = useState<number | null>(null);
  const topics = useResource<Topics>(locate(['topics'], { offset, search, all: all || null }), everyMs);
  const isLoaded = topics.data !== null;
  useEffect(() => {
    const timer = isLoaded ? setTimeout(() => setEveryMs(TOPICS_MS), SECOND_MS) : undefined;
    return () => clearTimeout(timer);
  }, [isLoaded]);
  const partial = topics.data !== null && isPartial(topics.data);
  const readings = useReadings(topics.data, ({ items }) =>
    items.map(({ topic, storedEver }) => [topic, storedEver] as const),
  );
  return (
    <>
      <Heading title="Topics" about="Where producers send their messages.">
        <DialogButton label="Create a topic">{(close) => <CreateTopicDialog onClose={close} />}</DialogButton>
      </Heading>
      <Card
        title={topics.data === null ? 'Topics' : countOf(topics.data.total, 'topic')}
        aside={
          <>
            <label class="row muted">
              <input
                type="checkbox"
                checked={all}
                onChange={() => go(hrefWith({ all: !all || null, offset: null }))}
              />
              System topics
            </label>
            <Filter label="Filter by name" />
          </>
        }
      >
        <Shown resource={topics}>
          {({ items, total }) =>
            total > 0 ? (
              <>
                <Table
                  label="Topics"
                  rows={items}
                  keyOf={({ topic }) => topic}
                  columns={[
                    { title: 'Topic', cell: ({ topic }) => <TopicLink topic={topic} /> },
                    {
                      title: 'Type',
                      secondary: true,
                      cell: Kind,
                    },
                    {
                      title: 'Queues',
                      kind: 'number',
                      secondary: true,
                      cell: ({ queues }) => sum(queues, partial),
                    },
                    { title: 'Messages', kind: 'number', cell: ({ messages }) => sum(messages, partial) },
                    {
                      title: 'Size',
                      kind: 'number',
                      secondary: true,
                      cell: (topic) => sizeOf(topic, partial),
                    },
                    {
                      title: 'Per second',
                      kind: 'number',
                      cell: ({ topic }) => (partial ? UNKNOWN : rate(rateOf(readings, topic))),
                    },
                    {
                      title: 'Oldest message',
                      secondary: true,
                      kind: 'number',
                      cell: (topic) => <Ago time={topic.oldestMessageAt} />,
                    },
                    {
                      title: 'Last message',
                      secondary: true,
                      kind: 'number',
                      cell: (topic) => <Ago time={topic.lastMessageAt} />,
                    },
                  ]}
                />
                <Pager total={total} offset={offset} />
              </>
            ) : search === null ? (
              <Empty title="No topics yet" command='ledgermq send hello "it works"'>
                Create one here, or send a first message.
              </Empty>
            ) : (
              <Empty title={`No topic has “${search}” in its name`} />
            )
          }
        </Shown>
      </Card>
      <SameCommand of={topics.data} />
    </>
  );
}

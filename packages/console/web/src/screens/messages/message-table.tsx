import type { VNode } from 'preact';
import type { MessageSummary } from '../../data/api.ts';
import { href } from '../../data/route.ts';
import { TopicLink } from '../../parts/links.tsx';
import { Table, type Column } from '../../parts/table.tsx';
import { Moment } from '../../parts/time.tsx';
import { number, UNKNOWN } from '../../text/format.ts';
import { BodyPreview } from './body.tsx';

export function keyOf({ id }: MessageSummary): string {
  return id;
}

export const MESSAGE: Column<MessageSummary> = {
  title: 'Message',
  cell: ({ id, msgId, topic, keys }) => (
    <a href={href(['messages', id], { topic })} title={msgId}>
      {keys.length > 0 ? keys.join(' ') : `…${msgId.slice(-12)}`}
    </a>
  ),
};
export const TOPIC: Column<MessageSummary> = {
  title: 'Topic',
  cell: ({ topic }) => <TopicLink topic={topic} />,
};
export const BODY: Column<MessageSummary> = {
  title: 'Body',
  kind: 'rest',
  secondary: true,
  cell: ({ body }) => <BodyPreview body={body} />,
};

interface MessageTableProps {
  readonly messages: readonly MessageSummary[];
  readonly withTopics?: boolean;
}

export function MessageTable({ messages, withTopics = false }: MessageTableProps): VNode {
  return (
    <Table
      label="Messages"
      rows={messages}
      keyOf={keyOf}
      columns={[
        MESSAGE,
        withTopics && TOPIC,
        { title: 'Tag', secondary: true, cell: ({ tag }) => tag ?? UNKNOWN },
        BODY,
        {
          title: 'Queue and offset',
          secondary: true,
          cell: ({ topic, storedIn, brokerName, queueId, queueOffset }) => (
            <span class="muted">
              {storedIn === topic ? `${brokerName} / ${queueId} @ ${number(queueOffset)}` : storedIn}
            </span>
          ),
        },
        { title: 'Stored', kind: 'number', cell: ({ storedAt }) => <Moment time={storedAt} /> },
      ]}
    />
  );
}

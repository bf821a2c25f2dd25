import type { VNode } from 'preact';
import type { Timer, Timers } from '../../data/api.ts';
import { locate, useRoute } from '../../data/route.ts';
import { useResource } from '../../data/use-resource.ts';
import { ChangeButton } from '../../parts/change.tsx';
import { SameCommand } from '../../parts/command.tsx';
import { Badge, Card } from '../../parts/layout.tsx';
import { Empty } from '../../parts/notices.tsx';
import { CursorPager } from '../../parts/paging.tsx';
import { Shown } from '../../parts/shown.tsx';
import { Table } from '../../parts/table.tsx';
import { Ago } from '../../parts/time.tsx';
import { countOf } from '../../text/format.ts';
import { BODY, keyOf, MESSAGE, TOPIC } from '../messages/message-table.tsx';
import { DueChart } from './due-chart.tsx';

export function TimerButtons({ id, name }: { readonly id: string; readonly name: string }): VNode {
  return (
    <>
      <ChangeButton
        small
        label="Deliver now"
        title={`Deliver now: ${name}`}
        confirm="Deliver now"
        change={{ method: 'POST', path: locate(['timers', id, 'deliver']) }}
      />
      <ChangeButton
        small
        destructive
        label="Cancel"
        title={`Cancel the delivery of ${name}`}
        confirm="Never deliver it"
        change={{ method: 'POST', path: locate(['timers', id, 'cancel']) }}
      />
    </>
  );
}

function Due({ dueAt, retryOf }: Timer): VNode {
  return (
    <>
      {retryOf !== null && <Badge tone="warning">retry of {retryOf}</Badge>} <Ago time={dueAt} />
    </>
  );
}

export function TimersCard(): VNode {
  const cursor = useRoute().query.get('timers');
  const timers = useResource<Timers>(locate(['timers'], { cursor, limit: 10 }));
  return (
    <>
      <Card
        title="Delayed messages and retries"
        aside={
          timers.data?.missing.length === 0 && (
            <span class="muted">{countOf(timers.data.total, 'message')}</span>
          )
        }
      >
        <Shown resource={timers}>
          {({ items, next, total, buckets }) =>
            total > 0 ? (
              <>
                <DueChart buckets={buckets} />
                <Table<Timer>
                  label="Delayed messages"
                  rows={items}
                  keyOf={keyOf}
                  columns={[
                    MESSAGE,
                    { ...TOPIC, secondary: true },
                    BODY,
                    { title: 'Due', kind: 'number', cell: Due },
                    {
                      title: 'Actions',
                      kind: 'actions',
                      cell: ({ id, keys, msgId }) => <TimerButtons id={id} name={keys[0] ?? msgId} />,
                    },
                  ]}
                />
                <CursorPager next={next} parameter="timers" />
              </>
            ) : (
              <Empty title="No message waits for its time">
                Retries under a lease are shown with their group.
              </Empty>
            )
          }
        </Shown>
      </Card>
      <SameCommand of={timers.data} />
    </>
  );
}

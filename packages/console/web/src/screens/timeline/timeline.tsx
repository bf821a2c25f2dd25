import type { VNode } from 'preact';
import type { Timeline } from '../../data/api.ts';
import { href, locate, useRoute } from '../../data/route.ts';
import { useResource } from '../../data/use-resource.ts';
import { SameCommand } from '../../parts/command.tsx';
import { DialogButton } from '../../parts/dialog.tsx';
import { Badge, Card, Heading } from '../../parts/layout.tsx';
import { TopicLink } from '../../parts/links.tsx';
import { Empty } from '../../parts/notices.tsx';
import { CursorPager } from '../../parts/paging.tsx';
import { Shown } from '../../parts/shown.tsx';
import { Ago, Moment } from '../../parts/time.tsx';
import { LetterButtons } from '../dead-letters/letter-actions.tsx';
import { ReplayDialog } from '../groups/replay-dialog.tsx';
import { Answer, StateBadge } from '../messages/explanations.tsx';
import { TimerButtons } from '../waiting/timers.tsx';

type Row = Timeline['items'][number];
type Outcome = Row['groups'][number];

/** A timeline asks every broker group about every consumer group, so it is read less often than a list. */
const EVERY_MS = 10_000;

/** The states in which a consumer group will not get the message again by itself. */
const REPLAYABLE: ReadonlySet<Outcome['state']> = new Set(['handled', 'skipped', 'before-start']);

function GroupEntry({
  row,
  outcome,
  of,
}: {
  readonly row: Row;
  readonly outcome: Outcome;
  readonly of: string;
}): VNode {
  const { group, state, error, nextRetryAt, deadLetterId, resent, correction, replayed } = outcome;
  return (
    <Answer explanation={outcome} topic={row.topic}>
      {error !== null && !outcome.answer.includes(error) && (
        <p>
          Last error: <code>{error}</code>
        </p>
      )}
      {correction !== null && (
        <p>
          <a href={href(['messages', correction.id])}>Corrected</a> to{' '}
          <code>{correction.preview ?? 'a body that is no text'}</code>
        </p>
      )}
      <div class="row">
        {nextRetryAt !== null && (
          <span>
            Next retry <Ago time={nextRetryAt} />
          </span>
        )}
        {resent && correction === null && <Badge tone="info">resent</Badge>}
        {replayed && <Badge tone="info">replayed</Badge>}
        {deadLetterId !== null && <LetterButtons group={group} id={deadLetterId} name={row.keys[0] ?? of} />}
        {row.hasKey && REPLAYABLE.has(state) && (
          <DialogButton small label="Replay" name={`Replay ${of} of ${row.topic} to ${group}`}>
            {(close) => <ReplayDialog group={group} topics={[row.topic]} messageKey={of} onClose={close} />}
          </DialogButton>
        )}
      </div>
    </Answer>
  );
}

function MessageEntry({
  row,
  input,
  of,
}: {
  readonly row: Row;
  readonly input: Row | undefined;
  readonly of: string;
}): VNode {
  const { id, topic, time, state, timer, tags, preview, emittedBy, groups } = row;
  return (
    <li>
      <header class="row">
        <Moment time={time} />
        <strong>
          <TopicLink topic={topic} />
        </strong>
        {tags !== null && <Badge tone="neutral">{tags}</Badge>}
        {state !== 'stored' && <StateBadge state={state} />}
        {emittedBy !== null && (
          <p class="muted">
            emitted from{' '}
            <a href={href(['messages', input?.id ?? emittedBy])}>{input?.topic ?? 'its input'}</a>
          </p>
        )}
        {timer !== null && (
          <>
            <span>
              due <Ago time={timer.dueAt} />
            </span>
            <TimerButtons id={timer.id} name={`${of} to ${topic}`} />
          </>
        )}
      </header>
      <a class="mono" href={href(['messages', id], { topic })}>
        {preview || 'Open the message'}
      </a>
      {state === 'stored' && groups.length === 0 && <p class="muted">No consumer group is shown for it.</p>}
      <ol class="entries explanations">
        {groups.map((outcome) => (
          <GroupEntry key={outcome.group} row={row} outcome={outcome} of={of} />
        ))}
      </ol>
    </li>
  );
}

export function TimelineScreen({ name: key }: { readonly name: string }): VNode {
  const { query } = useRoute();
  const timeline = useResource<Timeline>(
    locate(['timeline'], { key, topic: query.get('topic'), cursor: query.get('cursor') }),
    EVERY_MS,
  );
  return (
    <>
      <Heading
        title={key}
        parent={<a href={href(['messages'], { key })}>Messages</a>}
        about="The messages with this key in all topics, their outputs, and what each consumer group did."
      />
      <Card title="Timeline">
        <Shown resource={timeline}>
          {({ items, earlier, missing }) => (
            <>
              {items.length === 0 && (
                <Empty title={missing.length > 0 ? 'Not found so far' : 'No message has this key'}>
                  A key must match whole and in its case. Its messages may also have expired.
                </Empty>
              )}
              <ol class="story">
                {items.map((row) => (
                  <MessageEntry
                    key={row.id}
                    row={row}
                    input={items.find(({ msgId }) => msgId === row.emittedBy)}
                    of={key}
                  />
                ))}
              </ol>
              <CursorPager next={earlier} names={['Newest', 'Earlier']} />
            </>
          )}
        </Shown>
      </Card>
      <SameCommand of={timeline.data} />
    </>
  );
}

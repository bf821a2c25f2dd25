import type { ComponentChildren, VNode } from 'preact';
import type { Explanation, Explanations } from '../../data/api.ts';
import { go, href, hrefWith, locate, useRoute } from '../../data/route.ts';
import { useResource } from '../../data/use-resource.ts';
import { Command, SameCommand } from '../../parts/command.tsx';
import { submitting } from '../../parts/fields.tsx';
import { Badge, Card, type Tone } from '../../parts/layout.tsx';
import { GroupLink } from '../../parts/links.tsx';
import { Empty } from '../../parts/notices.tsx';
import { Pager, useOffset } from '../../parts/paging.tsx';
import { Shown } from '../../parts/shown.tsx';
import { countOf } from '../../text/format.ts';
import { Journey } from './journey.tsx';

const STATES: Readonly<Record<Explanation['state'], readonly [Tone, string]>> = {
  'not-committed': ['warning', 'not committed'],
  'rolled-back': ['neutral', 'rolled back'],
  'not-due': ['info', 'not due yet'],
  recalled: ['neutral', 'recalled'],
  'not-reached': ['info', 'not reached yet'],
  filtered: ['neutral', 'filtered out'],
  'in-flight': ['info', 'in flight'],
  'waiting-for-retry': ['warning', 'waits for a retry'],
  skipped: ['warning', 'skipped'],
  'before-start': ['neutral', 'before its start'],
  'dead-letter': ['critical', 'dead letter'],
  expired: ['warning', 'expired'],
  handled: ['good', 'handled'],
  unknown: ['neutral', 'not known'],
};
const PAGE = 10;

export function StateBadge({ state }: Pick<Explanation, 'state'>): VNode {
  const [tone, words] = STATES[state];
  return <Badge tone={tone}>{words}</Badge>;
}

interface AnswerProps {
  readonly explanation: Explanation;
  readonly topic: string;
  /** More about it, and the actions. */
  readonly children?: ComponentChildren;
}

export function Answer({ explanation, topic, children }: AnswerProps): VNode {
  const { group, state, answer, doubts, remedy, command, blockedBy, journey } = explanation;
  const hasFailed = journey.some(({ place }) => place.endsWith('retry') || place === 'dead-letter');
  return (
    <li>
      <div class="verdict">
        <strong>
          <GroupLink group={group} />
        </strong>
        <StateBadge state={state} />
      </div>
      <div>
        <p>
          {answer}{' '}
          {blockedBy !== null && (
            <a href={href(['messages', blockedBy], { topic })}>Open the message that blocks it</a>
          )}
          {state === 'dead-letter' && <a href={href(['dead-letters', group])}>Open the dead letters</a>}
        </p>
        {doubts.map((sentence) => (
          <p class="muted">{sentence}</p>
        ))}
        {(remedy ?? command) !== null && (
          <div class="row">
            {remedy !== null && <p class="muted">{remedy}</p>}
            {command !== null && <Command text={command} />}
          </div>
        )}
        {children}
        {hasFailed && (
          <details>
            <summary>Its journey in {countOf(journey.length, 'step')}</summary>
            <Journey steps={journey} />
          </details>
        )}
      </div>
    </li>
  );
}

export function ExplanationsCard({
  id,
  topic,
}: {
  readonly id: string;
  readonly topic: string | null;
}): VNode {
  const [group, offset] = [useRoute().query.get('group'), useOffset()];
  const explanations = useResource<Explanations>(
    locate(['messages', id, 'explanations'], { topic, group, offset, limit: PAGE }),
  );
  return (
    <Card
      title="What became of it"
      aside={
        <form
          class="row"
          onSubmit={submitting((field) => go(hrefWith({ group: field('group').trim(), offset: null })))}
        >
          {group !== null && <a href={hrefWith({ group: null })}>All groups</a>}
          <input
            key={group}
            name="group"
            aria-label="Group"
            placeholder="Any other group"
            defaultValue={group ?? ''}
          />
          <button>Explain</button>
        </form>
      }
    >
      <Shown resource={explanations}>
        {(data) => (
          <>
            {data.total === 0 && (
              <Empty title={`No group consumes ${data.topic}`}>
                Name a group to see what would happen for it.
              </Empty>
            )}
            <ol class="entries explanations">
              {data.items.map((explanation) => (
                <Answer key={explanation.group} explanation={explanation} topic={data.topic} />
              ))}
            </ol>
            <Pager total={data.total} offset={offset} size={PAGE} />
            {data.command !== null && (
              <div class="pager">
                <SameCommand of={data} />
              </div>
            )}
          </>
        )}
      </Shown>
    </Card>
  );
}

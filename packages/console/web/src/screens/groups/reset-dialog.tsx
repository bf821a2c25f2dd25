import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { localTimeProblem } from '../../../../src/display/local-time.ts';
import type { Reset, ResetResult } from '../../data/api.ts';
import { locate } from '../../data/route.ts';
import { ChangeDialog } from '../../parts/change.tsx';
import { Choices, Field } from '../../parts/fields.tsx';
import { Figure } from '../../parts/layout.tsx';
import { localTime, number } from '../../text/format.ts';

interface ResetProps {
  readonly group: string;
  readonly topics: readonly string[];
  readonly onClose: () => void;
}

const TARGETS = { time: 'To a time', start: 'To the oldest message', end: 'To the end' } as const;
const SUGGESTED_MS = 15 * 60_000;

function Moves({ repeated, skipped, kept, restarted, estimated, queues }: ResetResult): VNode {
  const about = estimated ? '≈ ' : '';
  return (
    <dl class="figures">
      <Figure label="Consumed again" value={about + number(repeated)} />
      <Figure label="Skipped" value={about + number(skipped)} tone={skipped > 0 ? 'critical' : undefined} />
      {restarted > 0 && <Figure label="Attempts restarted" value={number(restarted)} />}
      {kept > 0 && <Figure label="Kept for a retry" value={number(kept)} />}
      <Figure
        label="Queues that move"
        value={number(queues.filter(({ fromOffset, toOffset }) => fromOffset !== toOffset).length)}
        unit={`of ${number(queues.length)}`}
      />
    </dl>
  );
}

export function ResetDialog({ group, topics, onClose }: ResetProps): VNode {
  const [topic, setTopic] = useState(topics[0] ?? '');
  const [target, setTarget] = useState<keyof typeof TARGETS>('time');
  const [time, setTime] = useState(() => localTime(Date.now() - SUGGESTED_MS).slice(0, 19));
  const [skip, setSkip] = useState(false);
  const problem = target === 'time' ? localTimeProblem(time) : '';
  const body: Reset =
    target === 'time' ? { topic, to: new Date(time).getTime(), skip } : { topic, to: target };
  return (
    <ChangeDialog<ResetResult>
      title={`Rewind or skip ${group}`}
      confirm="Move the offsets"
      change={
        problem !== '' || Number.isNaN(body.to)
          ? null
          : { method: 'POST', path: locate(['groups', group, 'reset']), body }
      }
      details={Moves}
      onClose={onClose}
    >
      <Choices label="Where to" choices={TARGETS} value={target} onChange={setTarget} />
      <div class="fields">
        <Field label="Topic">
          <select value={topic} onChange={(event) => setTopic(event.currentTarget.value)}>
            {topics.map((name) => (
              <option key={name}>{name}</option>
            ))}
          </select>
        </Field>
        {target === 'time' && (
          <Field label="First message stored since">
            <input
              type="datetime-local"
              step={1}
              value={time}
              onInput={(event) => setTime(event.currentTarget.value)}
            />
          </Field>
        )}
      </div>
      {target === 'time' && (
        <label class="row">
          <input type="checkbox" checked={skip} onChange={() => setSkip(!skip)} />
          Skip earlier messages that are not finished
        </label>
      )}
      {problem !== '' && (
        <div class="notice warning" role="alert">
          {problem}
        </div>
      )}
    </ChangeDialog>
  );
}

import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { Replay, ReplayResult } from '../../data/api.ts';
import { localTimeProblem } from '../../../../src/display/local-time.ts';
import { locate } from '../../data/route.ts';
import { ChangeDialog } from '../../parts/change.tsx';
import { Field } from '../../parts/fields.tsx';
import { Figure } from '../../parts/layout.tsx';
import { localTime, number } from '../../text/format.ts';

interface ReplayProps {
  readonly group: string;
  /** To choose from. The first is selected. */
  readonly topics: readonly string[];
  /** With it, the dialog begins with all messages of this key. */
  readonly messageKey?: string;
  readonly onClose: () => void;
}

const SUGGESTED_MS = 15 * 60_000;

function Counts({ replayed, corrected, unfinished, deadLetters }: ReplayResult): VNode {
  return (
    <dl class="figures">
      <Figure label="Delivered again" value={number(replayed)} />
      {corrected > 0 && <Figure label="With their correction" value={number(corrected)} />}
      <Figure label="Not finished yet" value={number(unfinished)} />
      <Figure label="Dead letters left out" value={number(deadLetters)} />
    </dl>
  );
}

function TimeField(props: {
  readonly label: string;
  readonly value: string;
  readonly set: (time: string) => void;
}): VNode {
  return (
    <Field label={props.label}>
      <input
        type="datetime-local"
        step={1}
        value={props.value}
        onInput={(event) => props.set(event.currentTarget.value)}
      />
    </Field>
  );
}

export function ReplayDialog({ group, topics, messageKey = '', onClose }: ReplayProps): VNode {
  const [topic, setTopic] = useState(topics[0] ?? '');
  const [key, setKey] = useState(messageKey);
  const [from, setFrom] = useState(() =>
    messageKey === '' ? localTime(Date.now() - SUGGESTED_MS).slice(0, 19) : '',
  );
  const [to, setTo] = useState('');
  const problem =
    from === '' && key === ''
      ? 'Give a key, or the time of the first message.'
      : ([from, to].map((time) => (time === '' ? '' : localTimeProblem(time))).find((text) => text !== '') ??
        '');
  const body: Replay = {
    topic,
    ...(from !== '' && { from: new Date(from).getTime() }),
    ...(to !== '' && { to: new Date(to).getTime() }),
    ...(key !== '' && { key }),
  };
  return (
    <ChangeDialog<ReplayResult>
      title={`Replay to ${group}`}
      confirm="Replay"
      change={problem === '' ? { method: 'POST', path: locate(['groups', group, 'replay']), body } : null}
      details={Counts}
      outcome={({ replayed, effect }) =>
        replayed === 0
          ? { tone: 'warning', title: 'Nothing was replayed', text: effect }
          : { tone: 'good', title: 'Done', text: effect }
      }
      onClose={onClose}
    >
      <div class="fields">
        <Field label="Topic">
          <select value={topic} onChange={(event) => setTopic(event.currentTarget.value)}>
            {topics.map((name) => (
              <option key={name}>{name}</option>
            ))}
          </select>
        </Field>
        <Field label="Only this key">
          <input value={key} onInput={(event) => setKey(event.currentTarget.value)} />
        </Field>
        <TimeField label="Stored since" value={from} set={setFrom} />
        <TimeField label="Stored before" value={to} set={setTo} />
      </div>
      {problem !== '' && (
        <div class="notice warning" role="alert">
          {problem}
        </div>
      )}
    </ChangeDialog>
  );
}

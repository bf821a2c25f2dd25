import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { localTimeProblem } from '../../../../src/display/local-time.ts';
import type { Topics } from '../../data/api.ts';
import { go, href, locate } from '../../data/route.ts';
import { useResource, useSettled } from '../../data/use-resource.ts';
import { Field, submitting } from '../../parts/fields.tsx';
import { localTime } from '../../text/format.ts';
import { allowScript } from './condition.ts';

const SUGGESTED_TOPICS = 12;

function find(field: (name: string) => string): void {
  const text = (name: string): string => field(name).trim();
  const time = (name: string): number | null => (field(name) === '' ? null : new Date(field(name)).getTime());
  allowScript(text('script'));
  go(
    href(['messages'], {
      topic: text('topic'),
      key: text('key'),
      tag: text('tag'),
      condition: text('condition'),
      script: text('script'),
      since: time('since'),
      until: time('until'),
    }),
  );
}

/** Why some fields are disabled. */
function limitOf(topic: string, key: string, hasCondition: boolean): string | null {
  if (topic === '') return 'Name a topic to search by tag, time or condition.';
  if (key !== '') return 'Clear the key to search by tag or condition.';
  return hasCondition ? 'Beside a condition, give the tag in SQL92, as TAGS.' : null;
}

/** Edits the parameters of the address. */
export function MessageForm({ query }: { readonly query: URLSearchParams }): VNode {
  const [topic, setTopic] = useState(query.get('topic') ?? '');
  const [key, setKey] = useState(query.get('key') ?? '');
  const [conditions, setConditions] = useState({
    condition: query.get('condition') ?? '',
    script: query.get('script') ?? '',
  });
  const search = useSettled(topic.trim());
  const topics = useResource<Topics>(
    locate(['topics'], { search, namesOnly: true, limit: SUGGESTED_TOPICS }),
    null,
  );
  const limit = limitOf(topic, key, conditions.condition + conditions.script !== '');
  const timeField = (name: string, label: string): VNode => {
    const time = Number(query.get(name));
    return (
      <Field label={label}>
        <input
          name={name}
          type="datetime-local"
          step={1}
          disabled={topic === ''}
          defaultValue={time > 0 && time < 1e14 ? localTime(time).slice(0, 19) : ''}
          onInput={({ currentTarget: input }) => input.setCustomValidity(localTimeProblem(input.value))}
        />
      </Field>
    );
  };
  const conditionField = (name: keyof typeof conditions, label: string, example: string): VNode => (
    <Field label={label}>
      <input
        name={name}
        class="condition"
        placeholder={example}
        spellcheck={false}
        disabled={topic === '' || key !== ''}
        value={conditions[name]}
        onInput={(event) => setConditions({ ...conditions, [name]: event.currentTarget.value })}
      />
    </Field>
  );
  return (
    <form class="card padded fields" aria-label="Find messages" onSubmit={submitting(find)}>
      <Field label="Topic">
        <input
          name="topic"
          list="topic-names"
          autocomplete="off"
          placeholder="any"
          value={topic}
          onInput={(event) => setTopic(event.currentTarget.value)}
        />
      </Field>
      <datalist id="topic-names">
        {topics.data?.items.map((item) => (
          <option key={item.topic} value={item.topic} />
        ))}
      </datalist>
      <Field label="Key or id">
        <input name="key" value={key} onInput={(event) => setKey(event.currentTarget.value)} />
      </Field>
      <Field label="Tags">
        <input
          name="tag"
          placeholder="paid || sent"
          disabled={topic === '' || key + conditions.condition + conditions.script !== ''}
          defaultValue={query.get('tag') ?? ''}
        />
      </Field>
      {timeField('since', 'Stored from')}
      {timeField('until', 'Stored before')}
      {conditionField('condition', 'SQL92 on properties', "region = 'eu' AND TAGS = 'paid'")}
      {conditionField('script', 'JavaScript on the body', 'body.amount > 100')}
      <button class="primary">Find</button>
      {limit !== null && <p class="muted fields-note">{limit}</p>}
    </form>
  );
}

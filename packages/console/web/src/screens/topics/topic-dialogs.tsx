import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { NewTopic, Topic, TopicChange, TopicUpdate } from '../../data/api.ts';
import { go, href, locate } from '../../data/route.ts';
import { ChangeDialog } from '../../parts/change.tsx';
import { Field } from '../../parts/fields.tsx';
import { Facts } from '../../parts/layout.tsx';
import { number } from '../../text/format.ts';

const NAMED_MAX = 12;

export function Affected({ messages, groups }: TopicChange): VNode {
  const more = groups.length > NAMED_MAX ? ` and ${number(groups.length - NAMED_MAX)} more` : '';
  return (
    <Facts
      facts={[
        ['Stored messages', number(messages)],
        ['Used by', groups.length === 0 ? 'no consumer group' : groups.slice(0, NAMED_MAX).join(', ') + more],
      ]}
    />
  );
}

function QueuesField({
  value,
  onInput,
}: {
  readonly value: string;
  readonly onInput: (value: string) => void;
}): VNode {
  return (
    <Field label="Queues in each broker group">
      <input
        type="number"
        min={1}
        max={1024}
        required
        value={value}
        onInput={(event) => onInput(event.currentTarget.value)}
      />
    </Field>
  );
}

export function CreateTopicDialog({ onClose }: { readonly onClose: () => void }): VNode {
  const [topic, setTopic] = useState('');
  const [queues, setQueues] = useState('4');
  const body: NewTopic = { topic, queues: Number(queues) };
  return (
    <ChangeDialog<TopicChange>
      title="Create a topic"
      confirm="Create the topic"
      change={topic === '' || queues === '' ? null : { method: 'POST', path: 'topics', body }}
      onDone={() => go(href(['topics', topic]))}
      onClose={onClose}
    >
      <div class="fields">
        <Field label="Name (letters, digits, - and _)">
          <input required value={topic} onInput={(event) => setTopic(event.currentTarget.value.trim())} />
        </Field>
        <QueuesField value={queues} onInput={setQueues} />
      </div>
    </ChangeDialog>
  );
}

export function QueuesDialog({
  topic,
  onClose,
}: {
  readonly topic: Topic;
  readonly onClose: () => void;
}): VNode {
  const [queues, setQueues] = useState(
    String(Math.max(1, ...topic.brokers.map(({ writeQueues }) => writeQueues))),
  );
  const body: TopicUpdate = { queues: Number(queues) };
  return (
    <ChangeDialog<TopicChange>
      title={`Change the queues of ${topic.topic}`}
      confirm="Change the queues"
      change={queues === '' ? null : { method: 'PATCH', path: locate(['topics', topic.topic]), body }}
      details={Affected}
      onClose={onClose}
    >
      <QueuesField value={queues} onInput={setQueues} />
    </ChangeDialog>
  );
}

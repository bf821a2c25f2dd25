import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { NewTopic, Topic, TopicChange, TopicUpdate } from '../../data/api.ts';
import { go, href, locate } from '../../data/route.ts';
import { ChangeDialog } from '../../parts/change.tsx';
import { Choices, Field, useFields } from '../../parts/fields.tsx';
import { Facts } from '../../parts/layout.tsx';
import { number } from '../../text/format.ts';

const NAMED_MAX = 12;
const SECONDS = { min: 1, max: 30 * 86_400 };
const PLACEMENTS = { all: 'In all broker groups', one: 'In one', with: 'With another topic' } as const;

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

function windowOf(seconds: string): number | null {
  return seconds === '' ? null : Math.round(Number(seconds) * 1000);
}

export function CreateTopicDialog({ onClose }: { readonly onClose: () => void }): VNode {
  const [fields, bound] = useFields({ topic: '', queues: '4', levels: '', window: '', colocateWith: '' });
  const [chosen, setChosen] = useState<keyof typeof PLACEMENTS | null>(null);
  const { queues, levels, window } = fields;
  const [topic, colocateWith] = [fields.topic.trim(), fields.colocateWith.trim()];
  const usual = levels + window === '' ? 'all' : 'one';
  const placement = chosen ?? usual;
  const body: NewTopic = {
    topic,
    ...(levels === '' ? { queues: Number(queues) } : { priorityLevels: Number(levels) }),
    ...(window === '' ? {} : { deduplicationWindowMs: windowOf(window) }),
    ...(placement === 'with'
      ? { colocateWith }
      : placement !== usual && { oneBrokerGroup: placement === 'one' }),
  };
  const isComplete = topic !== '' && queues + levels !== '' && (placement !== 'with' || colocateWith !== '');
  return (
    <ChangeDialog<TopicChange>
      title="Create a topic"
      confirm="Create the topic"
      change={isComplete ? { method: 'POST', path: 'topics', body } : null}
      onDone={() => go(href(['topics', topic]))}
      onClose={onClose}
    >
      <div class="fields">
        <Field label="Name (letters, digits, - and _)">
          <input required {...bound('topic')} />
        </Field>
        <Field label="Queues in each broker group">
          <input type="number" min={1} max={1024} required disabled={levels !== ''} {...bound('queues')} />
        </Field>
      </div>
      <div class="fields">
        <Field label="Priority levels">
          <input type="number" min={2} max={256} placeholder="none" {...bound('levels')} />
        </Field>
        <Field label="Deduplication window in seconds">
          <input type="number" {...SECONDS} placeholder="none" {...bound('window')} />
        </Field>
      </div>
      <Choices label="Placement" choices={PLACEMENTS} value={placement} onChange={setChosen} />
      {placement === 'with' && (
        <Field label="The other topic">
          <input required {...bound('colocateWith')} />
        </Field>
      )}
    </ChangeDialog>
  );
}

interface UpdateProps {
  readonly topic: Topic;
  readonly onClose: () => void;
}

/** Without the broker groups from which it has moved, unless only those respond. */
export function homesOf({ brokers }: Topic): Topic['brokers'] {
  const homes = brokers.filter(({ movingTo }) => movingTo === null);
  return homes.length > 0 ? homes : brokers;
}

export function hasPriorities(topic: Topic): boolean {
  return homesOf(topic).some(({ priorityLevels }) => priorityLevels !== null);
}

export function QueuesDialog({ topic, onClose }: UpdateProps): VNode {
  const [{ queues }, bound] = useFields({
    queues: String(Math.max(1, ...homesOf(topic).map(({ writeQueues }) => writeQueues))),
  });
  const body: TopicUpdate = { queues: Number(queues) };
  return (
    <ChangeDialog<TopicChange>
      title={`Change the queues of ${topic.topic}`}
      confirm="Change the queues"
      change={queues === '' ? null : { method: 'PATCH', path: locate(['topics', topic.topic]), body }}
      details={Affected}
      onClose={onClose}
    >
      <Field label="Queues in each broker group">
        <input type="number" min={1} max={1024} required {...bound('queues')} />
      </Field>
    </ChangeDialog>
  );
}

export function LevelsDialog({ topic, onClose }: UpdateProps): VNode {
  const [{ levels }, bound] = useFields({ levels: String(homesOf(topic)[0]?.priorityLevels ?? '') });
  const body: TopicUpdate = { priorityLevels: levels === '' ? null : Number(levels) };
  return (
    <ChangeDialog<TopicChange>
      title={`Change the priority levels of ${topic.topic}`}
      confirm="Change the priority levels"
      change={{ method: 'PATCH', path: locate(['topics', topic.topic]), body }}
      details={Affected}
      onClose={onClose}
    >
      <Field label="Priority levels">
        <input type="number" min={2} max={256} placeholder="none" {...bound('levels')} />
      </Field>
    </ChangeDialog>
  );
}

export function PlacementDialog({ topic, onClose }: UpdateProps): VNode {
  const isInOne = homesOf(topic).some(({ oneBrokerGroup }) => oneBrokerGroup);
  const [placement, setPlacement] = useState<keyof typeof PLACEMENTS>(isInOne ? 'one' : 'all');
  const [fields, bound] = useFields({ colocateWith: '' });
  const colocateWith = fields.colocateWith.trim();
  const body: TopicUpdate = placement === 'with' ? { colocateWith } : { oneBrokerGroup: placement === 'one' };
  return (
    <ChangeDialog<TopicChange>
      title={`Change the placement of ${topic.topic}`}
      confirm="Change the placement"
      change={
        body.colocateWith === '' ? null : { method: 'PATCH', path: locate(['topics', topic.topic]), body }
      }
      details={Affected}
      onClose={onClose}
    >
      <Choices
        label="Placement"
        choices={{ ...PLACEMENTS, all: 'In any broker groups' }}
        value={placement}
        onChange={setPlacement}
      />
      {placement === 'with' && (
        <Field label="The other topic">
          <input required {...bound('colocateWith')} />
        </Field>
      )}
    </ChangeDialog>
  );
}

export function DeduplicationDialog({ topic, onClose }: UpdateProps): VNode {
  const windowMs = homesOf(topic)[0]?.deduplicationWindowMs ?? null;
  const [{ window }, bound] = useFields({ window: windowMs === null ? '' : String(windowMs / 1000) });
  const body: TopicUpdate = { deduplicationWindowMs: windowOf(window) };
  return (
    <ChangeDialog<TopicChange>
      title={`Change the deduplication of ${topic.topic}`}
      confirm="Change the window"
      change={{ method: 'PATCH', path: locate(['topics', topic.topic]), body }}
      onClose={onClose}
    >
      <Field label="Deduplication window in seconds">
        <input type="number" {...SECONDS} placeholder="none" {...bound('window')} />
      </Field>
    </ChangeDialog>
  );
}

import type { VNode } from 'preact';
import type { Message, NewMessage, SentMessage } from '../../data/api.ts';
import type { Outcome } from '../../data/http.ts';
import { locate } from '../../data/route.ts';
import { BodyEditor } from '../../parts/body-editor.tsx';
import { ChangeDialog } from '../../parts/change.tsx';
import { Field, useFields } from '../../parts/fields.tsx';
import { isText, MaskHint } from './body.tsx';

interface SendProps {
  readonly topic: string;
  /** Fills the fields. Its properties and its sharding key are sent along, but not its deduplication key, which would drop the copy. */
  readonly original?: Message;
  readonly onClose: () => void;
}

function inheritedFrom({ id, properties, shardingKey, body }: Message): Partial<NewMessage> {
  return {
    properties: Object.fromEntries(
      properties.flatMap(({ name, value, system }) => (system ? [] : [[name, value]])),
    ),
    encoding: isText(body) ? 'utf8' : 'base64',
    ...(shardingKey === null ? {} : { shardingKey }),
    ...(body.masked || properties.some(({ masked }) => masked) ? { copyOf: id } : {}),
  };
}

function outcomeOf({ brokerName, msgId, offsetMsgId, sendStatus, duplicate }: SentMessage): Outcome {
  if (duplicate === true)
    return {
      tone: 'warning',
      title: 'Not stored',
      text: `the message \`${offsetMsgId}\` had this deduplication key first`,
    };
  const text = `${brokerName} has stored the message \`${msgId}\``;
  return sendStatus === 'SEND_OK'
    ? { tone: 'good', title: 'Sent', text }
    : { tone: 'warning', title: `Sent, but ${sendStatus}`, text };
}

export function SendDialog({ topic, original, onClose }: SendProps): VNode {
  const [fields, bound, setFields] = useFields({
    body: original?.body.content ?? '',
    tag: original?.tag ?? '',
    keys: original?.keys.join(' ') ?? '',
    delay: '',
    priority: String(original?.priority ?? ''),
    deduplicationKey: '',
  });
  const { priority, deduplicationKey } = fields;
  const [tag, delaySeconds] = [fields.tag.trim(), Number(fields.delay)];
  const body: NewMessage = {
    ...(original === undefined ? {} : inheritedFrom(original)),
    body: fields.body,
    keys: fields.keys.split(' ').filter(Boolean),
    ...(tag === '' ? {} : { tag }),
    ...(priority === '' ? {} : { priority: Number(priority) }),
    ...(deduplicationKey === '' ? {} : { deduplicationKey }),
    ...(delaySeconds > 0 ? { delayMs: Math.round(delaySeconds * 1000) } : {}),
  };
  return (
    <ChangeDialog<SentMessage>
      title={`Send a message to ${topic}`}
      confirm="Send"
      change={
        fields.body === '' ? null : { method: 'POST', path: locate(['topics', topic, 'messages']), body }
      }
      outcome={outcomeOf}
      once={({ sendId }) => `sendId=${sendId}`}
      onClose={onClose}
    >
      <Field label={original === undefined || isText(original.body) ? 'Body' : 'Body, in base64'}>
        <BodyEditor value={fields.body} onChange={(edited) => setFields({ body: edited })} />
      </Field>
      {original?.body.masked === true && <MaskHint />}
      <div class="fields">
        <Field label="Tag">
          <input {...bound('tag')} />
        </Field>
        <Field label="Keys, separated by spaces">
          <input {...bound('keys')} />
        </Field>
        <Field label="Delay in seconds">
          <input type="number" min={0} {...bound('delay')} />
        </Field>
      </div>
      <div class="fields">
        <Field label="Priority">
          <input type="number" min={0} {...bound('priority')} />
        </Field>
        <Field label="Deduplication key">
          <input {...bound('deduplicationKey')} />
        </Field>
      </div>
    </ChangeDialog>
  );
}

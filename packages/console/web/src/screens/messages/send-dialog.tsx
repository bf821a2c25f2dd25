import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { Message, NewMessage, SentMessage } from '../../data/api.ts';
import { announceChange, asApiError, request, type ApiError } from '../../data/http.ts';
import { locate } from '../../data/route.ts';
import { useSession } from '../../data/session.ts';
import { Dialog } from '../../parts/dialog.tsx';
import { Field, submitting } from '../../parts/fields.tsx';
import { Failure } from '../../parts/notices.tsx';
import { isText } from './body.tsx';

interface SendProps {
  readonly topic: string;
  /** Fills the fields. Its properties and its sharding key are sent along. */
  readonly original?: Message;
  readonly onClose: () => void;
}

function inheritedFrom({ properties, shardingKey, body }: Message): Partial<NewMessage> {
  return {
    properties: Object.fromEntries(
      properties.flatMap(({ name, value, system }) => (system ? [] : [[name, value]])),
    ),
    encoding: isText(body) ? 'utf8' : 'base64',
    ...(shardingKey === null ? {} : { shardingKey }),
  };
}

export function SendDialog({ topic, original, onClose }: SendProps): VNode {
  const { readOnly } = useSession();
  const [busy, setBusy] = useState(false);
  const [failure, setFailure] = useState<ApiError | null>(null);

  async function send(field: (name: string) => string): Promise<void> {
    if (busy || readOnly) return;
    const [tag, delaySeconds] = [field('tag').trim(), Number(field('delay'))];
    const body: NewMessage = {
      ...(original === undefined ? {} : inheritedFrom(original)),
      body: field('body'),
      keys: field('keys').split(' ').filter(Boolean),
      ...(tag === '' ? {} : { tag }),
      ...(delaySeconds > 0 ? { delayMs: delaySeconds * 1000 } : {}),
    };
    setBusy(true);
    try {
      const sent = await request<SentMessage>({
        method: 'POST',
        path: locate(['topics', topic, 'messages']),
        body,
      });
      onClose();
      const text = `${sent.brokerName} has stored the message \`${sent.msgId}\``;
      announceChange(
        sent.sendStatus === 'SEND_OK'
          ? { tone: 'good', title: 'Sent', text }
          : { tone: 'warning', title: `Sent, but ${sent.sendStatus}`, text },
      );
    } catch (error) {
      setFailure(asApiError(error));
      setBusy(false);
    }
  }

  return (
    <Dialog title={`Send a message to ${topic}`} onClose={onClose}>
      <form class="stack" onSubmit={submitting((field) => void send(field))}>
        <Field label={original === undefined || isText(original.body) ? 'Body' : 'Body, in base64'}>
          <textarea name="body" rows={8} required spellcheck={false} defaultValue={original?.body.content} />
        </Field>
        <div class="fields">
          <Field label="Tag">
            <input name="tag" defaultValue={original?.tag ?? ''} />
          </Field>
          <Field label="Keys, separated by spaces">
            <input name="keys" defaultValue={original?.keys.join(' ')} />
          </Field>
          <Field label="Delay in seconds">
            <input name="delay" type="number" min={0} />
          </Field>
        </div>
        <p class="muted">
          {readOnly
            ? 'This console is read-only, and sends nothing.'
            : `It is a new message: every group that consumes ${topic} gets it.`}
        </p>
        {failure !== null && <Failure error={failure} />}
        <footer>
          <button type="button" onClick={onClose}>
            Cancel
          </button>
          <button class="primary info" aria-disabled={busy || readOnly}>
            {busy ? 'Sending…' : 'Send'}
          </button>
        </footer>
      </form>
    </Dialog>
  );
}

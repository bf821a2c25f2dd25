import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { Discard, DiscardResult, Message, Resend, ResendResult } from '../../data/api.ts';
import type { Outcome } from '../../data/http.ts';
import { locate } from '../../data/route.ts';
import { useResource } from '../../data/use-resource.ts';
import { BodyEditor } from '../../parts/body-editor.tsx';
import { ChangeButton, ChangeDialog } from '../../parts/change.tsx';
import { DialogButton } from '../../parts/dialog.tsx';
import { Choices, Field } from '../../parts/fields.tsx';
import { Figure } from '../../parts/layout.tsx';
import { countOf, number } from '../../text/format.ts';
import { isEditable, isText, MaskHint } from '../messages/body.tsx';

interface Selected {
  readonly group: string;
  /** A filter needs `until`: letters that fail while a dialog is open are not in its preview. */
  readonly letters: Resend['letters'];
  /** The selection in words, such as "all letters". */
  readonly what: string;
}

const NO_LETTER = 'No such letter is stored any more';

function Counts({ resent, resentBefore }: ResendResult): VNode {
  return (
    <dl class="figures">
      <Figure label="Sent again" value={number(resent)} />
      <Figure label="Left out: resent before" value={number(resentBefore)} />
    </dl>
  );
}

function noResend({ resent, resentBefore }: ResendResult): Outcome | undefined {
  if (resent > 0) return undefined;
  const text = resentBefore === 0 ? NO_LETTER : `${countOf(resentBefore, 'letter')} had been resent before`;
  return { tone: 'warning', title: 'Nothing was resent', text };
}

function noDiscard({ discarded }: DiscardResult): Outcome | undefined {
  return discarded > 0 ? undefined : { tone: 'warning', title: 'Nothing was discarded', text: NO_LETTER };
}

function ResendDialog({ onClose, ...selected }: Selected & { readonly onClose: () => void }): VNode {
  const [{ group, letters, what }] = useState(selected);
  const [target, setTarget] = useState<'group' | 'topic'>('group');
  const [rate, setRate] = useState('');
  const id = 'ids' in letters ? letters.ids[0] : undefined;
  const original = useResource<Message>(id === undefined ? null : locate(['messages', id]), null).data?.body;
  const [edited, setEdited] = useState<string | null>(null);
  const body: Resend = {
    letters,
    ...(edited === null || edited === original?.content ? {} : { body: edited }),
    toTopic: target === 'topic',
    ...(rate === '' ? {} : { rate: Number(rate) }),
  };
  return (
    <ChangeDialog<ResendResult>
      title={`Resend ${what}`}
      confirm="Resend"
      change={{ method: 'POST', path: locate(['dead-letters', group, 'resend']), body }}
      details={Counts}
      outcome={noResend}
      onClose={onClose}
    >
      {original !== undefined && isText(original) && isEditable(original) && (
        <Field label="Body, which you can correct">
          <BodyEditor value={edited ?? original.content} onChange={setEdited} />
        </Field>
      )}
      {original?.masked === true && isEditable(original) && <MaskHint />}
      <div class="fields">
        <Choices
          label="Recipients"
          choices={{ group: 'Only to this group', topic: 'To all groups of the topic' }}
          value={target}
          onChange={setTarget}
        />
        {!('ids' in letters) && (
          <Field label="Per second">
            <input
              type="number"
              min={1}
              placeholder="no limit"
              value={rate}
              onInput={(event) => setRate(event.currentTarget.value)}
            />
          </Field>
        )}
      </div>
    </ChangeDialog>
  );
}

export function LetterActions({
  small = false,
  ...selected
}: Selected & { readonly small?: boolean }): VNode {
  const { group, letters, what } = selected;
  const all = small ? '' : ' all';
  return (
    <>
      <DialogButton label={`Resend${all}`} name={`Resend ${what}`} small={small}>
        {(close) => <ResendDialog {...selected} onClose={close} />}
      </DialogButton>
      <ChangeButton<DiscardResult>
        label={`Discard${all}`}
        title={`Discard ${what}`}
        confirm="Discard for good"
        small={small}
        destructive
        outcome={noDiscard}
        change={{
          method: 'POST',
          path: locate(['dead-letters', group, 'discard']),
          body: { letters } satisfies Discard,
        }}
      />
    </>
  );
}

interface OneLetter {
  readonly group: string;
  /** The `offsetMsgId` of the letter. */
  readonly id: string;
  /** How the buttons and dialogs call it, such as by its key. Default: its id. */
  readonly name?: string;
}

/** Resends, corrects or discards one letter, from a row of any table. */
export function LetterButtons({ group, id, name = id }: OneLetter): VNode {
  return <LetterActions small group={group} letters={{ ids: [id] }} what={`the letter ${name}`} />;
}

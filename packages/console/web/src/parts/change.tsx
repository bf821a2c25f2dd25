import type { ComponentChildren, VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { ClusterChange as Change } from '../data/api.ts';
import {
  announceChange,
  asApiError,
  request,
  type ApiError,
  type ApiRequest,
  type Outcome,
} from '../data/http.ts';
import { pause } from '../data/pause.ts';
import { useSession } from '../data/session.ts';

import { SameCommand } from './command.tsx';
import { Dialog, DialogButton, type DialogButtonProps } from './dialog.tsx';
import { submitting } from './fields.tsx';
import { Failure, Loading, MissingFigures, Sentence, Warnings } from './notices.tsx';

interface ChangeProps<Effect> {
  readonly title: string;
  /** The words on the button that makes the change. */
  readonly confirm: string;
  readonly destructive?: boolean;
  /** Null while the fields are incomplete. */
  readonly change: ApiRequest | null;
  readonly details?: (effect: Effect) => ComponentChildren;
  /** What to announce afterwards, if the change has more to say than its effect. */
  readonly outcome?: (effect: Effect) => Outcome | undefined;
  /** The query, from a preview, with which a repetition of the change has no second effect. */
  readonly once?: (effect: Effect) => string;
  readonly onDone?: (effect: Effect) => void;
  /** The fields. */
  readonly children?: ComponentChildren;
}

interface Preview<Effect> {
  /** The request that this is about, as JSON. */
  readonly about: string;
  readonly effect: Effect | null;
  readonly error: ApiError | null;
  /** The highest `destroys` that was shown for it. */
  readonly shown: number;
}

const TYPING_MS = 250;
/** After a dry run that failed for now, as during an election. */
const AGAIN_MS = 1500;
/** A dry run that counts messages is repeated after this time, and after this many times its own duration. */
const REFRESH_MS = 2000;
const REFRESH_FACTOR = 5;

function withQuery(change: ApiRequest, query: string): ApiRequest {
  return { ...change, path: `${change.path}${change.path.includes('?') ? '&' : '?'}${query}` };
}

/** The dry run of a change. Null until that of exactly this request has been answered. It rests while the change is made. */
function usePreview<Effect extends Change>(change: ApiRequest | null, busy: boolean): Preview<Effect> | null {
  const [preview, setPreview] = useState<Preview<Effect> | null>(null);
  const about = JSON.stringify(change);
  useEffect(() => {
    if (change === null || busy) return undefined;
    const stop = new AbortController();
    const { signal } = stop;
    const ask = async (afterMs: number): Promise<void> => {
      await pause(afterMs, signal);
      const askedAt = performance.now();
      const answered = await request<Effect>({ ...withQuery(change, 'dryRun=true'), signal }).then(
        (effect) => ({ about, effect, error: null }),
        (error: unknown) => ({ about, effect: null, error: asApiError(error) }),
      );
      if (signal.aborted) return;
      const destroys = answered.effect?.destroys;
      setPreview((last) => ({
        ...answered,
        shown: Math.max(destroys ?? 0, last?.about === about ? last.shown : 0),
      }));
      if (answered.error?.status === 503 || answered.error?.status === 0) void ask(AGAIN_MS);
      else if (destroys !== undefined) void ask(REFRESH_MS + REFRESH_FACTOR * (performance.now() - askedAt));
    };
    void ask(preview === null ? 0 : TYPING_MS);
    return () => stop.abort();
  }, [about, busy]);
  return preview?.about === about ? preview : null;
}

/** Mentions only what the preview did not. */
function outcomeOf(title: string, { effect, warnings }: Change, preview: Change): Outcome {
  const unforeseen = warnings.filter((warning) => !preview.warnings.includes(warning));
  const text = [effect === preview.effect ? title : `${title}. Actual effect: ${effect}`, ...unforeseen].join(
    '; ',
  );
  return unforeseen.length === 0
    ? { tone: 'good', title: 'Done', text }
    : { tone: 'warning', title: 'Done, with warnings', text };
}

/** Shows what a change will do. It can be confirmed only while the effect shown is that of the fields as they are. */
export function ChangeDialog<Effect extends Change>({
  title,
  confirm,
  destructive = false,
  change,
  details,
  outcome,
  once,
  onDone,
  onClose,
  children,
}: ChangeProps<Effect> & { readonly onClose: () => void }): VNode {
  const { readOnly } = useSession();
  const [busy, setBusy] = useState(false);
  const preview = usePreview<Effect>(change, busy);
  const [failure, setFailure] = useState<ApiError | null>(null);
  useEffect(() => setFailure(null), [preview?.about]);
  const effect = preview?.effect ?? null;
  const error = failure ?? preview?.error ?? null;
  const isReady = effect !== null && !readOnly && !busy;
  /** The queries of `once` under which the change may have been made, by its request as JSON. */
  const [inDoubt] = useState(() => new Map<string, string>());
  /** A long change goes on after its dialog is closed. */
  const isOpen = useRef(true);
  useEffect(
    () => () => {
      isOpen.current = false;
    },
    [],
  );

  async function make(): Promise<void> {
    if (change === null || !isReady) return;
    setBusy(true);
    setFailure(null);
    const about = JSON.stringify(change);
    const query = inDoubt.get(about) ?? once?.(effect);
    const asked = query === undefined ? change : withQuery(change, query);
    try {
      const done = await request<Effect>(
        effect.destroys === undefined ? asked : withQuery(asked, `confirmed=${preview?.shown ?? 0}`),
      );
      if (isOpen.current) {
        onClose();
        onDone?.(done);
      }
      announceChange(outcome?.(done) ?? outcomeOf(title, done, effect));
    } catch (thrown) {
      const failed = asApiError(thrown);
      if (query !== undefined && failed.mayHaveHappened) inDoubt.set(about, query);
      if (!isOpen.current) announceChange({ tone: 'critical', title: failed.title, text: failed.message });
      setFailure(failed);
      setBusy(false);
    }
  }

  return (
    <Dialog title={title} onClose={onClose}>
      <form class="stack" onSubmit={submitting(() => void make())}>
        {children}
        <div class="stack" aria-live="polite">
          {change !== null && preview === null && <Loading />}
          {effect !== null && (
            <>
              <div class="notice info">
                <strong>Effect</strong>
                <p>
                  <Sentence text={effect.effect} />
                </p>
              </div>
              {details?.(effect)}
              <Warnings warnings={effect.warnings} />
              <MissingFigures missing={effect.missing} />
              <SameCommand of={effect} />
            </>
          )}
        </div>
        {error !== null && <Failure error={error} />}
        {inDoubt.has(JSON.stringify(change)) && (
          <p>This may have worked. Press {confirm} again to be sure: it takes effect only once.</p>
        )}
        {readOnly && (
          <p class="muted">This console is read-only: it shows the effect, and changes nothing.</p>
        )}
        <footer>
          <button type="button" onClick={onClose}>
            {busy ? 'Close' : 'Cancel'}
          </button>
          <button class={destructive ? 'primary critical' : 'primary info'} aria-disabled={!isReady}>
            {busy ? 'Working…' : confirm}
          </button>
        </footer>
      </form>
    </Dialog>
  );
}

/** Stays the change that it was opened for, while the view behind it is read again. */
function FixedChangeDialog<Effect extends Change>(
  props: ChangeProps<Effect> & { readonly onClose: () => void },
): VNode {
  const [opened] = useState(props);
  return <ChangeDialog {...opened} />;
}

/** A button for a change without fields. */
export function ChangeButton<Effect extends Change>({
  label,
  small = false,
  ...dialog
}: Omit<ChangeProps<Effect>, 'children'> & Pick<DialogButtonProps, 'label' | 'small'>): VNode {
  return (
    <DialogButton label={label} name={dialog.title} small={small} destructive={dialog.destructive ?? false}>
      {(close) => <FixedChangeDialog {...dialog} onClose={close} />}
    </DialogButton>
  );
}

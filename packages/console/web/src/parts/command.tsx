import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { requestOf } from '../data/http.ts';
import { useSession } from '../data/session.ts';
import { curlOf } from '../text/curl.ts';
import { Icon } from './icon.tsx';

const COPIED_MS = 1500;

interface CommandProps {
  readonly text: string;
  /** For what is typed on another machine. */
  readonly verbatim?: boolean;
}

export function Command({ text: plain, verbatim = false }: CommandProps): VNode {
  const { commandPrefix } = useSession();
  const text = verbatim ? plain : plain.replace(/^ledgermq(?= )/, () => commandPrefix);
  const code = useRef<HTMLElement>(null);
  const [copied, setCopied] = useState(false);
  useEffect(() => {
    if (!copied) return undefined;
    const timer = setTimeout(() => setCopied(false), COPIED_MS);
    return () => clearTimeout(timer);
  }, [copied]);

  async function copy(): Promise<void> {
    try {
      await navigator.clipboard.writeText(text);
      setCopied(true);
    } catch {
      // Pages without TLS have no clipboard, except on loopback.
      if (code.current !== null) getSelection()?.selectAllChildren(code.current);
    }
  }

  return (
    <span class="command">
      <code ref={code}>{text}</code>
      <button
        type="button"
        class="quiet small"
        aria-label={copied ? 'Copied' : 'Copy the command'}
        onClick={() => void copy()}
      >
        <Icon name={copied ? 'check' : 'copy'} />
      </button>
    </span>
  );
}

/** The command, and the HTTP request, that do the same as a view or a change. */
export function SameCommand({
  of: answer,
}: {
  readonly of: { readonly command: string | null } | null;
}): VNode | null {
  const [wantsHttp, setWantsHttp] = useState(false);
  const { user } = useSession();
  if (answer === null) return null;
  const [{ command }, http] = [answer, curlOf(requestOf(answer), user)];
  const text = wantsHttp ? (http ?? command) : (command ?? http);
  if (text === null) return null;
  return (
    <div class="same">
      In a terminal <Command text={text} />
      {command !== null && http !== null && (
        <button type="button" class="quiet small" onClick={() => setWantsHttp(!wantsHttp)}>
          {wantsHttp ? 'With ledgermq' : 'With curl'}
        </button>
      )}
    </div>
  );
}

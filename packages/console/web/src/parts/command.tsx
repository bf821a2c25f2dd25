import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { Icon } from './icon.tsx';

const COPIED_MS = 1500;

export function Command({ text }: { readonly text: string }): VNode {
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

/** The command that does the same as a view or a change. */
export function SameCommand({ command }: { readonly command: string | null | undefined }): VNode | null {
  if (command === null || command === undefined) return null;
  return (
    <div class="same">
      In a terminal <Command text={command} />
    </div>
  );
}

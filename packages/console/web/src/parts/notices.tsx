import { createContext, type ComponentChildren, type VNode } from 'preact';
import { useContext } from 'preact/hooks';
import type { Missing } from '../data/api.ts';
import type { ApiError } from '../data/http.ts';
import { number } from '../text/format.ts';
import { Command } from './command.tsx';

const MISSING_SHOWN_MAX = 4;

/** Whether the answer that is shown lacks figures. It then cannot tell that there is nothing. */
export const IncompleteContext = createContext(false);

/** A sentence of the server, in which backticks mark commands. It may begin with a name, so its case is kept. */
export function Sentence({ text }: { readonly text: string }): VNode {
  return <>{text.split(/`([^`]+)`/).map((part, index) => (index % 2 === 1 ? <code>{part}</code> : part))}</>;
}

export function Loading(): VNode {
  return (
    <div class="loading" role="status" aria-label="Loading">
      <i />
      <i />
      <i />
    </div>
  );
}

interface EmptyProps {
  readonly title: string;
  readonly command?: string;
  readonly children?: ComponentChildren;
}

export function Empty({ title, command, children }: EmptyProps): VNode {
  if (useContext(IncompleteContext))
    return (
      <div class="empty">
        <strong>None is known</strong>
        <p>The missing figures may have some.</p>
      </div>
    );
  return (
    <div class="empty">
      <strong>{title}</strong>
      {children !== undefined && <p>{children}</p>}
      {command !== undefined && <Command text={command} />}
    </div>
  );
}

export function Failure({
  error,
  outdated = false,
}: {
  readonly error: ApiError;
  readonly outdated?: boolean;
}): VNode {
  return (
    <div class={`notice ${error.status === 404 ? 'warning' : 'critical'}`} role="alert">
      <strong>{error.title}</strong>
      <p>
        <Sentence text={error.message} />
      </p>
      {outdated && <p>What you see below is the last answer. The page keeps trying.</p>}
    </div>
  );
}

export function MissingFigures({ missing }: { readonly missing: readonly Missing[] }): VNode | null {
  if (missing.length === 0) return null;
  const reasons = [...new Set(missing.map(({ reason }) => reason))];
  const sourcesOf = (reason: string): string[] =>
    missing.flatMap((gap) => (gap.reason === reason ? gap.source : []));
  return (
    <div class="notice warning missing">
      {' '}
      <strong>Some figures are missing</strong>
      <ul>
        {reasons.slice(0, MISSING_SHOWN_MAX).map((reason) => (
          <li>
            {sourcesOf(reason).join(', ')}: <Sentence text={reason} />
          </li>
        ))}
        {reasons.length > MISSING_SHOWN_MAX && <li>and {number(reasons.length - MISSING_SHOWN_MAX)} more</li>}
      </ul>
    </div>
  );
}

export function Warnings({ warnings }: { readonly warnings: readonly string[] }): VNode | null {
  if (warnings.length === 0) return null;
  return (
    <div class="notice warning">
      <strong>Take care</strong>
      {warnings.map((warning) => (
        <p>
          <Sentence text={warning} />
        </p>
      ))}
    </div>
  );
}

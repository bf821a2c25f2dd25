import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { Body } from '../../data/api.ts';
import { Badge, Card } from '../../parts/layout.tsx';
import { bytes } from '../../text/format.ts';
import { hexDump } from '../../text/hex-dump.ts';
import { jsonTokens } from '../../text/json-tokens.ts';

const KINDS = { json: 'JSON', text: 'text', binary: 'binary', compressed: 'compressed' } as const;
/** Laying out more takes the browser too long. */
const FORMATTED_MAX = 64 * 1024;

export function isText({ kind }: Body): boolean {
  return kind === 'json' || kind === 'text';
}

function isWithheld({ masked, content }: Body): boolean {
  return masked && content === '';
}

function bytesOf(body: Body): Uint8Array {
  if (isText(body)) return new TextEncoder().encode(body.content);
  return Uint8Array.from(atob(body.content), (character) => character.charCodeAt(0));
}

/** One line, for a table. */
export function BodyPreview({ body }: { readonly body: Body }): VNode {
  if (isText(body) && !isWithheld(body)) return <code>{body.content}</code>;
  return (
    <span class="muted">
      {KINDS[body.kind]}, {bytes(body.bytes)}
    </span>
  );
}

function contentOf(body: Body, view: string): readonly (VNode | string)[] {
  if (view === 'Hex') return [hexDump(bytesOf(body).subarray(0, FORMATTED_MAX))];
  if (view !== 'Indented') return [body.content];
  return jsonTokens(body.content).map(({ kind, text }) =>
    kind === 'layout' ? text : <span class={`json-${kind}`}>{text}</span>,
  );
}

export function BodyCard({ body }: { readonly body: Body }): VNode {
  const canIndent = body.kind === 'json' && !body.truncated && body.content.length <= FORMATTED_MAX;
  const { protobuf, masked } = body;
  const isDecoded = protobuf?.problem === null;
  const textViews = [canIndent && 'Indented', 'Text', !isDecoded && 'Hex'].filter((name) => name !== false);
  const views = isText(body) ? textViews : ['Hex', 'Base64'];
  const [view, setView] = useState(views[0] ?? 'Hex');
  const content = useMemo(() => contentOf(body, view), [body.content, view]);
  const isCut = body.truncated || (view === 'Hex' && body.bytes > FORMATTED_MAX);
  return (
    <Card
      title="Body"
      aside={views.map((name) => (
        <button type="button" class="small quiet" aria-pressed={name === view} onClick={() => setView(name)}>
          {name}
        </button>
      ))}
    >
      <pre class={`body ${view === 'Hex' ? 'hex' : ''}`} role="group" aria-label="Content" tabIndex={0}>
        {content}
      </pre>
      <div class="pager">
        <span class="row">
          <Badge tone="neutral">{isDecoded ? `protobuf ${protobuf.type}` : KINDS[body.kind]}</Badge>
          {masked && <Badge tone="info">masked</Badge>}
          {bytes(body.bytes)}
          {body.compression !== null && `, stored as ${bytes(body.storedBytes)} of ${body.compression}`}
        </span>
        {body.kind === 'compressed' && <span>Damaged, or too large to decompress</span>}
        {protobuf !== null && !isDecoded && (
          <span>
            Not decoded as {protobuf.type}: {protobuf.problem}
          </span>
        )}
        {isCut && (
          <span>
            {isWithheld(body) ? 'Hidden, because it may have masked values' : 'Only the beginning is shown'}
          </span>
        )}
      </div>
    </Card>
  );
}

/** The page must have the body that consumers get. Gzip is the application's own, and the API has undone it, as it has protobuf. */
export function isEditable({ truncated, kind, compression, protobuf }: Body): boolean {
  return !truncated && kind !== 'compressed' && compression !== 'gzip' && protobuf?.problem !== null;
}

/** For the dialogs that edit a message. */
export function MaskHint(): VNode {
  return (
    <p class="muted">Leave a mask as it is to keep the value behind it. A mask itself is never stored.</p>
  );
}

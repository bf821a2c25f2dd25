import type { VNode } from 'preact';
import { editedBody, shownText } from '../../../src/display/line-ends.ts';

interface BodyEditorProps {
  readonly value: string;
  readonly onChange: (body: string) => void;
  readonly rows?: number;
}

/** Edits the text of a message. Unlike a plain text area, it keeps line ends and a byte order mark. */
export function BodyEditor({ value, onChange, rows = 6 }: BodyEditorProps): VNode {
  return (
    <textarea
      rows={rows}
      required
      spellcheck={false}
      value={shownText(value)}
      onInput={({ currentTarget: area }) => onChange(editedBody(value, area.value, area.selectionEnd))}
    />
  );
}

const BOM = '\uFEFF';
const LINE_END = /\r\n?|\n/g;

/** A body as a text area holds it: each line ends with LF. A byte order mark is left out, so that no edit removes or moves it. */
export function shownText(body: string): string {
  return body.replace(/^\uFEFF/, '').replaceAll(LINE_END, '\n');
}

/**
 * The body after one edit of its `shownText`. What the edit has not touched keeps its bytes. New lines end as those that they
 * replace, and otherwise as the line in which they were typed.
 *
 * @param caret where the edit ends in `text`, which tells equal neighbours apart
 */
export function editedBody(body: string, text: string, caret: number = 0): string {
  const before = shownText(body);
  if (text === before) return body;
  if (text === '') return '';
  const shorter = Math.min(before.length, text.length);
  let tail = 0;
  while (tail < Math.min(shorter, text.length - caret) && before.at(-1 - tail) === text.at(-1 - tail))
    tail += 1;
  let head = 0;
  while (head < shorter - tail && before[head] === text[head]) head += 1;

  const ends = body.match(LINE_END) ?? [];
  const [first, last] = [linesIn(before.slice(0, head)), linesIn(before.slice(before.length - tail))];
  const lines = linesIn(text);
  let line = -1;
  const endOf = (): string => {
    line += 1;
    if (line >= lines - last) return ends[ends.length - (lines - line)] ?? '\n';
    return ends[line < ends.length - last ? line : first] ?? ends.at(-1) ?? '\n';
  };
  return (body.startsWith(BOM) && !text.startsWith(BOM) ? BOM : '') + text.replaceAll('\n', endOf);
}

function linesIn(text: string): number {
  return text.split('\n').length - 1;
}

export interface Token {
  readonly kind: 'name' | 'string' | 'literal' | 'layout';
  readonly text: string;
}

const TOKEN = /"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:"]+/g;
/** Deeper levels are not indented further, so that the result stays in proportion to the text. */
const DEPTH_MAX = 16;

/** Indents valid JSON. It does not parse it: that would round large numbers and drop repeated names. */
export function jsonTokens(json: string): Token[] {
  const words = json.match(TOKEN) ?? [];
  let depth = 0;
  const newLine = (step: number): string =>
    `\n${'  '.repeat(Math.max(0, Math.min(DEPTH_MAX, (depth += step))))}`;
  return words.map((text, index): Token => {
    if (text === '{' || text === '[') return { kind: 'layout', text: text + newLine(1) };
    if (text === '}' || text === ']') return { kind: 'layout', text: newLine(-1) + text };
    if (text === ',') return { kind: 'layout', text: text + newLine(0) };
    if (text === ':') return { kind: 'layout', text: ': ' };
    if (text.startsWith('"')) return { kind: words[index + 1] === ':' ? 'name' : 'string', text };
    return { kind: 'literal', text };
  });
}

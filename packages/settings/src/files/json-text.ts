import { printParseErrorCode, visit } from 'jsonc-parser';

/** A name that occurs twice in one object. JSON.parse keeps the last value without a word. */
export interface RepeatedName {
  /** Such as "peerTls.ca"; lists add nothing to it. */
  readonly path: string;
  /** Of the later occurrence, from 1. */
  readonly line: number;
}

export type JsonReading =
  | { readonly type: 'json'; readonly value: unknown; readonly repeated: readonly RepeatedName[] }
  | { readonly type: 'invalid'; readonly line: number; readonly problem: string };

const REPEATED_MAX = 50;
/** Parsing, checking or quoting a much deeper value would overflow the stack. */
const DEPTH_MAX = 100;

/** By the error codes of `jsonc-parser`. For the others, the character is named. */
const PROBLEMS: Readonly<Partial<Record<ReturnType<typeof printParseErrorCode>, string>>> = {
  PropertyNameExpected: 'Expected a name in double quotes',
  ValueExpected: 'Expected a value',
  ColonExpected: "Expected ':'",
  CommaExpected: "Expected ','",
  InvalidCommentToken: 'Unexpected comment',
  UnexpectedEndOfString: 'Unterminated string',
  UnexpectedEndOfNumber: 'Incomplete number',
  InvalidUnicode: 'Invalid escape',
  InvalidEscapeCharacter: 'Invalid escape',
  InvalidCharacter: 'Control character in a string',
};

/** Ends the reading at the first fault. */
class JsonFault extends Error {
  readonly line: number;

  constructor(line: number, problem: string) {
    super(problem);
    this.line = line;
  }
}

/** Parses JSON. A problem quotes at most one character of the text, which may hold a secret. */
export function readJson(text: string): JsonReading {
  try {
    const repeated = checkedNames(text);
    return { type: 'json', repeated, value: JSON.parse(text) };
  } catch (error) {
    if (!(error instanceof JsonFault)) throw error;
    return { type: 'invalid', line: error.line, problem: error.message };
  }
}

/** Returns the repeated names. @throws JsonFault */
function checkedNames(text: string): RepeatedName[] {
  const repeated: RepeatedName[] = [];
  /** For each open object or list. */
  const names: Set<string>[] = [];
  const begin = (_offset: number, _length: number, line: number): void => {
    if (names.push(new Set()) > DEPTH_MAX)
      throw new JsonFault(line + 1, `More than ${DEPTH_MAX} levels of nesting in JSON`);
  };
  const end = (): void => void names.pop();
  visit(
    text,
    {
      onObjectBegin: begin,
      onArrayBegin: begin,
      onObjectEnd: end,
      onArrayEnd: end,
      onObjectProperty(name, _offset, _length, line, _column, pathOf) {
        const known = names.at(-1)!;
        if (known.has(name) && repeated.length < REPEATED_MAX) {
          const path = [...pathOf(), name].filter((step) => typeof step === 'string').join('.');
          repeated.push({ path, line: line + 1 });
        }
        known.add(name);
      },
      onError(code, offset, _length, line) {
        const [character] = text.slice(offset, offset + 2);
        if (character === undefined)
          throw new JsonFault(text.trimEnd().split('\n').length, 'Unexpected end of JSON');
        throw new JsonFault(
          line + 1,
          `${PROBLEMS[printParseErrorCode(code)] ?? `Unexpected '${character}'`} in JSON`,
        );
      },
    },
    { disallowComments: true },
  );
  return repeated;
}

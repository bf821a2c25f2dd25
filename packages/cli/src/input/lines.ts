import { CommandError } from '@ledgermq/admin';
import { HAS_NUL, withoutMark } from '@ledgermq/platform';

const LINE_FEED = 0x0a;
const CARRIAGE_RETURN = 0x0d;
const UTF16_MARKS = ['fffe', 'feff'];

export interface Line {
  /** From 1. */
  readonly number: number;
  readonly bytes: Buffer;
}

/**
 * The lines of a stream without their ends, LF or CRLF, and without byte order marks, which joined files have in any line.
 *
 * @throws CommandError for a line of more than `bytesMax`, and for input whose lines cannot be told apart
 */
export async function* linesOf(chunks: AsyncIterable<Buffer>, bytesMax: number): AsyncGenerator<Line> {
  let number = 1;
  let parts: Buffer[] = [];
  let bytes = 0;
  const add = (part: Buffer): void => {
    bytes += part.length;
    if (bytes > bytesMax) throw new CommandError(`line ${number} is longer than ${bytesMax} bytes`);
    parts.push(part);
  };
  const take = (): Line => {
    const whole = Buffer.concat(parts);
    // Lines keep their bytes in any other encoding. One line of Chinese in UTF-16 may have no NUL, but has a mark.
    if (number === 1 && (whole.includes(0) || UTF16_MARKS.includes(whole.toString('hex', 0, 2))))
      throw new CommandError(`line ${number} ${HAS_NUL}`);
    const line = {
      number,
      bytes: withoutMark(whole.at(-1) === CARRIAGE_RETURN ? whole.subarray(0, -1) : whole),
    };
    number += 1;
    parts = [];
    bytes = 0;
    return line;
  };
  for await (const chunk of chunks) {
    let at = 0;
    for (let end = chunk.indexOf(LINE_FEED); end >= 0; end = chunk.indexOf(LINE_FEED, at)) {
      add(chunk.subarray(at, end));
      yield take();
      at = end + 1;
    }
    if (at < chunk.length) add(chunk.subarray(at));
  }
  if (bytes === 0) return;
  const last = take();
  if (last.number === 1 && last.bytes.includes(CARRIAGE_RETURN))
    throw new CommandError('line 1 ends with a carriage return alone; save the lines with LF or CRLF');
  yield last;
}

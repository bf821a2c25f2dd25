import { Buffer, isUtf8 } from 'node:buffer';

/** The text of a file that a user has saved, or why it cannot be read exactly. */
export type TextReading =
  | { readonly type: 'text'; readonly text: string }
  | {
      readonly type: 'invalid';
      /** From 1. */
      readonly line: number;
      /** The end of a sentence that begins with the file or the line. */
      readonly problem: string;
    };

const UTF8_MARK = Buffer.from([0xef, 0xbb, 0xbf]);
const LINE_FEED = 0x0a;
const UTF8 = new TextDecoder('utf-8', { fatal: true });

/** The problem of text with a NUL byte. UTF-16 has one in each Latin character and in each line end. */
export const HAS_NUL = 'is in UTF-16, or has a NUL byte; save it in UTF-8';

/** Decodes UTF-8 and drops a byte order mark. No byte is ever replaced. */
export function decodeText(bytes: Uint8Array): TextReading {
  if (bytes.includes(0))
    return { type: 'invalid', line: firstLine(bytes, (line) => line.includes(0)), problem: HAS_NUL };
  try {
    return { type: 'text', text: UTF8.decode(bytes) };
  } catch {
    return {
      type: 'invalid',
      line: firstLine(bytes, (line) => !isUtf8(line)),
      problem: 'is not UTF-8; save it in UTF-8',
    };
  }
}

/** The bytes after the byte order mark of UTF-8, which editors on Windows write. For readers that allow other encodings. */
export function withoutMark(bytes: Uint8Array): Buffer {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return buffer.subarray(0, UTF8_MARK.length).equals(UTF8_MARK) ? buffer.subarray(UTF8_MARK.length) : buffer;
}

function firstLine(bytes: Uint8Array, isWrong: (line: Uint8Array) => boolean): number {
  for (let line = 1, start = 0; ; line += 1) {
    const end = bytes.indexOf(LINE_FEED, start);
    if (end < 0 || isWrong(bytes.subarray(start, end))) return line;
    start = end + 1;
  }
}

// Commands write text only through this module and through tables, so that nothing from outside can control the terminal.
import { fstatSync } from 'node:fs';
import process from 'node:process';
import { printable, printableLines } from '@ledgermq/platform';

/** Writes a line to standard output. */
export function print(line: string = ''): void {
  process.stdout.write(`${printable(line)}\n`);
}

/** Writes a text of several lines to standard output. */
export function printLines(text: string): void {
  process.stdout.write(`${printableLines(text)}\n`);
}

/** Like `print`, for a line that may be very long. Resolves when the reader of the output can take more. */
export function printPieces(pieces: Iterable<string>): Promise<void> {
  return writeLine(pieces, printable);
}

/** Like `printPieces` for several lines, but a file gets the text unchanged. A pipe may end at a terminal. */
export function printBody(pieces: Iterable<string>): Promise<void> {
  return writeLine(pieces, fstatSync(process.stdout.fd).isFile() ? String : printableLines);
}

async function writeLine(pieces: Iterable<string>, escape: (text: string) => string): Promise<void> {
  // Held back, so that a short line is one write.
  let text = '';
  for (const piece of pieces) {
    text += escape(piece);
    if (text.length < process.stdout.writableHighWaterMark) continue;
    await write(text);
    text = '';
  }
  await write(`${text}\n`);
}

/** An error of the output ends the process; see `guardStandardOutput`. */
async function write(text: string): Promise<void> {
  if (!process.stdout.write(text)) await new Promise((resolve) => process.stdout.once('drain', resolve));
}

/** Writes a note or an error, which may have several lines, to standard error. */
export function warn(text: string): void {
  process.stderr.write(`${printableLines(text)}\n`);
}

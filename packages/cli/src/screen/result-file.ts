import { createWriteStream } from 'node:fs';
import { lstat, rm } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { CommandError } from '@ledgermq/admin';

/** Links and devices, such as /dev/stdout, stay. */
export async function removeResult(file: string): Promise<void> {
  if ((await lstat(file).catch(() => null))?.isFile() === true) await rm(file);
}

/** Writes a file that the user asked for. If that fails, no part is left that could be mistaken for the result. */
export async function writeResult(file: string, content: string | Iterable<string>): Promise<void> {
  try {
    await pipeline(Readable.from(content), createWriteStream(file));
  } catch (error) {
    if (!(error instanceof Error && 'syscall' in error)) throw error;
    if (error.syscall !== 'open') await removeResult(file);
    throw new CommandError(`cannot write ${file}: ${error.message}`, { cause: error });
  }
}

import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { nodeLevel } from '@ledgermq/store';
import { fileKinds, findFiles } from './file-kinds.ts';

/** The range of the checkpoint's record of the queue tails; see `QueueTails` in the store. */
const RECORD = {
  gte: Buffer.from('t'),
  lt: Buffer.from('u'),
  keyEncoding: 'buffer',
  valueEncoding: 'buffer',
} as const;

/**
 * The one of a member's two files of queue tails that its last checkpoint references. Their modification times can be equal.
 *
 * @throws Error if that checkpoint has no tails, because no damage to either file would have an effect.
 */
export async function referencedTails(member: string, scratch: string): Promise<string> {
  const [anyFile = ''] = findFiles(member, fileKinds['queue-tails']);
  // LevelDB changes its files when it opens them.
  const copy = mkdtempSync(join(scratch, 'state-db-'));
  cpSync(join(member, anyFile, '../state-db'), copy, { recursive: true });
  const level = nodeLevel(copy);
  try {
    await level.open();
    for await (const [, record] of level.iterator(RECORD)) {
      const [file, bytes] = [record.readUInt32LE(0), record.readUInt32LE(4)];
      if (bytes > 0) return anyFile.replace(/\d\.dat$/, `${file}.dat`);
    }
    throw new Error(`the last checkpoint in ${member} has no queue tails`);
  } finally {
    await level.close();
    rmSync(copy, { recursive: true });
  }
}

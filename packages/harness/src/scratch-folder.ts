import { mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Cleans up at its end, in reverse order. Ava's `t` is one. */
export interface Owner {
  teardown(cleanUp: () => void | Promise<void>): void;
}

/** A new temporary folder. It is deleted when its owner ends; without an owner, the caller deletes it. */
export function scratchFolder(owner?: Owner): string {
  const folder = mkdtempSync(join(tmpdir(), 'ledgermq-test-'));
  // Windows may keep a file until it is closed, which needs the event loop.
  owner?.teardown(() => rm(folder, { recursive: true, force: true, maxRetries: 5 }));
  return folder;
}

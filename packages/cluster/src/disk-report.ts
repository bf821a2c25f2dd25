import { resolve, sep } from 'node:path';
import { tmpdir } from 'node:os';

/** What a node says about its disk when it is ready. */
export interface DiskReport {
  /** Each has a cause and a remedy. */
  readonly warnings: readonly string[];
  readonly refusesSends: boolean;
}

/** Reads the message with which a node reports that it is ready. Without that message, it reports nothing. */
export function diskReportOf(ready: unknown, dataDir: string): DiskReport {
  const { diskWarnings = [], diskRefusesSends = false } = (ready ?? {}) as {
    readonly diskWarnings?: readonly string[];
    readonly diskRefusesSends?: boolean;
  };
  const isTemporary = resolve(dataDir).startsWith(resolve(tmpdir()) + sep);
  const hint = isTemporary ? '. TMPDIR (on Windows, TEMP) sets the place of temporary directories' : '';
  return { warnings: diskWarnings.map((text) => text + hint), refusesSends: diskRefusesSends };
}

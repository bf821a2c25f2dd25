import { mkdirSync, readFileSync, renameSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { replaceFile } from '@ledgermq/platform/program';
import { syncDirectoryNow } from '@ledgermq/store';
import type { KvStore } from './kv-store.ts';

/**
 * The only persistent data of a name server. Written to a new file that is then renamed, so that a crash leaves either the
 * old or the new content. A damaged file is quarantined, not overwritten.
 */
export class KvFile implements KvStore {
  readonly #path: string;

  constructor(dataDir: string) {
    this.#path = join(dataDir, 'kvConfig.json');
    mkdirSync(dataDir, { recursive: true, mode: 0o700 });
  }

  load(now: number): { readonly value: unknown; readonly quarantined: string | null } {
    let text: string;
    try {
      text = readFileSync(this.#path, 'utf8');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return { value: {}, quarantined: null };
      throw error;
    }
    try {
      return { value: JSON.parse(text), quarantined: null };
    } catch {
      const aside = `${this.#path}.unreadable-${now}`;
      renameSync(this.#path, aside);
      return { value: {}, quarantined: aside };
    }
  }

  save(value: unknown): void {
    replaceFile(this.#path, JSON.stringify(value, null, 2));
    syncDirectoryNow(dirname(this.#path));
  }
}

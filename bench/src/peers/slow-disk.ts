import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PEERS_PROJECT } from './clients.ts';

/** Makes the syncs of all processes that start from now on slower on demand; see slow-disk.c. */
export class SlowDisk {
  readonly #file: string;

  /** @throws Error without a C compiler */
  constructor(directory: string) {
    const library = join(directory, 'slow-disk.so');
    execFileSync('cc', [
      '-std=gnu23',
      '-O2',
      '-shared',
      '-fPIC',
      '-o',
      library,
      join(PEERS_PROJECT, 'slow-disk.c'),
      '-ldl',
    ]);
    this.#file = join(directory, 'sync-delay');
    writeFileSync(this.#file, new Uint32Array(1));
    Object.assign(process.env, { LD_PRELOAD: library, BENCH_SYNC_DELAY_FILE: this.#file });
  }

  /** The time that is added to each sync. */
  delay(ms: number): void {
    // The file is mapped into memory, so it must not be truncated.
    writeFileSync(this.#file, Uint32Array.of(ms * 1000), { flag: 'r+' });
  }
}

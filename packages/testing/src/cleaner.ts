import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';

/**
 * A process that outlives this one, however it ends: it then kills the servers of a test cluster, also suspended ones, and
 * deletes their data.
 */
export class Cleaner {
  readonly #process: ChildProcess;

  constructor(dataDir: string) {
    const program = fileURLToPath(new URL('./cleaner-program.js', import.meta.url));
    // In a process group of its own, so that it survives Ctrl-C.
    this.#process = spawn(process.execPath, [program, dataDir], {
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
      detached: true,
      windowsHide: true,
    });
    this.#process.unref();
    this.#process.channel?.unref();
  }

  /** Reports which servers are running now. */
  watch(pids: readonly number[]): void {
    this.#process.send(pids);
  }

  /** Kills the servers and deletes the data now. */
  async clean(): Promise<void> {
    if (this.#process.exitCode !== null || this.#process.signalCode !== null) return;
    this.#process.ref();
    const ended = once(this.#process, 'exit');
    this.#process.disconnect();
    await ended;
  }
}

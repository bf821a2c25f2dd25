import type { Clock, Logger, TimerHandle } from '@ledgermq/platform';
import { messageOf } from '@ledgermq/platform/program';

const RETRY_MS = 5_000;

/** Writes the latest state, one write at a time. A full disk does not stop the node: the other nodes have the state too. */
export class StateSaver {
  readonly #write: () => Promise<void>;
  readonly #clock: Pick<Clock, 'setTimer' | 'clearTimer'>;
  readonly #logger: Logger;
  #last: Promise<boolean> = Promise.resolve(true);
  #queued = false;
  #retry: TimerHandle | null = null;
  #stopped = false;

  constructor(write: () => Promise<void>, clock: Pick<Clock, 'setTimer' | 'clearTimer'>, logger: Logger) {
    this.#write = write;
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Resolves with whether the state as of this call is on disk. */
  save(): Promise<boolean> {
    if (this.#stopped) return Promise.resolve(false);
    if (!this.#queued) this.#last = this.#last.then((succeeded) => this.#attempt(succeeded));
    this.#queued = true;
    return this.#last;
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#last;
    if (this.#retry !== null) this.#clock.clearTimer(this.#retry);
  }

  async #attempt(succeededBefore: boolean): Promise<boolean> {
    this.#queued = false;
    try {
      await this.#write();
      return true;
    } catch (error) {
      if (succeededBefore)
        this.#logger.warn('cannot save the state of the cluster', { error: messageOf(error) });
      this.#retry ??= this.#clock.setTimer(RETRY_MS, () => {
        this.#retry = null;
        void this.save();
      });
      return false;
    }
  }
}

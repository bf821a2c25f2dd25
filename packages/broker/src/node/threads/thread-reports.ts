import type { PagePart } from '@ledgermq/metrics';
import { within, type Clock } from '@ledgermq/platform';
import { SharedRounds, STUCK_MS } from './shared-rounds.ts';
import type { ThreadReport } from './thread-calls.ts';

/** How long status, readiness and metrics wait for a thread. Tools wait 3 s for them. */
export const REPORT_WAIT_MS = 2_000;

export interface ReportingThread {
  report(): Promise<ThreadReport>;
  pagePart(): Promise<PagePart>;
}

/** Asks one group thread for its state. The thread may never respond, for example in a write to a disk that hangs. */
export class ThreadReports {
  readonly #thread: ReportingThread;
  readonly #clock: Clock;
  readonly #rounds: SharedRounds;
  #latest: ThreadReport | null = null;
  #isSilent = false;
  #making: Promise<PagePart> | null = null;
  /** Its part of the node's sums, which must not fall while it is silent. */
  #addends: PagePart = new Map();

  constructor(thread: ReportingThread, clock: Clock) {
    this.#thread = thread;
    this.#clock = clock;
    this.#rounds = new SharedRounds(() => this.read(), clock);
  }

  /** Null while the thread is silent: its masters may have been replaced. */
  get latest(): ThreadReport | null {
    return this.#isSilent ? null : this.#latest;
  }

  get isSilent(): boolean {
    return this.#isSilent;
  }

  /** Waits for a report without a limit. */
  async read(): Promise<void> {
    this.#latest = await this.#thread.report();
    this.#isSilent = false;
  }

  /** Resolves with whether the thread has reported in time. */
  async refresh(waitMs: number = STUCK_MS): Promise<boolean> {
    this.#isSilent = (await within(this.#clock, waitMs, this.#rounds.run())) !== true;
    return !this.#isSilent;
  }

  /** A large page takes long, so this waits for as long as the thread responds. */
  async pagePart(): Promise<PagePart> {
    if (this.#isSilent) return this.#addends;
    const making = (this.#making ??= this.#makePart().finally(() => {
      this.#making = null;
    }));
    do {
      const part = await within(this.#clock, REPORT_WAIT_MS, making);
      if (part !== undefined) return part;
    } while (await this.refresh(REPORT_WAIT_MS));
    return this.#addends;
  }

  async #makePart(): Promise<PagePart> {
    const part = await this.#thread.pagePart();
    this.#addends = new Map(Array.from(part, ([name, { addends }]) => [name, { text: '', addends }]));
    return part;
  }
}

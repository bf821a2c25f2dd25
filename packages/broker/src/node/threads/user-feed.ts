import type { RecordFeed, UserRecord, UserStore } from '@ledgermq/access';

/** Sends every change of a user store to another thread, which merges it. */
export class UserFeed {
  readonly #feed: RecordFeed;
  readonly #send: (records: readonly UserRecord[], last: boolean) => Promise<void>;
  #sending: Promise<void> | null = null;
  #merged: Promise<void> = Promise.resolve();

  /** @param send resolves when the page is merged */
  constructor(store: UserStore, send: (records: readonly UserRecord[], last: boolean) => Promise<void>) {
    this.#send = send;
    this.#feed = store.records.feed(() => this.#wake());
    this.#wake();
  }

  /** Resolves when the other thread has what the store has now. */
  async delivered(): Promise<void> {
    await this.#sending;
    await this.#merged;
  }

  #wake(): void {
    this.#sending ??= Promise.resolve().then(() => this.#sendAll());
  }

  /** One page at a time, so that the other thread has short turns. A small change does not wait for the one before. */
  async #sendAll(): Promise<void> {
    for (;;) {
      const page = this.#feed.take();
      this.#merged = this.#send(page, !this.#feed.pending);
      if (!this.#feed.pending) break;
      await this.#merged;
    }
    this.#sending = null;
  }
}

import { setTimeout as delay } from 'node:timers/promises';

/** The paths that a page polls, with their intervals in ms. */
export type Polls = Readonly<Record<string, number>>;

/** Polls as a page of the console does. Its time stands still between the calls of `stay`. */
export class OpenPage {
  readonly #get: (path: string) => Promise<void>;
  readonly #polls: { readonly path: string; readonly everyMs: number; dueInMs: number }[];

  constructor(get: (path: string) => Promise<void>, polls: Polls) {
    this.#get = get;
    this.#polls = Object.entries(polls).map(([path, everyMs]) => ({ path, everyMs, dueInMs: 0 }));
  }

  /** Resolves after `ms`, or later, when the requests that it has begun are answered. */
  async stay(ms: number): Promise<void> {
    const end = performance.now() + ms;
    const polling = this.#polls.map(async (poll) => {
      let dueAt = performance.now() + poll.dueInMs;
      while (dueAt < end) {
        await delay(Math.max(0, dueAt - performance.now()));
        await this.#get(poll.path);
        dueAt = performance.now() + poll.everyMs;
      }
      return { poll, dueAt };
    });
    const [polled] = await Promise.all([Promise.all(polling), delay(ms)]);
    for (const { poll, dueAt } of polled) poll.dueInMs = dueAt - performance.now();
  }
}

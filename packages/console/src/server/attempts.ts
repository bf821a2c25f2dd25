import { Problem } from '../errors.ts';

const ATTEMPTS_MAX = 10;
const WINDOW_MS = 60_000;
const SOURCES_MAX = 10_000;

/** Limits how fast one source can try keys. */
export class Attempts {
  readonly #now: () => number;
  /** The oldest first. */
  readonly #windows: Map<string, { readonly endsAt: number; count: number }> = new Map();

  /** @param now monotonic, ms */
  constructor(now: () => number) {
    this.#now = now;
  }

  /** Counts an attempt before its result is known, so that concurrent ones count. Returns what takes it back. */
  begin(source: string): () => void {
    const now = this.#now();
    for (const [key, { endsAt }] of this.#windows) {
      if (endsAt > now && this.#windows.size < SOURCES_MAX) break;
      this.#windows.delete(key);
    }
    const window = this.#windows.get(source) ?? { endsAt: now + WINDOW_MS, count: 0 };
    if (window.count >= ATTEMPTS_MAX)
      throw new Problem(
        'too-many-requests',
        'too many wrong keys for this user from this address; wait for a minute',
      );
    window.count += 1;
    this.#windows.set(source, window);
    return () => void (window.count -= 1);
  }
}

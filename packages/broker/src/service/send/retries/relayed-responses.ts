import { RETRY_MS_MAX } from '../../common/caller.ts';

/** A response that is confirmed sooner counts as passed on at once. */
const PROMPT_MS = 250;

/** The responses that were written after `from` and up to `to` were confirmed at `at`. */
interface LateConfirmation {
  readonly from: number;
  readonly to: number;
  readonly at: number;
}

/**
 * When the replica at the other end of a connection passed this master's responses on to its clients. It asks for a mark, and confirms
 * that mark when it has read the response, and with it all earlier ones. All times are monotonic, in ms.
 */
export class RelayedResponses {
  #markedAt = -Infinity;
  #confirmedTo = -Infinity;
  /** Those of the last RETRY_MS_MAX, oldest first. */
  #late: LateConfirmation[] = [];

  mark(now: number): void {
    this.#markedAt = now;
  }

  confirm(now: number): void {
    const [from, to] = [this.#confirmedTo, this.#markedAt];
    this.#confirmedTo = to;
    if (to === from || now - from < PROMPT_MS) return;
    this.#late = this.#late.filter(({ at }) => now - at <= RETRY_MS_MAX);
    this.#late.push({ from, to, at: now });
  }

  /** Infinity while the response is not confirmed. */
  passedOnAt(writtenAt: number): number {
    if (writtenAt > this.#confirmedTo) return Infinity;
    return this.#late.findLast(({ from, to }) => writtenAt > from && writtenAt <= to)?.at ?? writtenAt;
  }
}

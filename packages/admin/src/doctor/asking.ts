import { AccessDeniedException, isUnknownRequest, problemOf } from '@ledgermq/client/internal';
import { atDeadline, type Clock } from '@ledgermq/platform';
import type { Check, Unchecked } from './finding.ts';

/** Asks questions until a deadline, and records those without an answer. */
export class Asking {
  readonly unchecked: Unchecked[] = [];
  /** The messages of access control. */
  readonly refusals: Set<string> = new Set();
  /** See `ClusterFacts`. */
  readonly unanswered: Set<string> = new Set();
  outOfTime = false;
  readonly #clock: Clock;
  readonly #deadline: number;

  constructor(clock: Clock, timeoutMs: number) {
    this.#clock = clock;
    this.#deadline = clock.monotonic() + timeoutMs;
  }

  /** Never rejects. Null without an answer, for which `checks` count as not made. */
  async ask<Answer>(
    checks: readonly Check[],
    subject: string,
    question: () => Promise<Answer>,
  ): Promise<Answer | null> {
    try {
      return await this.inTime(question);
    } catch (error) {
      this.failed(checks, subject, error);
      return null;
    }
  }

  failed(checks: readonly Check[], subject: string, error: unknown): void {
    if (error instanceof AccessDeniedException) this.refusals.add(error.message);
    else if (!this.outOfTime && !isUnknownRequest(error)) this.unanswered.add(subject);
    this.skip(checks, subject, problemOf(error));
  }

  skip(checks: readonly Check[], subject: string, reason: string): void {
    this.unchecked.push({ checks, subject, reason });
  }

  /** Rejects at the deadline, and asks nothing after it. */
  inTime<Answer>(question: () => Promise<Answer>): Promise<Answer> {
    if (this.#clock.monotonic() >= this.#deadline) return Promise.reject(this.#cutOff());
    return new Promise((resolve, reject) => {
      const cancel = atDeadline(this.#clock, this.#deadline, () => reject(this.#cutOff()));
      void question().then(resolve, reject).finally(cancel);
    });
  }

  #cutOff(): Error {
    this.outOfTime = true;
    return new Error('no response within the time limit');
  }
}

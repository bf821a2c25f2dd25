import type { Clock } from '@ledgermq/platform';
import type { ClientOrigin } from './client-origins.ts';
import type { Caller } from '../../common/caller.ts';
import { settling, type Settle } from '../../common/refusal.ts';
import { OVERTAKEN, type Overtaken } from '../sent-message.ts';
import { CLOSE_NOTICE_MS_MAX, type Deferral } from './send-attempts.ts';

/** Limit of deferred messages. Above it messages are not deferred, and a retry among them may be stored twice. */
const DEFERRED_BYTES_MAX = 32 * 1024 * 1024;

/** The wait has this many timers, so that a master that has stalled still reads its sockets several times. */
const WAIT_STEPS = 10;

/** Where a send came from, and for how long it has been deferred. */
export interface Deferred {
  readonly origin: ClientOrigin;
  readonly ms: number;
}

/** Sends that wait because the same message also arrived over another path; see `RetriedSends.begin`. */
export class DeferredSends {
  readonly #clock: Clock;
  #bytes = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The time that `RetriedSends.begin` is told. With Infinity it lets no send wait. */
  waitedMs(deferred: Deferred | null): number {
    return this.#bytes >= DEFERRED_BYTES_MAX ? Infinity : (deferred?.ms ?? 0);
  }

  defer(
    why: Deferral,
    bytes: number,
    { origin, ms }: Deferred,
    caller: Caller,
    settle: Settle<Overtaken>,
    again: (longer: Deferred) => void,
  ): void {
    if (why === 'overtaken') {
      settle(OVERTAKEN);
      return;
    }
    this.#bytes += bytes;
    this.#wait(WAIT_STEPS, () => {
      this.#bytes -= bytes;
      if (!caller.abandoned) settling(settle, () => again({ origin, ms: ms + CLOSE_NOTICE_MS_MAX }));
    });
  }

  #wait(steps: number, then: () => void): void {
    this.#clock.setTimer(
      CLOSE_NOTICE_MS_MAX / WAIT_STEPS,
      steps === 1 ? then : () => this.#wait(steps - 1, then),
    );
  }
}

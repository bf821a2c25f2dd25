import type { Refusal } from '../common/refusal.ts';
import type { ServiceContext } from '../common/service-context.ts';
import type { Delay, MessageDelays } from '../delay/message-delays.ts';

/** Most chains of steps end within this time, and are not delayed. */
const PATIENCE_MS = 60_000;
/** Long enough for a retirement to find the message before it is due. */
const DELAY_MS = 10_000;

/**
 * Handlers that feed each other would keep a closed broker group busy for ever. So after a while it stores their outputs as delayed
 * messages, which a retirement moves exactly once.
 */
export class DepartingOutputs {
  readonly #context: ServiceContext;
  readonly #delays: MessageDelays;
  /** The monotonic time of the first output since the group was closed. */
  #since: number | null = null;

  constructor(context: ServiceContext, delays: MessageDelays) {
    this.#context = context;
    this.#delays = delays;
  }

  /** For an output without a key. @param asked the delay that the output asks for */
  delayOf(asked: Delay | null): Delay | Refusal | null {
    const { replica, clock } = this.#context;
    this.#since = replica.tables.retirement.closed ? (this.#since ?? clock.monotonic()) : null;
    if (this.#since === null || clock.monotonic() - this.#since < PATIENCE_MS) return asked;
    return asked !== null && asked.timer.due - asked.timer.now > DELAY_MS
      ? asked
      : this.#delays.byMs(DELAY_MS);
  }
}

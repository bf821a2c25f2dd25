const PENDING_MAX = 2000;
/** No send starts while another has been pending for longer. A failover on an idle machine is shorter. */
const PENDING_MS_MAX = 500;

/**
 * Decides how many sends start. A cluster that cannot take the rate slows the sender down: at a fixed rate, the sends would wait behind each
 * other until their deadline.
 */
export class Pace {
  readonly #perStep: number;
  #due = 0;

  constructor(perStep: number) {
    this.#perStep = perStep;
  }

  /** The number of sends for this step. Those that are left out are not made up for. */
  step(pending: number, oldestPendingMs: number): number {
    this.#due += this.#perStep;
    const count = Math.floor(this.#due);
    this.#due -= count;
    return oldestPendingMs > PENDING_MS_MAX ? 0 : Math.min(count, PENDING_MAX - pending);
  }
}

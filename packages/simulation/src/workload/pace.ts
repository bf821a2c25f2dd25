import { sleep } from '@ledgermq/platform';
import type { ClientPorts } from './client-ports.ts';

/** Duration of a burst and the pause after it, ms. */
const PERIOD_MS = 8_000;

/** The workers of a client, which start operations in bursts. Timers and idle code run in the pauses. */
export class Pace {
  readonly #ports: ClientPorts;
  readonly #workers: number;
  readonly #meanMs: number;
  readonly #burstMs: number;
  readonly #startedAt: number;
  stopped = false;

  constructor(ports: ClientPorts, workers: number) {
    const { producers, consumers, burstRate, burstShare } = ports.parameters;
    this.#ports = ports;
    this.#workers = workers;
    this.#meanMs = (1_000 * workers * (producers + consumers)) / burstRate;
    this.#burstMs = PERIOD_MS * burstShare;
    this.#startedAt = ports.clock.monotonic();
  }

  /** Each worker repeats the operation until it is stopped, or the run drains. */
  start(operation: () => Promise<void>): void {
    for (let worker = 0; worker < this.#workers; worker += 1) void this.#work(operation);
  }

  async #work(operation: () => Promise<void>): Promise<void> {
    for (;;) {
      await this.#next();
      if (this.stopped || this.#ports.draining()) return;
      await operation();
    }
  }

  #next(): Promise<void> {
    const { clock, random } = this.#ports;
    const wait = random.exponential(this.#meanMs);
    const at = clock.monotonic() + wait - this.#startedAt;
    const within = at % PERIOD_MS;
    const rest = within < this.#burstMs ? 0 : PERIOD_MS - within;
    return sleep(clock, wait + rest);
  }
}

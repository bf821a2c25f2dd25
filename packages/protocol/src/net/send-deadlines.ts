import type { Clock, TimerHandle } from '@ledgermq/platform';
import type { CommandHeader } from '../frame/command-header.ts';

/** The deadline and one interval leave a response 200 ms for its way. */
const DEADLINE_MS = 2_750;
const SWEEP_MS = 50;

/** The reason of the unknown outcome that a send gets at its deadline. */
export const PAST_DEADLINE: string = 'the send was not stored within the 3 s that the Go client waits';

/**
 * Whether the client must get the response to a send within 3 s. The timeout of RocketMQ's Go client 2.1.2 is fixed, and its process
 * panics when that of an asynchronous send passes. The build of December 2025 has neither fault, and names the broker in its sends.
 */
export function hasFixedTimeout(
  { language }: Pick<CommandHeader, 'language'>,
  brokerName: string | null,
): boolean {
  return language === 'GO' && brokerName === null;
}

export interface DeadlineHandler<Send> {
  isPending(send: Send): boolean;
  /** Responds to a pending send that has reached its deadline. */
  expire(send: Send): void;
}

/**
 * Ends the sends of clients with a fixed timeout just before it, whatever they wait for: a disk, a slave or an election. A send is kept
 * for at most one interval beyond its response, so the limits of pending requests bound the memory.
 */
export class SendDeadlines<Send extends { readonly arrivedAt: number }> {
  readonly #clock: Pick<Clock, 'monotonic' | 'setTimer' | 'clearTimer'>;
  readonly #handler: DeadlineHandler<Send>;
  #sends: Send[] = [];
  #timer: TimerHandle | null = null;

  constructor(clock: Pick<Clock, 'monotonic' | 'setTimer' | 'clearTimer'>, handler: DeadlineHandler<Send>) {
    this.#clock = clock;
    this.#handler = handler;
  }

  add(send: Send): void {
    this.#sends.push(send);
    this.#timer ??= this.#clock.setTimer(SWEEP_MS, this.#sweep);
  }

  stop(): void {
    if (this.#timer !== null) this.#clock.clearTimer(this.#timer);
    this.#timer = null;
    this.#sends = [];
  }

  readonly #sweep = (): void => {
    const now = this.#clock.monotonic();
    const sends = this.#sends;
    this.#sends = [];
    this.#timer = null;
    for (const send of sends) {
      if (!this.#handler.isPending(send)) continue;
      if (now - send.arrivedAt >= DEADLINE_MS) this.#handler.expire(send);
      else this.add(send);
    }
  };
}

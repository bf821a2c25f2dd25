import type { Clock, TimerHandle } from '@ledgermq/platform';

/** The HTTP/2 connection of a call. */
export interface CallConnection {
  /**
   * It has carried several calls at once, as the connection of an SDK does. A proxy such as nginx opens one for each call, and the end
   * of that says nothing about the client.
   */
  readonly isMultiplexed: boolean;
}

/**
 * - `here`: the client has a call or a connection of its own open.
 * - `unknown`: it has none. A proxy may send its calls to another gateway.
 * - `doubtful`: there is a sign that it has ended.
 */
export type Whereabouts = 'here' | 'unknown' | 'doubtful';

/** The heartbeats of the Rust SDK are 30 s apart. */
export const SILENCE_MS_MAX = 65_000;
/** Without an open call or connection. Push consumers send a heartbeat every 10 s. */
const UNCONNECTED_MS_MAX = 25_000;
/** The SDKs repeat a broken receive after 1 s. */
const RECONNECT_MS_MAX = 2_000;

/** Decides when a client has left this gateway. That is never while one of its calls is open. */
export class Presence {
  readonly #clock: Clock;
  readonly #onGone: () => void;
  readonly #connections = new Set<CallConnection>();
  #openCalls = 0;
  #heardAt: number;
  #idleSince: number;
  #isInterrupted = false;
  #timer: TimerHandle | null = null;
  #isStopped = false;

  constructor(clock: Clock, onGone: () => void) {
    this.#clock = clock;
    this.#onGone = onGone;
    this.#heardAt = this.#idleSince = clock.monotonic();
  }

  get silentMs(): number {
    return this.#clock.monotonic() - this.#heardAt;
  }

  get whereabouts(): Whereabouts {
    if (this.#isInterrupted) return 'doubtful';
    const isHere = this.#openCalls > 0 || this.hasOwnConnection;
    return isHere ? 'here' : 'unknown';
  }

  heard(): void {
    this.#heardAt = this.#clock.monotonic();
    this.#isInterrupted = false;
    this.#clearTimer();
  }

  /** Behind a proxy that opens a connection for each call it has none. */
  get hasOwnConnection(): boolean {
    for (const { isMultiplexed } of this.#connections) if (isMultiplexed) return true;
    return false;
  }

  callBegan(connection: CallConnection): void {
    this.#connections.add(connection);
    this.#openCalls += 1;
    this.heard();
  }

  callEnded(): void {
    this.#openCalls -= 1;
    this.#idleSince = this.#clock.monotonic();
    this.#awaitReturn();
  }

  connectionClosed(connection: CallConnection): void {
    this.#connections.delete(connection);
    if (connection.isMultiplexed) this.interrupted();
  }

  /** There is a sign that the client has ended. It is gone unless it calls again soon. */
  interrupted(): void {
    this.#isInterrupted = true;
    this.#awaitReturn();
  }

  /** To be called every few seconds. */
  sweep(): void {
    const idleMsMax = this.#connections.size > 0 ? SILENCE_MS_MAX : UNCONNECTED_MS_MAX;
    if (this.#openCalls === 0 && this.#clock.monotonic() - this.#idleSince > idleMsMax) this.#onGone();
  }

  stop(): void {
    this.#isStopped = true;
    this.#clearTimer();
  }

  #awaitReturn(): void {
    if (this.#isInterrupted && this.#openCalls === 0 && !this.#isStopped)
      this.#timer ??= this.#clock.setTimer(RECONNECT_MS_MAX, this.#onGone);
  }

  #clearTimer(): void {
    if (this.#timer !== null) this.#clock.clearTimer(this.#timer);
    this.#timer = null;
  }
}

import { untilBeat, type Clock, type Logger, type TimerHandle } from '@ledgermq/platform';
import type { RaftConfig } from '../ports/config.ts';

export interface TickerOptions {
  readonly config: Pick<RaftConfig, 'tickMs' | 'electionTimeoutTicks' | 'heartbeatTicks'>;
  readonly clock: Clock;
  readonly logger: Logger;
  /** `ticks` ticks have passed, at least one. */
  onTicks(ticks: number): void;
  /** See RaftNode.idle. */
  idle(): boolean;
  /** The event loop was blocked for `ms`. Called before the next tick. */
  onStall?(ms: number): void;
}

/** The longest time between the ticks, and so between the heartbeats, of an idle member. */
const REST_MS_MAX = 500;

/**
 * Converts time into ticks. If a timer is slightly late, all ticks that have passed are counted.
 *
 * If the event loop was blocked for more than half an election timeout, heartbeats of the leader may still be unread in the
 * sockets. They are read first, and the whole time counts as one tick, because this process caused the silence.
 *
 * An idle member rests: it gets its ticks in batches of at most half an election timeout, together with the other groups.
 */
export class Ticker {
  readonly #options: TickerOptions;
  #running = false;
  #timer: TimerHandle | null = null;
  /** Time up to which ticks have been counted. */
  #countedAt = 0;
  /** When the timer should fire. */
  #dueAt = 0;
  #resting = false;
  /** No rest begins before ticks are counted up to this time: after a stall, a heartbeat is overdue. */
  #awakeUntil = -Infinity;
  /** 0 if a rest would save no heartbeat. */
  readonly #restMs: number;
  #stalls = 0;
  #longestStallMs = 0;

  constructor(options: TickerOptions) {
    const { tickMs, electionTimeoutTicks, heartbeatTicks } = options.config;
    // A lease is two ticks shorter than the timeout. A rest begins up to a heartbeat and a tick after it, and may be a tenth too long.
    const leasedTicks = (electionTimeoutTicks - heartbeatTicks - 3) / 1.1;
    const restTicks = Math.floor(Math.min(electionTimeoutTicks / 2, leasedTicks, REST_MS_MAX / tickMs));
    this.#options = options;
    this.#restMs = restTicks > heartbeatTicks ? restTicks * tickMs : 0;
  }

  /** Number of event-loop stalls longer than half an election timeout. */
  get stalls(): number {
    return this.#stalls;
  }

  get longestStallMs(): number {
    return this.#longestStallMs;
  }

  start(): void {
    if (this.#running) return;
    this.#running = true;
    const { clock, config } = this.#options;
    // Counting begins at a multiple of the length, so that the ticks of all groups in a process share a wake-up.
    this.#countedAt = Math.ceil(clock.monotonic() / config.tickMs) * config.tickMs;
    this.#arm();
  }

  stop(): void {
    this.#running = false;
    this.#disarm();
  }

  /** Must be called before a message is received, so that the ticks before it are not taken for silence after it. */
  catchUp(): void {
    if (this.#resting) this.#countTo(Math.min(this.#options.clock.monotonic(), this.#dueAt));
  }

  /** Must be called when the member may have become idle, or may no longer be. */
  review(): void {
    if (this.#timer === null || this.#resting === this.#mayRest()) return;
    this.#disarm();
    this.#arm();
  }

  #mayRest(): boolean {
    return this.#restMs > 0 && this.#countedAt >= this.#awakeUntil && this.#options.idle();
  }

  #disarm(): void {
    this.#resting = false;
    if (this.#timer !== null) this.#options.clock.clearTimer(this.#timer);
    this.#timer = null;
  }

  #arm(): void {
    const { clock, config } = this.#options;
    const now = clock.monotonic();
    this.#resting = this.#mayRest();
    this.#dueAt = this.#resting ? now + untilBeat(clock, this.#restMs) : this.#countedAt + config.tickMs;
    this.#timer = clock.setTimer(Math.max(0, this.#dueAt - now), () => this.#fire());
  }

  #fire(): void {
    this.#timer = null;
    this.#resting = false;
    const { clock, config, logger } = this.#options;
    const now = clock.monotonic();
    const lateMs = now - this.#dueAt;
    if (lateMs > (config.electionTimeoutTicks * config.tickMs) / 2) {
      this.#countedAt = now;
      this.#awakeUntil = now + config.heartbeatTicks * config.tickMs;
      this.#stalls++;
      this.#longestStallMs = Math.max(this.#longestStallMs, lateMs);
      logger.warn('event loop stalled', { lateMs: Math.round(lateMs) });
      this.#options.onStall?.(lateMs);
      clock.immediate(() => {
        if (this.#running) this.#options.onTicks(1);
      });
    } else {
      this.#countTo(now);
    }
    if (this.#running) this.#arm();
  }

  #countTo(time: number): void {
    const { tickMs } = this.#options.config;
    const ticks = Math.floor((time - this.#countedAt) / tickMs);
    if (ticks <= 0) return;
    this.#countedAt += ticks * tickMs;
    this.#options.onTicks(ticks);
  }
}

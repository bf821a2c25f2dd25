import { untilBeat, type Clock, type TimerHandle } from '@ledgermq/platform';
import {
  CLIENT_EPOCH,
  decodeClientEpoch,
  SysFlag,
  type RemotingCommand,
  type SendHeader,
} from '@ledgermq/protocol';
import { LRUCache } from 'lru-cache';

/** Clients whose epoch is remembered. Only those that have abandoned an attempt need a place. */
const CLIENTS_MAX = 10_000;
const TICK_MS = 500;
/** The usual timeout of clients. After a shorter stall they still wait. */
const ABANDONED_MS = 3_000;
/** `@ledgermq/client` and the gRPC gateway leave a silent replica much sooner, and send again what it refuses. */
const RETRIES_AT_ONCE = SysFlag.UNIQ_KEY_PER_SEND | SysFlag.UNIQ_KEY_PER_CLIENT;
const SHORT_STALL_MS = 250;
/** Time to read what has gathered in the sockets during a stall. */
const BACKLOG_MS = 1_000;
const CLOSE_MS = 100;

/** Recognises requests that their clients have abandoned. See docs/decisions/0086-abandoned-attempts.md. */
export class StaleRequests {
  readonly #clock: Clock;
  readonly #epochs = new LRUCache<string, number>({ maxSize: CLIENTS_MAX, sizeCalculation: () => 1 });
  #timer: TimerHandle | null = null;
  /** Monotonic time at which this thread was last seen running. */
  #ranAt = Infinity;
  /** Monotonic time at which its last long stall ended. */
  #wokeAt = -Infinity;
  /** The same for a stall of any length. */
  #resumedAt = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Idempotent. */
  start(): void {
    this.#noteRunning();
    this.#timer ??= this.#clock.setTimer(untilBeat(this.#clock, TICK_MS), () => {
      this.#timer = null;
      this.start();
    });
  }

  stop(): void {
    if (this.#timer !== null) this.#clock.clearTimer(this.#timer);
    this.#timer = null;
  }

  /** Records the epoch of a request that the master is about to execute. Returns whether its client has already sent a higher one. */
  isSuperseded({ extFields }: RemotingCommand): boolean {
    const client = decodeClientEpoch(extFields[CLIENT_EPOCH]);
    if (client === null) return false;
    const highest = this.#epochs.get(client.id) ?? 0;
    if (client.epoch > highest) this.#epochs.set(client.id, client.epoch);
    return client.epoch < highest;
  }

  /**
   * Whether a request may have waited through a stall of this thread that was longer than its client's timeout.
   *
   * @param arrivedAt monotonic time at which it was read
   */
  mayPrecedeStall(arrivedAt: number): boolean {
    if (this.#timer !== null) this.#noteRunning();
    return arrivedAt < this.#wokeAt + BACKLOG_MS;
  }

  /** Whether a send may have been abandoned during a stall. The master may have forgotten its retry, however recent that is. */
  isStaleSend({ sysFlag, bornTimestamp }: SendHeader, arrivedAt: number): boolean {
    const mayPrecedeStall = this.mayPrecedeStall(arrivedAt);
    if ((sysFlag & RETRIES_AT_ONCE) !== 0) return arrivedAt < this.#resumedAt + BACKLOG_MS;
    // RocketMQ's clients do not retry every refusal, so a send that has just been made passes.
    return mayPrecedeStall && Math.abs(this.#clock.now() - bornTimestamp) > ABANDONED_MS;
  }

  /** Whether a gateway may have moved this send elsewhere during a stall. The end of its connection then follows in the socket. */
  awaitsClose({ bornTimestamp }: SendHeader): boolean {
    const clock = this.#clock;
    return (
      clock.monotonic() < this.#resumedAt + CLOSE_MS && Math.abs(clock.now() - bornTimestamp) > SHORT_STALL_MS
    );
  }

  #noteRunning(): void {
    const now = this.#clock.monotonic();
    if (now - this.#ranAt > TICK_MS + ABANDONED_MS) this.#wokeAt = now;
    if (now - this.#ranAt > TICK_MS + SHORT_STALL_MS) this.#resumedAt = now;
    this.#ranAt = now;
  }
}

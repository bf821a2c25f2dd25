import { LONG_WAIT_BYTES_MAX, SEND_WAIT_MS, SendPace } from '@ledgermq/protocol';

/** A master is slow for a client while all its sends take longer. Its rate is measured over the same time. */
const SLOW_MS = 1_000;
/** Below the clients' send timeout of 3 s. */
const RESPONSE_MS_MAX = 2_500;
/** Once sends are refused, a long queue stores no more than a short one. A client that is busy with its retries needs the time. */
const REFUSING_RESPONSE_MS_MAX = 1_250;
/** If the rate falls below this share of the best one, the short queue may be too short for long syncs. */
const RATE_SHARE_MIN = 0.7;
/** For the way of a response to a busy client. */
const RETURN_MS = 500;
/** Retries come in waves. So after a refusal the limit stays for this long, and quick responses only raise it. */
const REFUSING_MS = 4_000;
/** So few sends are slow for another reason than their number. */
const LIMIT_MIN = 64;
/** The master is told this often that sends are held back. Telling it copies a send. */
const TELLING_MS = 500;

/**
 * Limits the pending sends of one client to what a slow master stores in time. A master that is short of CPU leaves sends in its sockets,
 * so only the gateway sees how long they wait. A master that stores nothing, as in a failover, sets no limit.
 *
 * A steady client, as `SendPace` defines it, may exceed the limit. With a master that stores 250 sends a second, a client that offers 500
 * is held at about 300 pending sends, and one that keeps 1,000 in flight is left alone. The first then looks steady to the master, which
 * therefore must be told.
 */
export class SendLimit {
  readonly #pace = new SendPace();
  readonly #waitMs: () => number;
  /** Whether sends were held back since the master was last told, and the monotonic time of that, ms. */
  #isHeldBack = false;
  #toldAt = -Infinity;
  /** Monotonic times of the first and the last of a series of pauses, ms. */
  #pausingSince = -Infinity;
  #pausedAt = -Infinity;
  #limit = Infinity;
  /** Monotonic start of the current measurement, ms; null while the master is quick. */
  #since: number | null = null;
  #stored = 0;
  /** The time that the last stored send has taken. */
  #responseMs = 0;
  /** In sends per ms, since sends are refused. */
  #bestRate = 0;
  /** Monotonic time of the last refusal, ms. */
  #refusedAt = -Infinity;

  /** @param waitMs the `waitTimeMillsInSendQueue` that applies to this client */
  constructor(waitMs: () => number = () => 0) {
    this.#waitMs = waitMs;
  }

  get isIdle(): boolean {
    return this.#pace.pending === 0;
  }

  /** @param pendingBytes the size of the client's pending requests; Infinity for a client that cannot wait long */
  isReached(pendingBytes: number, now: number): boolean {
    if (this.#pace.pending < this.#limit) return false;
    if (pendingBytes > LONG_WAIT_BYTES_MAX) return true;
    // Like the master, the gateway gives a client the usual wait to reach its own limit.
    return !this.#pace.isSteady(now) && (this.#responseMs >= SEND_WAIT_MS || this.#isRefusing(now));
  }

  /** Whether the client may be expected to wait for longer than the default timeout. A lone send looks steady, but proves no patience. */
  isPatient(now: number): boolean {
    return (this.#responseMs >= SEND_WAIT_MS && this.#pace.isSteady(now)) || this.#waitMs() > SEND_WAIT_MS;
  }

  /** Whether a send whose client waits for this long would take the place of one that can be answered in time. */
  isTooLate(timeoutMs: number, now: number): boolean {
    return (
      timeoutMs < REFUSING_RESPONSE_MS_MAX + RETURN_MS &&
      this.#pace.pending >= LIMIT_MIN &&
      this.#isRefusing(now)
    );
  }

  refused(now: number): void {
    this.#refusedAt = now;
    this.holdBack(now);
  }

  /** The client's requests stay unread for a moment. Any large burst causes that, so only pauses that go on hold sends back. */
  paused(now: number): void {
    if (now - this.#pausedAt >= SLOW_MS) this.#pausingSince = now;
    this.#pausedAt = now;
    if (now - this.#pausingSince >= SLOW_MS) this.holdBack(now);
  }

  /** A send of the client was refused or left unread, or cannot wait long. */
  holdBack(now: number): void {
    this.#pace.heldBack(now);
    this.#isHeldBack = true;
  }

  /** Whether the next send must tell the master of `holdBack`. That matters only while the master is slow. */
  tellsMaster(now: number): boolean {
    if (!this.#isHeldBack || this.#since === null || now - this.#toldAt < TELLING_MS) return false;
    this.#isHeldBack = false;
    this.#toldAt = now;
    return true;
  }

  add(now: number): void {
    // The master has run out of this client's sends, so the limit may be too low.
    if (this.isIdle) this.#restart(this.#isRefusing(now) ? 2 * this.#limit : Infinity);
    this.#pace.sent(now);
  }

  remove(arrivedAt: number, now: number): void {
    this.#pace.ended(arrivedAt, now);
  }

  /** Must be called before `remove`. Times are monotonic, in ms. */
  stored(arrivedAt: number, now: number): void {
    const isRefusing = this.#isRefusing(now);
    this.#responseMs = now - arrivedAt;
    if (this.#responseMs < (isRefusing ? SLOW_MS / 2 : SLOW_MS)) {
      this.#restart(isRefusing ? this.#limit + 1 : Infinity);
      return;
    }
    this.#since ??= now;
    this.#stored += 1;
    if (now - this.#since < SLOW_MS) return;
    const rate = this.#stored / (now - this.#since);
    this.#bestRate = isRefusing ? Math.max(rate, this.#bestRate) : 0;
    const isShort = isRefusing && rate >= RATE_SHARE_MIN * this.#bestRate;
    const waitMs = this.#waitMs();
    const usualMs = isShort ? REFUSING_RESPONSE_MS_MAX : RESPONSE_MS_MAX;
    const responseMs = waitMs > SEND_WAIT_MS ? waitMs + RESPONSE_MS_MAX - SEND_WAIT_MS : usualMs;
    this.#limit = Math.max(LIMIT_MIN, rate * responseMs);
    this.#since = now;
    this.#stored = 0;
  }

  #isRefusing(now: number): boolean {
    return now - this.#refusedAt < REFUSING_MS;
  }

  #restart(limit: number): void {
    this.#limit = limit;
    this.#since = null;
    this.#stored = 0;
  }
}

/** The time for which a send may wait for the log of a master, unless `waitTimeMillsInSendQueue` is longer, ms. */
export const SEND_WAIT_MS: number = 2_000;
/** The end of a refusal that this setting could have avoided. */
export const SEND_WAIT_ADVICE: string = 'For senders with a long timeout, raise waitTimeMillsInSendQueue';
/** The size of the sends that may wait for longer because their senders are steady. */
export const LONG_WAIT_BYTES_MAX: number = 32 * 1024 * 1024;
/** In the `flag` of a send: a gateway holds back other sends of this client, or knows that its timeout is short. */
export const HELD_BACK_FLAG: number = 1 << 18;
/**
 * In LEDGERMQ_WATCH_MASTER. In a response: the replica's `waitTimeMillsInSendQueue`. In a request, with any value: the gateway sets
 * `HELD_BACK_FLAG`.
 */
export const SEND_WAIT_FIELD: string = 'sendWaitMs';

/** A sender is steady this long after its pending sends have last grown, or were not replaced in time. */
const SETTLING_MS = 500;
/** A limit shows only when responses make room, and those of a slow disk are rare. */
const HELD_BACK_MS = 3_000;
/** Growth within these shares of the ceiling does not count: for a second after it has grown, and afterwards. Other threads may share a connection. */
const GROWING_MS = 1_000;
const EARLY_GROWTH = 1 / 64;
const LATE_GROWTH = 1 / 32;
/** A sender with this share of its ceiling has replaced its sends. */
const FULL_SHARE = 63 / 64;
/** The time that a sender may take for that is half as long as it has kept in step, within these bounds. */
const REFILL_MS_MIN = 200;
const REFILL_MS_MAX = 30_000;
/** A sender that replaces at most this share of its sends is finishing. */
const FINISHING_SHARE = 1 / 3;
/** A backlog that has taken longer to form is no burst, but an overload that may have ended. */
const BURST_MS_MAX = 1_700;
/** So many responses or replacements in step are no coincidence. */
const EVIDENCE_MIN = 16;
/** Sends that take this long are about to reach the default timeout of RocketMQ's clients. */
const TIMEOUT_MS = 2_750;
/** The limits of clients and connections, 65,535 pending requests, make any larger load look steady. */
const PENDING_MAX = 32_768;
/** A sender that has had no pending send for this long gets a fresh start. */
const IDLE_MS = 1_000;

/**
 * Tells a sender that waits for its responses from one that overloads a master. A send does not say when its client gives up. If it waits
 * beyond that time, the disk works for nobody. If it is refused although its client would have waited, an import fails for no reason.
 *
 * The evidence is the number of pending sends. Its highest value is the ceiling. A sender is steady while the ceiling has stopped growing,
 * and it replaces each answered send at once, or after that or a short burst sends hardly any more. An import with 1,000 sends in flight is steady half a second
 * after it has reached them, until its last response. Load that ignores responses is not: above the capacity it raises the ceiling, and
 * below the capacity, or while it is refused, it keeps sending without reaching it.
 *
 * A client that times out replaces sends that are still pending here. So a ceiling that grows after long waits shows a short timeout, and
 * that sender is not steady again until it has been idle.
 *
 * Times are monotonic, in ms.
 */
export class SendPace {
  #pending = 0;
  #ceiling = 0;
  #grewAt = -Infinity;
  #steadyFrom = -Infinity;
  #idleSince = -Infinity;
  /** The first send since the sender was idle; -Infinity after a refusal. */
  #burstAt = -Infinity;
  #timesOut = false;
  /** The last sign that the sender does not wait, and what has happened since. */
  #doubtedAt = -Infinity;
  #responses = 0;
  #replacements = 0;
  #longestMs = 0;
  /** The last time at the ceiling, and what has happened since. */
  #fullAt = -Infinity;
  #refillingSince = -Infinity;
  #sentSinceFull = 0;
  #endedSinceFull = 0;

  get pending(): number {
    return this.#pending;
  }

  /** Whether the sender has shown a short timeout. */
  get timesOut(): boolean {
    return this.#timesOut;
  }

  /** Whether it has been steady for enough responses to be judged without other senders. */
  get isEstablished(): boolean {
    return this.#responses >= EVIDENCE_MIN;
  }

  /** Whether it keeps its pending sends at the ceiling, unlike a single burst. */
  get replacesSends(): boolean {
    return this.#replacements >= EVIDENCE_MIN && this.#fullAt - this.#doubtedAt >= SETTLING_MS;
  }

  /** Whether it has kept in step through waits that a default timeout does not allow. */
  get hasLongTimeout(): boolean {
    return this.replacesSends && this.#longestMs >= TIMEOUT_MS;
  }

  isSteady(now: number): boolean {
    if (now < this.#steadyFrom || this.#timesOut) return false;
    return this.replacesSends || this.#doubtedAt - this.#burstAt < BURST_MS_MAX;
  }

  sent(now: number): void {
    if (this.#pending === 0) {
      this.#ceiling = 0;
      this.#burstAt = now;
      this.#longestMs = 0;
      if (now - this.#idleSince >= IDLE_MS) this.#timesOut = false;
    }
    const pending = (this.#pending += 1);
    const growth = now - this.#grewAt < GROWING_MS ? EARLY_GROWTH : LATE_GROWTH;
    if (pending > this.#ceiling * (1 + growth) || pending > PENDING_MAX) {
      if (this.#longestMs >= TIMEOUT_MS) this.#timesOut = true;
      this.#ceiling = pending;
      this.#grewAt = now;
      this.#doubt(now, SETTLING_MS);
    }
    if (pending >= FULL_SHARE * this.#ceiling) {
      if (this.#endedSinceFull > 0) this.#replacements += this.#sentSinceFull + 1;
      this.#fullAt = now;
      this.#sentSinceFull = 0;
      this.#endedSinceFull = 0;
      return;
    }
    if ((this.#sentSinceFull += 1) === 1) this.#refillingSince = now;
    const allowedMs = Math.min(REFILL_MS_MAX, Math.max(REFILL_MS_MIN, (this.#fullAt - this.#doubtedAt) / 2));
    if (
      now - this.#refillingSince > allowedMs &&
      this.#sentSinceFull > FINISHING_SHARE * this.#endedSinceFull
    )
      this.#doubt(now, SETTLING_MS);
  }

  /** A pending send was answered or dropped. */
  ended(arrivedAt: number, now: number): void {
    this.#pending -= 1;
    this.#endedSinceFull += 1;
    this.#responses += 1;
    if (now - arrivedAt > this.#longestMs) this.#longestMs = now - arrivedAt;
    if (this.#pending === 0) this.#idleSince = now;
  }

  /** A send has ended that was pending without being counted, so its replacement is no growth. */
  uncountedEnded(): void {
    this.#ceiling += 1;
  }

  /** A pending send was refused. The rest is no burst, but a sender that replaces it may be steady. */
  refused(): void {
    this.#burstAt = -Infinity;
  }

  /** A limit of a server has kept a send from becoming pending, so a constant number of pending sends proves nothing. */
  heldBack(now: number): void {
    this.#doubt(now, HELD_BACK_MS);
  }

  /** The sender has shown a short timeout in another way. */
  timedOut(): void {
    this.#timesOut = true;
  }

  #doubt(now: number, ms: number): void {
    this.#steadyFrom = Math.max(this.#steadyFrom, now + ms);
    this.#doubtedAt = now;
    this.#responses = 0;
    this.#replacements = 0;
    this.#longestMs = 0;
  }
}

import { LONG_WAIT_BYTES_MAX, SendPace } from '@ledgermq/protocol';

/** A sender is remembered for this long after its last waiting send, because all its sends may be refused at once. */
const REMEMBERED_MS = 1_000;
/** A client that has closed its connection after a timeout is back within this time. */
const RECONNECT_MS = 1_000;

/** What a master knows of a sender whose sends wait. Times are monotonic, in ms. */
export class SenderRecord {
  readonly pace: SendPace = new SendPace();
  /** The pace of all senders together. */
  readonly common: SendPace;
  readonly since: number;
  waitingBytes: number = 0;
  waitedAt: number;
  /** The verdict of the last `SteadySenders.judge`. */
  mayWaitLong: boolean = false;

  constructor(common: SendPace, now: number) {
    this.common = common;
    this.since = now;
    this.waitedAt = now;
  }

  /** A send that has waited was answered or dropped. */
  ended(arrivedAt: number, now: number): void {
    this.pace.ended(arrivedAt, now);
    this.common.ended(arrivedAt, now);
  }

  /** See `SendPace.refused`. */
  refused(): void {
    this.pace.refused();
    this.common.refused();
  }
}

/**
 * Decides whose sends may wait long before the log: those of steady senders, as `SendPace` defines them, within `LONG_WAIT_BYTES_MAX` together.
 *
 * A few sends of one connection can look steady by chance. So a sender qualifies if all senders together are steady, or by itself after
 * enough responses. Twenty importers with 50 sends in flight each qualify together; one with 1,000 also beside an application that sends too much.
 */
export class SteadySenders<Sender> {
  readonly #records = new Map<Sender, SenderRecord>();
  #common = new SendPace();
  /** Monotonic time at which a client has last closed its connection during a long wait. */
  #abandonedAt = -Infinity;

  get isEmpty(): boolean {
    return this.#records.size === 0;
  }

  /** A send begins to wait. The caller keeps `waitingBytes` of the record, and reports the end of the send to it. */
  sent(sender: Sender, now: number): SenderRecord {
    let record = this.#records.get(sender);
    if (record === undefined) this.#records.set(sender, (record = new SenderRecord(this.#common, now)));
    record.waitedAt = now;
    record.pace.sent(now);
    this.#common.sent(now);
    return record;
  }

  /** A send was answered that had entered the log without waiting. */
  uncountedEnded(sender: Sender): void {
    const record = this.#records.get(sender);
    record?.pace.uncountedEnded();
    record?.common.uncountedEnded();
  }

  /** See `SendPace.heldBack`. */
  heldBack(sender: Sender, now: number): void {
    this.#records.get(sender)?.pace.heldBack(now);
    this.#common.heldBack(now);
  }

  /** A client has closed its connection during a long wait, as Java does when a synchronous send times out. */
  abandoned(now: number): void {
    this.#abandonedAt = now;
  }

  /**
   * Renews the verdicts, and forgets the senders that no longer wait.
   *
   * @param isStalled whether the log has admitted nothing for the usual wait
   */
  judge(now: number, isStalled: boolean): void {
    const areAllSteady = qualifies(this.#common, now, isStalled);
    let bytes = 0;
    for (const [sender, record] of this.#records) {
      const { pace } = record;
      if (record.waitingBytes > 0) record.waitedAt = now;
      else if (now - record.waitedAt >= REMEMBERED_MS) this.#records.delete(sender);
      if (Math.abs(record.since - this.#abandonedAt) < RECONNECT_MS) pace.timedOut();
      const withAll = areAllSteady && (!this.#common.replacesSends || pace.isSteady(now));
      const alone = pace.isEstablished && qualifies(pace, now, isStalled);
      record.mayWaitLong = !pace.timesOut && (withAll || alone);
      if (record.mayWaitLong) bytes += record.waitingBytes;
    }
    if (bytes > LONG_WAIT_BYTES_MAX) for (const record of this.#records.values()) record.mayWaitLong = false;
    if (this.isEmpty) this.clear();
  }

  clear(): void {
    this.#records.clear();
    this.#common = new SendPace();
  }
}

function qualifies(pace: SendPace, now: number, isStalled: boolean): boolean {
  return pace.isSteady(now) && (!isStalled || pace.hasLongTimeout);
}

import type { Clock } from '@ledgermq/platform';
import { Backlog, type Resumable } from './backlog.ts';

export type { Resumable };

export interface Flushable {
  flush(): void;
}

/** Has unread data from its peer. */
export interface Reader {
  continueReading(): void;
}

type TurnClock = Pick<Clock, 'immediate' | 'monotonic'>;

/**
 * Time budget for starting requests in one event-loop iteration; the others wait for the next one. A client with 512 sends
 * in flight needs 5 to 15 ms. Splitting them produces more log entries, and each entry has a fixed cost.
 */
const REQUESTS_MS_MAX = 20;
/** Time budget per iteration for requests that had to wait, shared equally among the peers. */
const BACKLOG_MS_MAX = 5;
/** Minimum share of each peer in that budget. */
const PEER_MS_MIN = 1;
/** Read budget per iteration. Above it, peers in the middle of a frame wait for a later iteration. */
const READ_BYTES_MAX = 1024 * 1024;
/** Number of peers that continue reading in the next iteration. */
const READERS_MAX = 4;
/** The same budget for the bodies of rejected frames, which cost much less time. */
const DISCARDED_BYTES_MAX = 8 * 1024 * 1024;
/**
 * The event loop accepts one connection per iteration. While connections arrive, the times above are divided by this
 * factor; otherwise the last of hundreds would wait for seconds.
 */
const ACCEPTING_FACTOR = 5;
/** Expensive requests that cannot be interrupted get at most 1/n of the event loop's time. */
const COSTLY_SHARE = 4;
/** Maximum delay of a peer: its other requests wait too, and have timeouts of a few seconds. */
const REST_MS_MAX = 1_000;

/**
 * Coordinates all connections of a node within an event-loop iteration.
 *
 * Writes are collected during the iteration, because a socket write costs several microseconds regardless of its size. A
 * connection registers when it has output, and all registered connections write after the poll phase, in a single
 * immediate.
 *
 * Requests are processed as they are read until the time for them is used up. The rest continues in later iterations, a
 * little of each connection at a time, so that a large number of requests delays neither timers and responses nor the
 * requests of others. The same applies to bytes: the system may return megabytes of one socket in a single iteration.
 */
export class TurnFlush {
  readonly #clock: TurnClock;
  #waiting: Flushable[] = [];
  /** Peers with postponed sends have a budget of their own, so that thousands of other clients do not delay them, nor they the others. */
  readonly #senders = new Backlog();
  readonly #others = new Backlog();
  #readers: { readonly reader: Reader; readonly frameBytes: number }[] = [];
  #unreadBytes = 0;
  #discarders: Reader[] = [];
  #discardedBytes = 0;
  #scheduled = false;
  #connections = 0;
  #number = 0;
  /** The iteration of the last new connection. */
  #connectedIn = -2;
  #readBytes = 0;
  /** Monotonic start of the time for requests, in ms; -1 if it has not started. */
  #since = -1;
  #limitMs = REQUESTS_MS_MAX;
  /** Time until which the share of expensive requests is used up. */
  #costlyUntil = 0;

  constructor(clock: TurnClock) {
    this.#clock = clock;
  }

  /** Returns a unique id for a connection of this node. */
  nextConnectionId(): number {
    this.#connections += 1;
    this.#connectedIn = this.#number;
    this.#schedule();
    return this.#connections;
  }

  /** Number of the current iteration; counts only iterations with reads or writes. */
  get number(): number {
    return this.#number;
  }

  /**
   * Size of the frames whose peers send faster than this process reads. Under overload most of the backlog is here, in the
   * sockets. Frames of slow or stalled peers do not count, because nothing keeps them waiting.
   */
  get unreadBytes(): number {
    return this.#unreadBytes;
  }

  /** Data of a rejected frame was read. Returns false if this iteration has read enough of that. */
  discard(bytes: number): boolean {
    this.#schedule();
    this.#discardedBytes += bytes;
    return this.#discardedBytes < DISCARDED_BYTES_MAX;
  }

  /** Data was read at `nowMs`. Returns false if this iteration has read enough. */
  begin(nowMs: number, bytes: number): boolean {
    if (this.#since < 0) this.#start(nowMs);
    this.#readBytes += bytes;
    return this.#readBytes < READ_BYTES_MAX;
  }

  /**
   * Whether no further request should start in this iteration. The time starts with the first data read or the first call.
   */
  get over(): boolean {
    const now = this.#clock.monotonic();
    if (this.#since < 0) this.#start(now);
    return now - this.#since >= this.#limitMs / this.#haste;
  }

  /** Records an expensive request. Returns the time in ms for which its peer's next request should be delayed. */
  spend(ms: number): number {
    const now = this.#clock.monotonic();
    const from = Math.max(now - ms, this.#costlyUntil);
    this.#costlyUntil = Math.min(from + ms * COSTLY_SHARE, now + REST_MS_MAX);
    return this.#costlyUntil - now;
  }

  /**
   * Calls `target.continueRequests()` in a later iteration, when there is time. The caller must register only once.
   *
   * @param begun part of the waiting work has already had its turn, so all others come first.
   */
  later(target: Resumable, begun: boolean, hasSends: boolean = false): void {
    (hasSends ? this.#senders : this.#others).add(target, begun);
    this.#schedule();
  }

  /**
   * Calls `target.continueReading()` in a later iteration. The caller must register only once.
   *
   * @param frameBytes counted in `unreadBytes` until then
   */
  readLater(target: Reader, frameBytes: number = 0): void {
    this.#readers.push({ reader: target, frameBytes });
    this.#unreadBytes += frameBytes;
    this.#schedule();
  }

  /** Like `readLater`, for the rest of a rejected frame. These have their own queue, so that they do not delay the others. */
  discardLater(target: Reader): void {
    this.#discarders.push(target);
    this.#schedule();
  }

  /** Calls `target.flush()` after the sockets of this iteration were read. The caller must register only once. */
  atTurnEnd(target: Flushable): void {
    this.#waiting.push(target);
    this.#schedule();
  }

  /**
   * Flushes every connection with queued data immediately. For code that runs at the end of an iteration and has just
   * produced many responses, which would otherwise wait for the next one.
   */
  flush(): void {
    if (this.#waiting.length === 0) return;
    const targets = this.#waiting;
    this.#waiting = [];
    for (const target of targets) target.flush();
  }

  get #haste(): number {
    return this.#number - this.#connectedIn <= 1 ? ACCEPTING_FACTOR : 1;
  }

  #start(nowMs: number): void {
    this.#since = nowMs;
    this.#schedule();
  }

  #schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#clock.immediate(this.#endTurn);
  }

  /** Created once per node. */
  readonly #endTurn = (): void => {
    this.#scheduled = false;
    this.flush();
    this.#resume();
    this.#since = -1;
    this.#limitMs = REQUESTS_MS_MAX;
    this.#readBytes = 0;
    this.#discardedBytes = 0;
    this.#number += 1;
    if (this.#readers.length + this.#discarders.length > 0) this.#readOn();
  };

  #resume(): void {
    const waiting = this.#senders.size + this.#others.size;
    if (waiting === 0) return;
    const haste = this.#haste;
    // Haste shortens neither a peer's turn nor the time for first turns. Otherwise connections would be accepted faster than they are served.
    this.#limitMs = Math.max(BACKLOG_MS_MAX / waiting, PEER_MS_MIN * haste);
    this.#senders.resume(BACKLOG_MS_MAX, BACKLOG_MS_MAX / haste, this.#beginTurn);
    this.#others.resume(BACKLOG_MS_MAX, BACKLOG_MS_MAX / haste, this.#beginTurn);
    if (this.#senders.size + this.#others.size > 0) this.#schedule();
  }

  readonly #beginTurn = (): number => (this.#since = this.#clock.monotonic());

  #readOn(): void {
    const count = Math.ceil(READERS_MAX / this.#haste);
    for (const { reader, frameBytes } of this.#readers.splice(0, count)) {
      this.#unreadBytes -= frameBytes;
      reader.continueReading();
    }
    for (const reader of this.#discarders.splice(0, count)) reader.continueReading();
    if (this.#readers.length + this.#discarders.length > 0) this.#schedule();
  }
}

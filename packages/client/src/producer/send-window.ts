import { LinkedQueue, type Clock, type TimerHandle } from '@ledgermq/platform';
import type { MessageQueue } from '@ledgermq/protocol';
import { atMovingDeadline } from '../network/deadline.ts';
import { dropAborted } from './abortable.ts';
import type { LoopStalls } from '../network/loop-stalls.ts';
import { arePlacedByKey } from './moved-keys.ts';
import type { PendingSend } from './pending-send.ts';
import { latestDeadline, NEVER } from './send-deadline.ts';
import { canJoin, type BatchLimits } from './turn-batcher.ts';
import { WindowSize, WORK_MS, type FrameLoad } from './window-size.ts';

/** A message costs a broker about as much as this many bytes of its body. */
const MESSAGE_LOAD = 256;
/** Waiting frames are joined up to this share of the window, because fewer frames cost a broker less. */
const JOINED_SHARE = 1 / 4;
/** Interval at which waiting frames look for another broker group. */
const MOVE_MS = 250;
/** For this long the failure of a frame explains why other sends wait. */
const FAILURE_MS = 60_000;

export interface SendWindowPorts {
  readonly clock: Clock;
  readonly stalls: Pick<LoopStalls, 'between'>;
  readonly batch: BatchLimits | null;
  /** The time that a response may take at present. */
  readonly responseMs: () => number;
  /** Whether further sends wait for a slot. */
  readonly hasBacklog: () => boolean;
  /** A queue of another broker group; null if there is none. */
  readonly otherQueue: (topic: string, brokerName: string) => MessageQueue | null;
  /** Starts a frame, which must release its share. */
  readonly start: (queue: MessageQueue, sends: readonly PendingSend[], share: WindowShare) => void;
}

/** The part of a window that one frame in flight uses. */
export interface WindowShare extends FrameLoad {
  readonly window: SendWindow;
  readonly load: number;
  filled: number | null;
  /** A refusal has set the size of the window. The time until a retry is stored says nothing more. */
  wasRefused: boolean;
}

interface WaitingFrame {
  readonly queue: MessageQueue;
  sends: readonly PendingSend[];
  readonly leave: () => void;
}

/** The monotonic time at which any broker group last stored a frame. */
interface Progress {
  storedAt: number;
}

/** One window for each broker group, so that a slow one does not set the pace of the others. */
export class SendWindows {
  readonly #ports: SendWindowPorts;
  readonly #windows: Map<string, SendWindow> = new Map();
  readonly #progress: Progress = { storedAt: NEVER };

  constructor(ports: SendWindowPorts) {
    this.#ports = ports;
  }

  /** The monotonic time at which any broker group last stored a frame. */
  get storedAt(): number {
    return this.#progress.storedAt;
  }

  /** The `failure` of any broker group. */
  get failure(): Error | undefined {
    return [...this.#windows.values()].find(({ failure }) => failure !== undefined)?.failure;
  }

  of({ brokerName }: MessageQueue): SendWindow {
    let window = this.#windows.get(brokerName);
    if (window === undefined) {
      window = new SendWindow(this.#ports, this.#progress, this);
      this.#windows.set(brokerName, window);
    }
    return window;
  }

  /** Starts the frame synchronously if there is room for it, which is the usual case. `now` is monotonic time. */
  submit(queue: MessageQueue, frame: readonly PendingSend[], now: number): void {
    const sends = dropAborted(frame);
    if (sends.length === 0) return;
    const window = this.of(queue);
    if (window.hasRoom) {
      window.start(queue, sends, now);
      return;
    }
    const other = sends.every(fitsAnyQueue) ? this.#ports.otherQueue(queue.topic, queue.brokerName) : null;
    if (other !== null && this.of(other).hasRoom) this.of(other).start(other, sends, now);
    else window.enqueue(queue, sends);
  }
}

/**
 * Keeps about a second of work in flight at one broker group. Further frames wait here in order, where they can still fail as not stored.
 * Their sends hold slots of the `FlightLimit`, which therefore bounds the queue.
 */
export class SendWindow {
  readonly #ports: SendWindowPorts;
  readonly #progress: Progress;
  readonly #windows: Pick<SendWindows, 'of'>;
  readonly #waiting: LinkedQueue<WaitingFrame> = new LinkedQueue();
  #size: WindowSize = new WindowSize();
  #load = 0;
  #waitingLoad = 0;
  /** When this broker group last stored a frame, or another one did while this one had none. */
  #storedAt: number = NEVER;
  #measuredAt: number = NEVER;
  /** When a send of the oldest waiting frame was last aborted. */
  #abortedAt: number = NEVER;
  /** Runs while frames wait. */
  #moveTimer: TimerHandle | null = null;
  #isScheduled = false;
  #failure: { readonly error: Error; readonly at: number } | null = null;

  constructor(ports: SendWindowPorts, progress: Progress, windows: Pick<SendWindows, 'of'>) {
    this.#windows = windows;
    this.#ports = ports;
    this.#progress = progress;
  }

  get storedAt(): number {
    return this.#storedAt;
  }

  /** The error of a frame that has recently given up, unless this broker group has stored another since. */
  get failure(): Error | undefined {
    const last = this.#failure;
    return last !== null && this.#ports.clock.monotonic() - last.at < FAILURE_MS ? last.error : undefined;
  }

  get hasRoom(): boolean {
    return this.#load < this.#size.bytes && this.#waiting.size === 0;
  }

  start(queue: MessageQueue, sends: readonly PendingSend[], now: number): void {
    if (this.#load === 0) {
      this.#storedAt = this.#progress.storedAt;
      // What an idle producer has measured is out of date.
      if (now - this.#measuredAt > WORK_MS) this.#size = new WindowSize();
    }
    if (this.#admit(queue, sends, now)) this.#ports.start(queue, sends, this.take(sends, now));
  }

  enqueue(queue: MessageQueue, sends: readonly PendingSend[]): void {
    const { clock } = this.#ports;
    for (const send of sends) send.deadline.hasWaited = true;
    const deadline = latestDeadline(sends);
    this.#waitingLoad += loadOf(sends);
    const leave = (): void => {
      this.#waitingLoad -= loadOf(frame.sends);
      stopTimer();
      this.#waiting.remove(link);
      for (const { abortable } of frame.sends) if (abortable) abortable.leaveQueue = null;
      if (this.#waiting.size > 0 || this.#moveTimer === null) return;
      clock.clearTimer(this.#moveTimer);
      this.#moveTimer = null;
    };
    const frame: WaitingFrame = { queue, sends, leave };
    const link = this.#waiting.push(frame);
    for (const { abortable } of sends) if (abortable) abortable.leaveQueue = () => this.#dropAborted(frame);
    this.#moveTimer ??= clock.setTimer(MOVE_MS, () => this.#moveWaiting());
    const stopTimer = atMovingDeadline(
      clock,
      () => deadline.at(clock.monotonic()),
      () => {
        leave();
        refuse(queue, frame.sends, this.failure);
      },
    );
  }

  /** Counts a frame as in flight, whether or not there is room. */
  take(sends: readonly PendingSend[], now: number): WindowShare {
    const load = loadOf(sends);
    this.#load += load;
    return { window: this, load, startedAt: now, ahead: this.#load, filled: null, wasRefused: false };
  }

  stored(share: WindowShare, now: number): void {
    this.#storedAt = now;
    this.#progress.storedAt = now;
    this.#failure = null;
    this.#measuredAt = now;
    if (!share.wasRefused) this.#size.stored(share, this.#msOf(share, now), now);
  }

  gaveUp(error: Error): void {
    this.#failure = { error, at: this.#ports.clock.monotonic() };
  }

  /** The master has refused the frame because it is overloaded. */
  refused(share: WindowShare, now: number): void {
    const ms = this.#msOf(share, now);
    this.#measuredAt = now;
    if (share.wasRefused || ms <= WORK_MS) return;
    share.wasRefused = true;
    this.#size.refused(share, ms, now);
  }

  release({ load }: WindowShare): void {
    this.#load -= load;
    if (this.#waiting.size === 0 || this.#isScheduled) return;
    // Deferred until all responses that have arrived together are counted.
    this.#isScheduled = true;
    this.#ports.clock.immediate(() => this.#startWaiting());
  }

  #msOf({ startedAt }: WindowShare, now: number): number {
    return now - startedAt - this.#ports.stalls.between(startedAt, now);
  }

  #dropAborted(frame: WaitingFrame): void {
    const rest = dropAborted(frame.sends);
    if (frame === this.#waiting.first) this.#abortedAt = this.#ports.clock.monotonic();
    this.#waitingLoad -= loadOf(frame.sends) - loadOf(rest);
    frame.sends = rest;
    if (rest.length === 0) frame.leave();
  }

  /** Frames that fit any queue go to a broker group that has room, or that stores frames while this one does not. */
  #moveWaiting(): void {
    const { clock, otherQueue } = this.#ports;
    const now = clock.monotonic();
    this.#moveTimer = clock.setTimer(MOVE_MS, () => this.#moveWaiting());
    for (const { queue, sends, leave } of this.#waiting.toArray()) {
      const other = sends.every(fitsAnyQueue) ? otherQueue(queue.topic, queue.brokerName) : null;
      if (other === null) continue;
      const window = this.#windows.of(other);
      if (!window.hasRoom && window.#storedAt - this.#storedAt <= 2 * WORK_MS) continue;
      leave();
      if (window.hasRoom) window.start(other, sends, now);
      else window.enqueue(other, sends);
    }
  }

  /**
   * The oldest frame, as a rule. A signal does not tell when it will time out, but while waiting sends are being aborted, the oldest would be
   * aborted before its response too. Then the newest goes first, unless its caller has chosen the queue. A sharding key has only one frame.
   */
  #next(now: number): WaitingFrame | undefined {
    const { first, last } = this.#waiting;
    if (now - this.#abortedAt > WORK_MS || last === undefined) return first;
    const mayOvertake = last.sends[0]?.queueFixed === false || arePlacedByKey(last.sends);
    return mayOvertake && first?.sends.every(({ abortable }) => abortable) === true ? last : first;
  }

  #startWaiting(): void {
    this.#isScheduled = false;
    const now = this.#ports.clock.monotonic();
    const shares: WindowShare[] = [];
    while (this.#load < this.#size.bytes) {
      const frame = this.#next(now);
      if (frame === undefined) break;
      frame.leave();
      const sends = this.#joinNext(frame, now);
      if (!this.#admit(frame.queue, sends, now)) continue;
      const share = this.take(sends, now);
      shares.push(share);
      this.#ports.start(frame.queue, sends, share);
    }
    for (const share of shares) share.filled = this.#load;
  }

  /** Only whole frames are joined, because the pending sends of a sharding key must stay in one. */
  #joinNext({ queue, sends }: WaitingFrame, now: number): readonly PendingSend[] {
    const { batch } = this.#ports;
    if (batch === null) return sends;
    const limits = { ...batch, maxBytes: Math.min(batch.maxBytes, JOINED_SHARE * this.#size.bytes) };
    const joined = [...sends];
    for (let next = this.#next(now); next !== undefined; next = this.#next(now)) {
      const fitsQueue =
        next.queue === queue || (next.queue.topic === queue.topic && next.sends.every(fitsAnyQueue));
      if (!fitsQueue || !canJoin(joined, next.sends, limits)) break;
      next.leave();
      joined.push(...next.sends);
    }
    return joined;
  }

  /** Every wait behind other sends ends here. Rejects the sends if it has left them too little time. */
  #admit(queue: MessageQueue, sends: readonly PendingSend[], now: number): boolean {
    if (!sends.some(hasWaited)) return true;
    for (const { deadline } of sends)
      if (deadline.hasWaited && deadline.limit.source === 'default') deadline.restart(this.#storedAt);
    if (latestDeadline(sends).admits(this.#responseMs(sends), now)) return true;
    refuse(queue, sends, this.failure);
    return false;
  }

  /** The end of a burst needs no reserve: no later send could use its turn instead. */
  #responseMs(sends: readonly PendingSend[]): number {
    const ms = this.#ports.responseMs();
    if (this.#ports.hasBacklog()) return ms;
    return Math.min(ms, this.#size.msFor(this.#load + loadOf(sends) + this.#waitingLoad));
  }
}

function refuse({ brokerName }: MessageQueue, sends: readonly PendingSend[], cause: Error | undefined): void {
  const error = latestDeadline(sends).refusal(
    `it waited behind earlier sends on its way to ${brokerName}`,
    { type: 'waited', brokerNames: [brokerName] },
    cause,
  );
  for (const send of sends) send.reject(error);
}

function hasWaited({ deadline }: PendingSend): boolean {
  return deadline.hasWaited;
}

function fitsAnyQueue({ queueFixed, message }: PendingSend): boolean {
  return !queueFixed && message.hasKeyProperty !== true;
}

function loadOf(sends: readonly PendingSend[]): number {
  let load = 0;
  for (const { message } of sends) load += message.body.length + MESSAGE_LOAD;
  return load;
}

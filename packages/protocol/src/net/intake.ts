import { shapeKeeper, type TimerHandle } from '@ledgermq/platform';
import { FRAME_PREFIX_BYTES, frameBytes, FrameDecoder } from '../frame/frame.ts';
import type { Frame } from '../frame/frame.ts';
import type { ConnectionOptions } from './connection-options.ts';
import { GATED_BYTES_MIN } from './frame-gate.ts';
import type { NetPorts, SocketPort } from './ports.ts';
import { busyResponseTo, isSend, LARGE_SEND_BYTES, type OverloadCheck } from './shed-sends.ts';
import type { Reader, Resumable } from './turn-flush.ts';

/** The interface of a connection to its reading side. */
export interface IntakeOwner {
  /** The peer has too many unread responses, so nothing more should be read from it. */
  readonly blocksReading: boolean;
  /** No further request of the peer should be started now. */
  readonly mustWait: boolean;
  /** Called with postponed requests. */
  onRequests(frames: readonly Frame[]): void;
  /** Called with a postponed task. */
  onTask(task: () => void): void;
  /** Reading has stopped. */
  onPaused(): void;
  write(response: Buffer): void;
}

/** Maximum bytes read of one frame per event-loop iteration. */
const READ_BYTES_MAX = 256 * 1024;
/** Approximate memory of a waiting task. */
const TASK_BYTES = 1_024;

const keepShape = shapeKeeper();

/**
 * The reading side of a connection. It decodes frames, stops reading while the peer does not read its responses, and can
 * postpone requests to a later event-loop iteration. While there are postponed requests, nothing more is read.
 */
export class Intake implements Resumable, Reader {
  readonly #socket: SocketPort;
  readonly #net: NetPorts;
  readonly #owner: IntakeOwner;
  readonly #decoder: FrameDecoder;
  readonly #gate: ConnectionOptions['frameGate'];
  /** Null unless the incomplete frame has entered the gate. */
  #leaveGate: (() => void) | null = null;
  #waitsAtGate = false;
  #postponed: readonly Frame[] = [];
  #postponedBytes = 0;
  /** Parts of requests that were already started; they run before postponed requests. */
  #tasks: (() => void)[] = [];
  /** Whether a later iteration is scheduled for the waiting work. */
  #scheduled = false;
  /** Whether part of the waiting work has run. */
  #begun = false;
  /** Whether the waiting work included a send when it was first postponed. */
  #hasSends = false;
  #paused = false;
  #restTimer: TimerHandle | null = null;
  /** The last iteration with a read, and the size of the data read for an incomplete frame. */
  #readIn = -1;
  #readBytes = 0;
  /**
   * Start of the wait for the current frame: its first byte, or the connection if there was no frame yet. Null between
   * frames.
   */
  #awaitedSinceMs: number | null;
  /** Size of the incomplete frame, once its header was no reason to reject it; 0 otherwise. */
  #admittedBytes = 0;
  /** See `Connection.rejectLargeSends`. */
  isOverloaded: OverloadCheck | null = null;

  constructor(
    socket: SocketPort,
    { frameBytesMax, peerLimits, frameGate }: ConnectionOptions,
    net: NetPorts,
    owner: IntakeOwner,
  ) {
    keepShape(this);
    const { headerBytesMax } = peerLimits ?? {};
    this.#socket = socket;
    this.#net = net;
    this.#owner = owner;
    this.#gate = frameGate;
    this.#decoder = new FrameDecoder(
      headerBytesMax === undefined ? { frameBytesMax } : { frameBytesMax, headerBytesMax },
    );
    this.#awaitedSinceMs = net.clock.monotonic();
  }

  /** Memory used by incomplete frames and postponed requests. */
  get heldBytes(): number {
    return this.#decoder.reservedBytes + this.#postponedBytes + this.#tasks.length * TASK_BYTES;
  }

  /** The peer has not sent anything yet. */
  get silent(): boolean {
    return this.#readIn < 0;
  }

  /** Requests of the peer were postponed, or are not finished. */
  get hasWork(): boolean {
    return this.#tasks.length > 0 || this.#postponed.length > 0;
  }

  get hasTasks(): boolean {
    return this.#tasks.length > 0;
  }

  get paused(): boolean {
    return this.#paused;
  }

  get resting(): boolean {
    return this.#restTimer !== null;
  }

  /** The rest of a rejected frame is still to come. */
  get #discarding(): boolean {
    return this.#decoder.reservedBytes === 0 && this.#decoder.bufferedBytes >= FRAME_PREFIX_BYTES;
  }

  /** Returns the frames completed by a chunk. Throws a ProtocolError. */
  take(chunk: Buffer, nowMs: number): readonly Frame[] {
    const { turn } = this.#net;
    const skips = this.#discarding && this.#decoder.bufferedBytes > chunk.length;
    const frames = this.#decoder.push(chunk);
    if (skips) {
      if (!turn.discard(chunk.length)) this.#readLater();
      return frames;
    }
    if (frames.length > 0) this.#admittedBytes = 0;
    if (this.#gate !== undefined) this.#passGate(this.#gate, frames.length > 0);
    if (this.isOverloaded !== null && this.#admittedBytes === 0) this.#admitPartial(this.isOverloaded);
    if (this.#readIn !== turn.number || frames.length > 0) this.#readBytes = 0;
    this.#readIn = turn.number;
    this.#readBytes += frames.length > 0 ? this.#decoder.bufferedBytes : chunk.length;
    const mayGoOn = turn.begin(nowMs, chunk.length) && this.#readBytes < READ_BYTES_MAX;
    if (!mayGoOn && this.#decoder.bufferedBytes > 0) this.#readLater();
    if (frames.length > 0) this.#awaitedSinceMs = this.#decoder.bufferedBytes > 0 ? nowMs : null;
    else if (this.#decoder.bufferedBytes > 0) this.#awaitedSinceMs ??= nowMs;
    // The end of a dropped frame.
    else this.#awaitedSinceMs = null;
    return frames;
  }

  postpone(frames: readonly Frame[]): void {
    this.#postponed = this.#postponed.length === 0 ? frames : [...this.#postponed, ...frames];
    for (const { header, body } of frames) this.#postponedBytes += header.length + body.length;
    this.pause();
    this.goOn();
  }

  /** Runs a part of a request in a later event-loop iteration, when the peer need not wait. */
  later(task: () => void): void {
    this.#tasks.push(task);
    this.pause();
    this.goOn();
  }

  /** Drops the large sends that are postponed or incomplete. Returns the responses that reject them. */
  shedSends(): Buffer[] {
    const responses: Buffer[] = [];
    const sheds = (frame: Frame | null, bytes: number): boolean => {
      const response = frame === null || bytes < LARGE_SEND_BYTES ? null : busyResponseTo(frame);
      if (response !== null) responses.push(response);
      return response !== null;
    };
    this.#postponed = this.#postponed.filter((frame) => !sheds(frame, frame.body.length));
    this.#postponedBytes = this.#postponed.reduce(
      (sum, { header, body }) => sum + header.length + body.length,
      0,
    );
    if (sheds(this.#decoder.partialHead(), this.#decoder.reservedBytes)) {
      this.#decoder.dropPartial();
      this.#admittedBytes = 0;
    }
    return responses;
  }

  /** Starts no requests for `ms` milliseconds. */
  rest(ms: number): void {
    if (this.#restTimer !== null) return;
    this.pause();
    this.#restTimer = this.#net.clock.setTimer(ms, () => {
      this.#restTimer = null;
      this.goOn();
    });
  }

  pause(): void {
    if (this.#paused) return;
    this.#paused = true;
    this.#socket.pause();
    this.#owner.onPaused();
  }

  /** Continues with waiting work, or with reading, unless the peer has too many unread responses. */
  goOn(): void {
    if (!this.#paused || this.#scheduled || this.resting || this.#waitsAtGate || this.#owner.blocksReading)
      return;
    if (this.hasWork) {
      this.#scheduled = true;
      if (!this.#begun) this.#hasSends = this.#postponed.some(isSend);
      this.#net.turn.later(this, this.#begun, this.#hasSends);
      return;
    }
    this.#begun = false;
    this.#paused = false;
    // Time during which reading was paused does not count against the peer.
    if (this.#awaitedSinceMs !== null) this.#awaitedSinceMs = this.#net.clock.monotonic();
    this.#socket.resume();
  }

  continueRequests(): void {
    this.#scheduled = false;
    this.#begun = true;
    this.#runTasks();
    if (this.#tasks.length === 0 && this.#postponed.length > 0) {
      const frames = this.#postponed;
      this.#postponed = [];
      this.#postponedBytes = 0;
      this.#owner.onRequests(frames);
    }
    this.goOn();
  }

  continueReading(): void {
    this.#scheduled = false;
    this.goOn();
  }

  /** Drops all waiting work. */
  end(): void {
    this.#leaveGate?.();
    this.#postponed = [];
    this.#postponedBytes = 0;
    this.#tasks = [];
    if (this.#restTimer !== null) this.#net.clock.clearTimer(this.#restTimer);
    this.#restTimer = null;
  }

  #passGate(gate: NonNullable<ConnectionOptions['frameGate']>, hasFrameEnded: boolean): void {
    if (hasFrameEnded) {
      this.#leaveGate?.();
      this.#leaveGate = null;
      this.#waitsAtGate = false;
    }
    const head = this.#leaveGate === null ? this.#decoder.partialHead() : null;
    const bytes = head === null ? 0 : frameBytes(head).readInt32BE(0);
    if (bytes < GATED_BYTES_MIN) return;
    this.#waitsAtGate = true;
    this.pause();
    this.#leaveGate = gate.enter(bytes, () => {
      this.#waitsAtGate = false;
      this.goOn();
    });
  }

  #readLater(): void {
    if (this.#scheduled) return;
    this.pause();
    this.#scheduled = true;
    if (this.#discarding) this.#net.turn.discardLater(this);
    else this.#net.turn.readLater(this, this.#admittedBytes);
  }

  #admitPartial(isOverloaded: OverloadCheck): void {
    const head = this.#decoder.partialHead();
    if (head === null) return;
    // The length field still describes the whole frame.
    const bytes = frameBytes(head).readInt32BE(0);
    const rejects = bytes >= LARGE_SEND_BYTES && isOverloaded(head, this.#net.turn.unreadBytes);
    const response = rejects ? busyResponseTo(head) : null;
    if (response === null) {
      this.#admittedBytes = bytes;
      return;
    }
    this.#decoder.dropPartial();
    this.#owner.write(response);
  }

  #runTasks(): void {
    const tasks = this.#tasks;
    let run = 0;
    for (; run < tasks.length && !this.#owner.mustWait; run += 1) this.#owner.onTask(tasks[run]!);
    if (run > 0 && this.#tasks === tasks) this.#tasks = tasks.slice(run);
  }

  /** Time for which a started frame, or the first one, has been incomplete; 0 otherwise. */
  awaitedMs(nowMs: number): number {
    return this.#awaitedSinceMs === null || this.#paused ? 0 : nowMs - this.#awaitedSinceMs;
  }
}

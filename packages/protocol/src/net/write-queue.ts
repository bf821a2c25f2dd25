import { BufferPool } from './buffer-pool.ts';
import type { SocketPort } from './ports.ts';

/** Smaller frames are copied into a joined buffer; larger ones are passed on without copying. */
const JOIN_FRAME_BYTES_MAX = 16 * 1024;
/** Maximum size of a joined buffer. */
const JOINED_BYTES_MAX = 256 * 1024;

const WITHDRAWN = Buffer.alloc(0);

/** Shared by the connections of this thread. */
const pool = new BufferPool();

/**
 * Frames that wait to be sent, in order. Sequence numbers show later whether a frame is still in the queue,
 * without a record per frame.
 */
export class WriteQueue {
  #frames: Buffer[] = [];
  #bytes = 0;
  #pushed = 0;
  #taken = 0;
  /** Buffers of the pool, oldest first, and how many of them the socket is writing. */
  readonly #pooled: Buffer[] = [];
  #pooledInWrite = 0;

  get bytes(): number {
    return this.#bytes;
  }

  get empty(): boolean {
    return this.#bytes === 0;
  }

  /** Memory for the frame that is pushed next. */
  allocate(bytes: number): Buffer {
    const buffer = pool.take(bytes);
    if (buffer === null) return Buffer.allocUnsafe(bytes);
    this.#pooled.push(buffer);
    return buffer.subarray(0, bytes);
  }

  /** The system has accepted all that `writeTo` has written, so the memory from `allocate` can be reused. */
  written(): void {
    if (this.#pooledInWrite === 0) return;
    for (const buffer of this.#pooled.splice(0, this.#pooledInWrite)) pool.give(buffer);
    this.#pooledInWrite = 0;
  }

  /** Adds a frame without copying it. Returns its sequence number. */
  push(frame: Buffer): number {
    this.#frames.push(frame);
    this.#bytes += frame.length;
    this.#pushed += 1;
    return this.#pushed;
  }

  /** Whether the frame with this sequence number is still in the queue. */
  holds(sequence: number): boolean {
    return sequence > this.#taken;
  }

  /** Removes a frame that was not sent. False if it is too late. */
  withdraw(sequence: number): boolean {
    if (!this.holds(sequence)) return false;
    const at = sequence - this.#taken - 1;
    const frame = this.#frames[at];
    if (frame === undefined) return false;
    this.#bytes -= frame.length;
    this.#frames[at] = WITHDRAWN;
    return true;
  }

  /** Writes all queued frames; `done` is called as by `SocketPort.write`. The queue must not be empty. */
  writeTo(socket: SocketPort, done: () => void): void {
    this.#pooledInWrite = this.#pooled.length;
    const pieces = this.takeAll();
    const last = pieces.length - 1;
    if (last === 0) {
      socket.write(pieces[0]!, done);
      return;
    }
    socket.cork();
    for (let i = 0; i < last; i += 1) socket.write(pieces[i]!);
    socket.write(pieces[last]!, done);
    socket.uncork();
  }

  clear(): void {
    this.#pooled.length = 0;
    this.#pooledInWrite = 0;
    this.#frames = [];
    this.#bytes = 0;
    this.#taken = this.#pushed;
  }

  /** Removes all frames and joins them into as few buffers as the size limits allow. */
  takeAll(): Buffer[] {
    const frames = this.#frames;
    const bytes = this.#bytes;
    this.#taken = this.#pushed;
    this.#bytes = 0;
    this.#frames = [];
    if (bytes === 0) return [];
    return frames.length === 1 ? frames : joinFrames(uniteNeighbours(frames));
  }
}

/** Merges frames that are adjacent in memory into one buffer, without copying. */
function uniteNeighbours(frames: readonly Buffer[]): readonly Buffer[] {
  const united: Buffer[] = [];
  let first = frames[0]!;
  let bytes = first.length;
  for (let i = 1; i < frames.length; i += 1) {
    const next = frames[i]!;
    if (next.buffer === first.buffer && next.byteOffset === first.byteOffset + bytes) {
      bytes += next.length;
      continue;
    }
    united.push(bytes === first.length ? first : Buffer.from(first.buffer, first.byteOffset, bytes));
    first = next;
    bytes = next.length;
  }
  united.push(bytes === first.length ? first : Buffer.from(first.buffer, first.byteOffset, bytes));
  return united;
}

function joinFrames(frames: readonly Buffer[]): Buffer[] {
  const pieces: Buffer[] = [];
  let from = 0;
  let runBytes = 0;
  for (let i = 0; i < frames.length; i += 1) {
    const length = frames[i]!.length;
    if (length <= JOIN_FRAME_BYTES_MAX && runBytes + length <= JOINED_BYTES_MAX) {
      runBytes += length;
      continue;
    }
    if (runBytes > 0) pieces.push(joinRun(frames, from, i, runBytes));
    if (length > JOIN_FRAME_BYTES_MAX) {
      pieces.push(frames[i]!);
      from = i + 1;
      runBytes = 0;
    } else {
      from = i;
      runBytes = length;
    }
  }
  if (runBytes > 0) pieces.push(joinRun(frames, from, frames.length, runBytes));
  return pieces;
}

function joinRun(frames: readonly Buffer[], from: number, to: number, bytes: number): Buffer {
  if (to - from === 1) return frames[from]!;
  const joined = Buffer.allocUnsafe(bytes);
  let at = 0;
  for (let i = from; i < to; i += 1) {
    const frame = frames[i]!;
    joined.set(frame, at);
    at += frame.length;
  }
  return joined;
}

import { Buffer } from 'node:buffer';
import { PeerFrameDecoder, type RawPeerFrame } from '@ledgermq/raft';

/** Bytes that may wait for the other thread. Further messages are dropped, as on a full connection; Raft sends them again. */
export const PIPE_BYTES_MAX: number = 128 * 1024 * 1024;

/** One end of the way of Raft messages between two threads. They travel as frames, whose memory is handed over without a copy. */
export class FramePipe {
  readonly #post: (frames: ArrayBuffer) => void;
  /** The bytes on their way from each end. */
  readonly #unread: Int32Array;
  readonly #end: number;
  #queue: Buffer[] = [];

  /** @param memory of `pipeMemory`, the same at both ends */
  constructor(memory: SharedArrayBuffer, end: 0 | 1, post: (frames: ArrayBuffer) => void) {
    this.#unread = new Int32Array(memory);
    this.#end = end;
    this.#post = post;
  }

  /** @param buffers whole frames, when they are joined */
  send(buffers: readonly Buffer[]): void {
    if (Atomics.load(this.#unread, this.#end) > PIPE_BYTES_MAX) return;
    if (this.#queue.length === 0) queueMicrotask(() => this.flush());
    let bytes = 0;
    for (const buffer of buffers) {
      this.#queue.push(buffer);
      bytes += buffer.length;
    }
    Atomics.add(this.#unread, this.#end, bytes);
  }

  /** Must be called before anything else is posted that must not overtake the messages. */
  flush(): void {
    const queue = this.#queue;
    if (queue.length === 0) return;
    this.#queue = [];
    const frames = Buffer.allocUnsafeSlow(queue.reduce((sum, { length }) => sum + length, 0));
    let at = 0;
    for (const buffer of queue) {
      frames.set(buffer, at);
      at += buffer.length;
    }
    this.#post(frames.buffer);
  }

  receive(frames: ArrayBuffer): RawPeerFrame[] {
    Atomics.sub(this.#unread, 1 - this.#end, frames.byteLength);
    // A decoder refuses everything after an invalid frame.
    return new PeerFrameDecoder().split(Buffer.from(frames));
  }
}

export function pipeMemory(): SharedArrayBuffer {
  return new SharedArrayBuffer(2 * Int32Array.BYTES_PER_ELEMENT);
}

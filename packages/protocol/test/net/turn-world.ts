import { Buffer } from 'node:buffer';

import { encodeCommand, createRequest } from '../../src/frame/command.ts';
import type { Frame } from '../../src/frame/frame.ts';
import { CONNECTION_DEFAULTS, Connection, TurnFlush } from '../../src/net/index.ts';
import type { NetPorts, SocketPort } from '../../src/net/index.ts';
import type { SocketEvents } from '../../src/net/ports.ts';

/** The size of one read, and the maximum number of reads from one socket per event-loop iteration. */
const CHUNK_BYTES = 65_536;
const CHUNKS_PER_TURN = 32;

type Listeners = { [E in keyof SocketEvents]: ((...args: SocketEvents[E]) => void)[] };

/** A socket whose peer has sent `unread`. It accepts all writes at once. */
export class FakeSocket implements SocketPort {
  readonly remoteAddress = '10.0.0.1';
  readonly remotePort = 1;
  readonly localAddress = '10.0.0.2';
  readonly localPort = 2;
  readonly writableLength = 0;
  readonly #listeners: Listeners = { connect: [], data: [], end: [], error: [], close: [] };
  unread: Buffer = Buffer.alloc(0);
  written = 0;
  paused = false;

  /** Reads as Node does: until the socket is empty or paused. Returns the number of bytes read. */
  readTurn(): number {
    let bytes = 0;
    for (let i = 0; i < CHUNKS_PER_TURN && !this.paused && this.unread.length > 0; i += 1) {
      const chunk = Buffer.from(this.unread.subarray(0, CHUNK_BYTES));
      this.unread = this.unread.subarray(chunk.length);
      bytes += chunk.length;
      for (const listener of this.#listeners.data) listener(chunk);
    }
    return bytes;
  }

  on<E extends keyof SocketEvents>(event: E, listener: (...args: SocketEvents[E]) => void): void {
    this.#listeners[event].push(listener);
  }

  once(): void {}
  off(): void {}

  write(bytes: Buffer): boolean {
    this.written += bytes.length;
    return true;
  }

  cork(): void {}
  uncork(): void {}

  pause(): void {
    this.paused = true;
  }

  resume(): void {
    this.paused = false;
  }

  destroy(): void {}
  resetAndDestroy(): void {}
  destroySoon(): void {}
  setNoDelay(): void {}
}

/** Connections in an event loop whose time advances only while requests are processed. */
export class TurnWorld {
  now = 0;
  readonly sockets: FakeSocket[] = [];
  readonly connections: Connection[] = [];
  readonly #timers = new Map<number, { readonly at: number; readonly fn: () => void }>();
  #immediates: (() => void)[] = [];
  #made = 0;
  readonly #net: NetPorts;

  constructor() {
    const clock = {
      now: (): number => this.now,
      monotonic: (): number => this.now,
      setTimer: (ms: number, fn: () => void): number => {
        this.#made += 1;
        this.#timers.set(this.#made, { at: this.now + ms, fn });
        return this.#made;
      },
      clearTimer: (handle: object | number): void => {
        if (typeof handle === 'number') this.#timers.delete(handle);
      },
      immediate: (fn: () => void): void => {
        this.#immediates.push(fn);
      },
    };
    const none = (): never => {
      throw new Error('no network');
    };
    this.#net = { network: { connect: none, createServer: none }, clock, turn: new TurnFlush(clock) };
  }

  get unreadBytes(): number {
    return this.#net.turn.unreadBytes;
  }

  /** A peer whose requests take `costMs(frame)` each; `served` is called with the start time of each request. */
  connect(costMs: (frame: Frame) => number, served: (nowMs: number) => void = () => undefined): FakeSocket {
    const socket = new FakeSocket();
    this.sockets.push(socket);
    const options = { ...CONNECTION_DEFAULTS, idleTimeoutMs: 0 };
    const onFrames = (frames: readonly Frame[], connection: Connection): void => {
      for (const [i, frame] of frames.entries()) {
        if (connection.mustWait) {
          connection.postpone(frames.slice(i));
          return;
        }
        served(this.now);
        const ms = costMs(frame);
        this.now += ms;
        if (ms > 2) connection.spent(ms);
      }
    };

    this.connections.push(new Connection(socket, options, { onFrames, onClose: () => undefined }, this.#net));
    return socket;
  }

  /** One turn of the event loop: timers, sockets, immediates. Returns what it read and how long it took. */
  turn(): { readonly bytes: number; readonly ms: number } {
    const from = this.now;
    for (const [handle, { at, fn }] of [...this.#timers]) {
      if (at > this.now) continue;
      this.#timers.delete(handle);
      fn();
    }
    const bytes = this.sockets.reduce((sum, socket) => sum + socket.readTurn(), 0);
    const immediates = this.#immediates;
    this.#immediates = [];
    for (const fn of immediates) fn();
    return { bytes, ms: this.now - from };
  }
}

export function requests(count: number, body: Buffer = Buffer.alloc(0)): Buffer {
  return Buffer.concat(
    Array.from({ length: count }, (_, i) => encodeCommand(createRequest(105, {}, body, i + 1))),
  );
}

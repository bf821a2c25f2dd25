import type { Socket } from 'node:net';
import type { Link } from './link.ts';

/** Data that waits for the link; null stands for the end of the connection. */
interface Packet {
  readonly bytes: Buffer | null;
  readonly arrivesAt: number;
}

/** Above this, the sender is no longer read, as if the receiver's window were full. */
const WAITING_BYTES_MAX = 1 << 20;

/** Forwards one direction of a connection over a link. Preserves the order of data and of the close. */
export class Pipe {
  readonly #source: Socket;
  readonly #target: Socket;
  readonly #link: Link;
  readonly #waiting: Packet[] = [];
  readonly #forget: () => void;
  #waitingBytes = 0;
  #lastArrival = 0;
  #severed = false;
  #timer: NodeJS.Timeout | null = null;

  constructor(source: Socket, target: Socket, link: Link) {
    this.#source = source;
    this.#target = target;
    this.#link = link;
    this.#forget = link.onChange(() => this.#deliver());
    source.on('data', (bytes: Buffer) => this.#take(bytes));
    source.on('close', () => this.#take(null));
    source.on('error', () => source.destroy());
    target.on('drain', () => this.#resume());
    target.on('close', () => this.#stop());
  }

  /** Nothing arrives any more, not even the end of the connection. */
  sever(): void {
    this.#severed = true;
    this.#stop();
  }

  #take(bytes: Buffer | null): void {
    if (this.#severed) return;
    if (this.#link.isClear && this.#waiting.length === 0) {
      this.#write(bytes);
      return;
    }
    const now = performance.now();
    const arrivesAt = Math.max(this.#lastArrival, this.#link.arrival(bytes?.length ?? 0, now, Math.random));
    this.#lastArrival = arrivesAt;
    this.#waiting.push({ bytes, arrivesAt });
    this.#waitingBytes += bytes?.length ?? 0;
    if (this.#waitingBytes > WAITING_BYTES_MAX) this.#source.pause();
    this.#deliver();
  }

  #deliver(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    while (!this.#link.isCut) {
      const next = this.#waiting[0];
      if (next === undefined) {
        this.#resume();
        return;
      }
      const wait = next.arrivesAt - performance.now();
      if (wait > 0) {
        this.#timer = setTimeout(() => this.#deliver(), wait);
        return;
      }
      this.#waiting.shift();
      this.#waitingBytes -= next.bytes?.length ?? 0;
      this.#write(next.bytes);
    }
  }

  #write(bytes: Buffer | null): void {
    if (bytes === null) this.#target.destroySoon();
    else if (!this.#target.destroyed && !this.#target.write(bytes)) this.#source.pause();
  }

  #resume(): void {
    if (this.#waitingBytes <= WAITING_BYTES_MAX && !this.#target.writableNeedDrain) this.#source.resume();
  }

  #stop(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#waiting.length = 0;
    this.#forget();
  }
}

import type { SeededRandom } from '../seed/seeded-random.ts';
import type { Link, Waiting } from './link.ts';
import type { Process } from './process.ts';
import type { Scheduler } from './scheduler.ts';

/** Data in one direction of a connection. */
export type Segment =
  | { readonly type: 'data'; readonly bytes: Buffer }
  | { readonly type: 'open' | 'fin' | 'reset' };

export interface PipeEnd {
  /** The process that handles received data. */
  readonly process: Process;
  arrived(segment: Segment): void;
  /** Data arrived for a process that has ended. */
  orphaned(segment: Segment): void;
}

/**
 * One direction of a connection. Preserves the order of data, like TCP, on a link with variable latency that may be
 * blocked.
 */
export class Pipe implements Waiting {
  readonly #scheduler: Scheduler;
  readonly #link: Link;
  readonly #random: SeededRandom;
  readonly #splitChance: number;
  readonly #end: PipeEnd;
  #queue: Segment[] = [];
  #lastArrival = 0;
  /** Incremented when data in transit must be sent again. */
  #epoch = 0;
  #stalled = false;
  #severed = false;
  /** Bytes accepted by the sender's kernel that the receiver has not read. */
  #unread = 0;

  constructor(scheduler: Scheduler, link: Link, random: SeededRandom, splitChance: number, end: PipeEnd) {
    this.#scheduler = scheduler;
    this.#link = link;
    this.#random = random;
    this.#splitChance = splitChance;
    this.#end = end;
  }

  get unread(): number {
    return this.#unread;
  }

  /** Whether data is in transit, or waits for a blocked link. */
  get busy(): boolean {
    return this.#queue.length > 0;
  }

  get severed(): boolean {
    return this.#severed;
  }

  send(segment: Segment): void {
    if (segment.type === 'data') {
      const { bytes } = segment;
      this.#unread += bytes.length;
      if (this.#splitChance > 0 && bytes.length > 1 && this.#random.chance(this.#splitChance)) {
        const at = this.#random.between(1, bytes.length - 1);
        this.#add({ type: 'data', bytes: bytes.subarray(0, at) });
        this.#add({ type: 'data', bytes: bytes.subarray(at) });
        return;
      }
    }
    this.#add(segment);
  }

  /** The receiver has read this many bytes. */
  read(bytes: number): void {
    this.#unread -= bytes;
  }

  /** Discards all data in transit. */
  drop(): void {
    this.#epoch += 1;
    this.#queue = [];
    this.#stalled = false;
  }

  /** Nothing arrives any more, and neither end is told. */
  sever(): void {
    this.#severed = true;
    this.#stalled = true;
    this.#epoch += 1;
  }

  restart(): void {
    if (!this.#stalled || this.#severed) return;
    this.#stalled = false;
    this.#epoch += 1;
    for (let count = this.#queue.length; count > 0; count -= 1) this.#schedule();
  }

  #add(segment: Segment): void {
    this.#queue.push(segment);
    if (!this.#stalled) this.#schedule();
  }

  #schedule(): void {
    const epoch = this.#epoch;
    this.#lastArrival = Math.max(this.#lastArrival, this.#scheduler.now + this.#link.latency());
    this.#scheduler.after(
      this.#lastArrival - this.#scheduler.now,
      this.#end.process,
      'segment',
      () => this.#arrive(epoch, false),
      () => this.#arrive(epoch, true),
    );
  }

  #arrive(epoch: number, orphaned: boolean): void {
    if (epoch !== this.#epoch) return;
    if (this.#link.blocked) {
      this.#stalled = true;
      this.#epoch += 1;
      this.#link.wait(this);
      return;
    }
    const segment = this.#queue.shift();
    if (segment === undefined) return;
    if (orphaned) this.#end.orphaned(segment);
    else this.#end.arrived(segment);
  }
}

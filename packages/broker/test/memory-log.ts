import { Buffer } from 'node:buffer';
import { EntryKind, sealEntry, type Entry } from '@ledgermq/raft';
import type { QueueReaderPorts } from '../src/replica/read/queue-reader.ts';

type ReadableLog = QueueReaderPorts['log'];

export interface Fetch {
  readonly addresses: readonly number[];
  readonly done: (error: Error | null) => void;
}

/** A log in one buffer. The test determines where it starts, and which part of it counts as being only on disk. */
export class MemoryLog implements ReadableLog {
  readonly tail: ReadableLog['tail'] = { ring: Buffer.alloc(0), placeOf: () => -1 };
  /** The test completes them. */
  readonly fetches: Fetch[] = [];
  start = 0;
  /** Earlier bytes must be fetched. */
  warmAddress = 0;
  tailAddress = 0;
  #bytes: Buffer = Buffer.alloc(4_096);
  #last: Entry | null = null;

  get end(): number {
    return this.#last === null ? 0 : this.#last.address + this.#last.frame.length;
  }

  append(frame: Buffer, term: number): Entry {
    const address = this.end;
    const { index = 0, hash = 0 } = this.#last ?? {};
    this.#last = sealEntry(frame, { index: index + 1, term, kind: EntryKind.Data, address, prevHash: hash });
    if (this.end > this.#bytes.length) this.#bytes = Buffer.concat([this.#bytes], this.end * 2);
    frame.copy(this.#bytes, address);
    return this.#last;
  }

  startAddress(): number {
    return this.start;
  }

  read(address: number, bytes: number, target: Buffer = Buffer.allocUnsafe(bytes)): Buffer {
    if (address < this.start || address + bytes > this.end) throw new RangeError(`the log lacks ${address}`);
    this.#bytes.copy(target, 0, address, address + bytes);
    return target.subarray(0, bytes);
  }

  copy(address: number, bytes: number, target: Buffer, at: number): void {
    this.read(address, bytes, target.subarray(at));
  }

  inMemory(address: number): boolean {
    return address >= this.warmAddress;
  }

  fetch(addresses: readonly number[], done: (error: Error | null) => void): void {
    this.fetches.push({ addresses, done });
  }
}

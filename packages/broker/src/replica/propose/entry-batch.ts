import { recordSysFlag, SysFlag } from '@ledgermq/protocol';
import { ENTRY_HEADER_BYTES, allocateFrame } from '@ledgermq/raft';
import {
  encodeSenders,
  encodeTimers,
  encodeTraits,
  encodeKeys,
  encodeConditions,
  type Condition,
} from '../../machine/command.ts';
import type { RecordKey } from '../../machine/entry-keys.ts';
import type { RecordTimer } from '../../machine/entry-timers.ts';
import { RECORDS_AT } from '../../machine/entry-body.ts';
import { VOUCHED_SENDER, type RecordSender } from '../../machine/retries/senders.ts';
import { EntryWaiters } from './entry-waiters.ts';

/** Bytes of a frame before its first record: the entry header and the length of the records. */
const FRAME_RECORDS_AT: number = ENTRY_HEADER_BYTES + RECORDS_AT;

/**
 * The entry that is being filled. Records are encoded directly into the frame that is later written to disk and sent to
 * the followers. It is copied only if its initial size was much too large or too small.
 */
export class EntryBatch {
  readonly waiters: EntryWaiters;
  /** Encoded batches of one command each. Concatenated, they are one batch. */
  readonly #commands: Uint8Array[] = [];
  #commandBytes = 0;
  /** One sender for each record, in order. */
  readonly #senders: RecordSender[] = [];
  /** The timers of the records that are delivered later, by position. */
  readonly #timers: Map<number, RecordTimer> = new Map();
  /** By position; null while no record has one. */
  #keys: Map<number, RecordKey> | null = null;
  #conditions: Map<number, Condition> | null = null;
  /** Whether any record has a sender other than `VOUCHED_SENDER`. */
  #needsSenders = false;
  #atomic = false;
  /** A record is part of a transaction. */
  #transactional = false;
  #frame: Buffer;
  #end: number = FRAME_RECORDS_AT;

  /** @param bodyBytes initial size of the body; the frame grows if necessary */
  constructor(bodyBytes: number, report: (error: unknown) => void) {
    this.#frame = allocateFrame(Math.max(bodyBytes, RECORDS_AT));
    this.waiters = new EntryWaiters(report);
  }

  get recordsBytes(): number {
    return this.#end - FRAME_RECORDS_AT;
  }

  /** Total size of the records and commands. */
  get bytes(): number {
    return this.recordsBytes + this.#commandBytes;
  }

  /** An atomic entry accepts no further records or commands. */
  get atomic(): boolean {
    return this.#atomic;
  }

  get commandCount(): number {
    return this.#commands.length;
  }

  /** Makes room for `size` bytes and returns their offset in `frame`. */
  reserve(size: number): number {
    const needed = this.#end + size;
    if (needed > this.#frame.length) {
      this.#resize(Math.max(needed, this.#frame.length * 2));
    }
    return this.#end;
  }

  get frame(): Buffer {
    return this.#frame;
  }

  /** Adds the bytes that were written at the offset returned by `reserve`. */
  commit(bytes: number): void {
    this.#end += bytes;
  }

  /** Must be called once for each record, in order. `at` is its position in the frame. */
  addRecord(at: number, sender: RecordSender, condition?: Condition): void {
    if (condition !== undefined) (this.#conditions ??= new Map()).set(this.#senders.length, condition);
    if ((recordSysFlag(this.#frame, at) & SysFlag.TRANSACTION_MASK) !== 0) this.#transactional = true;
    if (sender.timer !== undefined) this.#timers.set(this.#senders.length, sender.timer);
    if (sender.key !== undefined) (this.#keys ??= new Map()).set(this.#senders.length, sender.key);
    this.#senders.push(sender);
    if (sender !== VOUCHED_SENDER) this.#needsSenders = true;
  }

  /** @param encoded a batch with one command */
  addCommand(encoded: Uint8Array): void {
    this.#commands.push(encoded);
    this.#commandBytes += encoded.length;
  }

  /** Makes all records and commands take effect together or not at all. */
  makeAtomic(): void {
    this.#atomic = true;
  }

  /**
   * Completes the body and returns the frame. The header is still empty. A frame that is less than half full is copied,
   * to release the unused memory.
   */
  finish(): Buffer {
    this.#frame.writeUInt32BE(this.recordsBytes, ENTRY_HEADER_BYTES);
    // The highest version must be last: the decoder uses that one.
    if (this.#needsSenders) this.addCommand(encodeSenders(this.#senders));
    const traits = { atomic: this.#atomic, transactional: this.#transactional };
    if (traits.atomic || traits.transactional) this.addCommand(encodeTraits(traits));
    if (this.#timers.size > 0) this.addCommand(encodeTimers(this.#timers));
    if (this.#keys !== null) this.addCommand(encodeKeys(this.#keys));
    if (this.#conditions !== null) this.addCommand(encodeConditions(this.#conditions));
    this.reserve(this.#commandBytes);
    for (const encoded of this.#commands) {
      this.#frame.set(encoded, this.#end);
      this.#end += encoded.length;
    }
    if (this.#end * 2 < this.#frame.length) this.#resize(this.#end);
    return this.#frame.subarray(0, this.#end);
  }

  #resize(frameBytes: number): void {
    const frame = allocateFrame(frameBytes - ENTRY_HEADER_BYTES);
    this.#frame.copy(frame, 0, 0, this.#end);
    this.#frame = frame;
  }
}

import { runAtOnce } from '@ledgermq/platform';
import { freeBuffer } from './free-buffer.ts';

const MAGIC = 0x184d2204;
const SIZE_PRESENT = 0x08;
const BLOCK_CHECKSUM = 0x10;
const DICTIONARY = 0x01;
const MATCH_BYTES_MIN = 4;
const LENGTH_CONTINUES = 15;
const SEQUENCES_PER_STEP = 4_096;

/** The code of the error for too many bytes, as in node:zlib. */
export const TOO_LARGE = 'ERR_BUFFER_TOO_LARGE';

/**
 * Decompresses one LZ4 frame, as RocketMQ's clients create them. Checksums are not verified, because the stored record has its own.
 *
 * Throws a RangeError for invalid data, and for more than `bytesMax` bytes.
 */
export function decompressLz4(source: Buffer, bytesMax: number): Buffer {
  return runAtOnce(lz4Steps(source, bytesMax));
}

/** As `decompressLz4`, in steps of a few milliseconds. */
export function* lz4Steps(source: Buffer, bytesMax: number): Generator<undefined, Buffer> {
  const output = new Output(bytesMax);
  try {
    return yield* decompressFrame(source, output);
  } catch (error) {
    freeBuffer(output.take());
    throw error;
  }
}

function* decompressFrame(source: Buffer, output: Output): Generator<undefined, Buffer> {
  const flags = source.readUInt8(4);
  if (source.readUInt32LE(0) !== MAGIC || (flags & DICTIONARY) !== 0)
    throw new RangeError('not an LZ4 frame');
  let at = 7 + ((flags & SIZE_PRESENT) === 0 ? 0 : 8);
  for (;;) {
    const size = source.readUInt32LE(at);
    at += 4;
    if (size === 0) return output.take();
    const end = at + (size & 0x7fffffff);
    if (end > source.length) throw new RangeError('an LZ4 block is truncated');
    const block = source.subarray(at, end);
    // The highest bit marks a block that is not compressed.
    if (size >>> 31 === 1) output.append(block);
    else yield* decompressBlock(block, output);
    if (output.endsStep()) yield;
    at = end + ((flags & BLOCK_CHECKSUM) === 0 ? 0 : 4);
  }
}

function* decompressBlock(block: Buffer, output: Output): Generator<undefined, void> {
  let at = 0;
  const lengthOf = (short: number): number => {
    let length = short;
    if (short < LENGTH_CONTINUES) return length;
    for (let more = 255; more === 255; length += more) {
      more = block.readUInt8(at);
      at += 1;
    }
    return length;
  };
  for (;;) {
    const token = block.readUInt8(at);
    at += 1;
    const literals = lengthOf(token >>> 4);
    if (at + literals > block.length) throw new RangeError('LZ4 literals are truncated');
    output.append(block.subarray(at, at + literals));
    at += literals;
    // The last sequence of a block has no match.
    if (at === block.length) return;
    const distance = block.readUInt16LE(at);
    at += 2;
    output.repeat(distance, lengthOf(token & 0xf) + MATCH_BYTES_MIN);
    if (output.endsStep()) yield;
  }
}

/** Grows up to a limit. */
class Output {
  readonly #bytesMax: number;
  #buffer: Buffer = Buffer.allocUnsafe(16_384);
  #length = 0;
  #sequences = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  append(bytes: Buffer): void {
    this.#reserve(bytes.length);
    bytes.copy(this.#buffer, this.#length);
    this.#length += bytes.length;
  }

  /** Appends bytes starting `distance` bytes before the end. The source may overlap the appended bytes. */
  repeat(distance: number, count: number): void {
    if (distance === 0 || distance > this.#length) throw new RangeError('an LZ4 match is out of range');
    this.#reserve(count);
    const from = this.#length - distance;
    for (let done = 0; done < count;) {
      // Everything from `from` on now repeats the pattern, so each copy can be twice as long.
      const part = Math.min(count - done, distance + done);
      this.#buffer.copy(this.#buffer, this.#length + done, from, from + part);
      done += part;
    }
    this.#length += count;
  }

  /** Counts a sequence. */
  endsStep(): boolean {
    this.#sequences += 1;
    return this.#sequences % SEQUENCES_PER_STEP === 0;
  }

  take(): Buffer {
    return this.#buffer.subarray(0, this.#length);
  }

  #reserve(count: number): void {
    const needed = this.#length + count;
    if (needed > this.#bytesMax)
      throw Object.assign(new RangeError(`the data has more than ${this.#bytesMax} bytes`), {
        code: TOO_LARGE,
      });
    if (needed <= this.#buffer.length) return;
    const larger = Buffer.allocUnsafe(Math.min(this.#bytesMax, Math.max(needed, 2 * this.#buffer.length)));
    this.#buffer.copy(larger, 0, 0, this.#length);
    freeBuffer(this.#buffer);
    this.#buffer = larger;
  }
}

import { Buffer } from 'node:buffer';
import { createHash, hash } from 'node:crypto';

/** The length of a signature, which is base64. */
export const SIGNATURE_CHARS = 28;

const BLOCK_BYTES = 64;
const DIGEST_BYTES = 20;
const INNER_PAD = 0x36;
const OUTER_PAD = 0x5c;
/** Above this size, copying costs more than the hash object that avoids it. */
const SCRATCH_BYTES = 16_384;
const UTF8_BYTES_MAX = 3;

const scratchMemory = new ArrayBuffer(SCRATCH_BYTES);
const scratch: Buffer = Buffer.from(scratchMemory);
/** The part of `scratch` that was hashed last. */
let hashed = new Uint8Array(scratchMemory);

/** Text that writes itself as UTF-8, so that it need not become a string first. */
export interface WritableText {
  readonly bytesMax: number;
  /** Returns the position after the text. */
  writeTo(target: Buffer, at: number): number;
}

/**
 * HMAC-SHA1 (RFC 2104) with one secret. The padded keys are prepared once and hashed together with the data in one call each,
 * because `createHmac` costs several times as much as the hashing of a small message.
 */
export class SigningKey {
  readonly #inner = new Uint8Array(BLOCK_BYTES).fill(INNER_PAD);
  /** The padded key, followed by the inner digest. */
  readonly #outer = new Uint8Array(BLOCK_BYTES + DIGEST_BYTES).fill(OUTER_PAD);

  constructor(secret: string) {
    const key =
      Buffer.byteLength(secret) > BLOCK_BYTES ? hash('sha1', secret, 'buffer') : Buffer.from(secret);
    for (const [at, byte] of key.entries()) {
      this.#inner[at] = byte ^ INNER_PAD;
      this.#outer[at] = byte ^ OUTER_PAD;
    }
  }

  /** The signature of `text` followed by `body`, in base64. */
  sign(text: string | WritableText, body: Uint8Array): string {
    const inner = this.#innerDigest(text, body);
    const outer = this.#outer;
    for (let i = 0; i < DIGEST_BYTES; i += 1) outer[BLOCK_BYTES + i] = inner.charCodeAt(i);
    return hash('sha1', outer, 'base64');
  }

  /** One character per byte: a string is cheaper to return than a buffer. */
  #innerDigest(text: string | WritableText, body: Uint8Array): string {
    const bytesMax = BLOCK_BYTES + (typeof text === 'string' ? text.length * UTF8_BYTES_MAX : text.bytesMax);
    const start = bytesMax <= SCRATCH_BYTES ? scratch : Buffer.allocUnsafe(bytesMax);
    start.set(this.#inner);
    const end =
      typeof text === 'string'
        ? BLOCK_BYTES + start.write(text, BLOCK_BYTES)
        : text.writeTo(start, BLOCK_BYTES);
    if (start !== scratch || end + body.length > SCRATCH_BYTES) {
      return createHash('sha1').update(start.subarray(0, end)).update(body).digest('binary');
    }
    scratch.set(body, end);
    if (hashed.length !== end + body.length) hashed = new Uint8Array(scratchMemory, 0, end + body.length);
    return hash('sha1', hashed, 'binary');
  }
}

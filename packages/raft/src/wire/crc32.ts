import { createRequire } from 'node:module';
import { crc32 as zlibCrc32 } from 'node:zlib';

type Crc32 = (bytes: Uint8Array, before: number) => number;

/** The size of a page of the log. For shorter inputs, zlib is faster than a call of the native library with cold caches, as in a lone send. */
export const NATIVE_BYTES_MIN: number = 4_096;

/**
 * Returns the CRC-32 of `@node-rs/crc32`, which uses the processor's instructions for it, or zlib's on a platform for which that
 * library has no binary. Node's zlib does not use these instructions on x64, and takes three times as long.
 */
export function fastestCrc32(load: (name: string) => unknown): Crc32 {
  try {
    return (load('@node-rs/crc32') as { readonly crc32: Crc32 }).crc32;
  } catch {
    return zlibCrc32;
  }
}

// Unlike an import, this may fail. The mark lets the bundler drop it from programs that have no log.
const longCrc32 = /* @__PURE__ */ fastestCrc32((name) => createRequire(import.meta.url)(name));

/**
 * The same checksum as zlib's `crc32`, for the bytes of the log. Each replica sums every byte twice: for its entry, and for its page.
 *
 * @param before the checksum of the preceding bytes
 */
export function crc32(bytes: Uint8Array, before: number = 0): number {
  return bytes.length < NATIVE_BYTES_MIN ? zlibCrc32(bytes, before) : longCrc32(bytes, before);
}

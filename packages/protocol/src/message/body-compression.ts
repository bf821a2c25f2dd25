import zlib from 'node:zlib';
import { decompressLz4, TOO_LARGE } from './lz4-frame.ts';
import { SysFlag } from './message.ts';

/** Producers limit uncompressed bodies to 4 MiB by default; some are configured to send more. */
export const BODY_BYTES_MAX = 33_554_432;

/** Zlib, LZ4 and Zstandard, as RocketMQ's producers use them. Throws an Error for invalid data. */
export function decompressBody(stored: Buffer, sysFlag: number): Buffer {
  return decompressWithin(stored, sysFlag, BODY_BYTES_MAX);
}

/** As `decompressBody`. Throws as soon as the result exceeds `bytesMax`. */
export function decompressWithin(stored: Buffer, sysFlag: number, bytesMax: number): Buffer {
  const compression = sysFlag & SysFlag.COMPRESSION_MASK;
  switch (compression) {
    case 0:
    case SysFlag.COMPRESSION_ZLIB:
      return zlib.inflateSync(stored, { maxOutputLength: bytesMax });
    case SysFlag.COMPRESSION_LZ4:
      return decompressLz4(stored, bytesMax);
    case SysFlag.COMPRESSION_ZSTD:
      return zlib.zstdDecompressSync(stored, { maxOutputLength: bytesMax, rejectGarbageAfterEnd: true });
    default:
      throw new Error(`unknown compression (sysFlag ${sysFlag})`);
  }
}

export function tooLarge(bytesMax: number): RangeError {
  return Object.assign(new RangeError(`it has more than ${bytesMax} bytes`), { code: TOO_LARGE });
}

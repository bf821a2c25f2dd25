import zlib from 'node:zlib';
import { decompressLz4, TOO_LARGE } from './lz4-frame.ts';
import { SysFlag } from './message.ts';
import { zstdFrames } from './zstd-frames.ts';

/** Producers limit uncompressed bodies to 4 MiB by default; some are configured to send more. */
export const BODY_BYTES_MAX = 33_554_432;

type Decompress = (data: Buffer, options: { readonly maxOutputLength: number }) => Buffer;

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
      return decompressZstd(stored, bytesMax);
    default:
      throw new Error(`unknown compression (sysFlag ${sysFlag})`);
  }
}

function decompressZstd(stored: Buffer, bytesMax: number): Buffer {
  const { zstdDecompressSync } = zlib as { readonly zstdDecompressSync?: Decompress };
  if (zstdDecompressSync === undefined) throw new Error('Zstandard needs Node 22.15 or later');
  let left = bytesMax;
  const parts = zstdFrames(stored).map((frame) => {
    // Node does not accept a limit of 0.
    const part = zstdDecompressSync(frame, { maxOutputLength: Math.max(1, left) });
    left -= part.length;
    if (left < 0) throw tooLarge(bytesMax);
    return part;
  });
  return parts.length === 1 ? (parts[0] as Buffer) : Buffer.concat(parts);
}

export function tooLarge(bytesMax: number): RangeError {
  return Object.assign(new RangeError(`it has more than ${bytesMax} bytes`), { code: TOO_LARGE });
}

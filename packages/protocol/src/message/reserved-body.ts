import type { Transform } from 'node:stream';
import zlib from 'node:zlib';
import { ownCopy, runInTurns, type Clock } from '@ledgermq/platform';
import { BODY_BYTES_MAX, decompressWithin, tooLarge } from './body-compression.ts';
import { freeBuffer } from './free-buffer.ts';
import { lz4Steps, TOO_LARGE } from './lz4-frame.ts';
import { SysFlag } from './message.ts';

/** Decompressing this much takes about a millisecond. */
const AT_ONCE_BYTES_MAX = 256 * 1024;
/** A compressed body does not tell its size, so it is tried with each of these limits. */
const LIMITS = [AT_ONCE_BYTES_MAX, 4 * 1024 * 1024, BODY_BYTES_MAX];

/**
 * The body of a record for a server: memory is reserved before it is decompressed, and a large one does not block the event loop.
 *
 * @param reserve sets the reservation to what a body of this size needs; false if there is no room
 * @returns null if there was no room
 * @throws Error if the body is damaged or too large
 */
export async function reservedBody(
  { body, sysFlag }: { readonly body: Buffer; readonly sysFlag: number },
  reserve: (bodyBytes: number) => Promise<boolean>,
  clock: Pick<Clock, 'immediate'>,
): Promise<Buffer | null> {
  if ((sysFlag & SysFlag.COMPRESSED) === 0) return (await reserve(body.length)) ? body : null;
  for (const limit of LIMITS) {
    if (!(await reserve(limit))) return null;
    let plain: Buffer | null = null;
    try {
      plain = await decompressOnServer(body, sysFlag, limit, clock);
      return plain;
    } catch (error) {
      if ((error as { readonly code?: string }).code !== TOO_LARGE) throw error;
    } finally {
      await reserve(plain?.length ?? 0);
    }
  }
  throw new RangeError(`it has more than ${BODY_BYTES_MAX} bytes`);
}

/**
 * Decompresses a body without blocking the event loop for long.
 *
 * @throws Error if the body is damaged, or as soon as the result exceeds `bytesMax`
 */
export async function decompressOnServer(
  stored: Buffer,
  sysFlag: number,
  bytesMax: number,
  clock: Pick<Clock, 'immediate'>,
): Promise<Buffer> {
  const compression = sysFlag & SysFlag.COMPRESSION_MASK;
  if (compression === SysFlag.COMPRESSION_LZ4) return runInTurns(clock, lz4Steps(stored, bytesMax));
  const isZstd = compression === SysFlag.COMPRESSION_ZSTD;
  const isZlib = compression === 0 || compression === SysFlag.COMPRESSION_ZLIB;
  // Zstandard always goes to the thread pool: its time depends on the number of frames, which only decompressing tells.
  const inThreadPool = isZstd || (isZlib && Math.max(bytesMax, stored.length) > AT_ONCE_BYTES_MAX);
  if (!inThreadPool) return decompressWithin(stored, sysFlag, bytesMax);
  // In one chunk, because joining several would need the memory twice.
  const chunkSize = bytesMax + 1;
  const decompressor = isZstd
    ? zlib.createZstdDecompress({ chunkSize, rejectGarbageAfterEnd: true })
    : zlib.createInflate({ chunkSize });
  const plain = await firstChunkOf(decompressor.end(stored), bytesMax);
  if (plain.length > bytesMax) {
    freeBuffer(plain);
    throw tooLarge(bytesMax);
  }
  if (plain.length >= bytesMax / 2) return plain;
  // A small part must not keep the whole chunk.
  const copy = ownCopy(plain);
  freeBuffer(plain);
  return copy;
}

/** Stops the decompressor when its chunk is full. Resolves when it has closed, so that nothing writes to the chunk any more. */
function firstChunkOf(decompressor: Transform, bytesMax: number): Promise<Buffer> {
  // For a wrong checksum Node emits no data, so only this undocumented field leads to the chunk.
  const { _outBuffer: chunk } = decompressor as { readonly _outBuffer?: Buffer };
  let filled: Buffer = Buffer.alloc(0);
  return new Promise((resolve, reject) => {
    decompressor.on('error', (error) => {
      freeBuffer(chunk ?? filled);
      reject(error);
    });
    decompressor.on('close', () => resolve(filled));
    decompressor.on('data', ({ buffer, byteOffset, length }: Buffer) => {
      filled = Buffer.from(buffer, byteOffset - filled.length, filled.length + length);
      if (filled.length > bytesMax) decompressor.destroy();
    });
  });
}

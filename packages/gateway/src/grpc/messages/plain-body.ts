import { createHash, hash } from 'node:crypto';
import { nextTurn, type Clock } from '@ledgermq/platform';
import { reservedBody, type MessageRecord } from '@ledgermq/protocol';

/** A body as gRPC clients take it. It is decompressed, because they know none of the formats of remoting clients. */
export interface PlainBody {
  readonly bytes: Buffer;
  /** In hex. */
  readonly md5: string;
}

const HASHED_BYTES_PER_TURN = 1024 * 1024;

/** As `reservedBody`. */
export async function plainBodyOf(
  record: MessageRecord,
  reserve: (bodyBytes: number) => Promise<boolean>,
  clock: Clock,
): Promise<PlainBody | null> {
  const bytes = await reservedBody(record, reserve, clock);
  if (bytes === null) return null;
  if (bytes.length <= HASHED_BYTES_PER_TURN) return { bytes, md5: hash('md5', bytes, 'hex') };
  const md5 = createHash('md5');
  for (let at = 0; at < bytes.length; at += HASHED_BYTES_PER_TURN) {
    md5.update(bytes.subarray(at, at + HASHED_BYTES_PER_TURN));
    await nextTurn(clock);
  }
  return { bytes, md5: md5.digest('hex') };
}

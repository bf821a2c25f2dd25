// The framing of Zstandard (RFC 8878, section 3.1). Node 22 stops after the first frame, and reports no error for a truncated one.
const MAGIC = 0xfd2fb528;
/** Without its last four bits, which may have any value. */
const SKIPPABLE_MAGIC = 0x184d2a5;
const SINGLE_SEGMENT = 0x20;
const HAS_CHECKSUM = 0x04;
const RUN_LENGTH_BLOCK = 1;
/** Each frame needs a call of the decompressor. RocketMQ's clients write one. */
const FRAMES_MAX = 1_024;

/**
 * The frames of a body that have content.
 *
 * @throws Error unless the body consists of whole frames
 */
export function zstdFrames(body: Buffer): Buffer[] {
  let at = 0;
  const skip = (bytes: number): void => {
    at += bytes;
    if (at > body.length) throw new Error('the Zstandard data is truncated');
  };
  const read = (bytes: number): number => {
    skip(bytes);
    return body.readUIntLE(at - bytes, bytes);
  };
  const frames: Buffer[] = [];
  do {
    const start = at;
    const magic = read(4);
    if (magic >>> 4 === SKIPPABLE_MAGIC) {
      skip(read(4));
      continue;
    }
    if (magic !== MAGIC) throw new Error(`there is no Zstandard frame at byte ${start}`);
    const descriptor = read(1);
    skip(headerBytesAfter(descriptor));
    for (let isLast = false; !isLast;) {
      const block = read(3);
      isLast = (block & 1) === 1;
      skip(((block >> 1) & 3) === RUN_LENGTH_BLOCK ? 1 : block >> 3);
    }
    if ((descriptor & HAS_CHECKSUM) !== 0) skip(4);
    if (frames.push(body.subarray(start, at)) > FRAMES_MAX)
      throw new Error(`it has more than ${FRAMES_MAX} Zstandard frames`);
  } while (at < body.length);
  return frames;
}

function headerBytesAfter(descriptor: number): number {
  const windowBytes = (descriptor & SINGLE_SEGMENT) === 0 ? 1 : 0;
  const dictionaryIdBytes = [0, 1, 2, 4][descriptor & 3] ?? 0;
  const contentSizeBytes = [1 - windowBytes, 2, 4, 8][descriptor >> 6] ?? 0;
  return windowBytes + dictionaryIdBytes + contentSizeBytes;
}

import zlib from 'node:zlib';
import test from 'ava';
import { nodeNet } from '@ledgermq/protocol/net';
import { decompressBody, decompressWithin } from '../../src/message/body-compression.ts';
import { TOO_LARGE } from '../../src/message/lz4-frame.ts';
import { SysFlag } from '../../src/message/message.ts';
import { reservedBody } from '../../src/message/reserved-body.ts';

const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex');
const RAW = hex('28b52ffd 2002 110000 6162');
const TWO_RUNS = hex('28b52ffd 0058 1a0000 63 130000 64');
const EMPTY_WITH_CHECKSUM = hex('28b52ffd 2400 010000 99e9d851');
const SKIPPABLE = hex('532a4d18 02000000 ffff');
const sysFlag = SysFlag.COMPRESSED | SysFlag.COMPRESSION_ZSTD;
const TRUNCATED = { message: /unexpected end of file/ };
const JUNK = { code: 'ERR_TRAILING_JUNK_AFTER_STREAM_END' };

function onServer(body: Buffer): Promise<Buffer | null> {
  return reservedBody({ body, sysFlag }, () => Promise.resolve(true), nodeNet.clock);
}

test('a Zstandard body consists of frames, and of nothing else', async (t) => {
  const body = Buffer.concat([SKIPPABLE, RAW, EMPTY_WITH_CHECKSUM, TWO_RUNS, SKIPPABLE]);
  t.is(String(decompressBody(body, sysFlag)), 'abcccdd');
  const longer = Buffer.concat([RAW, Buffer.alloc(9)]);
  t.throws(() => decompressBody(longer, sysFlag), JUNK);
  await t.throwsAsync(onServer(longer), JUNK);
});

test('a Zstandard frame that ends at any earlier byte is refused', async (t) => {
  for (const frame of [RAW, TWO_RUNS, EMPTY_WITH_CHECKSUM, SKIPPABLE])
    for (let bytes = 1; bytes < frame.length; bytes++) {
      const body = Buffer.concat([RAW, frame.subarray(0, bytes)]);
      // A frame begins with a magic number of four bytes.
      const expected = bytes < 4 ? JUNK : TRUNCATED;
      t.throws(() => decompressBody(body, sysFlag), expected);
      await t.throwsAsync(onServer(body), expected);
    }
});

test('a server decompresses even a short Zstandard body off the event loop', async (t) => {
  let isDone = false;
  const plain = onServer(RAW).finally(() => (isDone = true));
  for (let microtask = 0; microtask < 100; microtask += 1) await Promise.resolve();
  t.false(isDone);
  t.is(String(await plain), 'ab');
});

test('a Zstandard body is decompressed whole or not at all', async (t) => {
  for (const bytes of [1, 300, 16_384, 200_000, 3_000_000]) {
    const part = Buffer.alloc(bytes, 'order 7');
    const frame = zlib.zstdCompressSync(part);
    const body = Buffer.concat([SKIPPABLE, frame, RAW, EMPTY_WITH_CHECKSUM, TWO_RUNS, frame]);
    const plain = Buffer.concat([part, Buffer.from('abcccdd'), part]);
    t.true(decompressWithin(body, sysFlag, plain.length).equals(plain));
    t.throws(() => decompressWithin(body, sysFlag, plain.length - 1), { code: TOO_LARGE });
    t.true((await onServer(body))?.equals(plain));
    t.true((await onServer(frame))?.equals(part));
    t.throws(() => decompressBody(frame.subarray(0, -1), sysFlag), TRUNCATED);
    await t.throwsAsync(onServer(body.subarray(0, -1)), TRUNCATED);
  }
});

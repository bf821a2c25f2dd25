import zlib from 'node:zlib';
import test from 'ava';
import { nodeNet } from '@ledgermq/protocol/net';
import { decompressBody, decompressWithin } from '../../src/message/body-compression.ts';
import { TOO_LARGE } from '../../src/message/lz4-frame.ts';
import { SysFlag } from '../../src/message/message.ts';
import { reservedBody } from '../../src/message/reserved-body.ts';
import { zstdFrames } from '../../src/message/zstd-frames.ts';

const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex');
const RAW = hex('28b52ffd 2002 110000 6162');
const TWO_RUNS = hex('28b52ffd 0058 1a0000 63 130000 64');
const EMPTY_WITH_CHECKSUM = hex('28b52ffd 2400 010000 99e9d851');
const SKIPPABLE = hex('532a4d18 02000000 ffff');
const sysFlag = SysFlag.COMPRESSED | SysFlag.COMPRESSION_ZSTD;

test('a Zstandard body is divided into its frames', (t) => {
  const frames = [RAW, EMPTY_WITH_CHECKSUM, TWO_RUNS];
  t.deepEqual(zstdFrames(Buffer.concat([SKIPPABLE, ...frames, SKIPPABLE])), frames);
  t.throws(() => zstdFrames(Buffer.concat([RAW, Buffer.alloc(9)])), {
    message: /no Zstandard frame at byte 11/,
  });
  t.throws(() => zstdFrames(Buffer.alloc(RAW.length * 1_025, RAW)), { message: /more than 1024/ });
});

test('a Zstandard frame that ends at any earlier byte is refused', (t) => {
  for (const frame of [RAW, TWO_RUNS, EMPTY_WITH_CHECKSUM, SKIPPABLE])
    for (let bytes = 1; bytes < frame.length; bytes++)
      t.throws(() => zstdFrames(Buffer.concat([RAW, frame.subarray(0, bytes)])), { message: /truncated/ });
});

test('a Zstandard body is decompressed whole or not at all', async (t) => {
  const { zstdCompressSync } = zlib as { readonly zstdCompressSync?: (plain: Buffer) => Buffer };
  if (zstdCompressSync === undefined) {
    t.throws(() => decompressBody(RAW, sysFlag), { message: /needs Node 22.15/ });
    return;
  }
  const onServer = (body: Buffer): Promise<Buffer | null> =>
    reservedBody({ body, sysFlag }, () => Promise.resolve(true), nodeNet.clock);
  for (const bytes of [1, 300, 16_384, 200_000, 3_000_000]) {
    const part = Buffer.alloc(bytes, 'order 7');
    const frame = zstdCompressSync(part);
    const body = Buffer.concat([SKIPPABLE, frame, RAW, EMPTY_WITH_CHECKSUM, TWO_RUNS, frame]);
    const plain = Buffer.concat([part, Buffer.from('abcccdd'), part]);
    t.true(decompressWithin(body, sysFlag, plain.length).equals(plain));
    t.throws(() => decompressWithin(body, sysFlag, plain.length - 1), { code: TOO_LARGE });
    t.true((await onServer(body))?.equals(plain));
    t.true((await onServer(frame))?.equals(part));
    t.throws(() => decompressBody(frame.subarray(0, -1), sysFlag), { message: /truncated/ });
    await t.throwsAsync(onServer(body.subarray(0, -1)), { message: /truncated/ });
  }
});

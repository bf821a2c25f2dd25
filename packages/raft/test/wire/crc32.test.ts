import { crc32 as zlibCrc32 } from 'node:zlib';
import { crc32 } from '@node-rs/crc32';
import test from 'ava';
import * as fc from 'fast-check';

const PATTERN = Uint8Array.from({ length: 70_000 }, (_, at) => Math.imul(at, 0x9e3779b1) >>> 24);

test("the checksum of the log is zlib's at every length, alignment and start value", async (t) => {
  for (const length of [0, 1, 15, 16, 127, 128, 4_095, 4_096, 4_097])
    t.is(crc32(PATTERN.subarray(0, length)), zlibCrc32(PATTERN.subarray(0, length)));
  const before = fc.oneof(fc.constant(0xffffffff), fc.integer({ min: 0, max: 0xffffffff }));
  await fc.assert(
    fc.property(fc.nat(64), fc.oneof(fc.nat(300), fc.nat(65_000)), before, (from, length, value) => {
      const bytes = Buffer.from(PATTERN.buffer, from, length);
      return crc32(bytes, value) === zlibCrc32(bytes, value);
    }),
  );
});

test('the checksum of the log covers memory that threads share', (t) => {
  const shared = Buffer.from(new SharedArrayBuffer(PATTERN.length));
  shared.set(PATTERN);
  t.is(crc32(shared.subarray(3)), zlibCrc32(PATTERN.subarray(3)));
});

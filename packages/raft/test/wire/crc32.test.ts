import { createRequire } from 'node:module';
import { crc32 as zlibCrc32 } from 'node:zlib';
import test from 'ava';
import fc from 'fast-check';
import { crc32, fastestCrc32, NATIVE_BYTES_MIN } from '../../src/wire/crc32.ts';

const PATTERN = Uint8Array.from({ length: 70_000 }, (_, at) => Math.imul(at, 0x9e3779b1) >>> 24);

test("the checksum of the log is zlib's at every length, alignment and start value", (t) => {
  for (const length of [0, 1, NATIVE_BYTES_MIN - 1, NATIVE_BYTES_MIN, NATIVE_BYTES_MIN + 1])
    t.is(crc32(PATTERN.subarray(0, length)), zlibCrc32(PATTERN.subarray(0, length)));
  const before = fc.oneof(fc.constant(0xffffffff), fc.integer({ min: 0, max: 0xffffffff }));
  fc.assert(
    fc.property(fc.nat(64), fc.nat(60_000), before, (from, more, value) => {
      const bytes = Buffer.from(PATTERN.buffer, from, NATIVE_BYTES_MIN + more);
      return crc32(bytes, value) === zlibCrc32(bytes, value);
    }),
  );
});

test('the checksum of the log covers memory that threads share', (t) => {
  const shared = Buffer.from(new SharedArrayBuffer(PATTERN.length));
  shared.set(PATTERN);
  t.is(crc32(shared.subarray(3)), zlibCrc32(PATTERN.subarray(3)));
});

test('the checksum of the log comes from the native library, and from zlib where that cannot be loaded', (t) => {
  t.not(fastestCrc32(createRequire(import.meta.url)), zlibCrc32);
  const withoutBinary = () => {
    throw new Error('Cannot find native binding');
  };
  t.is(fastestCrc32(withoutBinary), zlibCrc32);
});

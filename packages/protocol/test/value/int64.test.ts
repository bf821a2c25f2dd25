import { Buffer } from 'node:buffer';
import test from 'ava';
import * as fc from 'fast-check';
import { readInt64, writeInt64 } from '../../src/value/int64.ts';

test('safe integers are written as big-endian int64', async (t) => {
  const edges = fc.constantFrom(0, -1, 2 ** 31, -(2 ** 31), 2 ** 32, -(2 ** 32), 2 ** 53 - 1, -(2 ** 53) + 1);
  await fc.assert(
    fc.property(fc.oneof(edges, fc.maxSafeInteger()), (value) => {
      const bytes = Buffer.alloc(10, 0xee);
      writeInt64(bytes, 1, value);
      t.is(bytes.readBigInt64BE(1), BigInt(value));
      t.is(readInt64(bytes, 1), value);
      t.is(bytes[0], 0xee);
      t.is(bytes[9], 0xee);
    }),
    { seed: 22_001 },
  );
});

test('an int64 that is not a safe integer is read as NaN', (t) => {
  for (const value of [2n ** 53n, -(2n ** 53n), 2n ** 63n - 1n, -(2n ** 63n)]) {
    const bytes = Buffer.alloc(8);
    bytes.writeBigInt64BE(value);
    t.is(readInt64(bytes, 0), Number.NaN);
  }
});

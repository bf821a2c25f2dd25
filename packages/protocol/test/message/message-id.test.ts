import test from 'ava';
import { randomFillSync } from 'node:crypto';
import * as fc from 'fast-check';
import { ProtocolError } from '../../src/errors.ts';
import { createOffsetMsgId, parseOffsetMsgId, UniqKeyGenerator } from '../../src/message/message-id.ts';

test('ids equal those of RocketMQ', (t) => {
  const vectors: [string, number, number, string][] = [
    ['192.168.1.10', 10_911, 1234, 'C0A8010A00002A9F00000000000004D2'],
    ['192.168.1.20', 10_911, 0, 'C0A8011400002A9F0000000000000000'],
    ['192.168.1.20', 10_911, 48, 'C0A8011400002A9F0000000000000030'],
    ['2001:db8::20', 10_911, 199, '20010DB800000000000000000000002000002A9F00000000000000C7'],
  ];
  for (const [host, port, offset, id] of vectors) {
    t.is(createOffsetMsgId(host, port, offset), id);
    t.deepEqual(parseOffsetMsgId(id), { host, port, offset });
    t.deepEqual(parseOffsetMsgId(id.toLowerCase()), { host, port, offset });
  }
});

test('any offset is decoded unchanged', async (t) => {
  await fc.assert(
    fc.property(fc.ipV4(), fc.integer({ min: 0, max: 65_535 }), fc.maxSafeNat(), (host, port, offset) => {
      t.deepEqual(parseOffsetMsgId(createOffsetMsgId(host, port, offset)), { host, port, offset });
    }),
    { seed: 19_001 },
  );
});

test('invalid ids are rejected', (t) => {
  const texts = [
    '',
    'C0A8010A00002A9F00000000000004D',
    'C0A8010A00002A9F00000000000004D2C0',
    'G0A8010A00002A9F00000000000004D2',
    'C0A8010AFFFFFFFF00000000000004D2',
    'C0A8010A00002A9FFFFFFFFFFFFFFFFF',
    'C0A8010A00002A9F7FFFFFFFFFFFFFFF',
    '支'.repeat(32),
  ];
  for (const text of texts) {
    t.is(
      t.throws(() => parseOffsetMsgId(text), { instanceOf: ProtocolError }).code,
      'MESSAGE_ID_INVALID',
      text,
    );
  }
});

test('offsets and hosts that do not fit into an id are rejected', (t) => {
  for (const offset of [-1, 1.5, 2 ** 53]) {
    const error = t.throws(() => createOffsetMsgId('127.0.0.1', 1, offset), { instanceOf: ProtocolError });
    t.is(error.code, 'MESSAGE_ID_INVALID');
  }
  for (const [host, port] of [
    ['localhost', 1],
    ['127.0.0.1', 65_536],
    ['127.0.0.1', -1],
  ] as const) {
    const error = t.throws(() => createOffsetMsgId(host, port, 0), { instanceOf: ProtocolError });
    t.is(error.code, 'ADDRESS_INVALID');
  }
});

/** A fake random source that returns 1 for the first draw, 2 for the second, and so on. */
function countingRandom(): (target: Uint8Array) => void {
  let draws = 0;
  return (target) => {
    draws += 1;
    target.fill(draws);
  };
}

/** As RocketMQ's tools read it: bytes 10 to 13 are the milliseconds since the month began. */
function timeOf(key: string, monthStart: number): number {
  return monthStart + Buffer.from(key, 'hex').readUInt32BE(10);
}

test('a unique key is random, with the time of the month where tools expect it, and a counter', (t) => {
  let now = Date.UTC(2023, 10, 1) + 0x12d687;
  const keys = new UniqKeyGenerator({ fillRandom: countingRandom(), now: () => now });
  t.is(keys.next(), '010101018101010101010012D6870000');
  t.is(keys.next(), '010101018101010101010012D6870001');
  now = Date.UTC(2023, 11, 1);
  t.is(keys.next(), '02020202820202020202000000000000');
  // Setting the clock back to the previous month must not produce a negative time.
  now = Date.UTC(2023, 10, 30, 23, 59, 59);
  const back = keys.next();
  t.is(timeOf(back, Date.UTC(2023, 10, 1)), now);
  t.true(back.startsWith('03030303'));
});

test('no key is a valid offsetMsgId', (t) => {
  for (let byte = 0; byte < 256; byte += 1) {
    const keys = new UniqKeyGenerator({ fillRandom: (target) => target.fill(byte), now: () => 0 });
    t.throws(() => parseOffsetMsgId(keys.next()), { instanceOf: ProtocolError });
  }
});

test('keys are unique even if the clock stops or jumps', (t) => {
  let now = 1_700_000_000_000;
  const keys = new UniqKeyGenerator({ fillRandom: (target) => randomFillSync(target), now: () => now });
  const seen = new Set<string>();
  for (let i = 0; i < 200_000; i += 1) seen.add(keys.next());
  for (let i = 0; i < 10_000; i += 1) {
    now += i % 2 === 0 ? 1 : -1;
    seen.add(keys.next());
  }
  t.is(seen.size, 210_000);
  t.true([...seen].every((key) => key.length === 32));
});

import test from 'ava';
import * as fc from 'fast-check';
import {
  decodeAckHeader,
  decodeRecallHandle,
  encodeRecallHandle,
  ProtocolError,
  Reservations,
} from '@ledgermq/protocol';
import { MemoryBudget } from '@ledgermq/protocol/net';
import { decoded } from '../src/grpc/calls/codec.ts';
import { receiptHandleOf, receiptOf } from '../src/grpc/calls/receipt.ts';
import { messaging as m } from '../src/grpc/fields.ts';
import { RequestMeter } from '../src/grpc/http2/request-meter.ts';
import { CallError } from '../src/grpc/status.ts';
import { TestClock } from './test-clock.ts';

const RUNS = { seed: 76, numRuns: 1_000 };
const word = fc.oneof(
  fc.constantFrom('', '-1', '1e9', '0x1', '9'.repeat(16), '9'.repeat(400), '\n'),
  fc.nat().map(String),
  fc.string(),
);

/** A valid handle in which some words are replaced, added or removed. */
function damaged(handle: string, separator: string): fc.Arbitrary<string> {
  return fc
    .array(fc.tuple(fc.nat(8), fc.nat(1), fc.array(word, { maxLength: 1 })), { maxLength: 3 })
    .map((edits) => {
      const words = handle.split(separator);
      for (const [at, removed, added] of edits) words.splice(at, removed, ...added);
      return words.join(separator);
    });
}

function unlessRefused<Value>(refusal: new (...args: never[]) => Error, read: () => Value): Value | null {
  try {
    return read();
  } catch (error) {
    if (error instanceof refusal) return null;
    throw error;
  }
}

test('a receipt handle is refused, or is read as it would be written', async (t) => {
  await fc.assert(
    fc.property(damaged('PL1.3.70.5.broker-a', '.'), (text) => {
      const receipt = receiptOf(text);
      if (receipt === null) return;
      t.true([receipt.queueId, receipt.queueOffset, receipt.lease].every(Number.isSafeInteger));
      t.deepEqual(receiptOf(receiptHandleOf(receipt.brokerName, receipt.isRenewed, receipt)), receipt);
    }),
    RUNS,
  );
});

test('a recall handle is refused, or is read as it would be written', async (t) => {
  await fc.assert(
    fc.property(damaged('v1 T broker-a 1700 ID 4096', ' '), (text) => {
      const handle = unlessRefused(ProtocolError, () =>
        decodeRecallHandle(Buffer.from(text).toString('base64url')),
      );
      if (handle !== null) t.deepEqual(decodeRecallHandle(encodeRecallHandle(handle)), handle);
    }),
    RUNS,
  );
});

test('a POP handle is refused, or has only exact numbers', async (t) => {
  await fc.assert(
    fc.property(damaged('7 1700000000000 30000 5 0 broker-a 3 7', ' '), (extraInfo) => {
      const fields = { consumerGroup: 'g', topic: 'T', queueId: '3', offset: '7', extraInfo };
      JSON.stringify(
        unlessRefused(ProtocolError, () => decodeAckHeader(fields)),
        (_, value: unknown) => {
          if (typeof value === 'number') t.true(Number.isSafeInteger(value), extraInfo);
          return value;
        },
      );
    }),
    RUNS,
  );
});

test('a damaged send is refused, or has reserved memory for its objects', async (t) => {
  const reservations = new Reservations(new MemoryBudget(2 ** 27), new TestClock());
  // Read as fields, this body is 4,000 empty messages.
  const valid = m.SendMessageRequest.encode({
    messages: [{ body: Buffer.alloc(8_000, '0a00', 'hex') }],
  }).finish();
  const byte = fc.constantFrom(0, 1, 2, 0x0a, 0x22, 0x80, 0xff);
  await fc.assert(
    fc.property(fc.array(byte, { maxLength: 6 }), (start) => {
      const bytes = Buffer.from(valid);
      bytes.set(start);
      const memory = reservations.open();
      const request = unlessRefused(CallError, () => decoded(m.SendMessageRequest, bytes, memory));
      if (request !== null) t.true(request.messages.length <= 512 + memory.bytes / 64);
      memory.release();
    }),
    { ...RUNS, examples: [[[0x0a, 0, 0x0a, 0, 0x0a, 0]]] },
  );
});

const PREFACE = Buffer.alloc(24);
const [DATA, HEADERS, RST_STREAM, PADDED] = [0, 1, 3, 8];

function frame(type: number, flags: number, stream: number, payload: Uint8Array): Buffer {
  return Buffer.from([0, payload.length >> 8, payload.length, type, flags, 0, 0, 0, stream, ...payload]);
}

function feed(meter: RequestMeter, bytes: Buffer, chunkBytes: number): void {
  for (let at = 0; at < bytes.length; at += chunkBytes) meter.read(bytes.subarray(at, at + chunkBytes), 0);
}

test('the meter counts the incomplete messages of all streams, however they are framed and cut', async (t) => {
  const message = Buffer.from([0, 0, 0, 0, 200, ...Buffer.alloc(200, 1)]);
  const step = fc.record({
    stream: fc.nat(2),
    bytes: fc.oneof(fc.nat(500), fc.constant(message.length)),
    padding: fc.option(fc.nat(255)),
  });
  await fc.assert(
    fc.property(fc.array(step), fc.integer({ min: 1, max: 600 }), (steps, chunkBytes) => {
      const meter = new RequestMeter();
      const partial = [0, 0, 0];
      feed(meter, PREFACE, chunkBytes);
      for (const { stream, bytes, padding } of steps) {
        const from = partial[stream] ?? 0;
        const data = Buffer.alloc(from + bytes, message).subarray(from);
        const payload = padding === null ? data : Buffer.from([padding, ...data, ...Buffer.alloc(padding)]);
        const frames = [
          frame(HEADERS, 0, 9, data),
          frame(DATA, padding === null ? 0 : PADDED, stream + 1, payload),
        ];
        feed(meter, Buffer.concat(frames), chunkBytes);
        partial[stream] = (from + bytes) % message.length;
        const held = partial.reduce((sum, one) => sum + one);
        t.true(held === 0 ? meter.heldBytes === 0 : meter.heldBytes >= held);
      }
      t.false(meter.sawCompressed);
    }),
    { ...RUNS, numRuns: 200 },
  );
});

test('whatever frames have arrived, the meter is empty when their streams are reset', async (t) => {
  const frames = fc.array(fc.tuple(fc.nat(4), fc.nat(255), fc.nat(2), fc.uint8Array({ maxLength: 40 })));
  await fc.assert(
    fc.property(frames, fc.integer({ min: 1, max: 60 }), (parts, chunkBytes) => {
      const meter = new RequestMeter();
      const resets = [0, 1, 2].map((stream) => frame(RST_STREAM, 0, stream, Buffer.alloc(4)));
      feed(meter, Buffer.concat([PREFACE, ...parts.map((one) => frame(...one)), ...resets]), chunkBytes);
      t.deepEqual([meter.heldBytes, meter.oldestMs], [0, Infinity]);
    }),
    RUNS,
  );
});

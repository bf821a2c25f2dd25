import { Buffer } from 'node:buffer';
import test from 'ava';
import * as fc from 'fast-check';
import { createResponse, decodeCommand, encodeCommand } from '../../src/frame/command.ts';
import { FrameDecoder } from '../../src/frame/frame.ts';
import { encodeSendResponseHeader } from '../../src/headers/send/send-message.ts';
import { createOffsetMsgId } from '../../src/message/message-id.ts';
import { sendResponseTemplate } from '../../src/headers/send/send-response-template.ts';
import type { SendReply } from '../../src/headers/send/send-response-template.ts';

function generally(opaque: number, serializeType: 0 | 1, reply: SendReply): Buffer {
  const { msgId } = reply;
  const extFields = encodeSendResponseHeader({
    msgId: typeof msgId === 'string' ? msgId : createOffsetMsgId(msgId.host, msgId.port, msgId.offset),
    queueId: reply.queueId,
    queueOffset: reply.queueOffset,
    transactionId: reply.transactionId,
    batchUniqId: null,
    recallHandle: null,
    msgRegion: 'DefaultRegion',
    traceOn: true,
    queueOffsets: reply.queueOffsets ?? null,
  });
  return encodeCommand(createResponse({ opaque, serializeType }, 0, { extFields }));
}

test("the template has the same content as the general encoder's result, for any id", async (t) => {
  const text = fc.oneof(fc.stringMatching(/^[0-9A-F]{32}$/), fc.string({ unit: 'binary', maxLength: 20 }));
  const reply = fc.record({
    msgId: text,
    queueId: fc.nat(),
    queueOffset: fc.maxSafeNat(),
    transactionId: fc.option(text),
    queueOffsets: fc.option(fc.array(fc.maxSafeNat(), { minLength: 1, maxLength: 4 })),
  });
  const property = fc.property(
    fc.integer(),
    fc.constantFrom<0 | 1>(0, 0, 1),
    reply,
    (opaque, serializeType, parts) => {
      const frames = new FrameDecoder({ frameBytesMax: 65_536 });
      const [fast, general] = frames.push(
        Buffer.concat([
          sendResponseTemplate({ opaque, serializeType }, parts),
          generally(opaque, serializeType, parts),
        ]),
      );
      if (fast === undefined || general === undefined) throw new Error('A reply is not a whole frame.');
      t.deepEqual(decodeCommand(fast), decodeCommand(general));
      t.is(frames.bufferedBytes, 0);
    },
  );
  await fc.assert(property, { seed: 15_001, numRuns: 500 });
});

test('an ordinary response has exactly the bytes of the general encoder', (t) => {
  const reply = {
    msgId: 'C0A8010A00002A9F0000000000000000',
    queueId: 2,
    queueOffset: 5,
    transactionId: 'ABC',
  };
  t.deepEqual(sendResponseTemplate({ opaque: 7, serializeType: 0 }, reply), generally(7, 0, reply));
});

test('the responses to many sends have the bytes of the general encoder', async (t) => {
  // Few digits, so that many responses have the same field lengths as the previous one.
  const number = fc.oneof(fc.nat(20), fc.nat(9_999), fc.constantFrom(0, 9, 10, 99, 100), fc.maxSafeNat());
  const sent = fc.record({
    opaque: fc.oneof(
      number.map((value) => value | 0),
      fc.integer({ min: -20, max: 20 }),
    ),
    reply: fc.record({
      msgId: fc.record({
        host: fc.constantFrom('10.0.0.1', '10.0.0.1', '10.0.0.1', '10.0.0.2', '::1'),
        port: fc.constantFrom(10_911, 10_911, 10_911, 10_912),
        offset: number,
      }),
      queueId: number,
      queueOffset: number,
      transactionId: fc.oneof(
        fc.stringMatching(/^[0-9A-F]{8}$/),
        fc.stringMatching(/^[0-9A-F]{8}$/),
        fc.constantFrom(null, '', 'A"BCDEFG', 'ABC\\DEFG', 'ABCDEF\u0001G', 'ABCDEFG\u00e4', 'ABCDEFG\u4e2d'),
      ),
    }),
  });
  const property = fc.property(fc.array(sent, { minLength: 1, maxLength: 20 }), (sends) => {
    for (const { opaque, reply } of sends) {
      t.deepEqual(sendResponseTemplate({ opaque, serializeType: 0 }, reply), generally(opaque, 0, reply));
    }
  });
  await fc.assert(property, { seed: 15_002, numRuns: 1_000 });
});

test('an id with an invalid offset is refused, whatever was sent before', (t) => {
  const reply = (offset: number): SendReply => ({
    msgId: { host: '10.0.0.1', port: 10_911, offset },
    queueId: 0,
    queueOffset: 0,
    transactionId: 'A',
  });
  for (let i = 0; i < 2; i += 1) {
    sendResponseTemplate({ opaque: 1, serializeType: 0 }, reply(5));
    for (const offset of [-1, 0.5, 2 ** 53, Number.NaN]) {
      t.throws(() => sendResponseTemplate({ opaque: 1, serializeType: 0 }, reply(offset)), {
        code: 'MESSAGE_ID_INVALID',
      });
    }
  }
});

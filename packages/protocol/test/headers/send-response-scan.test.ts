import { Buffer } from 'node:buffer';
import test from 'ava';
import * as fc from 'fast-check';
import { createResponse, decodeCommand, encodeCommand } from '../../src/frame/command.ts';
import type { Frame } from '../../src/frame/frame.ts';
import { decodeSendResponseHeader, encodeSendResponseHeader } from '../../src/headers/send/send-message.ts';
import { sendResponseTemplate } from '../../src/headers/send/send-response-template.ts';
import { scanSendResponse } from '../../src/headers/send/send-response-scan.ts';
import { anyCommand } from '../any-command.ts';
import { anyInt32, anyLong } from '../any-send-header.ts';
import { cut } from '../whole-frame.ts';

function jsonFrame(header: string): Frame {
  return { serializeType: 0, header: Buffer.from(header), body: Buffer.alloc(0) };
}

/** The result of the general parser, or null if the response needs more than the three fields. */
function parsed(frame: Frame): ReturnType<typeof scanSendResponse> {
  const command = decodeCommand(frame);
  const { msgId, queueId, queueOffset, queueOffsets } = decodeSendResponseHeader(command.extFields);
  return command.code === 0 && queueOffsets === null ? { msgId, queueId, queueOffset } : null;
}

const REQUEST = { opaque: 7, serializeType: 0 } as const;
const HEX_ID = fc.stringMatching(/^[0-9A-F]{32}$/);

test('the response of a broker is scanned', async (t) => {
  await fc.assert(
    fc.property(
      HEX_ID,
      anyInt32(),
      fc.nat(),
      fc.option(HEX_ID),
      (msgId, queueId, queueOffset, transactionId) => {
        const frame = cut(sendResponseTemplate(REQUEST, { msgId, queueId, queueOffset, transactionId }));
        t.deepEqual(scanSendResponse(frame), { msgId, queueId, queueOffset });
        t.deepEqual(scanSendResponse(frame), parsed(frame));
      },
    ),
    { seed: 20_240_611, numRuns: 500 },
  );
});

test('a scan returns null or matches the parser', async (t) => {
  const anyHeader = fc.record({
    msgId: fc.oneof(HEX_ID, fc.string({ minLength: 1 })),
    queueId: anyInt32(),
    queueOffset: anyLong(),
    transactionId: fc.option(fc.string()),
    batchUniqId: fc.option(fc.string(), { freq: 2 }),
    recallHandle: fc.constant(null),
    msgRegion: fc.constantFrom('DefaultRegion', 'DefaultRegion', 'other', null),
    traceOn: fc.option(fc.boolean()),
    queueOffsets: fc.option(fc.array(fc.nat(), { minLength: 1, maxLength: 3 }), { freq: 2 }),
  });
  const anyCode = fc.constantFrom(0, 0, 0, 1, 10);
  await fc.assert(
    fc.property(
      anyHeader,
      anyCode,
      fc.constantFrom(0 as const, 1 as const),
      (header, code, serializeType) => {
        const extFields = encodeSendResponseHeader(header);
        const frame = cut(encodeCommand(createResponse({ opaque: 7, serializeType }, code, { extFields })));
        const scanned = scanSendResponse(frame);
        if (scanned !== null) t.deepEqual(scanned, parsed(frame));
      },
    ),
    { seed: 20_240_612, numRuns: 3000 },
  );
});

test('other commands are left to the parser or read identically', async (t) => {
  await fc.assert(
    fc.property(anyCommand(), (command) => {
      const frame = cut(encodeCommand(command));
      const scanned = scanSendResponse(frame);
      if (scanned !== null) t.deepEqual(scanned, parsed(frame));
    }),
    { seed: 20_240_613, numRuns: 300 },
  );
  t.pass();
});

test('missing, repeated, empty and invalid fields are left to the parser', (t) => {
  const answer = (fields: string): Frame =>
    jsonFrame(
      `{"code":0,"extFields":{"MSG_REGION":"DefaultRegion","TRACE_ON":"true",${fields}},"flag":1,"opaque":1}`,
    );
  t.deepEqual(scanSendResponse(answer('"msgId":"A","queueId":"1","queueOffset":"2"')), {
    msgId: 'A',
    queueId: 1,
    queueOffset: 2,
  });
  for (const fields of [
    '"queueId":"1","queueOffset":"2"',
    '"msgId":"A","queueOffset":"2"',
    '"msgId":"A","queueId":"1"',
    '"msgId":"","queueId":"1","queueOffset":"2"',
    '"msgId":"A","queueId":"x","queueOffset":"2"',
    '"msgId":"A","queueId":"2147483648","queueOffset":"2"',
    '"msgId":"A","queueId":"1","queueOffset":"9007199254740993"',
    '"msgId":"A","msgId":"B","queueId":"1","queueOffset":"2"',
    '"msgId":"A","queueId":"1","queueId":"1","queueOffset":"2"',
    '"msgId":"A","queueId":"1","queueOffset":"2","queueOffset":"3"',
    '"msgId":"A\\u0001","queueId":"1","queueOffset":"2"',
    '"msgId":"A","queueId":"1","queueOffset":"2","queueOffsets":"2,5"',
  ]) {
    t.is(scanSendResponse(answer(fields)), null, fields);
  }
});

import { Buffer } from 'node:buffer';
import test from 'ava';
import type { ExecutionContext } from 'ava';
import * as fc from 'fast-check';
import { createRequest, createResponse, decodeCommand, encodeCommand } from '../../src/frame/command.ts';
import type { RemotingCommand } from '../../src/frame/command.ts';
import { ProtocolError } from '../../src/errors.ts';
import type { Frame } from '../../src/frame/frame.ts';
import { decodePullHeader, encodePullHeader } from '../../src/headers/consume/pull-message.ts';
import type { PullHeader } from '../../src/headers/consume/pull-message.ts';
import { decodeSendHeaderV2, encodeSendHeaderV2 } from '../../src/headers/send/send-message.ts';
import { peekCode, peekRequest, scanPullHeader, scanSendHeaderV2 } from '../../src/headers/hot-header.ts';
import { anyCommand } from '../any-command.ts';
import { anyInt32, anyLong, anyName, anySendHeader } from '../any-send-header.ts';
import { REQUEST_BINARY, REQUEST_JSON, RESPONSE_JSON, SEND_BINARY } from '../wire-vectors.ts';
import { cut } from '../whole-frame.ts';

function frameOf(command: RemotingCommand): Frame {
  return cut(encodeCommand(command));
}

function jsonFrame(header: string): Frame {
  return { serializeType: 0, header: Buffer.from(header), body: Buffer.alloc(0) };
}

/** A header as a Java producer writes it: the same order of one-letter keys, and control characters escaped. */
const JAVA_SEND =
  '{"code":310,"extFields":{"a":"PG","b":"TopicTest","c":"TBW102","d":"4","e":"2","f":"0","g":"1700000000000",' +
  '"h":"0","i":"UNIQ_KEY\\u0001C0A8010A1A2B18B4AAC20012D6870001\\u0002WAIT\\u0001true\\u0002TAGS\\u0001TagA",' +
  '"j":"0","k":"false","m":"false","n":"broker-a"},"flag":0,"language":"JAVA","opaque":17,' +
  '"serializeTypeCurrentRPC":"JSON","version":479}';

const JAVA_PULL =
  '{"code":11,"extFields":{"queueId":"1","maxMsgNums":"32","sysFlag":"3","suspendTimeoutMillis":"15000",' +
  '"commitOffset":"5","topic":"TopicTest","queueOffset":"7","expressionType":"TAG","subVersion":"1700000000000",' +
  '"consumerGroup":"CG","subscription":"TagA || TagB","bname":"broker-a","maxMsgBytes":"2147483647"},"flag":0,' +
  '"language":"JAVA","opaque":9,"serializeTypeCurrentRPC":"JSON","version":479}';

test('the header of a Java producer is scanned', (t) => {
  t.deepEqual(scanSendHeaderV2(jsonFrame(JAVA_SEND)), {
    code: 310,
    opaque: 17,
    flag: 0,
    version: 479,
    language: 'JAVA',
    serializeType: 0,
    header: {
      producerGroup: 'PG',
      topic: 'TopicTest',
      defaultTopic: 'TBW102',
      defaultTopicQueueNums: 4,
      queueId: 2,
      sysFlag: 0,
      bornTimestamp: 1_700_000_000_000,
      flag: 0,
      properties: 'UNIQ_KEY\u0001C0A8010A1A2B18B4AAC20012D6870001\u0002WAIT\u0001true\u0002TAGS\u0001TagA',
      reconsumeTimes: 0,
      unitMode: false,
      maxReconsumeTimes: null,
      batch: false,
      brokerName: 'broker-a',
    },
  });
});

test('the header of a Java consumer is scanned', (t) => {
  const scanned = scanPullHeader(jsonFrame(JAVA_PULL));
  t.is(scanned?.opaque, 9);
  t.deepEqual(scanned?.header, decodePullHeader(decodeCommand(jsonFrame(JAVA_PULL)).extFields));
  t.is(scanned?.header.subscription, 'TagA || TagB');
  t.is(scanned?.header.maxMsgBytes, 2_147_483_647);
});

/** A scan must return null or agree with the general parser, which must accept every frame that a scan accepts. */
function agree(t: ExecutionContext, frame: Frame): { send: boolean; pull: boolean } {
  const send = scanSendHeaderV2(frame);
  const pull = scanPullHeader(frame);
  const hot = send ?? pull;
  if (hot !== null) {
    const command = decodeCommand(frame);
    t.deepEqual(
      [hot.code, hot.opaque, hot.flag, hot.version, hot.language, hot.serializeType],
      [command.code, command.opaque, command.flag, command.version, command.language, command.serializeType],
    );
    if (send !== null) t.deepEqual(send.header, decodeSendHeaderV2(command.extFields));
    if (pull !== null) t.deepEqual(pull.header, decodePullHeader(command.extFields));
  }
  return { send: send !== null, pull: pull !== null };
}

function isOrdinary(command: RemotingCommand): boolean {
  const texts = Object.values(command.extFields).join('');
  return command.remark === null && /^[\u0001\u0002 !#-[\]-~]*$/.test(texts);
}

test('a scanned send equals the parsed one, and ordinary sends are scanned', async (t) => {
  let scanned = 0;
  const property = fc.property(
    anySendHeader(),
    fc.constantFrom(310, 320),
    fc.integer(),
    fc.boolean(),
    (header, code, opaque, oneway) => {
      const request = createRequest(code, encodeSendHeaderV2(header), Buffer.from('body'), opaque);
      const command = { ...request, flag: oneway ? 2 : 0 };
      const { send } = agree(t, frameOf(command));
      if (send) scanned += 1;
      const names = [header.producerGroup, header.topic, header.defaultTopic, header.brokerName ?? ''];
      const clean = names.every((name) => !/[\u0001\u0002]/.test(name));
      if (isOrdinary(command) && clean && Math.abs(header.bornTimestamp) < 1e15) t.true(send);
    },
  );
  await fc.assert(property, { seed: 14_001, numRuns: 500 });
  t.true(scanned > 50);
});

function anyPullHeader(): fc.Arbitrary<PullHeader> {
  return fc.record({
    consumerGroup: anyName(),
    topic: anyName(),
    queueId: anyInt32(),
    queueOffset: anyLong(),
    maxMsgNums: anyInt32(),
    sysFlag: anyInt32(),
    commitOffset: anyLong(),
    suspendTimeoutMillis: anyLong(),
    subscription: fc.option(fc.oneof(anyName(), fc.constantFrom('*', 'TagA || TagB'))),
    subVersion: anyLong(),
    expressionType: fc.option(fc.constantFrom('TAG', 'SQL92')),
    maxMsgBytes: fc.option(anyInt32()),
    brokerName: fc.option(anyName()),
  });
}

test('a scanned pull equals the parsed one', async (t) => {
  let scanned = 0;
  const property = fc.property(anyPullHeader(), fc.constantFrom(11, 361), (header, code) => {
    if (agree(t, frameOf(createRequest(code, encodePullHeader(header)))).pull) scanned += 1;
  });
  await fc.assert(property, { seed: 14_002, numRuns: 500 });
  t.true(scanned > 50);
});

/** Bytes that are significant in JSON, so that mutations reach the reader's branches. */
const TELLING = [...'"\\{}[]:,0-+1.eE \t\n\u0001ua\u007f\u0080\u00ff'].map((char) => char.charCodeAt(0));

test('for modified headers the scan never contradicts the parser', async (t) => {
  let scanned = 0;
  const mutation = fc.tuple(fc.nat(), fc.constantFrom(0, 1, 2, 3), fc.constantFrom(...TELLING), fc.nat());
  const property = fc.property(
    fc.constantFrom(JAVA_SEND, JAVA_PULL),
    fc.array(mutation, { minLength: 1, maxLength: 3 }),
    (text, mutations) => {
      let header = Buffer.from(text);
      for (const [where, kind, byte, other] of mutations) {
        const at = where % header.length;
        const from = other % header.length;
        if (kind === 0) header[at] = byte;
        else if (kind === 1) header = Buffer.concat([header.subarray(0, at), header.subarray(at + 1)]);
        else if (kind === 2) {
          header = Buffer.concat([header.subarray(0, at), Buffer.from([byte]), header.subarray(at)]);
        } else {
          // Copy a slice elsewhere to produce duplicate members and misplaced values.
          const piece = header.subarray(from, from + (byte % 40));
          header = Buffer.concat([header.subarray(0, at), piece, header.subarray(at)]);
        }
        if (header.length === 0) return;
      }
      const { send, pull } = agree(t, { serializeType: 0, header, body: Buffer.alloc(0) });
      if (send || pull) scanned += 1;
    },
  );
  await fc.assert(property, { seed: 14_003, numRuns: 5_000 });
  t.true(scanned > 100);
});

test('a header that resembles those before it is read like any other', async (t) => {
  // All of equal length, so that only the changed bytes distinguish a header from the previous ones.
  const resembling = ['"opaque":123456', '"opaque":-12345', '"opaque":700001'];
  let scanned = 0;
  const property = fc.property(
    fc.constantFrom(...resembling),
    fc.array(fc.tuple(fc.nat(), fc.boolean(), fc.constantFrom(...TELLING, 0x33, 0x62)), {
      minLength: 1,
      maxLength: 3,
    }),
    (opaque, changes) => {
      const usual = JAVA_SEND.replace('"opaque":17', opaque);
      for (let i = 0; i < 5; i += 1) t.true(agree(t, jsonFrame(usual)).send);
      const header = Buffer.from(usual);
      const numberAt = header.indexOf('"opaque":') + '"opaque":'.length;
      for (const [where, inNumber, byte] of changes) {
        header[inNumber ? numberAt + (where % 6) : where % header.length] = byte;
      }
      if (agree(t, { serializeType: 0, header, body: Buffer.alloc(0) }).send) scanned += 1;
    },
  );
  await fc.assert(property, { seed: 14_004, numRuns: 5_000 });
  t.true(scanned > 100);
});

test('the sends of a client are read one after another', (t) => {
  for (let i = 0; i < 2_000; i += 1) {
    const text = JAVA_SEND.replace('"e":"2"', `"e":"${i % 8}"`)
      .replace('1700000000000', String(1_700_000_000_000 + i * 977))
      .replace('D6870001', `D687${i.toString(16).toUpperCase().padStart(4, '0')}`)
      .replace('TagA', i % 100 === 99 ? 'TagB' : 'TagA')
      .replace('"opaque":17', `"opaque":${i}`);
    t.true(agree(t, jsonFrame(text)).send, text);
  }
});

test('unusual headers are left to the parser', (t) => {
  const unusual = [
    JAVA_SEND.replace('"a":"PG"', '"a":"PG","a":"PG2"'),
    JAVA_SEND.replace('"code":310', '"code":310,"code":310'),
    JAVA_SEND.replace('"flag":0', '"flag":0,"unknown":1'),
    JAVA_SEND.replace('"d":"4"', '"d":4'),
    JAVA_SEND.replace('"d":"4"', '"d":"+4"'),
    JAVA_SEND.replace('"d":"4"', '"d":""'),
    JAVA_SEND.replace('"d":"4"', '"d":"4294967296"'),
    JAVA_SEND.replace('"d":"4",', ''),
    JAVA_SEND.replace('"g":"1700000000000"', '"g":"9223372036854775807"'),
    JAVA_SEND.replace('"k":"false"', '"k":"TRUE"'),
    JAVA_SEND.replace('"k":"false"', '"k":null'),
    JAVA_SEND.replace('"k":"false"', '"k":{"x":"y"}'),
    JAVA_SEND.replace('TagA', 'Tag\\n'),
    JAVA_SEND.replace('TagA', 'Tag\\"A'),
    JAVA_SEND.replace('TagA', 'Tag\\u0041'),
    JAVA_SEND.replace('TagA', '支付'),
    JAVA_SEND.replace('"PG"', '"P\\u0001G"'),
    JAVA_SEND.replace('"code":310', '"code": 310'),
    JAVA_SEND.replace('"opaque":17', '"opaque":017'),
    JAVA_SEND.replace('"opaque":17', '"opaque":1.7'),
    JAVA_SEND.replace('"opaque":17', '"opaque":99999999999'),
    JAVA_SEND.replace('"code":310', '"code":10'),
    `${JAVA_SEND} `,
    JAVA_SEND.slice(0, -1),
    '',
    '{}',
    '[]',
  ];
  for (const header of unusual) {
    t.is(scanSendHeaderV2(jsonFrame(header)), null, header);
    t.is(scanPullHeader(jsonFrame(header)), null, header);
  }
  t.is(scanSendHeaderV2(cut(SEND_BINARY)), null);
  t.is(scanSendHeaderV2(jsonFrame(JAVA_PULL)), null);
  t.is(scanPullHeader(jsonFrame(JAVA_SEND)), null);
});

test('headers with any order of members and an empty remark are scanned', (t) => {
  const header =
    '{"version":317,"remark":"","extFields":{"n":"","m":"true","h":"0","g":"1","f":"0","e":"-1","d":"8","c":"C",' +
    '"b":"B","a":"A","lo":"false"},"opaque":-3,"language":"GO","flag":0,"code":320}';
  const scanned = scanSendHeaderV2(jsonFrame(header));
  t.is(scanned?.opaque, -3);
  t.is(scanned?.language, 'GO');
  t.deepEqual(scanned?.header, decodeSendHeaderV2(decodeCommand(jsonFrame(header)).extFields));
});

test('scanned strings stay valid when the buffer changes', (t) => {
  const frame = jsonFrame(JAVA_SEND);
  const scanned = scanSendHeaderV2(frame);
  const before = structuredClone(scanned);
  frame.header.fill(0);
  scanSendHeaderV2(jsonFrame(JAVA_SEND.replaceAll('TopicTest', 'TopicBest').replaceAll('TagA', 'TagB')));
  t.deepEqual(scanned, before);
});

test('peeking matches the parser for every command', async (t) => {
  await fc.assert(
    fc.property(anyCommand(), (command) => {
      const peeked = peekRequest(frameOf(command));
      if (peeked === null) {
        // Peeking fails only on escaped quotes, and the remark is the only free text that it scans.
        t.is(command.serializeType, 0);
        t.true(command.remark?.includes('"'));
        return;
      }
      t.deepEqual(peeked, { code: command.code, opaque: command.opaque, flag: command.flag });
    }),
    { seed: 14_004, numRuns: 1_000 },
  );
});

test('peeking ignores strings that look like members', (t) => {
  const ext = { a: '","flag":5,"opaque":6,"x":"', opaque: '8', flag: '9', 'x","opaque': '1' };
  for (const remark of [null, '","opaque":1,"flag":2', 'a\\', 'plain']) {
    const command = { ...createResponse({ opaque: 77, serializeType: 0 }, 0, { extFields: ext }), remark };
    const peeked = peekRequest(frameOf(command));
    if (peeked !== null) t.deepEqual(peeked, { code: 0, opaque: 77, flag: 1 });
  }
});

test('peeking works for the example frames and other orders of members', (t) => {
  t.deepEqual(peekRequest(cut(REQUEST_JSON)), { code: 105, opaque: 7, flag: 0 });
  t.deepEqual(peekRequest(cut(REQUEST_BINARY)), { code: 105, opaque: 7, flag: 0 });
  t.deepEqual(peekRequest(cut(RESPONSE_JSON)), { code: 0, opaque: 7, flag: 1 });
  t.deepEqual(peekRequest(jsonFrame('{"opaque":5,"flag":2,"code":34}')), { code: 34, opaque: 5, flag: 2 });
  t.is(peekRequest(jsonFrame('{"flag":2}')), null);
  t.is(peekRequest(jsonFrame('')), null);
  t.is(peekRequest({ serializeType: 1, header: Buffer.alloc(12), body: Buffer.alloc(0) }), null);
});

test('peeking at modified headers returns the parsed numbers, or fails only for invalid headers', async (t) => {
  const property = fc.property(fc.nat(), fc.constantFrom(...TELLING), (where, byte) => {
    const header = Buffer.from(JAVA_SEND);
    header[where % header.length] = byte;
    const frame: Frame = { serializeType: 0, header, body: Buffer.alloc(0) };
    const peeked = peekRequest(frame);
    let command: RemotingCommand;
    try {
      command = decodeCommand(frame);
    } catch (error) {
      t.true(error instanceof ProtocolError);
      return;
    }
    if (peeked !== null) {
      t.deepEqual(peeked, { code: command.code, opaque: command.opaque, flag: command.flag });
    }
  });
  await fc.assert(property, { seed: 14_005, numRuns: 3_000 });
});

test('peeking at the code alone returns that of the command', async (t) => {
  await fc.assert(
    fc.property(anyCommand(), (command) => {
      const code = peekCode(frameOf(command));
      if (!Number.isNaN(code)) t.is(code, command.code);
    }),
    { seed: 20_240_614 },
  );
  t.is(peekCode(jsonFrame(JAVA_SEND)), 310);
  t.is(peekCode(jsonFrame('{"opaque":1,"code":11,"flag":0}')), 11);
  for (const header of ['{"code":1.5,"flag":0}', '{"code":', '', '{"flag":0}']) {
    t.true(Number.isNaN(peekCode(jsonFrame(header))), header);
  }
});

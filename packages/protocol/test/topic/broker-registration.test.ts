import test from 'ava';
import * as fc from 'fast-check';
import { deflateSync, inflateSync } from 'node:zlib';

import {
  checkRegistrationBodyCrc,
  encodeRegisterBrokerBody,
  registrationBodyCrc,
} from '../../src/topic/broker-registration.ts';
import type { RegisterBrokerBody, RegisterBrokerHeader } from '../../src/topic/broker-registration.ts';
import { decodeDataVersion, encodeDataVersion, sameDataVersion } from '../../src/topic/data-version.ts';
import { ProtocolError } from '../../src/errors.ts';
import { decodeRegisterBrokerBody, RegistrationReader } from '../../src/topic/registration-reader.ts';
import { plainTopic, topicConfigFromLine, topicConfigToLine } from '../../src/topic/topic-config.ts';
import type { TopicConfig } from '../../src/topic/topic-config.ts';
import { record } from '../plain-record.ts';

/** Never numeric: objects reorder numeric keys. */
const topicName = fc.stringMatching(/^t[%|a-zA-Z0-9_-]{0,20}$/);
const int32 = fc.integer();
const attributes = fc
  .array(fc.tuple(fc.string({ maxLength: 5 }), fc.string({ maxLength: 5 })), { maxLength: 2 })
  .map((pairs) => {
    const table = Object.create(null) as Record<string, string>;
    for (const [key, value] of pairs) table[key] = value;
    return table;
  });
const config = record<TopicConfig>({
  topicName,
  readQueueNums: int32,
  writeQueueNums: int32,
  perm: fc.nat(7),
  topicFilterType: fc.constantFrom('SINGLE_TAG' as const, 'MULTI_TAG' as const),
  topicSysFlag: fc.nat(3),
  order: fc.boolean(),
  attributes,
});
const body = record<RegisterBrokerBody>({
  dataVersion: record({ stateVersion: fc.nat(), timestamp: fc.maxSafeInteger(), counter: fc.nat() }),
  topicConfigTable: fc
    .array(config, { maxLength: 5 })
    .map((configs) => new Map(configs.map((item) => [item.topicName, item]))),
  filterServerList: fc.array(fc.string(), { maxLength: 2 }),
});

test('plain bodies are decoded unchanged', async (t) => {
  await fc.assert(
    fc.property(body, (value) => {
      const bytes = encodeRegisterBrokerBody(value, { compressed: false, version: 479 });
      t.deepEqual(decodeRegisterBrokerBody(bytes), value);
    }),
    { seed: 103, numRuns: 150 },
  );
});

test('compressed bodies are decoded unchanged, except for fields that the format lacks', async (t) => {
  await fc.assert(
    fc.property(body, fc.constantFrom(409, 413, 479), (value, version) => {
      const bytes = encodeRegisterBrokerBody(value, { compressed: true, version });
      const table = [...value.topicConfigTable].map(
        ([name, item]) => [name, { ...item, order: false, topicSysFlag: 0 }] as const,
      );
      t.deepEqual(decodeRegisterBrokerBody(bytes), { ...value, topicConfigTable: new Map(table) });
    }),
    { seed: 104, numRuns: 150 },
  );
});

const ONE: RegisterBrokerBody = {
  dataVersion: { stateVersion: 0, timestamp: 1700000000000, counter: 1 },
  topicConfigTable: new Map([
    [
      't',
      {
        topicName: 't',
        readQueueNums: 8,
        writeQueueNums: 4,
        perm: 6,
        topicFilterType: 'SINGLE_TAG',
        topicSysFlag: 0,
        order: false,
        attributes: Object.create(null) as Record<string, string>,
      },
    ],
  ]),
  filterServerList: [],
};

test('the plain format of one topic', (t) => {
  t.is(
    encodeRegisterBrokerBody(ONE, { compressed: false, version: 479 }).toString(),
    '{"filterServerList":[],"topicConfigSerializeWrapper":{"dataVersion":{"counter":1,"stateVersion":0,' +
      '"timestamp":1700000000000},"topicConfigTable":{"t":{"attributes":{},"order":false,"perm":6,' +
      '"readQueueNums":8,"topicFilterType":"SINGLE_TAG","topicName":"t","topicSysFlag":0,"writeQueueNums":4}}}}',
  );
});

test('the compressed format of one topic, block by block', (t) => {
  const version = '{"counter":1,"stateVersion":0,"timestamp":1700000000000}';
  const line = 't 8 4 6 SINGLE_TAG {}';
  const block = (text: string): Buffer => {
    const length = Buffer.alloc(4);
    length.writeInt32BE(text.length);
    return Buffer.concat([length, Buffer.from(text)]);
  };
  const count = (n: number): Buffer => Buffer.from([0, 0, 0, n]);
  const old = Buffer.concat([block(version), count(1), block(line), block('[]')]);
  t.deepEqual(inflateSync(encodeRegisterBrokerBody(ONE, { compressed: true, version: 409 })), old);
  const young = Buffer.concat([old, count(0)]);
  t.deepEqual(inflateSync(encodeRegisterBrokerBody(ONE, { compressed: true, version: 413 })), young);
  // A non-empty mapping section, as sent by brokers with static topics, is skipped.
  const mapped = Buffer.concat([old, count(1), block('{"topic":"s"}')]);
  t.deepEqual(decodeRegisterBrokerBody(deflateSync(mapped)), ONE);
});

test('older bodies with fewer fields are decoded', (t) => {
  t.is(decodeRegisterBrokerBody(Buffer.alloc(0)).topicConfigTable.size, 0);
  t.is(decodeRegisterBrokerBody(Buffer.from('{}')).dataVersion.counter, 0);
  const bare = decodeRegisterBrokerBody(
    Buffer.from('{"dataVersion":{"counter":{"value":1}},"topicConfigTable":{}}'.replace('{"value":1}', '2')),
  );
  t.is(bare.dataVersion.counter, 2);
  t.deepEqual(topicConfigFromLine('t 8 4 6 MULTI_TAG'), {
    ...ONE.topicConfigTable.get('t')!,
    topicFilterType: 'MULTI_TAG',
    attributes: {},
  });
});

test('a damaged compressed body causes a typed error at every cut, and a decompression bomb is rejected', (t) => {
  const whole = inflateSync(encodeRegisterBrokerBody(ONE, { compressed: true, version: 409 }));
  for (let length = 0; length < whole.length; length += 1) {
    t.throws(() => decodeRegisterBrokerBody(deflateSync(whole.subarray(0, length))), {
      instanceOf: ProtocolError,
    });
  }
  const bytes = encodeRegisterBrokerBody(ONE, { compressed: true, version: 409 });
  t.throws(() => decodeRegisterBrokerBody(bytes.subarray(0, bytes.length - 5)), {
    instanceOf: ProtocolError,
    code: 'BODY_INVALID',
  });
  const bomb = deflateSync(Buffer.alloc(1_000_000));
  t.throws(() => decodeRegisterBrokerBody(bomb, { inflatedBytesMax: 10_000 }), {
    instanceOf: ProtocolError,
    code: 'BODY_INVALID',
  });
});

test('a long registration is decoded in steps, starting with its version', (t) => {
  const names = Array.from({ length: 3_000 }, (_, i) => `topic-${i}`);
  const table = new Map(names.map((name) => [name, plainTopic(name, 8, 6)]));
  for (const compressed of [false, true]) {
    const bytes = encodeRegisterBrokerBody({ ...ONE, topicConfigTable: table }, { compressed, version: 409 });
    const reader = new RegistrationReader(bytes, { topicsMax: 3_000 });
    t.is(reader.step(), null);
    t.deepEqual(reader.dataVersion, ONE.dataVersion);
    let steps = 1;
    let whole = reader.step();
    for (; whole === null; whole = reader.step()) steps += 1;
    t.true(steps >= 3);
    t.deepEqual([...whole.topicConfigTable.keys()], names);
    t.throws(() => decodeRegisterBrokerBody(bytes, { topicsMax: 2_999 }), { code: 'BODY_INVALID' });
  }
});

test('a registration may contain white space, unquoted names, single quotes and unknown fields', (t) => {
  const text = `{ more : [ {{"a":1}:'}'} , "\\"]" ] , 'topicConfigSerializeWrapper' : { other: null,
    "topicConfigTable" : { "a\\"}" : { perm : 4 } , b : {readQueueNums:3,}, } , "dataVersion":{counter:7} }, }  `;
  const { dataVersion, topicConfigTable } = decodeRegisterBrokerBody(Buffer.from(text));
  t.is(dataVersion.counter, 7);
  t.deepEqual(
    [...topicConfigTable.values()].map(({ topicName, perm, readQueueNums }) => [
      topicName,
      perm,
      readQueueNums,
    ]),
    [
      ['a"}', 4, 16],
      ['b', 6, 3],
    ],
  );
  const end = text.trimEnd().length;
  for (let length = 1; length < end; length += 1) {
    t.throws(() => decodeRegisterBrokerBody(Buffer.from(text.slice(0, length))), {
      instanceOf: ProtocolError,
    });
  }
  t.throws(() => decodeRegisterBrokerBody(Buffer.from(`${text}x`)), { code: 'JSON_INVALID' });
  const long = `{"topicConfigTable":{"a":{"x":"${'y'.repeat(40_000)}"}}}`;
  t.throws(() => decodeRegisterBrokerBody(Buffer.from(long)), { code: 'JSON_TOO_LARGE' });
});

test('random bodies cause a typed error', async (t) => {
  const noise = fc.uint8Array({ maxLength: 100 }).map((bytes) => Buffer.from(bytes));
  await fc.assert(
    fc.property(noise, fc.boolean(), (bytes, deflate) => {
      try {
        decodeRegisterBrokerBody(deflate ? deflateSync(bytes) : bytes);
      } catch (error) {
        if (!(error instanceof ProtocolError)) throw error;
      }
    }),
    { seed: 322, numRuns: 1_000 },
  );
  t.pass();
});

test('the checksum covers the transmitted bytes and may be missing', (t) => {
  const bytes = Buffer.from('123456789');
  // CRC-32 of this text is cbf43926; the highest bit is dropped.
  t.is(registrationBodyCrc(bytes), 0x4bf43926);
  const header: RegisterBrokerHeader = {
    brokerName: 'b',
    brokerAddr: 'a:1',
    clusterName: 'c',
    brokerId: 0,
    haServerAddr: 'a:2',
    heartbeatTimeoutMillis: null,
    enableActingMaster: null,
    compressed: false,
    bodyCrc32: 0x4bf43926,
    zoneName: null,
  };
  t.notThrows(() => checkRegistrationBodyCrc(header, bytes));
  t.notThrows(() => checkRegistrationBodyCrc({ ...header, bodyCrc32: 0 }, Buffer.from('x')));
  t.throws(() => checkRegistrationBodyCrc(header, Buffer.from('x')), {
    instanceOf: ProtocolError,
    message: 'crc32 not match',
  });
});

test('topic lines and data versions are decoded', (t) => {
  t.is(topicConfigToLine(ONE.topicConfigTable.get('t')!), 't 8 4 6 SINGLE_TAG {}');
  for (const line of ['', 't', 't 1 2 3', 't x 1 6 SINGLE_TAG', 't 1 1 6 SINGLE_TAG {']) {
    t.throws(() => topicConfigFromLine(line), { instanceOf: ProtocolError }, line);
  }
  const version = { stateVersion: 1, timestamp: 2, counter: 3 };
  t.deepEqual(decodeDataVersion(encodeDataVersion(version)), version);
  t.true(sameDataVersion(version, { ...version }));
  t.false(sameDataVersion(version, { ...version, counter: 4 }));
});

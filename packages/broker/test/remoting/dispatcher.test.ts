import { Buffer } from 'node:buffer';
import test from 'ava';
import * as fc from 'fast-check';
import { BROKER_REQUESTS, createRequest, encodeSendHeaderV2, type Frame } from '@ledgermq/protocol';
import { changeInvisibleTime, receive } from '../conformance/lease-samples.ts';
import { pullFields, sendHeader, withTopic, type ServerFixture } from '../server-fixture.ts';
import { RecordingConnection, framesOf } from '../recording-connection.ts';

const KNOWN_CODES = [
  10, 11, 14, 15, 17, 21, 26, 28, 29, 30, 31, 32, 33, 34, 35, 36, 38, 41, 42, 310, 320, 351, 361,
];

test('an unknown request code returns 3', (t) => {
  for (const code of [13, 22, 9999, -1]) {
    const answer = withTopic().ask(code);
    t.is(answer.code, 3);
    t.is(answer.remark, ` request type ${code} not supported`);
  }
});

test('a client gets 3 for exactly the requests that only replicas may send', (t) => {
  const unsupported = [...BROKER_REQUESTS.keys()].filter((code) => {
    const fixture = withTopic();
    const answer = fixture.connection.answer(fixture.request(code));
    return answer?.remark === ` request type ${code} not supported`;
  });
  t.deepEqual(unsupported, [32_004, 32_008, 39, 326]);
});

test('a request is rejected without a field that its descriptor names, unless that is optional', (t) => {
  const numbers = [
    'offset',
    'commitLogOffset',
    'tranStateTableOffset',
    'commitOrRollback',
    'timestamp',
    'index',
    'delayLevel',
  ];
  const valid: Record<string, string> = {
    ...receive().fields,
    ...changeInvisibleTime({}, 0, 1).fields,
    ...encodeSendHeaderV2(sendHeader()),
    ...pullFields(),
    letters: '0@0',
    json: JSON.stringify({ attempt: 'one', queueId: 0, offsets: [0] }),
    outputTopics: 'T',
    action: 'cancel',
    ...Object.fromEntries(numbers.map((name) => [name, '0'])),
    ...Object.fromEntries(
      ['group', 'groupName', 'producerGroup', 'srcGroup', 'destGroup', 'compareGroup'].map((name) => [
        name,
        'g',
      ]),
    ),
  };
  const optional: string[] = [];
  for (const { code, needs } of BROKER_REQUESTS.values()) {
    for (const { field, absent } of typeof needs === 'string' ? [] : needs) {
      if (field === null || field.startsWith('body.')) continue;
      const fields = Object.fromEntries(Object.entries(valid).filter(([name]) => name !== field));
      const fixture = withTopic();
      const opaque = fixture.request(code, fields);
      fixture.clock.endTurn();
      const remark = fixture.connection.answer(opaque)?.remark;
      if (remark !== `HEADER_INVALID: ${field} is missing`) optional.push(`${code} ${field}`);
      // Access control skips a missing field only where the request does without it.
      else t.is(absent, undefined);
    }
  }
  t.deepEqual(optional, [
    '32205 topic',
    '32185 consumerGroup',
    '321 consumerGroup',
    '314 topic',
    '35 consumerGroup',
    '309 msgId',
    '32153 letterTopic',
    '208 topicList or topic',
    '32161 topicList or topic',
    '303 topic',
    '345 topic',
    '32204 topic',
  ]);
});

test('an unknown one-way request gets no response', (t) => {
  const fixture = withTopic();
  fixture.request(9999, {}, undefined, { flag: 2 });
  t.deepEqual(fixture.connection.written, []);
});

test('a response is never answered', (t) => {
  const fixture = withTopic();
  fixture.request(0, {}, undefined, { flag: 1 });
  fixture.request(310, encodeSendHeaderV2(sendHeader()), Buffer.from('a'), { flag: 1 });
  t.deepEqual(fixture.connection.written, []);
  t.deepEqual(fixture.group.proposals, []);
});

test('an error in a processor becomes the response to that request', (t) => {
  const fixture = withTopic();
  fixture.group.queues.bounds = () => {
    throw new RangeError('something broke');
  };
  const answer = fixture.ask(30, { topic: 'T', queueId: '0' });
  t.is(answer.code, 1);
  t.regex(answer.remark ?? '', /something broke/);
  t.false(fixture.connection.closed);
  t.is(fixture.send().code, 0);
});

test('an error in the callback of a proposal becomes the response, too', (t) => {
  const fixture = withTopic();
  fixture.group.proposer.appendMessage = (_, settle) => {
    settle({ type: 'stored', queueId: 0, queueOffset: 0, physicalOffset: -1, duplicate: false });
  };
  const answer = fixture.send();
  t.is(answer.code, 1);
  t.regex(answer.remark ?? '', /MESSAGE_ID_INVALID/);
});

test('an unreadable header closes the connection without an exception', (t) => {
  const fixture = withTopic();
  const frame: Frame = { serializeType: 0, header: Buffer.from('{"code":'), body: Buffer.alloc(0) };
  t.notThrows(() => fixture.server.onFrames([frame], fixture.connection));
  t.true(fixture.connection.closed);
});

test('an unreadable header with a readable opaque gets a response', (t) => {
  const fixture = withTopic();
  const header = Buffer.alloc(21);
  header.writeInt16BE(30, 0);
  header.writeInt32BE(77, 5);
  header.writeInt32BE(0, 9);
  header.writeInt32BE(-5, 13);
  fixture.server.onFrames([{ serializeType: 1, header, body: Buffer.alloc(0) }], fixture.connection);
  t.is(fixture.connection.answer(77)?.code, 1);
  t.false(fixture.connection.closed);
});

test('unreadable headers are counted in one log line per 10 s', (t) => {
  const fixture = withTopic();
  const frame: Frame = { serializeType: 0, header: Buffer.from('{"code":'), body: Buffer.alloc(0) };
  const send = (times: number): void => {
    for (let i = 0; i < times; i += 1) fixture.server.onFrames([frame], new RecordingConnection());
  };
  send(1_000);
  fixture.clock.advance(10_000);
  send(1_000);
  t.deepEqual(
    fixture.warnings.map((fields) => fields?.['requests']),
    [1, 1_000],
  );
});

test('frames after an unreadable one are not executed', (t) => {
  const fixture = withTopic();
  const broken: Frame = { serializeType: 0, header: Buffer.from('?'), body: Buffer.alloc(0) };
  const send = framesOf(createRequest(310, encodeSendHeaderV2(sendHeader()), Buffer.from('a'), 1));
  fixture.server.onFrames([broken, ...send], fixture.connection);
  t.deepEqual(fixture.group.proposals, []);
});

/** Every request must be answered, held or waiting, unless it is one-way or its connection is closed. */
function feed(fixture: ServerFixture, frames: readonly Frame[]): RecordingConnection {
  const connection = new RecordingConnection();
  fixture.server.onFrames(frames, connection);
  fixture.clock.advance(30_000);
  fixture.server.onClose(connection);
  return connection;
}

test('arbitrary headers and bodies get a response or close the connection, and never throw', async (t) => {
  const fixture = withTopic();
  await fc.assert(
    fc.property(
      fc.constantFrom<0 | 1>(0, 1),
      fc.uint8Array({ maxLength: 200 }),
      fc.uint8Array({ maxLength: 200 }),
      (serializeType, header, body) => {
        feed(fixture, [{ serializeType, header: Buffer.from(header), body: Buffer.from(body) }]);
      },
    ),
    { seed: 310_310, numRuns: 1_000 },
  );
  t.is(fixture.send().code, 0);
});

test('arbitrary fields and bodies of known requests are answered exactly once', async (t) => {
  const fixture = withTopic();
  const names = [
    'a',
    'b',
    'c',
    'd',
    'e',
    'f',
    'g',
    'h',
    'i',
    'm',
    ...Object.keys(pullFields()),
    'offset',
    'group',
  ];
  const values = fc.oneof(
    fc.constantFrom(
      '',
      '0',
      '-1',
      '4294967296',
      '9223372036854775807',
      'true',
      'T',
      '%RETRY%g',
      '\u0001\u0002',
    ),
    fc.string({ maxLength: 20 }),
  );
  await fc.assert(
    fc.property(
      fc.constantFrom(...KNOWN_CODES),
      fc.dictionary(fc.constantFrom(...names), values),
      fc.oneof(
        fc.uint8Array({ maxLength: 100 }),
        fc.json().map((text) => Buffer.from(text)),
      ),
      fc.constantFrom<0 | 1>(0, 1),
      (code, fields, body, serializeType) => {
        const request = { ...createRequest(code, fields, Buffer.from(body), 5), serializeType };
        const connection = feed(fixture, framesOf(request));
        t.is(
          connection.written.filter((command) => command.opaque === 5 && (command.flag & 1) === 1).length,
          1,
        );
        t.false(connection.closed);
      },
    ),
    { seed: 11_361, numRuns: 1_500 },
  );
  t.is(fixture.server.status().longPolls, 0);
  t.is(fixture.server.status().parkedRequests, 0);
});

test('a valid request with one changed byte never throws', (t) => {
  const fixture = withTopic();
  const [frame] = framesOf(createRequest(310, encodeSendHeaderV2(sendHeader()), Buffer.from('hello'), 9));
  for (let at = 0; at < (frame?.header.length ?? 0); at += 1) {
    const header = Buffer.from(frame?.header ?? []);
    header[at] = (header[at] ?? 0) ^ 0x15;
    t.notThrows(() => feed(fixture, [{ serializeType: 0, header, body: frame?.body ?? Buffer.alloc(0) }]));
  }
});

test('a waiting pull does not need the data received with it', (t) => {
  const fixture = withTopic();
  fixture.lead(null);
  for (const serializeType of [0, 1] as const) {
    const pull = { ...createRequest(11, pullFields(), Buffer.from('body'), 5), serializeType };
    const frames = framesOf(pull);
    fixture.server.onFrames(frames, fixture.connection);
    for (const { header, body } of frames) {
      header.fill(0);
      body.fill(0);
    }
  }
  fixture.lead('n2');
  for (const { command } of fixture.master.forwarded) {
    t.is(command.extFields['topic'], 'T');
    t.is(command.body.toString(), 'body');
  }
  t.is(fixture.master.forwarded.length, 2);
});

test('an expensive request delays only its own client', (t) => {
  const fixture = withTopic();
  let takesMs = 1;
  fixture.group.queues.bounds = () => {
    fixture.clock.advance(takesMs);
    return null;
  };
  fixture.ask(30, { topic: 'T', queueId: '0' });
  t.is(fixture.connection.spentMs, 0);
  takesMs = 30;
  fixture.ask(30, { topic: 'T', queueId: '0' });
  t.is(fixture.connection.spentMs, 30);
  // The connection of another replica is shared by many clients.
  fixture.ask(30, { topic: 'T', queueId: '0', forwardedFor: '10.0.0.1:1' });
  t.is(fixture.connection.spentMs, 30);
});

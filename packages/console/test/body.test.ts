import type { StoredMessage } from '@ledgermq/client/internal';
import { SysFlag } from '@ledgermq/protocol';
import test from 'ava';
import * as fc from 'fast-check';
import { deflateSync, gzipSync, zstdCompressSync } from 'node:zlib';
import protobuf from 'protobufjs';
import descriptor from 'protobufjs/ext/descriptor.js';
import { bodyOf, PREVIEW, WHOLE } from '../src/api/messages/body.ts';
import { contentOf } from '../src/api/messages/masking.ts';
import { displayOf } from '../src/display/display.ts';
import { Mask } from '../src/display/mask.ts';
import { protobufTypes } from '../src/display/protobuf.ts';

const JSON_TEXT = '{"order":7,"note":"größe"}';
const PLAIN = displayOf({});
const MASK = new Mask(['cardNumber', '卡']);
const ZLIB = SysFlag.COMPRESSED | SysFlag.COMPRESSION_ZLIB;

test('bodies are recognised, also within two compressions', async (t) => {
  for (const [body, sysFlag, expected] of [
    [JSON_TEXT, 0, { kind: 'json', compression: null, content: JSON_TEXT }],
    ['{"order":', 0, { kind: 'text' }],
    ['7', 0, { kind: 'text' }],
    ['', 0, { kind: 'text', content: '' }],
    [`[${'1,'.repeat(40_000)}1]\n`, 0, { kind: 'json' }],
    [Buffer.from([0xff, 0, 1]), 0, { kind: 'binary', content: '/wAB' }],
    [Buffer.from([8, 1, 18, 0]), 0, { kind: 'binary' }],
    [deflateSync(JSON_TEXT), ZLIB, { kind: 'json', compression: 'zlib', content: JSON_TEXT }],
    [
      zstdCompressSync(JSON_TEXT),
      SysFlag.COMPRESSED | SysFlag.COMPRESSION_ZSTD,
      { kind: 'json', compression: 'zstd', content: JSON_TEXT },
    ],
    [gzipSync('a\tb\n'), 0, { kind: 'text', compression: 'gzip', content: 'a\tb\n' }],
    [deflateSync(gzipSync(JSON_TEXT)), ZLIB, { kind: 'json', content: JSON_TEXT }],
    ['damaged', ZLIB, { kind: 'compressed', content: 'ZGFtYWdlZA==' }],
  ] as const)
    t.like(await bodyOf({ body: Buffer.from(body), sysFlag }, WHOLE, PLAIN, 't'), {
      ...expected,
      truncated: false,
    });
});

test('a preview does not end within a character', async (t) => {
  const body = Buffer.from(`a${'€'.repeat(100)}`);
  t.like(await bodyOf({ body, sysFlag: 0 }, PREVIEW, PLAIN, 't'), {
    content: `a${'€'.repeat(66)}`,
    truncated: true,
    bytes: 301,
  });
});

test('a body that would be too large stays compressed', async (t) => {
  const large = Buffer.alloc(WHOLE.inflatedBytes + 1, 'a');
  for (const [body, sysFlag] of [
    [deflateSync(large), ZLIB],
    [gzipSync(large), 0],
  ] as const)
    t.like(await bodyOf({ body, sysFlag }, WHOLE, PLAIN, 't'), { kind: 'compressed', bytes: body.length });
});

test('a masked value is hidden in damaged, escaped and nested JSON, and comes back unchanged', (t) => {
  for (const [body, expected] of [
    ['{"card_number": 4111,"n":9007199254740993}', '{"card_number": "M-1","n":9007199254740993}'],
    ['[{"CardNumber":{"a":["4111}"]}},{"卡":"4\\"1,11"}]', '[{"CardNumber":"M-1"},{"卡":"M-2"}]'],
    ['{"\\u0063ardNumber"\n:\n"4111"}', '{"\\u0063ardNumber"\n:\n"M-1"}'],
    ['{"a":"x, "cardNumber":"4111', '{"a":"x, "cardNumber":"M-1"'],
    ['{"p":"{\\"cardNumber\\":\\"4111\\",\\"a\\":1}"}', '{"p":"{\\"cardNumber\\":\\"M-1\\",\\"a\\":1}"}'],
    ['{"p":"\\"卡\\":\\"4","卡":"\\",1"}', '{"p":"\\"卡\\":\\"M-1\\"","卡":"M-2"}'],
    ['{"cardNumber":"4111, "卡":"Main St 5, Berlin"}', '{"cardNumber":"M-1"'],
    ['{"cardNumber":"4"1,11"}', '{"cardNumber":"M-1"'],
    ['{"卡":{"a":"4"1}"},"b":1}', '{"卡":"M-1"'],
    ['{"a":"cardNumber","cardNumbers":1}', '{"a":"cardNumber","cardNumbers":1}'],
  ] as const) {
    const masked = MASK.body(Buffer.from(body));
    t.is(masked.toString(), expected.replaceAll(/M-(\d)/g, '***masked-$1***'));
    t.is(MASK.restoredBody(masked, Buffer.from(body)).toString(), body);
  }
});

test('masking any JSON hides exactly the values with the name', async (t) => {
  const text = fc.string({ unit: fc.constantFrom('"', '\\', ':', ',', '{', '}', '[', ']', ' ', '\n', 'é') });
  const { value } = fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 3 },
      fc.oneof(text, fc.integer(), fc.constant(null)),
      fc.array(tie('value'), { maxLength: 3 }),
      fc.dictionary(fc.oneof(fc.constant('卡'), text), tie('value'), { maxKeys: 3 }),
    ),
  }));
  await fc.assert(
    fc.property(value, fc.nat(2), (json, indent) => {
      const body = Buffer.from(JSON.stringify(json, null, indent));
      let masks = 0;
      const hidden = (name: string, one: unknown): unknown =>
        name === '卡' ? `***masked-${++masks}***` : one;
      t.is(MASK.body(body).toString(), JSON.stringify(json, hidden, indent));
      t.is(String(MASK.restoredBody(Buffer.from(` ${String(MASK.body(body))}`), body)), ` ${String(body)}`);
    }),
  );
});

test('an edit may move, drop or replace masks, but no mask is stored', (t) => {
  const original = Buffer.from('[{"卡":1},{"卡":2}]');
  const restored = (edited: string): string => MASK.restoredBody(Buffer.from(edited), original).toString();
  t.is(restored('[{"卡":"***masked-2***"},{"卡":3}]'), '[{"卡":2},{"卡":3}]');
  for (const edited of [
    '{"other":"***masked-1***"}',
    '{"cardNumber":"***masked-1***"}',
    '{"卡":"***masked-3***"}',
    '{"卡":"x***masked-1***"}',
    '[{"卡":"***masked-1***"},{"卡":"***masked-1***"}]',
  ])
    t.throws(() => restored(edited), { code: 'invalid-request' }, edited);
});

test('an edit does not get back damage that a mask hides', (t) => {
  const edit = (body: string, added: string): string => {
    const original = Buffer.from(body);
    return String(MASK.restoredBody(Buffer.concat([MASK.body(original), Buffer.from(added)]), original));
  };
  for (const body of ['{"卡":"4111', '{"卡":"4111" "amount":5}'])
    t.throws(() => edit(body, '}'), { message: /hides is damaged/ }, body);
  const nested = JSON.stringify({ p: JSON.stringify({ 卡: '4"1' }) });
  t.is(edit(nested.slice(0, -1), '}'), nested);
});

test('a name with dots also masks its last part', (t) => {
  const mask = new Mask(['user.password']);
  t.deepEqual(
    ['user.password', 'password', 'user'].map((name) => mask.covers(name)),
    [true, true, false],
  );
});

test('protobuf is decoded and masked; what cannot be read is hidden while there are masks', async (t) => {
  const proto = 'message Order { int64 id = 1; string card_number = 2; Order next = 3; }';
  const { root } = protobuf.parse(`syntax = "proto3"; package shop; ${proto}`, { keepCase: true });
  const set = Buffer.from(descriptor.FileDescriptorSet.encode(root.toDescriptor('proto3')).finish());
  const bodyTypes = await protobufTypes(set, new Map([['t', 'shop.Order']]));
  const shown = (body: Buffer, mask: string[] = []) =>
    bodyOf({ body, sysFlag: 0 }, WHOLE, displayOf({ bodyTypes, mask }), 't');
  const order = Buffer.from(
    root.lookupType('Order').encode({ id: '9007199254740993', card_number: '4111' }).finish(),
  );
  t.like(await shown(order), {
    ...{ kind: 'json', content: '{"id":"9007199254740993","cardNumber":"4111"}' },
    protobuf: { type: 'shop.Order', problem: null },
  });
  t.is(
    (await shown(order, ['card_number'])).content,
    '{"id":"9007199254740993","cardNumber":"***masked-1***"}',
  );

  const newer = Buffer.from(protobuf.Writer.create().uint32(8).int32(7).uint32(34).string('4111').finish());
  const message = { topic: 't', properties: new Map(), body: newer, record: { body: newer, sysFlag: 0 } };
  const { body, masked } = await contentOf(
    message as unknown as StoredMessage,
    displayOf({ bodyTypes, mask: ['pin'] }),
  );
  t.deepEqual([String(body), masked], ['{"id":"7"}', true], 'a field that the descriptor lacks');

  let deep = order;
  for (let level = 0; level < 200; level += 1)
    deep = Buffer.from(protobuf.Writer.create().uint32(26).bytes(deep).finish());
  const large = Buffer.concat(Array.from({ length: WHOLE.decodedBytes / 8 }, () => order));
  for (const bad of [order.subarray(0, -1), deep, large]) {
    t.is(typeof (await shown(bad)).protobuf?.problem, 'string');
    t.is((await shown(bad)).content, bad.toString('base64'));
    t.like(await shown(bad, ['card_number']), { content: '', masked: true, truncated: true });
  }
  t.like(await shown(gzipSync(order).subarray(0, -1), ['card_number']), { kind: 'compressed', content: '' });
  await t.throwsAsync(protobufTypes(set, new Map([['t', 'Other']])), { message: /has no message Other/ });
  await t.throwsAsync(protobufTypes(Buffer.from(proto), new Map()), { message: /no FileDescriptorSet/ });
});

import { deepStrictEqual } from 'node:assert';
import { Buffer } from 'node:buffer';
import { createHmac } from 'node:crypto';
import test from 'ava';
import * as fc from 'fast-check';
import { decodeAccessRefusal, encodeAccessRefusal } from '../../src/access/access-refusal.ts';
import { grpcClaimOf, grpcSignatureFields } from '../../src/access/grpc-signature.ts';
import { claimOf, scannedClaimOf, signCommand, Signer, type Claim } from '../../src/access/signature.ts';
import { SigningKey } from '../../src/access/signing-key.ts';
import {
  createRequest,
  decodeCommand,
  encodeCommand,
  type RemotingCommand,
} from '../../src/frame/command.ts';
import { FrameDecoder, type Frame } from '../../src/frame/frame.ts';
import { scanPullHeader, scanSendHeaderV2 } from '../../src/headers/hot-header.ts';
import { decodePullHeader } from '../../src/headers/consume/pull-message.ts';
import { decodeSendHeaderV2 } from '../../src/headers/send/send-message.ts';

const ALICE = { accessKey: 'alice-key', secretKey: 's3cret-key' };
const KEY = new SigningKey(ALICE.secretKey);
const OTHER_KEY = new SigningKey('another-key');
const anyCharacter = fc.constantFrom('a', 'Z', '\u0001', 'ö', '€', '😀');
const SEED = { seed: 28 };

const SEND = {
  ...{ a: 'shop', b: 'orders', c: 'TBW102', d: '4', e: '0', f: '0', g: '1700000000000', h: '0' },
  ...{ i: 'TAGS\u0001größe\u0002', j: '0', k: 'false', m: 'false' },
};
const PULL = {
  ...{ consumerGroup: 'g', topic: 'orders', queueId: '0', queueOffset: '7', maxMsgNums: '32', sysFlag: '2' },
  ...{ commitOffset: '0', suspendTimeoutMillis: '15000', subVersion: '1' },
};
const QUERY = {
  ...{ AccessKey: 'alice-key', SecurityToken: 'tok', _UNIQUE_KEY_QUERY: 'true', beginTimestamp: '0' },
  ...{ endTimestamp: '9', key: 'k7', maxNum: '32', topic: 'orders' },
};

function verifies(command: RemotingCommand, key = KEY): boolean {
  return claimOf(command)?.isSignedWith(key) === true;
}

function withFields(command: RemotingCommand, fields: Readonly<Record<string, string>>): RemotingCommand {
  return { ...command, extFields: { ...command.extFields, ...fields } };
}

test('signatures equal those of the Java client', (t) => {
  const send = signCommand(createRequest(310, SEND, Buffer.from('hello')), ALICE);
  t.is(send.extFields['Signature'], '+DOrg/sIyxSwwexUt6KgRsMmsbc=');
  const query = signCommand(createRequest(12, QUERY), { ...ALICE, securityToken: 'tok' });
  t.is(query.extFields['Signature'], 'EuZBD+ReyicNcRGfcqL+gy9Homo=');
  const values = `alice-key${Object.values(SEND).join('')}`;
  t.is(new Signer(ALICE).signatureOf(values, send.body), send.extFields['Signature'] ?? '');
  t.deepEqual(signCommand(send, ALICE), send);
  t.deepEqual([verifies(send), verifies(query), verifies(send, OTHER_KEY)], [true, true, false]);
});

test('a field may be unsigned only for the clients that leave it unsigned', (t) => {
  const query = createRequest(12, { ...QUERY, Signature: 'FgfFMVlIHEzMo+nw//zLohWfgag=' });
  t.deepEqual([verifies({ ...query, version: 399 }), verifies({ ...query, version: 401 })], [true, false]);
  const fields = { AccessKey: 'alice-key', SecurityToken: 'tok', topic: 'orders' };
  const route = createRequest(105, { ...fields, Signature: 'e0z+ZiH6DdYzSRW+mdqzW7KwbTE=' });
  t.deepEqual([verifies({ ...route, language: 'GO' }), verifies(route)], [true, false]);
  const zone = { __ZONE_NAME: 'east', __ZONE_MODE: 'true' };
  const first = withFields(signCommand(createRequest(310, SEND), ALICE), zone);
  t.deepEqual([verifies(first), verifies(signCommand(first, ALICE))], [true, true]);
  t.false(verifies(withFields(first, { _other: 'x' })));
});

test('a request without an access key claims nothing, and one without a signature proves nothing', (t) => {
  t.is(claimOf(createRequest(105, {})), null);
  t.is(claimOf(createRequest(105, { AccessKey: '', Signature: 'x' })), null);
  t.false(verifies(createRequest(105, { AccessKey: 'alice-key' })));
});

test('a key signs as the HMAC of node:crypto does, for all sizes of secret, text and body', async (t) => {
  const text = fc.tuple(fc.string({ unit: anyCharacter, maxLength: 90 }), fc.constantFrom(1, 1, 70, 400));
  const size = fc.oneof(fc.nat(200), fc.integer({ min: 16_000, max: 16_500 }));
  await fc.assert(
    fc.property(
      fc.string({ unit: anyCharacter, maxLength: 80, size: 'max' }),
      text,
      size,
      (secret, [part, times], bytes) => {
        const body = Buffer.alloc(bytes, secret);
        const expected = createHmac('sha1', secret).update(part.repeat(times)).update(body).digest('base64');
        t.is(new SigningKey(secret).sign(part.repeat(times), body), expected);
      },
    ),
    { ...SEED, numRuns: 150 },
  );
});

test('a refusal survives both header encodings, and no other response is taken for one', (t) => {
  const denied = { kind: 'permission', user: 'alice', action: 'Sub/Get', resource: 'Topic:orders' } as const;
  for (const refusal of [{ kind: 'identity' } as const, denied]) {
    for (const serializeType of [0, 1] as const) {
      const response = { ...createRequest(16, {}), ...encodeAccessRefusal(refusal), serializeType };
      const [frame] = new FrameDecoder({ frameBytesMax: 1_024 }).push(encodeCommand(response));
      t.deepEqual(decodeAccessRefusal(decodeCommand(frame as Frame)), refusal);
    }
  }
  t.is(decodeAccessRefusal({ code: 16, extFields: {} }), null);
  t.is(decodeAccessRefusal({ code: 1, ...encodeAccessRefusal(denied) }), null);
});

type Pair = readonly [name: string, value: string];

function frameOf(code: number, pairs: readonly Pair[], body: Buffer, language: string): Frame {
  const fields = pairs.map((pair) => pair.map((text) => JSON.stringify(text)).join(':')).join(',');
  const header = `{"code":${code},"extFields":{${fields}},"flag":0,"language":"${language}","opaque":170,"version":317}`;
  return { serializeType: 0, header: Buffer.from(header), body };
}

/** Whether the fast path read the frame. If so, it must agree with the general parser. */
function compare(frame: Frame): 'general' | 'valid' | 'invalid' {
  const scanned = scanSendHeaderV2(frame) ?? scanPullHeader(frame);
  const claim = scanned === null ? null : scannedClaimOf(frame);
  if (scanned === null || claim === null) return 'general';
  const verdict = (one: Claim | null): unknown => [
    one?.accessKey,
    one?.isSignedWith(KEY),
    one?.isSignedWith(OTHER_KEY),
  ];
  const command = decodeCommand(frame);
  deepStrictEqual(verdict(claim), verdict(claimOf(command)));
  deepStrictEqual(
    scanned.header,
    (command.code === 11 ? decodePullHeader : decodeSendHeaderV2)(command.extFields),
  );
  return claim.isSignedWith(KEY) ? 'valid' : 'invalid';
}

const NAMES = [
  'AccessKey',
  'Signature',
  'SecurityToken',
  '__ZONE_NAME',
  'ReqT',
  'b',
  'bb',
  'topic',
  'n',
  'ns',
  '',
];
const anyExtra: fc.Arbitrary<readonly Pair[]> = fc.array(
  fc.tuple(fc.constantFrom(...NAMES), fc.constantFrom('', '0', 'other', 'a\u0001b', 'ü', '"', 'alice-key')),
  { maxLength: 2 },
);

const anyFrame: fc.Arbitrary<Frame> = fc
  .tuple(
    fc.constantFrom(310, 320, 11),
    anyExtra,
    fc.oneof(fc.constant([]), anyExtra),
    fc.uint8Array({ maxLength: 40 }),
  )
  .chain(([code, signed, added, bytes]) => {
    const fields = code === 11 ? PULL : { ...SEND, i: 'TAGS\u0001A\u0002' };
    const request = createRequest(code, { ...fields, ...Object.fromEntries(signed) }, Buffer.from(bytes));
    const pairs = [...Object.entries(signCommand(request, ALICE).extFields), ...added];
    return fc
      .tuple(fc.shuffledSubarray(pairs, { minLength: pairs.length }), fc.constantFrom('JAVA', 'GO'))
      .map(([shuffled, language]) => frameOf(code, shuffled, request.body, language));
  });

test('the fast path verifies what the general parser does, in any order and with names that occur twice', async (t) => {
  const seen = { general: 0, valid: 0, invalid: 0 };
  await fc.assert(
    fc.property(anyFrame, (frame) => {
      // After some repetitions a send is read by its layout.
      for (let i = 0; i < 6; i += 1) seen[compare(frame)] += 1;
    }),
    { ...SEED, numRuns: 400 },
  );
  t.true(
    Object.values(seen).every((count) => count > 60),
    JSON.stringify(seen),
  );
});

test('the fast path verifies what the general parser does after bytes of a known header have changed', async (t) => {
  const change = fc.tuple(fc.nat(), fc.oneof(fc.nat(255), fc.constantFrom(...Buffer.from('019ab",:\\{}'))));
  const seen = { general: 0, valid: 0, invalid: 0 };
  await fc.assert(
    fc.property(anyFrame, fc.array(change, { minLength: 10, maxLength: 10 }), (frame, changes) => {
      for (const [at, byte] of changes) {
        for (let i = 0; i < 4; i += 1) scanSendHeaderV2(frame);
        const header = Buffer.from(frame.header);
        header[at % header.length] = byte;
        seen[compare({ ...frame, header })] += 1;
      }
    }),
    { ...SEED, numRuns: 400 },
  );
  t.true(seen.invalid > 100, JSON.stringify(seen));
});

test('a change of any signed value, of the signature or of the body is noticed', (t) => {
  const signed = signCommand(
    createRequest(310, { ...SEND, i: 'TAGS\u0001A\u0002' }, Buffer.from('hello')),
    ALICE,
  );
  const outcome = ({ extFields, body }: RemotingCommand): string =>
    compare(frameOf(310, Object.entries(extFields), body, 'JAVA'));
  t.is(outcome(signed), 'valid');
  t.is(outcome({ ...signed, body: Buffer.from('hellp') }), 'invalid');
  for (const [name, value] of Object.entries(signed.extFields)) {
    const changes = Array.from(
      value,
      (old, at) => value.slice(0, at) + (old === '1' ? '2' : '1') + value.slice(at + 1),
    );
    for (const other of [...changes, `${value}1`, value.slice(0, -1)]) {
      const changed = withFields(signed, { [name]: other });
      t.false(verifies(changed), name);
      t.not(outcome(changed), 'valid', name);
    }
  }
});

const GRPC_NOW = Date.UTC(2026, 4, 3, 12);

function isGrpcSigned(code: number, time: string, secret = 'secret', signed = time): boolean | undefined {
  const hex = createHmac('sha1', 'secret').update(signed).digest('hex').toUpperCase();
  const authorization = `MQv2-HMAC-SHA1 Credential=shop/region/RocketMQ, SignedHeaders=x-mq-date-time, Signature=${hex}`;
  const claim = grpcClaimOf(createRequest(code, grpcSignatureFields(authorization, time)), GRPC_NOW);
  return claim?.accessKey === 'shop' ? claim.isSignedWith(new SigningKey(secret)) : undefined;
}

test('the signature of a gRPC call is valid for a time of any zone, in the forms of all SDKs', (t) => {
  for (const time of [
    '20260503T120000Z',
    '20260504T020000Z',
    '20260503T000000Z',
    '2026-05-03T14:00:00.123456789+02:00',
  ])
    t.true(isGrpcSigned(310, time), time);
  t.false(isGrpcSigned(310, '20260503T120000Z', 'another secret'));
  t.false(isGrpcSigned(310, '20260503T120000Z', 'secret', '20260503T120001Z'));
  t.false(isGrpcSigned(310, '20260502T120000Z'));
  t.deepEqual(grpcSignatureFields('MQv2-HMAC-SHA1 Credential=, Signature=00', '20260503T120000Z'), {});
});

test('the signature of a gRPC call is no key to administration, and a remoting signature is none of a call', (t) => {
  for (const code of [17, 25, 215, 3001]) t.is(isGrpcSigned(code, '20260503T120000Z'), undefined);
  // The signed text of a request with the fields AccessKey and topic, which `Date.parse` would read as a day.
  t.false(isGrpcSigned(310, 'shop 3 May 2026'));
});

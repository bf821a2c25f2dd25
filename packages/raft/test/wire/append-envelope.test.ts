import { ledgermq } from '#generated/raft.js';
import test from 'ava';
import * as fc from 'fast-check';
import { encodeAppendEnvelope, EnvelopeDecoder, type Envelope } from '../../src/wire/append-envelope.ts';
import { peerCodecLimits } from '../../src/wire/codec.ts';
import { messageFromProto, messageToProto } from '../../src/wire/message-proto.ts';
import type { Message } from '../../src/wire/message.ts';

const { PeerEnvelope } = ledgermq.raft;

const number = fc.oneof(fc.nat(2), fc.nat(20_000), fc.nat(), fc.maxSafeNat());
const name = fc.oneof(
  { weight: 12, arbitrary: fc.string({ minLength: 1 }) },
  fc.constantFrom('', 'é', '组', 'x'.repeat(127), 'x'.repeat(128)),
);
const seldom = (fields: object[]) =>
  fc.oneof({ weight: 4, arbitrary: fc.constant({}) }, fc.constantFrom(...fields));
const cases = fc
  .tuple(
    fc.record({ group: name, from: name, to: name }),
    fc.constantFrom('append-request', 'append-accepted'),
    fc.record({ term: number, prevIndex: number, prevTerm: number, commit: number, index: number }),
    seldom([{ prevHash: 7 }, { repairing: true }, { promotedTerm: 3 }, { note: Uint8Array.of(1) }]),
    fc.nat(2 ** 26),
  )
  .map(([address, type, numbers, extra, bytes]) => {
    const message = { type, ...address, ...numbers, entries: [], ...extra } as Message;
    const entryBytes = type === 'append-request' ? bytes : 0;
    const messages = [{ ...messageToProto(message), entryBytes }];
    const generated = Buffer.from(PeerEnvelope.encode({ ...address, messages }).finish());
    return { address, message, entryBytes, generated };
  });

function meaningOf(decode: () => Envelope) {
  const payload = { entries: Buffer.alloc(0), data: Buffer.alloc(0) };
  try {
    const { group, from, to, note, messages } = decode();
    const decoded = messages.map((one) => [
      one.entryBytes,
      messageFromProto(one, { from, to }, payload, peerCodecLimits),
    ]);
    return { group, from, to, note: [...note], decoded };
  } catch (error) {
    return String(error);
  }
}

test('the envelope of an append has the bytes of the generated encoder', async (t) => {
  let fast = 0;
  const property = fc.property(cases, ({ address, message, entryBytes, generated }) => {
    const bytes = encodeAppendEnvelope(address, message, entryBytes, 8);
    fast += Number(bytes !== null);
    return bytes?.subarray(8).equals(generated) ?? true;
  });
  await fc.assert(property, { numRuns: 1_000 });
  t.true(fast > 500);
});

test('an envelope with known names means what the generated decoder reads, also if it is damaged or cut', async (t) => {
  const damage = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 2 });
  const property = fc.property(
    cases,
    damage,
    fc.oneof(fc.constant(0), fc.nat(40)),
    ({ generated }, changes, cut) => {
      const decoder = new EnvelopeDecoder();
      decoder.decode(generated, 0, generated.length);
      const bytes = Buffer.from(generated);
      for (const [at, value] of changes) bytes[at % bytes.length] = value;
      const end = Math.max(0, bytes.length - cut);
      t.deepEqual(
        meaningOf(() => decoder.decode(bytes, 0, end)),
        meaningOf(() => PeerEnvelope.decode(bytes.subarray(0, end))),
      );
    },
  );
  await fc.assert(property, { numRuns: 2_000 });
});

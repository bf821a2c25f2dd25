import { Buffer } from 'node:buffer';
import test from 'ava';
import * as fc from 'fast-check';
import { ProtocolError } from '../../src/errors.ts';
import { decodeBatchAck } from '../../src/headers/consume/pop.ts';
import {
  decodeReceivedMessages,
  decodeReceiveHeader,
  encodeReceiveHeader,
} from '../../src/headers/consume/receive-messages.ts';
import {
  decodeSettlements,
  decodeSettleResults,
  encodeSettlements,
  SETTLED_AT_ONCE_MAX,
} from '../../src/headers/consume/settle-leases.ts';
import { decodeLeaseHandle, encodeLeaseHandle } from '../../src/message/lease-handle.ts';

const SEEDED = { seed: 1 };
const orNull = <T>(some: fc.Arbitrary<T>): fc.Arbitrary<T | null> => fc.option(some);
const name = fc.string({ minLength: 1 });
const lease = {
  queueId: fc.nat(4_095),
  queueOffset: fc.integer({ min: 0, max: 2 ** 48 }),
  lease: fc.integer({ min: 0, max: 2 ** 32 }),
};

test('a handle names its broker group and its lease, and other texts are no handles', async (t) => {
  await fc.assert(
    fc.property(fc.record({ ...lease, brokerName: name }), (handle) => {
      t.deepEqual(decodeLeaseHandle(encodeLeaseHandle(handle.brokerName, handle)), { ...handle });
    }),
    SEEDED,
  );
  for (const text of ['', 'L1.0.0.0.', 'L1.-1.0.0.a', 'L2.0.0.0.a', '0 1 2 3 0 a 0 0'])
    t.is(decodeLeaseHandle(text), null);
});

test('the header of a receive is read as written; the client id that a replica adds makes no owner', async (t) => {
  const header = fc.record({
    ...{
      consumerGroup: name,
      topic: name,
      queueId: orNull(fc.nat()),
      expressionType: name,
      expression: fc.string(),
    },
    ...{ count: fc.nat(), maxBytes: orNull(fc.nat()), invisibleMs: orNull(fc.nat()), owner: orNull(name) },
    ...{
      waitMs: fc.nat(),
      attemptId: name,
      withRetryTopic: fc.boolean(),
      maxReconsumeTimes: orNull(fc.nat()),
    },
    repetition: fc.option(fc.nat(), { nil: undefined }),
    confirms: fc.option(fc.boolean(), { nil: undefined }),
    runMax: fc.option(fc.nat(), { nil: undefined }),
    order: fc.constantFrom('none', 'key', 'queue'),
    start: fc.oneof(fc.constantFrom('first', 'last', 'auto'), fc.maxSafeNat()),
  });
  await fc.assert(
    fc.property(header, (one) => {
      t.deepEqual(decodeReceiveHeader({ clientID: 'added', ...encodeReceiveHeader(one) }), {
        ...one,
        clientId: one.owner ?? 'added',
      });
    }),
    SEEDED,
  );
});

test('a receive has a standby only if it says so', (t) => {
  const fields = { consumerGroup: 'g', topic: 'T', expressionType: 'TAG', expression: '*', count: '0' };
  const header = decodeReceiveHeader({
    ...fields,
    waitMs: '0',
    order: 'none',
    attemptId: 'a',
    start: 'first',
  });
  for (const standby of [true, false, undefined])
    t.is(decodeReceiveHeader(encodeReceiveHeader({ ...header, standby })).standby, standby);
});

test('settlements are read as written', async (t) => {
  const settlement = fc.record({
    ...lease,
    action: fc.constantFrom('acknowledge', 'extend', 'retry', 'release', 'dead-letter'),
    ms: fc.option(fc.nat(), { nil: undefined }),
    error: fc.option(fc.string({ minLength: 1, unit: 'grapheme' }), { nil: undefined }),
  });
  await fc.assert(
    fc.property(fc.array(settlement), (all) => {
      t.deepEqual(
        decodeSettlements(encodeSettlements(all)),
        all.map((one) => ({ ...one })),
      );
    }),
    SEEDED,
  );
});

test('bodies that are truncated, too long or inconsistent are refused', (t) => {
  const one = { action: 'retry', queueId: 0, queueOffset: 0, lease: 1_000, error: 'why' } as const;
  const body = encodeSettlements([one]);
  const batch = (...acks: object[]): Buffer =>
    Buffer.from(JSON.stringify({ acks: acks.map((item) => ({ c: 'g', t: 'T', b: 'AQ==', ...item })) }));
  const reads = [
    ...Array.from({ length: body.length - 1 }, (_, i) => () => decodeSettlements(body.subarray(0, i + 1))),
    () => decodeSettlements(Buffer.from(body).fill(9, 0, 1)),
    () => decodeSettlements(encodeSettlements([{ ...one, queueOffset: -1 }])),
    () => decodeSettlements(Buffer.concat(Array.from({ length: SETTLED_AT_ONCE_MAX + 1 }, () => body))),
    () => decodeSettleResults(Buffer.of(0), 2),
    () => decodeSettleResults(Buffer.of(9), 1),
    ...['-1', '0', '2000000000'].map((count) => () => decodeReceivedMessages({ extFields: { count }, body })),
    () => decodeBatchAck(batch()),
    () => decodeBatchAck(batch({}, { t: 'Other' })),
    () => decodeBatchAck(batch({ b: Buffer.alloc(SETTLED_AT_ONCE_MAX / 8 + 1, 0xff).toString('base64') })),
  ];
  for (const read of reads) t.throws(read, { instanceOf: ProtocolError });
});

import { Buffer } from 'node:buffer';
import test from 'ava';
import * as fc from 'fast-check';
import { ledgermq } from '#generated/command.js';
import { ClusterVersion, formatVersionOf } from '../../src/machine/cluster-version.ts';
import { BrokerError } from '../../src/errors.ts';
import { normalizeAttributes } from '../../src/machine/attributes.ts';
import { decodeCommandBatch, encodeCommandBatch, type Command } from '../../src/machine/command.ts';

const SEED = 5_150;
const u32 = fc.nat(2 ** 31);
const timestamp = fc.maxSafeNat();
const attributes = fc
  .dictionary(fc.stringMatching(/^[a-z.]{1,8}$/), fc.string({ maxLength: 8 }), { maxKeys: 4 })
  .map(normalizeAttributes);
const topic = fc.record({
  topicName: fc.string({ maxLength: 20 }),
  readQueueNums: u32,
  writeQueueNums: u32,
  perm: fc.nat(7),
  topicFilterType: fc.constantFrom('SINGLE_TAG' as const, 'MULTI_TAG' as const),
  topicSysFlag: u32,
  order: fc.boolean(),
  attributes,
});
const group = fc.record({
  groupName: fc.string({ maxLength: 20 }),
  consumeEnable: fc.boolean(),
  consumeFromMinEnable: fc.boolean(),
  consumeBroadcastEnable: fc.boolean(),
  consumeMessageOrderly: fc.boolean(),
  retryQueueNums: u32,
  retryMaxTimes: fc.integer({ min: -1, max: 100 }),
  retryPolicy: fc.oneof(
    fc.constant(null),
    fc.record({ type: fc.constant('CUSTOMIZED' as const), next: fc.array(u32, { maxLength: 4 }) }),
    fc.record({ type: fc.constant('EXPONENTIAL' as const), initial: u32, max: u32, multiplier: u32 }),
  ),
  brokerId: u32,
  whichBrokerWhenConsumeSlowly: u32,
  notifyConsumerIdsChangedEnable: fc.boolean(),
  groupSysFlag: u32,
  consumeTimeoutMinute: u32,
  attributes,
});
const commit = fc.record({
  group: fc.string({ maxLength: 8 }),
  topic: fc.string({ maxLength: 8 }),
  queueId: u32,
  offset: fc.maxSafeInteger(),
});
const queueLocks = fc.record({
  type: fc.constantFrom('lockQueues' as const, 'unlockQueues' as const),
  group: fc.string({ maxLength: 8 }),
  clientId: fc.string({ maxLength: 8 }),
  queues: fc.array(
    fc.record({ topic: fc.string({ maxLength: 8 }), queueIds: fc.array(u32, { maxLength: 3 }) }),
    {
      maxLength: 3,
    },
  ),
});
const memberAddress = fc.record({
  peerAddress: fc.string(),
  address: fc.string(),
  brokerId: fc.nat(),
});
const settings = fc.record(
  {
    enableSendDeduplication: fc.boolean(),
    fixedMaster: fc.boolean(),
    replicaCounts: fc.record({ inSyncReplicas: fc.nat(), minInSyncReplicas: fc.nat() }),
    addresses: fc.dictionary(fc.string(), memberAddress, { minKeys: 1, noNullPrototype: true }),
  },
  { requiredKeys: ['enableSendDeduplication'] },
);
const command: fc.Arbitrary<Command> = fc.oneof(
  fc.record({
    type: fc.constant('putTopic' as const),
    topic,
    autoCreate: fc.boolean(),
    timestamp,
    creator: fc.string({ maxLength: 8 }),
  }),
  fc.record({ type: fc.constant('deleteTopic' as const), topicName: fc.string(), timestamp }),
  fc.record({
    type: fc.constant('putSubscriptionGroup' as const),
    group,
    autoCreate: fc.boolean(),
    timestamp,
    creator: fc.string({ maxLength: 8 }),
  }),
  fc.record({
    type: fc.constant('deleteSubscriptionGroup' as const),
    groupName: fc.string(),
    cleanOffset: fc.boolean(),
    timestamp,
  }),
  fc.record({
    type: fc.constant('commitOffsets' as const),
    commits: fc.array(commit, { maxLength: 4 }),
    force: fc.boolean(),
  }),
  fc.record({
    type: fc.constant('passGroupTime' as const),
    elapsedMs: fc.maxSafeInteger().map(Math.abs),
    used: fc.array(fc.string({ maxLength: 8 }), { maxLength: 3 }),
  }),
  fc.record({
    type: fc.constant('expireSubscriptionGroups' as const),
    names: fc.array(fc.string({ maxLength: 8 }), { maxLength: 3 }),
    idleMs: timestamp,
    idleWithOffsetsMs: timestamp,
    timestamp,
  }),
  queueLocks,
  fc.record({ type: fc.constant('putSettings' as const), settings }),
  fc.record({
    type: fc.constant('bootstrap' as const),
    timestamp,
    topics: fc.array(topic, { maxLength: 3 }),
    groups: fc.array(group, { maxLength: 3 }),
    settings,
  }),
);

test('commands are decoded unchanged, also if encoded separately and concatenated', async (t) => {
  await fc.assert(
    fc.property(fc.array(command, { maxLength: 6 }), (commands) => {
      const single = Buffer.concat(commands.map((one) => encodeCommandBatch([one])));
      for (const bytes of [encodeCommandBatch(commands), ...(commands.length > 0 ? [single] : [])]) {
        t.deepEqual(decodeCommandBatch(bytes).commands, commands);
      }
    }),
    { seed: SEED, numRuns: 300 },
  );
});

test('lists of offsets are decoded exactly, and one that is too large or truncated is invalid', (t) => {
  const bytesOf = (offsets: number[]): Buffer => {
    const queues = [{ topic: 'T', queueId: 0, offsets, leases: [], endings: [], delays: [] }];
    return Buffer.from(encodeCommandBatch([{ type: 'settleLeases', group: 'G', time: 0, queues }]));
  };
  const offsets = Array.from({ length: 53 }, (_, bits) => [2 ** bits, 2 ** (bits + 1) - 1]).flat();
  t.like(decodeCommandBatch(bytesOf(offsets)).commands, [{ queues: [{ offsets }] }]);
  const truncated = bytesOf([0x7e]);
  truncated[truncated.lastIndexOf(0x7e)] = 0xfe;
  for (const bytes of [bytesOf([1, 2 ** 53]), truncated])
    t.throws(() => decodeCommandBatch(bytes), { code: 'ENTRY_INVALID' });
});

test('invalid bytes cause a typed error', async (t) => {
  await fc.assert(
    fc.property(fc.uint8Array({ minLength: 1, maxLength: 40 }), (bytes) => {
      try {
        decodeCommandBatch(bytes);
        return true;
      } catch (error) {
        return error instanceof BrokerError && error.code === 'ENTRY_INVALID';
      }
    }),
    { seed: SEED, numRuns: 1_000 },
  );
  t.pass();
});

test('batches of an unknown version or with an unknown command are rejected', (t) => {
  const { CommandBatch } = ledgermq.machine;
  const batches = [
    CommandBatch.encode({ version: formatVersionOf(ClusterVersion.CURRENT + 1), commands: [] }),
    CommandBatch.encode({ commands: [] }),
    CommandBatch.encode({ version: 1, commands: [{}] }),
  ];
  for (const batch of batches) {
    const error = t.throws(() => decodeCommandBatch(batch.finish()), { instanceOf: BrokerError });
    t.is(error.code, 'ENTRY_INVALID');
  }
});

test('the state machine rejects an offset that is not a safe integer', (t) => {
  const { CommandBatch } = ledgermq.machine;
  const commits = [{ group: 'g', topic: 'T', queueId: 0, offset: 2 ** 60 }];
  const bytes = CommandBatch.encode({ version: 1, commands: [{ commitOffsets: { commits } }] }).finish();
  const [first] = decodeCommandBatch(bytes).commands;
  t.like(first, { type: 'commitOffsets', commits: [{ offset: -1 }] });
});

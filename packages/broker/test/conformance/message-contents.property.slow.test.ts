import { Buffer } from 'node:buffer';
import assert from 'node:assert/strict';
import test from 'ava';
import * as fc from 'fast-check';
import {
  DeadLetterFailure,
  decodeProperties,
  MessageProperty,
  PROPERTIES_BYTES_MAX,
  SysFlag,
  SystemTopic,
  type MessageRecord,
  type RemotingCommand,
} from '@ledgermq/protocol';
import {
  RESERVED_BYTES,
  rewriteProperties,
  SENT_PROPERTIES_BYTES_MAX,
} from '../../src/service/properties/rewritten-properties.ts';
import { halfOf, MessageRoute } from './message-route.ts';
import { ServedCluster } from './served-cluster.ts';

/** The variables are for longer runs with other seeds. Each way has this many runs. */
const SEED = Number(process.env['CONTENTS_SEED'] ?? 22_001);
const RUNS = Number(process.env['CONTENTS_RUNS'] ?? 4);
const SETTINGS = {
  messageDelayLevel: '1s',
  transactionTimeOut: 500,
  transactionCheckInterval: 500,
  transactionCheckMax: 2,
};
const DELAY_MS = 1_200;
const INT_MAX = 2 ** 31 - 1;
/** Larger than any log here. The log then has small segments, which a full disk makes go. */
const RETAINED = 1e9;
const DISK_BYTES = 1e11;
/** Bits of the flag that only the application interprets. */
const KEPT_FLAGS = ~(
  SysFlag.TRANSACTION_MASK |
  SysFlag.BORN_HOST_V6 |
  SysFlag.STORE_HOST_V6 |
  SysFlag.UNIQ_KEY_PER_SEND |
  SysFlag.UNIQ_KEY_PER_CLIENT
);
const PROTOCOL_NAMES: ReadonlySet<string> = new Set([
  ...Object.values(MessageProperty),
  ...Object.values(DeadLetterFailure),
]);

const bytesOf = (text: string): Buffer => Buffer.from(text);
const piece = fc.constantFrom(
  ...['x', ' ', 'ü', '订', '😀', '"\\', '\u0000', '\u0001', '\u0002'].map(bytesOf),
  Buffer.of(0xff),
  Buffer.of(0xc3),
);
const value = fc.array(piece, { maxLength: 5 }).map((pieces) => Buffer.concat(pieces));
/** The names that the broker writes may come back in any message. */
const name = fc.constantFrom(
  ...[
    'a',
    'a',
    'größe',
    '',
    '__proto__',
    'TAGS',
    'KEYS',
    'UNIQ_KEY',
    'CLUSTER',
    'POP_CK',
    'WAIT',
    'REAL_TOPIC',
    'REAL_QID',
    'RETRY_TOPIC',
    'TIMER_OUT_MS',
    'TIMER_ENQUEUE_MS',
    'TRANSACTION_CHECK_TIMES',
    'DLQ_ORIGIN_TOPIC',
    '__transactionId__',
  ],
);
const int = fc.constantFrom(0, 1, -1, -5, 16, INT_MAX, -INT_MAX - 1);

const content = fc.record({
  pairs: fc.array(fc.tuple(name, value), { maxLength: 6 }),
  /** A property that brings all of them to about this size. */
  filler: fc.option(
    fc.record({
      name: fc.constantFrom('big', 'big', 'KEYS', 'UNIQ_KEY'),
      piece,
      bytes: fc.oneof(
        fc.integer({ min: 31_300, max: 31_600 }),
        fc.constantFrom(10_400, 15_600, 32_600, 32_767),
      ),
    }),
    { freq: 3 },
  ),
  sysFlag: fc.integer().map((bits) => bits & ~SysFlag.TRANSACTION_PREPARED),
  flag: int,
  reconsumeTimes: int,
  bornTimestamp: fc.constantFrom(0, -1, Number.MAX_SAFE_INTEGER, Number.MIN_SAFE_INTEGER),
  host: fc.constantFrom('10.0.0.7', '2001:db8::7', 'fe80::1%eth0'),
  group: fc.constantFrom('g', 'g'.repeat(120)),
  topic: fc.constantFrom('T', 'L'.repeat(127), '%RETRY%', '%DLQ%'),
});
type Content = typeof content extends fc.Arbitrary<infer T> ? T : never;

const WAYS = ['plain', 'batch', 'level', 'timer', 'moved timer', 'commit', 'moved half', 'parked'] as const;
type Way = (typeof WAYS)[number];
const STEPS = ['retry', 'timed retry', 'dead letter', 'own retry', 'own dead letter', 'forward'] as const;
type Step = (typeof STEPS)[number];

const REQUESTS: Readonly<Record<Way, string>> = {
  plain: '',
  batch: '',
  level: 'DELAY\u00011\u0002',
  timer: 'TIMER_DELAY_MS\u0001500\u0002',
  'moved timer': 'TIMER_DELAY_SEC\u000120\u0002',
  commit: 'TRAN_MSG\u0001true\u0002PGROUP\u0001shop\u0002',
  'moved half': 'TRAN_MSG\u0001true\u0002PGROUP\u0001shop\u0002',
  parked: 'TRAN_MSG\u0001true\u0002PGROUP\u0001shop\u0002',
};

function propertiesOf({ pairs, filler }: Content, way: Way): Buffer {
  const parts = pairs.flatMap(([key, bytes]) => [bytesOf(`${key}\u0001`), bytes, bytesOf('\u0002')]);
  const start = Buffer.concat([bytesOf(REQUESTS[way]), ...parts]);
  if (filler === null) return start;
  const label = bytesOf(`${filler.name}\u0001`);
  return Buffer.concat([
    start,
    label,
    Buffer.alloc(filler.bytes - start.length - label.length, filler.piece),
  ]);
}

/** The bytes of the application's pairs, even of malformed ones, in their order. */
function ownPairs(properties: Buffer): string[] {
  const isOwn = (key: string): boolean => key === 'TAGS' || key === 'KEYS' || !PROTOCOL_NAMES.has(key);
  const pairs = properties.toString('latin1').split('\u0002');
  return pairs.filter((pair) => pair !== '' && isOwn(pair.split('\u0001')[0] ?? ''));
}

/** As a consumer reads them, which is all that it can send again. */
function ownValues({ properties }: MessageRecord): [string, string][] {
  return [...decodeProperties(properties)]
    .filter(([key]) => key === 'UNIQ_KEY' || ownPairs(bytesOf(key)).length > 0)
    .sort();
}

function accepted({ code, remark }: RemotingCommand): void {
  assert.equal(code, 0, remark ?? '');
}

/** Makes the group delete the part of its log that contains this address. */
async function deleteLog(route: MessageRoute, address: number): Promise<void> {
  const { cluster } = route.served;
  for (let i = 0; i < 8; i += 1)
    accepted(await route.send({ topic: 'T', queueId: 1, properties: '' }, `${i}`.repeat(4_000)));
  const use = (ratio: number): void => {
    for (const { disk } of cluster.members)
      Object.assign(disk, { totalBytes: () => DISK_BYTES, freeBytes: () => (1 - ratio) * DISK_BYTES });
  };
  use(0.86);
  for (let seconds = 0; cluster.member('n1').live.logRange().start <= address; seconds += 1) {
    assert.ok(seconds < 18, 'the log is deleted');
    for (const { live } of cluster.members) await cluster.finish(live.deleteExpiredLog());
    await cluster.pass(1_000);
  }
  use(0.5);
}

async function endTransaction(
  route: MessageRoute,
  answer: RemotingCommand,
  way: Way,
  sent: Buffer,
): Promise<void> {
  const { producer } = route;
  let half = halfOf(answer);
  if (way === 'moved half') await deleteLog(route, half.commitLogOffset);
  if (way === 'parked') {
    await producer.heartbeat();
    const parked = await route.receiveOne(SystemTopic.CHECK_MAX_TIME, 3_000);
    const checks = producer.checks();
    assert.equal(checks.length, SETTINGS.transactionCheckMax);
    for (const { record } of checks) assert.deepEqual(ownPairs(record.properties), ownPairs(sent));
    half = { ...half, commitLogOffset: parked.physicalOffset, tranStateTableOffset: parked.queueOffset };
  }
  accepted(await producer.end(half, 'commit'));
}

/** The message as its first consumer receives it; null if the send was refused. */
async function sendFirst(route: MessageRoute, message: Content, way: Way): Promise<MessageRecord | null> {
  const { group, flag, reconsumeTimes, bornTimestamp } = message;
  const topic = message.topic.startsWith('%') ? message.topic + group : message.topic;
  const retry = message.topic === '%RETRY%';
  const sysFlag = REQUESTS[way].includes('TRAN_MSG')
    ? (message.sysFlag & ~SysFlag.TRANSACTION_MASK) | SysFlag.TRANSACTION_PREPARED
    : message.sysFlag;
  const header = { topic, producerGroup: 'shop', sysFlag, flag, reconsumeTimes, bornTimestamp };
  const bytes = propertiesOf(message, way);
  // A header is text, in which invalid bytes are replaced.
  const sent = way === 'batch' ? bytes : bytesOf(bytes.toString());
  const answer = await (way === 'batch'
    ? route.sendInBatch(header, sent, 'body')
    : route.send({ ...header, properties: sent.toString() }, 'body'));
  if (answer.code !== 0) {
    assert.equal(answer.code, 13, answer.remark ?? '');
    // The id of a half message is stored twice.
    const large =
      Buffer.byteLength(sent.toString()) > (message.filler?.name === 'UNIQ_KEY' ? 15_000 : 31_000);
    assert.match(
      answer.remark ?? '',
      retry && way === 'batch' ? /retry group|properties size/ : /properties size/,
    );
    assert.ok(large || (retry && way === 'batch'), 'a message of ordinary size is accepted');
    return null;
  }
  const dead = retry && reconsumeTimes > 16;
  if (REQUESTS[way].includes('TRAN_MSG') && !retry) await endTransaction(route, answer, way, sent);
  if (way === 'moved timer' && !dead) {
    await deleteLog(route, halfOf(answer).commitLogOffset);
    await route.served.cluster.pass(20_000);
  }
  const record = await route.receiveOne(
    dead ? `%DLQ%${group}` : topic,
    way === 'level' || way === 'timer' ? DELAY_MS : 0,
  );
  assert.deepEqual(ownPairs(record.properties), ownPairs(sent));
  assert.deepEqual(
    [record.sysFlag & KEPT_FLAGS, record.bornTimestamp],
    [sysFlag & KEPT_FLAGS, bornTimestamp],
  );
  return record;
}

async function takeStep(
  route: MessageRoute,
  received: MessageRecord,
  group: string,
  step: Step,
): Promise<MessageRecord> {
  const [retry, dlq] = [`%RETRY%${group}`, `%DLQ%${group}`];
  if (step === 'forward') {
    accepted(
      await route.forward(received, { topic: 'U', producerGroup: 'bridge' }, { DELAY: '1', TRAN_MSG: null }),
    );
    return route.receiveOne('U', DELAY_MS);
  }
  if (step === 'own retry' || step === 'own dead letter') {
    accepted(await route.sendToRetryTopic(received, group, step === 'own dead letter'));
    return step === 'own retry' ? route.receiveOne(retry, DELAY_MS) : route.receiveOne(dlq);
  }
  const fields = { retry: {}, 'timed retry': { delayTimeMs: '300' }, 'dead letter': { delayLevel: '-1' } }[
    step
  ];
  accepted(await route.sendBack(received, group, fields));
  const dead = step === 'dead letter' || received.reconsumeTimes >= 16;
  const next = await (dead ? route.receiveOne(dlq) : route.receiveOne(retry, DELAY_MS));
  assert.deepEqual(ownPairs(next.properties), ownPairs(received.properties));
  assert.deepEqual([next.bornTimestamp, next.bornHost], [received.bornTimestamp, received.bornHost]);
  assert.ok(next.reconsumeTimes > 0 && next.reconsumeTimes >= received.reconsumeTimes);
  return next;
}

test('the room that a send leaves is enough for all that is added later', (t) => {
  const reserved = [...RESERVED_BYTES.values()].reduce((sum, bytes) => sum + bytes);
  t.true(SENT_PROPERTIES_BYTES_MAX + reserved <= PROPERTIES_BYTES_MAX);
});

test('a rewrite of any stored bytes fits into a record and makes its changes', async (t) => {
  const run = fc.tuple(name, piece, fc.constantFrom(0, 1, 7, 10_000, 32_767));
  await fc.assert(
    fc.property(fc.array(run, { maxLength: 8 }), (runs) => {
      const parts = runs.flatMap(([key, fill, bytes]) => [
        bytesOf(`\u0002${key}\u0001`),
        Buffer.alloc(bytes, fill),
      ]);
      const stored = Buffer.concat(parts).subarray(0, PROPERTIES_BYTES_MAX);
      const rewritten = rewriteProperties(stored, [
        ['REAL_TOPIC', 'L'.repeat(255)],
        ['RETRY_TOPIC', null],
      ]);
      const pairs = decodeProperties(rewritten);
      t.true(rewritten.length <= PROPERTIES_BYTES_MAX);
      t.deepEqual([pairs.get('REAL_TOPIC'), pairs.get('RETRY_TOPIC')], ['L'.repeat(255), undefined]);
      if (!pairs.has('PROPERTIES_DROPPED')) t.deepEqual(ownPairs(rewritten), ownPairs(stored));
    }),
    { seed: SEED, numRuns: 200 },
  );
});

test('whatever a send contains is refused, or survives every way through the broker', async (t) => {
  const delivered = new Set<string>();
  const steps = fc.array(fc.constantFrom(...STEPS), { minLength: 1, maxLength: 5 });
  for (const [i, way] of WAYS.entries()) {
    await fc.assert(
      fc.property(content, steps, async (message, chosen) => {
        const served = await ServedCluster.start(SETTINGS, RETAINED);
        const route = await MessageRoute.start(served, message.group, message.host);
        const first = await sendFirst(route, message, way);
        if (first === null) return;
        let received = first;
        for (const step of chosen) {
          received = await takeStep(route, received, message.group, step);
          assert.deepEqual(ownValues(received), ownValues(first));
          assert.deepEqual([received.body.toString(), received.flag], ['body', message.flag]);
          delivered.add(way).add(step);
        }
        assert.deepEqual(
          served.cluster.members.flatMap(({ fatal }) => fatal),
          [],
        );
      }),
      {
        seed: SEED + i,
        numRuns: RUNS,
        endOnFailure: true,
        noDefaultPlugins: true,
        plugins: [fc.defaultReporter({ includeErrorInReport: true })],
      },
    );
  }
  t.deepEqual([...delivered].sort(), [...WAYS, ...STEPS].sort());
});

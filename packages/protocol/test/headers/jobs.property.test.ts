import { Buffer } from 'node:buffer';
import test from 'ava';
import * as fc from 'fast-check';
import { ProtocolError } from '../../src/errors.ts';
import {
  decodeStepHeader,
  decodeStepResults,
  decodeSteps,
  encodeStepHeader,
  encodeStepResults,
  encodeSteps,
  OUTPUT_TOPICS_MAX,
  STEP_OUTPUTS_MAX,
  type Step,
} from '../../src/headers/consume/acknowledge-and-send.ts';
import { SCHEDULE_CHANGE, SCHEDULE_MOVE, SCHEDULE_PAGE } from '../../src/headers/extensions/schedules.ts';
import { decodeSendDetails, encodeSendDetails } from '../../src/headers/send/send-details.ts';
import { decodeLimits, encodeLimits, LIMIT_COUNT_MAX, shareOf } from '../../src/topic/group-limits.ts';
import {
  DEDUPLICATION_WINDOW,
  DEDUPLICATION_WINDOW_MS_MAX,
  deduplicationWindowMs,
  deduplicationWindowValue,
} from '../../src/topic/topic-features.ts';

const RUNS = { seed: 83, numRuns: 200 };
const HEADER = { consumerGroup: 'g', topic: 'T', outputTopics: ['A', 'B'] };

const output = fc.record({
  topic: fc.constantFrom(...HEADER.outputTopics),
  sysFlag: fc.integer(),
  flag: fc.integer(),
  bornTimestamp: fc.maxSafeNat(),
  properties: fc.string({ unit: 'binary', maxLength: 4 }),
  body: fc.uint8Array({ maxLength: 4 }).map((bytes) => Buffer.from(bytes)),
});
const step = fc.record({
  queueId: fc.nat(),
  queueOffset: fc.maxSafeNat(),
  lease: fc.maxSafeNat(),
  outputs: fc.array(output, { minLength: 1, maxLength: 3 }),
});
const steps = fc
  .array(step, { maxLength: 3 })
  .map((all): Step[] => all.map((one) => ({ ...one, outputs: one.outputs.map((item) => ({ ...item })) })));

/** Null if the input is refused in the proper way. */
function decoded<Value>(decode: () => Value): Value | null {
  try {
    return decode();
  } catch (error) {
    if (error instanceof ProtocolError) return null;
    throw error;
  }
}

test('steps, their results and the details of a send are read as they were written', async (t) => {
  t.deepEqual(decodeStepHeader(encodeStepHeader(HEADER)), HEADER);
  const results = ['done', 'stale', { code: 13, remark: 'größe' }] as const;
  t.deepEqual(decodeStepResults(encodeStepResults(results), 3), [...results]);
  const details = { queueIds: [3, 0], duplicates: [false, true] };
  t.deepEqual(decodeSendDetails(encodeSendDetails(details)), details);
  t.deepEqual(decodeSendDetails({}), { queueIds: null, duplicates: null });
  await fc.assert(
    fc.property(steps, (all) => void t.deepEqual(decodeSteps(encodeSteps(all, HEADER), HEADER), all)),
    RUNS,
  );
});

test('damaged steps are refused, or are read as steps within their ranges', async (t) => {
  const damage = fc.array(fc.tuple(fc.nat(), fc.constantFrom(0, 1, 0x7f, 0x80, 0xff)), { maxLength: 3 });
  const property = fc.property(steps, damage, fc.constantFrom(0, 0, 1, 23), (all, edits, cut) => {
    const bytes = encodeSteps(all, HEADER);
    for (const [at, value] of edits) bytes[at % bytes.length] = value;
    const read = decoded(() => decodeSteps(bytes.subarray(0, bytes.length - cut), HEADER)) ?? [];
    return read.every(
      ({ queueId, queueOffset, lease, outputs }) =>
        [queueId, queueOffset, lease].every((number) => Number.isSafeInteger(number) && number >= 0) &&
        outputs.length > 0 &&
        outputs.every(({ topic }) => HEADER.outputTopics.includes(topic)),
    );
  });
  await t.notThrowsAsync(fc.assert(property, RUNS));
});

test('a request has a limited number of outputs and topics', (t) => {
  const one = { topic: 'A', sysFlag: 0, flag: 0, bornTimestamp: 0, properties: '', body: Buffer.alloc(0) };
  const full = {
    queueId: 0,
    queueOffset: 0,
    lease: 0,
    outputs: Array.from({ length: STEP_OUTPUTS_MAX }, () => one),
  };
  t.is(decodeSteps(encodeSteps([full], HEADER), HEADER).length, 1);
  for (const all of [[full, { ...full, outputs: [one] }], [{ ...full, outputs: [] }]])
    t.throws(() => decodeSteps(encodeSteps(all, HEADER), HEADER), { code: 'BODY_INVALID' });
  const outputTopics = Array.from({ length: OUTPUT_TOPICS_MAX + 1 }, (_, i) => `T${i}`);
  t.throws(() => decodeStepHeader(encodeStepHeader({ ...HEADER, outputTopics })), { code: 'BODY_INVALID' });
});

test('a schedule with a field of the wrong kind is refused', (t) => {
  const timing = {
    cron: null,
    everyMs: 1_000,
    timeZone: 'UTC',
    catchUpMs: 1_000,
    afterOutage: 'one',
  } as const;
  const definition = { ...timing, properties: '', body: '', flag: 0 };
  const state = { paused: false, nextAt: 1, lastAt: null, changedBy: '', movingTo: null, problem: null };
  const schedule = { ...definition, ...state, topic: 'T', name: 's' };
  const decoders = [
    [definition, (value: object) => SCHEDULE_CHANGE.decode(json({ definition: value }))],
    [schedule, (value: object) => SCHEDULE_MOVE.decode(json({ action: 'accept', schedule: value }))],
    [schedule, (value: object) => SCHEDULE_PAGE.decode(json({ schedules: [value], after: null }))],
  ] as const;
  for (const [valid, decode] of decoders) {
    t.notThrows(() => decode(valid));
    for (const field of Object.keys(valid))
      for (const wrong of [undefined, [], {}, 0.5, 2 ** 53, -(2 ** 32)])
        t.is(
          decoded(() => decode({ ...valid, [field]: wrong })),
          null,
          `${field}: ${JSON.stringify(wrong)}`,
        );
  }
});

test('any bytes are read as JSON of the right form, or refused', async (t) => {
  const deep = Buffer.from('['.repeat(100_000) + ']'.repeat(100_000));
  const body = fc.oneof(
    fc.jsonValue({ maxDepth: 2 }).map(json),
    fc.uint8Array().map((bytes) => Buffer.from(bytes)),
  );
  const property = fc.property(body, (bytes) => {
    const { definition, paused = false } = decoded(() => SCHEDULE_CHANGE.decode(bytes)) ?? {};
    t.deepEqual([definition, typeof paused], [undefined, 'boolean']);
    t.is(
      decoded(() => SCHEDULE_MOVE.decode(bytes)),
      null,
    );
    t.is(
      decoded(() => SCHEDULE_PAGE.decode(bytes)),
      null,
    );
    t.is(
      decoded(() => decodeStepResults(bytes, 1)),
      null,
    );
  });
  await fc.assert(property, { ...RUNS, examples: [[deep], [Buffer.alloc(0)]] });
});

test('limits are read as they were written, and their shares add up', async (t) => {
  const count = fc.integer({ min: 1, max: LIMIT_COUNT_MAX });
  const property = fc.property(count, count, fc.integer({ min: 1, max: 9 }), (concurrency, total, parts) => {
    const all = Array.from({ length: parts }, (_, i) => ({ part: i + 1, parts }));
    for (const limits of [{ concurrency }, { concurrency, rate: { count: total, period: 1_000 } }])
      t.deepEqual(decodeLimits(encodeLimits({ ...limits, part: parts, parts })), {
        ...limits,
        part: parts,
        parts,
      });
    t.is(
      all.reduce((sum, part) => sum + shareOf(total, part), 0),
      total,
    );
  });
  await fc.assert(property, RUNS);
});

test('a deduplication window is written as a value that is at most a second longer', async (t) => {
  const property = fc.property(fc.integer({ min: 1, max: DEDUPLICATION_WINDOW_MS_MAX }), (ms) => {
    t.is(
      deduplicationWindowMs({ [DEDUPLICATION_WINDOW]: deduplicationWindowValue(ms) }),
      Math.ceil(ms / 1_000) * 1_000,
    );
  });
  await fc.assert(property, { ...RUNS, examples: [[60_000], [DEDUPLICATION_WINDOW_MS_MAX]] });
});

function json(value: unknown): Buffer {
  return Buffer.from(JSON.stringify(value));
}

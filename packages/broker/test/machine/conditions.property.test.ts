import { Buffer } from 'node:buffer';
import test from 'ava';
import * as fc from 'fast-check';
import { encodeConditions, type Command, type Condition } from '../../src/machine/command.ts';
import { machineLimits } from '../../src/machine/machine-limits.ts';
import { RecordFate } from '../../src/machine/record-outcomes.ts';
import { ScheduleTable, type Schedule } from '../../src/machine/tables/schedules.ts';
import { recordOf } from './entry-chain.ts';
import { Subject } from './machine-subject.ts';
import { fatesOf, MachineWorld, putTopic } from './machine-world.ts';

const SCHEDULE: Schedule = {
  ...{
    topic: 'T',
    name: 's',
    cron: '',
    everyMs: 1_000,
    timeZone: 'UTC',
    catchUpMs: 1_000,
    skipsOutage: false,
  },
  ...{ properties: '', body: new Uint8Array(1), flag: 0 },
  ...{ paused: false, nextAt: 1, lastAt: 0, revision: 0, changedBy: '', movingTo: '' },
};

function put(schedule: Partial<Schedule>, topicIncarnation: number): Command & { type: 'putSchedule' } {
  return { type: 'putSchedule', schedule: { ...SCHEDULE, ...schedule }, topicIncarnation, keepsNext: false };
}

const record = fc.oneof(
  { weight: 6, arbitrary: fc.constant({ topic: 'T', queueId: 0 }) },
  fc.constantFrom({ topic: 'missing', queueId: 0 }, { topic: 'T', queueId: 4 }),
);
/** Consecutive records, and what becomes of the command on which they depend. */
const part = fc.record({
  records: fc.array(record, { minLength: 1, maxLength: 3 }),
  command: fc.constantFrom('none', 'valid', 'stale'),
});

test('a command and its records take effect together or not at all, whatever their neighbours do, and again in a replay', async (t) => {
  const entries = fc.array(fc.array(part, { minLength: 1, maxLength: 5 }), { minLength: 1, maxLength: 6 });
  const property = fc.property(entries, async (all) => {
    const subject = await Subject.start({ type: 'raiseClusterVersion', version: 4 });
    const { machine, log } = subject;
    subject.run(putTopic('T'));
    subject.run(put({}, machine.topics.incarnationOf('T') ?? 0));
    const { revision } = machine.schedules.get(SCHEDULE) as Schedule;
    let [nextAt, nextOffset] = [1, 0];
    for (const parts of all) {
      const conditions = new Map<number, Condition>();
      const expected: (number | 'refused')[] = [];
      for (const { records, command } of parts) {
        const valid = records.map(({ topic, queueId }) => topic === 'T' && queueId === 0);
        const from = command === 'stale' ? nextAt - 1 : nextAt;
        const advance = {
          ...SCHEDULE,
          type: 'advanceSchedule',
          revision,
          from,
          to: from + 1,
          sent: true,
        } as const;
        if (command !== 'none') conditions.set(expected.length, { count: records.length, command: advance });
        const holds = command === 'valid' && !valid.includes(false);
        if (holds) nextAt += 1;
        for (const isValid of valid)
          expected.push((command === 'none' ? isValid : holds) ? nextOffset++ : 'refused');
      }
      machine.apply(
        log.raw(
          parts.flatMap(({ records }) => records.map(recordOf)),
          encodeConditions(conditions),
        ),
      );
      const fates = fatesOf(machine.outcomes);
      t.deepEqual(
        fates.map(({ fate, queueOffset }) => (fate === RecordFate.STORED ? queueOffset : 'refused')),
        expected,
      );
      t.is(machine.schedules.get(SCHEDULE)?.nextAt, nextAt);
    }
    const replayed = (await new MachineWorld({ uniqKeyCountMax: 64 }).open()).machine;
    for (const entry of log.entries) replayed.apply(entry);
    await subject.restart();
    for (const { schedules } of [replayed, subject.machine])
      t.deepEqual(schedules.all(), machine.schedules.all());
    t.is(replayed.messageCount, nextOffset);
  });
  await fc.assert(property, { seed: 83, numRuns: 20 });
});

test('the table of schedules keeps to its limits, and a full one accepts changes', (t) => {
  const { schedulesMax, topicSchedulesMax, scheduleBytesMax } = machineLimits;
  let table = new ScheduleTable();
  const tables = { topics: { incarnationOf: () => 1 } };
  const apply = (schedule: Partial<Schedule>): string =>
    table.commands.putSchedule.apply(put(schedule, 1), tables, { term: 1, incarnation: 7 });
  const fill = (topic: string, body = SCHEDULE.body): number => {
    let count = 0;
    while (apply({ topic, name: `s${count}`, body }) === 'changed') count += 1;
    return count;
  };
  t.deepEqual(
    ['A', 'B', 'C'].map((topic) => fill(topic)),
    [topicSchedulesMax, schedulesMax - topicSchedulesMax, 0],
  );
  t.is(apply({ topic: 'C' }), 'limit-exceeded');
  t.is(apply({ topic: 'A', name: 's0', revision: 7, flag: 1 }), 'changed');
  table = new ScheduleTable();
  const large = Buffer.alloc(65_536);
  t.is(fill('A', large), scheduleBytesMax / large.length);
  t.is(apply({ topic: 'A', name: 's0', revision: 7 }), 'changed');
  table.deleteTopic('A');
  t.is(fill('B', large), scheduleBytesMax / large.length);
});

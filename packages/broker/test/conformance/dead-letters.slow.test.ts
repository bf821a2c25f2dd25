import { Buffer } from 'node:buffer';
import test from 'ava';
import * as fc from 'fast-check';
import {
  CommandFlag,
  decodeProperties,
  DELETED_AT_ONCE_MAX,
  encodeDeleteLettersHeader,
  FAILURE_TEXT_MAX,
  readRecords,
  type MessageRecord,
} from '@ledgermq/protocol';
import { BLOCK_OFFSETS, DeletedLetterTable } from '../../src/machine/tables/deleted-letters.ts';
import {
  ownPropertyBytes,
  SENT_PROPERTIES_BYTES_MAX,
} from '../../src/service/properties/rewritten-properties.ts';
import { RecordingConnection } from '../recording-connection.ts';
import { pullFields, withTopic, type ServerFixture } from '../server-fixture.ts';

const DLQ = '%DLQ%g';
const QUEUE = { topic: DLQ, queueId: '0' };

/** Sends a message, and has its consumer send it back. */
function fail(fixture: ServerFixture, id: string, fields: Record<string, string> = {}, more = ''): void {
  const { extFields } = fixture.send({ properties: `UNIQ_KEY\u0001${id}\u0002${more}` }, id);
  const offset = String(fixture.group.addressOf('T', 0, Number(extFields['queueOffset'])));
  const { code, remark } = fixture.ask(36, { group: 'g', offset, delayLevel: '-1', ...fields });
  if (code !== 0) throw new Error(remark ?? '');
}

function pulled(fixture: ServerFixture, from = 0): MessageRecord[] {
  const fields = pullFields({ topic: DLQ, queueOffset: String(from), sysFlag: '4', subscription: '*' });
  return readRecords(fixture.ask(11, fields).body);
}

function failures(fixture: ServerFixture): (string | undefined)[][] {
  return pulled(fixture).map(({ properties }) =>
    ['LEDGERMQ_DLQ_REASON', 'LEDGERMQ_DLQ_ERROR'].map((name) => decodeProperties(properties).get(name)),
  );
}

function remove(fixture: ServerFixture, offsets: readonly number[], shift = 0, topic = DLQ): number {
  const letters = offsets.map((queueOffset) => ({
    queueOffset,
    physicalOffset: fixture.group.addressOf(topic, 0, queueOffset) + shift,
  }));
  return fixture.ask(32_150, encodeDeleteLettersHeader({ topic, queueId: 0, letters })).code;
}

test('a dead letter says why it is one, with the words of its consumer as text', (t) => {
  const fixture = withTopic();
  fail(fixture, 'a');
  fail(fixture, 'b', { delayLevel: '0', maxReconsumeTimes: '0', error: 'Zeit überschritten' });
  fail(fixture, 'c', { exhausted: 'true', error: 'x\u0002TAGS\u0001y\n' });
  fail(fixture, 'd', { error: '😀'.repeat(10_000) });
  fail(fixture, 'e', {}, 'LEDGERMQ_DLQ_ERROR\u0001of an earlier letter\u0002');
  fixture.send({ topic: '%RETRY%g', reconsumeTimes: 17, properties: 'UNIQ_KEY\u0001f\u0002' });
  t.deepEqual(failures(fixture), [
    ['rejected', 'its consumer rejected it without giving an error'],
    ['exhausted', 'Zeit überschritten'],
    ['exhausted', 'x TAGS y\n'],
    ['rejected', `${'😀'.repeat(FAILURE_TEXT_MAX / 2 - 1)}\ufffd…`],
    ['rejected', 'its consumer rejected it without giving an error'],
    ['exhausted', 'its consumer gave it up after its last attempt, and sent no error'],
  ]);
});

test('the reason gives way to the properties of a message, so that its letter can be sent again', (t) => {
  const fixture = withTopic();
  for (const free of [200, 1_000])
    fail(
      fixture,
      `m${free}`,
      { error: 'e'.repeat(400) },
      `long\u0001${'x'.repeat(SENT_PROPERTIES_BYTES_MAX - free)}\u0002`,
    );
  const [shortened, whole] = failures(fixture);
  t.regex(shortened?.join(' ') ?? '', /^rejected e{50,200}…$/);
  t.deepEqual(whole, ['rejected', 'e'.repeat(400)]);
  for (const { properties } of pulled(fixture))
    t.true(ownPropertyBytes(properties) <= SENT_PROPERTIES_BYTES_MAX);
});

test('a repeated send-back with another error stores no second letter', (t) => {
  const fixture = withTopic();
  fixture.send();
  const fields = { group: 'g', offset: fixture.firstMessage(), delayLevel: '-1' };
  const [lost, next] = [new RecordingConnection(), new RecordingConnection()];
  const first = fixture.request(36, { ...fields, error: 'first' }, Buffer.alloc(0), {}, lost);
  fixture.clock.endTurn();
  lost.closed = true;
  fixture.server.onClose(lost, new Error('reset'));
  const opaque = fixture.request(
    36,
    { ...fields, error: 'second' },
    Buffer.alloc(0),
    { flag: CommandFlag.repeated, opaque: first },
    next,
  );
  fixture.clock.endTurn();
  t.is(next.answer(opaque)?.code, 0);
  t.deepEqual(failures(fixture), [['rejected', 'first']]);
});

test('readers skip deleted letters, however many follow each other', (t) => {
  const fixture = withTopic();
  const count = BLOCK_OFFSETS + 4;
  for (let i = 0; i < count; i += 1) fail(fixture, `m${i}`);
  const offsets = (from = 0): number[] => pulled(fixture, from).map(({ queueOffset }) => queueOffset);
  const middle = Array.from({ length: count - 4 }, (_, i) => i + 2);
  for (let at = 0; at < middle.length; at += DELETED_AT_ONCE_MAX)
    t.is(remove(fixture, middle.slice(at, at + DELETED_AT_ONCE_MAX)), 0);
  t.deepEqual(offsets(), [0, 1, count - 2, count - 1]);
  t.is(fixture.ask(202, QUEUE).extFields['deletedLetters'], String(count - 4));
  const view = (offset: number): number =>
    fixture.ask(33, { offset: String(fixture.group.addressOf(DLQ, 0, offset)) }).code;
  t.deepEqual([view(1), view(2)], [0, 1]);

  t.is(remove(fixture, [0, 1, 2]), 0);
  t.is(fixture.ask(31, QUEUE).extFields['offset'], String(count - 2));
  t.is(fixture.ask(202, QUEUE).extFields['deletedLetters'], undefined);
  t.is(fixture.group.machine.deletedLetters.rowCount, 2);
  t.is(remove(fixture, [count - 1]), 0);
  t.deepEqual(offsets(count - 2), [count - 2]);
  fail(fixture, 'later');
  t.deepEqual(offsets(count - 1), [count]);
});

test('a request deletes only the letters that it names, and nothing else', (t) => {
  const fixture = withTopic();
  fail(fixture, 'a');
  t.is(remove(fixture, [0], 1), 0, 'a letter at another address is another letter');
  t.not(remove(fixture, [0], 0, 'T'), 0);
  t.not(remove(fixture, new Array<number>(DELETED_AT_ONCE_MAX + 1).fill(0)), 0);
  for (const letters of ['', '0', '0@x']) t.not(fixture.ask(32_150, { ...QUEUE, letters }).code, 0, letters);
  t.is(fixture.ask(32_150, { ...QUEUE, letters: '9@0,-1@0' }).code, 0);
  t.is(pulled(fixture).length, 1);
  t.is(remove(fixture, [0]), 0);
  t.is(fixture.ask(215, { topic: DLQ }).code, 0);
  fail(fixture, 'b');
  t.is(pulled(fixture).length, 1, 'a topic that is created again has no deleted letters');
});

test('the table equals a set of offsets, also after a restore, and stays within its limit', async (t) => {
  const ROWS_MAX = 5;
  const offset = fc
    .tuple(fc.nat(4), fc.integer({ min: -2, max: 2 }))
    .map(([block, at]) => Math.max(0, block * BLOCK_OFFSETS + at));
  const command = fc.record({
    queueNumber: fc.nat(1),
    start: fc.oneof({ weight: 5, arbitrary: fc.constant(0) }, { weight: 1, arbitrary: offset }),
    offsets: fc.array(offset, { maxLength: 4 }),
  });
  const topics = {
    queueByNumber: (number: number) => ({ topicName: DLQ, queueId: 0, number, identity: number }),
  };
  const entry = { term: 1, incarnation: 0 };
  const near = [0, 1, 2, 3, 4]
    .flatMap((block) => [-2, -1, 0, 1, 2].map((at) => block * BLOCK_OFFSETS + at))
    .slice(2);
  const property = fc.property(fc.array(command, { maxLength: 12 }), (commands) => {
    let table = new DeletedLetterTable(ROWS_MAX);
    const rows = new Map<string, Buffer>();
    const models = [0, 1].map(() => ({ start: 0, deleted: new Set<number>() }));
    for (const one of commands) {
      const reply = table.commands.deleteLetters.apply({ type: 'deleteLetters', ...one }, { topics }, entry);
      table.takeChanges();
      for (let changes = table.nextChanges(); changes !== null; changes = table.nextChanges()) {
        for (const { key, value } of changes.puts) rows.set(key, value);
        for (const key of changes.deletes) rows.delete(key);
      }
      t.is(table.rowCount, rows.size);
      t.true(rows.size <= ROWS_MAX);
      table = new DeletedLetterTable(ROWS_MAX);
      for (const value of rows.values()) table.restoreRow(value);
      const model = models[one.queueNumber] as (typeof models)[number];
      const stored = table.of(one.queueNumber);
      if (stored === undefined) continue;
      model.start = Math.max(model.start, one.start);
      // A full table may have deleted those at the start of the queue.
      for (const at of one.offsets)
        if (reply !== 'limit-exceeded' || at < stored.start) model.deleted.add(at);
      t.deepEqual(
        near.filter((at) => stored.has(at)),
        near.filter((at) => at < model.start || model.deleted.has(at)),
      );
      t.is(stored.countFrom(stored.start), [...model.deleted].filter((at) => at >= stored.start).length);
    }
  });
  await fc.assert(property, { seed: 42, numRuns: 60 });
});

import test from 'ava';
import { DeletedLetterTable } from '../../src/machine/tables/deleted-letters.ts';
import type { Queue } from '../../src/machine/tables/queues.ts';
import { MARKS_PER_ROW, ResentLetterTable } from '../../src/machine/tables/resent-letters.ts';
import type { CommandReply } from '../../src/machine/table.ts';

const ENTRY = { term: 1, incarnation: 1 };

/** A table of two rows, and one queue. */
class Subject {
  readonly table = new ResentLetterTable(2);
  readonly deletedLetters = new DeletedLetterTable();
  queue: Queue = { topicName: '%DLQ%g', queueId: 0, number: 3, identity: 4_096 };
  readonly topics = { queueByNumber: (): Queue => this.queue };
  #time = 0;

  /** The times count the calls. */
  mark(offsets: readonly number[], change: object = {}): CommandReply {
    const time = (this.#time += 1);
    const command = {
      type: 'storeCopies',
      ...this.#place,
      attempt: `${time}`,
      offsets,
      again: false,
      time,
    } as const;
    return this.table.commands.storeCopies.apply({ ...command, ...change }, this, ENTRY);
  }

  delete(offsets: readonly number[]): void {
    const command = { type: 'deleteLetters', ...this.#place, start: 0, offsets } as const;
    this.deletedLetters.commands.deleteLetters.apply(command, this, ENTRY);
  }

  times(...offsets: number[]): number[] {
    return offsets.map((offset) => this.table.timeOf(this.queue, offset));
  }

  get #place(): { queueNumber: number; queueIdentity: number } {
    return { queueNumber: this.queue.number, queueIdentity: this.queue.identity };
  }
}

test('a command marks all its letters or none, and a repetition has no effect', (t) => {
  const subject = new Subject();
  t.is(subject.mark([0, MARKS_PER_ROW]), 'changed');
  t.is(subject.mark([1, 0]), 'unchanged');
  t.is(subject.mark([0], { again: true }), 'changed');
  t.is(subject.mark([0], { again: true, attempt: '3' }), 'unchanged');
  t.deepEqual(subject.times(0, 1, MARKS_PER_ROW), [3, 0, 1]);
});

test('a full table drops only the rows of letters that are gone', (t) => {
  const subject = new Subject();
  subject.mark([0, 1, MARKS_PER_ROW]);
  t.is(subject.mark([2]), 'changed');
  subject.delete([0, 2]);
  t.is(subject.mark([3, 2 * MARKS_PER_ROW]), 'limit-exceeded');
  t.deepEqual(subject.times(1, 3), [1, 0]);
  subject.delete([1]);
  t.is(subject.mark([2 * MARKS_PER_ROW]), 'changed');
  t.deepEqual(subject.times(MARKS_PER_ROW, 2 * MARKS_PER_ROW), [1, 4]);
});

test('a later queue with the same number has no marks, and gets their room', (t) => {
  const subject = new Subject();
  subject.mark([0, MARKS_PER_ROW]);
  subject.queue = { ...subject.queue, identity: 8_192 };
  t.deepEqual(subject.times(0), [0]);
  t.is(subject.mark([0], { queueIdentity: 4_096 }), 'invalid');
  t.is(subject.mark([0, MARKS_PER_ROW]), 'changed');
});

test('the rows of a checkpoint restore the marks', (t) => {
  const subject = new Subject();
  const time = Date.UTC(2027, 0, 1);
  subject.mark([5, MARKS_PER_ROW + 1], { time });
  subject.table.takeChanges();
  const restored = new ResentLetterTable();
  for (const { value } of subject.table.nextChanges()?.puts ?? []) restored.restoreRow(value);
  t.deepEqual(
    [4, 5, MARKS_PER_ROW + 1].map((offset) => restored.timeOf(subject.queue, offset)),
    [0, time, time],
  );
});

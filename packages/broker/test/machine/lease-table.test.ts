import { deepStrictEqual, strictEqual } from 'node:assert';
import test from 'ava';
import * as fc from 'fast-check';
import { LeaseEnding, type LeaseTable } from '../../src/machine/tables/leases/lease-table.ts';
import type { LeaseView } from '../../src/machine/tables/leases/leased-queue.ts';
import { machineLimits } from '../../src/machine/machine-limits.ts';
import { ENTRY, NO_CURSORS, range, Subject } from './lease-subject.ts';

function contentOf(table: LeaseTable): unknown {
  const queue = table.of('g', 'T', 0);
  const owners = [...table.owners()].map(({ name }) => name).sort();
  return {
    count: table.count,
    held: queue?.heldCount ?? 0,
    next: queue?.next,
    owners,
    rows: queue?.list(0, Infinity) ?? [],
    copies: new Map(queue?.copies),
  };
}

/** The rules of the table on a Map. */
class Model {
  readonly rows = new Map<number, LeaseView>();
  readonly copies = new Map<number, number>();
  next = 0;

  get floor(): number {
    return Math.min(this.next, ...this.rows.keys());
  }

  get content(): unknown {
    const rows = [...this.rows.values()];
    const owners = [...new Set(rows.flatMap(({ owner }) => owner ?? []))].sort();
    const next = rows.length === 0 ? undefined : this.next;
    return {
      count: rows.length,
      held: rows.filter(({ held }) => held).length,
      next,
      owners,
      rows,
      copies: new Map(this.copies),
    };
  }

  pick(from: number, count: number): LeaseView[] {
    return [...this.rows.values()].slice(from % (this.rows.size || 1)).slice(0, count);
  }
}

const some = { from: fc.nat(400), count: fc.constantFrom(1, 3, 300) };
const owner = fc.constantFrom('', 'a', 'b');
const step = fc.oneof(
  fc.record({
    type: fc.constant('take'),
    count: some.count,
    gap: fc.constantFrom(1, 1, 100),
    owner,
    late: fc.boolean(),
  }),
  fc.record({ type: fc.constant('take again'), ...some, owner }),
  fc.record({ type: fc.constant('settle'), ...some, ending: fc.constantFrom(0, 0, 1, 2, 3) }),
  fc.record({ type: fc.constant('settle'), ...some, ending: fc.constant(0) }),
  fc.record({ type: fc.constant('copy'), ...some }),
  fc.record({ type: fc.constant('release owner'), owner }),
  fc.record({ type: fc.constant('commit'), offset: fc.nat(600), force: fc.boolean() }),
  fc.record({ type: fc.constant('checkpoint') }),
);
type Step = typeof step extends fc.Arbitrary<infer Value> ? Value : never;

function play(one: Step, time: number, subject: Subject, model: Model): void {
  const { table, needs } = subject;
  const lease = 1_000 + time;
  const visibleAt = time + 3;
  const hold = (offset: number, name: string): void =>
    void model.rows.set(offset, { offset, lease, held: true, visibleAt, attempts: 1, owner: name || null });
  if (one.type === 'take') {
    const from = model.next + (one.late ? 1 : 0);
    const offsets = range(0, one.count).map((i) => from + i * one.gap);
    const to = from + one.count * one.gap;
    subject.take(offsets, from, to, { lease, time, visibleAt, owner: one.owner });
    if (one.late) return;
    for (const offset of offsets) hold(offset, one.owner);
    model.next = to;
  } else if (one.type === 'take again') {
    const rows = model.pick(one.from, one.count);
    subject.take(
      rows.map(({ offset }) => offset),
      0,
      0,
      { lease, time, visibleAt, owner: one.owner },
    );
    if (rows.every((row) => row.visibleAt <= time)) for (const { offset } of rows) hold(offset, one.owner);
  } else if (one.type === 'settle') {
    const rows = model.pick(one.from, one.count);
    const named = rows[0]?.lease ?? 0;
    subject.settle(
      rows.map(({ offset }) => offset),
      named,
      one.ending,
      time,
    );
    for (const row of rows.filter((other) => other.lease === named)) {
      const attempts = row.attempts - (row.held && one.ending === LeaseEnding.RELEASE_UNCOUNTED ? 1 : 0);
      if (one.ending === LeaseEnding.ACKNOWLEDGE) model.rows.delete(row.offset);
      else if (one.ending !== LeaseEnding.EXTEND)
        model.rows.set(row.offset, { ...row, held: false, owner: null, attempts, visibleAt: time + 5 });
      else if (row.held) model.rows.set(row.offset, { ...row, visibleAt: time + 5 });
    }
  } else if (one.type === 'copy') {
    const offsets = [...model.pick(one.from, one.count).map(({ offset }) => offset), model.next];
    const place = { group: 'g', topic: 'T', topicIncarnation: 0, queueId: 0 };
    table.commands.copyLeases.apply(
      { type: 'copyLeases', ...place, offsets, copies: offsets.map((_, i) => i * time) },
      needs,
      ENTRY,
    );
    offsets.forEach((offset, i) => model.copies.set(offset, i * time));
  } else if (one.type === 'release owner') {
    const command = { type: 'releaseOwners', group: 'g', owners: [one.owner], time } as const;
    while (table.commands.releaseOwners.apply(command, needs, ENTRY) === 'changed');
    for (const row of model.rows.values())
      if (row.owner === one.owner)
        model.rows.set(row.offset, { ...row, held: false, owner: null, visibleAt: time });
  } else if (one.type === 'commit') {
    const commit = { group: 'g', topic: 'T', queueId: 0, offset: one.offset };
    needs.offsets.commit(commit, one.force);
    table.offsetStored(commit, one.force, needs.offsets);
    for (const offset of model.rows.keys()) if (one.force || offset < one.offset) model.rows.delete(offset);
    model.next = one.force ? one.offset : Math.max(model.next, one.offset);
  }
  for (const offset of model.copies.keys()) if (!model.rows.has(offset)) model.copies.delete(offset);
}

test('the table follows its model, and a checkpoint holds the moment at which it began', async (t) => {
  const follows = (steps: readonly Step[]): void => {
    const subject = new Subject();
    const model = new Model();
    let begun = model.content;
    for (const [time, one] of [
      ...steps,
      { type: 'checkpoint' } as const,
      { type: 'checkpoint' } as const,
    ].entries()) {
      play(one, time, subject, model);
      deepStrictEqual(contentOf(subject.table), model.content);
      strictEqual(subject.needs.offsets.get('g', 'T', 0) ?? 0, model.floor);
      if (one.type !== 'checkpoint') continue;
      while (subject.write());
      deepStrictEqual(contentOf(subject.restored()), begun);
      subject.table.takeChanges();
      begun = model.content;
    }
  };
  await t.notThrowsAsync(
    fc.assert(fc.property(fc.array(step, { maxLength: 30, size: 'max' }), follows), {
      seed: 1,
      numRuns: 150,
    }),
  );
});

test('a take for an earlier topic or group, a malformed one and one beyond a limit change nothing', (t) => {
  const subject = new Subject();
  const { queueLeasesMax, groupLeasesMax } = machineLimits;
  t.is(subject.take([0], 0, 1, { groupIncarnation: 7 }), 'unchanged');
  const part = {
    topic: 'T',
    topicIncarnation: 7,
    queueId: 0,
    from: 0,
    to: 1,
    offsets: [0],
    attempts: [1],
    keys: [],
    ...NO_CURSORS,
  };
  t.is(subject.take([], 0, 0, { queues: [part] }), 'unchanged');
  t.is(subject.take([1, 0], 0, 2), 'invalid');
  t.is(subject.take(range(0, queueLeasesMax + 1), 0, queueLeasesMax + 1), 'limit-exceeded');
  t.is(subject.table.count, 0);
  const full = groupLeasesMax / queueLeasesMax;
  for (const queueId of range(0, full))
    subject.take(range(0, queueLeasesMax), 0, queueLeasesMax, {}, queueId);
  t.is(subject.take([0], 0, 1, {}, full), 'limit-exceeded');
  t.is(subject.take([0], 0, 1, { group: 'other' }), 'changed');
});

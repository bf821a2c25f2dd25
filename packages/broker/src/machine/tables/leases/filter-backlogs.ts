import type { ledgermq } from '#generated/command.js';
import { machineLimits } from '../../machine-limits.ts';
import type { Plain } from '../../proto-fields.ts';

/**
 * The messages of one queue that wait for one filter; see command.proto. A change replaces the object, so a
 * checkpoint may keep it.
 */
export type FilterBacklog = Plain<ledgermq.machine.FilterBacklog>;
export type BacklogAdvance = Plain<ledgermq.machine.BacklogAdvance>;
/** The filters that decide which messages of its ranges belong to a backlog. */
export type Selection = Pick<FilterBacklog, 'filter' | 'served'>;

export function firstOf({ ranges }: FilterBacklog): number {
  return ranges[0] as number;
}

export function endOf({ ranges }: FilterBacklog): number {
  return ranges.at(-1) as number;
}

/** The first offset from `offset` on that lies in a range of the backlog; Infinity if there is none. */
export function seekIn({ ranges }: FilterBacklog, offset: number): number {
  const at = rangeAfter(ranges, offset);
  return at === ranges.length ? Infinity : Math.max(offset, ranges[at] as number);
}

/**
 * The number of a backlog's messages from this offset on. If the backlog begins earlier, they are assumed to
 * be evenly spread.
 */
export function messagesIn({ ranges, count }: FilterBacklog, offset: number): number {
  const all = Math.max(1, count);
  if (offset <= (ranges[0] as number)) return all;
  return Math.ceil((all * lengthOf(rangesFrom(ranges, offset))) / lengthOf(ranges));
}

export function isSameSelection(a: Selection, b: Selection): boolean {
  return (
    a.filter === b.filter &&
    a.served.length === b.served.length &&
    a.served.every((name, at) => name === b.served[at])
  );
}

/** Whether a command may add this backlog to a queue whose next offset is `next`. */
export function isWellFormedBacklog({ ranges, readers }: FilterBacklog, next: number): boolean {
  return (
    ranges.length > 0 &&
    ranges.length % 2 === 0 &&
    readers.length === 0 &&
    ranges.every((offset, at) => offset > (ranges[at - 1] ?? -1) && offset <= next)
  );
}

/**
 * The messages of one queue that wait for filters without members.
 *
 * Such a filter may be absent for days, so its messages cannot have a row each. A backlog names them instead: ranges of offsets, the
 * filter that accepts them, and the filters that were served meanwhile. The table never evaluates a filter; the master does.
 *
 * A message that a backlog names is unacknowledged, and no cursor delivers it. At a limit, a backlog names more messages than it should,
 * and never fewer.
 *
 * Example: the only member changes from `paid || viewed` to `paid` at offset 100, and the queue is at 900 now. One backlog has the filter
 * `paid || viewed`, the served filter `paid` and the range from 100 to 900. See docs/decisions/0097-filter-backlogs.md.
 */
export class FilterBacklogs {
  /** The backlogs, in the order of their creation. */
  all: readonly FilterBacklog[] = [];
  /** The number of changes, apart from those of receives, which only add messages at the end. */
  revision = 0;

  /** The lowest offset of any backlog; Infinity if there is none. */
  get first(): number {
    let first = Infinity;
    for (const backlog of this.all) first = Math.min(first, firstOf(backlog));
    return first;
  }

  /** The estimated number of messages in all backlogs from this offset on. */
  countFrom(offset: number): number {
    let sum = 0;
    for (const backlog of this.all) sum += messagesIn(backlog, offset);
    return sum;
  }

  /** Adds messages to the backlog with their selection, unless a reader of that is past them. */
  add(added: FilterBacklog): void {
    const from = firstOf(added);
    let at = this.all.findLastIndex(
      (one) => isSameSelection(one, added) && one.readers.every(({ offset }) => offset <= from),
    );
    // Without served filters, each filter needs only one backlog.
    const served = at < 0 && !this.#hasRoomFor(added) ? [] : added.served;
    if (served !== added.served)
      at = this.all.findIndex((one) => one.filter === added.filter && one.served.length === 0);
    const known = this.all[at];
    if (known === undefined) this.all = [...this.all, { ...added, served }];
    else {
      this.all = this.all.with(at, {
        ...known,
        ranges: unionOf(known.ranges, added.ranges),
        count: known.count + added.count,
        readers: known.readers.filter(({ offset }) => offset <= from),
      });
    }
    this.#limitRanges();
  }

  /** Removes the messages that have been read, and the backlogs that end with them. */
  advance(advances: readonly BacklogAdvance[]): void {
    const all = [...this.all];
    for (const { index, reader, to, count } of advances) {
      const known = all[index] as FilterBacklog;
      const others = known.readers.filter(({ filter }) => filter !== reader);
      const readers = [...others, { filter: reader, offset: to }].slice(-machineLimits.backlogReadersMax);
      all[index] = {
        ...known,
        ...(reader === '' ? { ranges: rangesFrom(known.ranges, to) } : { readers }),
        count: Math.max(0, known.count - count),
      };
    }
    this.all = all.filter(({ ranges }) => ranges.length > 0);
    this.revision += 1;
  }

  removeBefore(offset: number): void {
    if (this.first >= offset) return;
    this.advance(
      this.all.map((backlog, index) => {
        const count = messagesIn(backlog, 0) - messagesIn(backlog, offset);
        return { index, reader: '', to: offset, count };
      }),
    );
  }

  #hasRoomFor(added: FilterBacklog): boolean {
    let characters = 0;
    for (const { filter, served } of [...this.all, added])
      characters += served.reduce((sum, name) => sum + name.length, filter.length);
    return (
      this.all.length < machineLimits.queueBacklogsMax && characters <= machineLimits.backlogCharactersMax
    );
  }

  /** Closes the shortest gaps between ranges. The acknowledged messages in them are then delivered again. */
  #limitRanges(): void {
    let excess = -machineLimits.backlogRangesMax;
    for (const { ranges } of this.all) excess += ranges.length / 2;
    if (excess <= 0) return;
    const gapBefore = (ranges: readonly number[], at: number): number =>
      (ranges[at] as number) - (ranges[at - 1] as number);
    const gaps: number[] = [];
    for (const { ranges } of this.all)
      for (let at = 2; at < ranges.length; at += 2) gaps.push(gapBefore(ranges, at));
    const closed = Float64Array.from(gaps).sort().subarray(0, excess);
    const longest = closed.at(-1) ?? 0;
    let ties = closed.length - closed.indexOf(longest);
    this.all = this.all.map((backlog) => {
      const ranges = backlog.ranges.slice(0, 2);
      for (let at = 2; at < backlog.ranges.length; at += 2) {
        const gap = gapBefore(backlog.ranges, at);
        if (gap < longest || (gap === longest && (ties -= 1) >= 0)) ranges.pop();
        else ranges.push(backlog.ranges[at] as number);
        ranges.push(backlog.ranges[at + 1] as number);
      }
      return { ...backlog, ranges };
    });
  }
}

/** The position in `ranges` of the first range that ends after the offset. */
function rangeAfter(ranges: readonly number[], offset: number): number {
  let [low, high] = [0, ranges.length / 2];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((ranges[2 * middle + 1] as number) <= offset) low = middle + 1;
    else high = middle;
  }
  return 2 * low;
}

function rangesFrom(ranges: readonly number[], offset: number): number[] {
  const rest = ranges.slice(rangeAfter(ranges, offset));
  if (rest.length > 0) rest[0] = Math.max(rest[0] as number, offset);
  return rest;
}

function lengthOf(ranges: readonly number[]): number {
  return ranges.reduce((sum, offset, at) => (at % 2 === 0 ? sum - offset : sum + offset), 0);
}

function unionOf(a: readonly number[], b: readonly number[]): number[] {
  const union: number[] = [];
  for (let [inA, inB] = [0, 0]; inA < a.length || inB < b.length;) {
    const isOfA = (a[inA] ?? Infinity) <= (b[inB] ?? Infinity);
    const from = (isOfA ? a[inA] : b[inB]) as number;
    const to = (isOfA ? a[inA + 1] : b[inB + 1]) as number;
    if (isOfA) inA += 2;
    else inB += 2;
    if (from > (union.at(-1) ?? -1)) union.push(from, to);
    else union.push(Math.max(to, union.pop() as number));
  }
  return union;
}

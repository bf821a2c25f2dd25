import type { CommandOf } from '../../command.ts';
import { isWellFormedBacklog } from './filter-backlogs.ts';
import { CursorKind, cursorIdOf } from './key-cursors.ts';
import type { Holder, LeaseRows } from './lease-rows.ts';
import type { LeasedQueue } from './leased-queue.ts';

/** The part of a `takeLeases` command for one queue; see command.proto. */
export type TakenQueue = CommandOf<'takeLeases'>['queues'][number];

/** Whether the offsets of a part ascend and lie within their ranges. Any other part would break the order of the rows. */
export function isWellFormed({ from, to, offsets, attempts, resumed, deferred, kept }: TakenQueue): boolean {
  return (
    to >= from &&
    attempts.length === offsets.length &&
    ascends(offsets, 0, to === from ? Infinity : to) &&
    resumed.every((one) => one.to > one.from && ascends(one.offsets, one.from, one.to)) &&
    (resumed.length < 2 || new Set(resumed.map(cursorIdOf)).size === resumed.length) &&
    kept.every((one) => to > from && isWellFormedBacklog(one, to)) &&
    deferred.every(
      ({ key, kind, first, last }) => key + kind !== 0 && from <= first && first <= last && last < to,
    )
  );
}

/** The number of a part's first offsets that must have a row already. */
export function knownCount({ from, to, offsets }: TakenQueue): number {
  const firstNew = to > from ? offsets.findIndex((offset) => offset >= from) : -1;
  return firstNew < 0 ? offsets.length : firstNew;
}

/**
 * Whether the master's choice can still be applied. A settlement, a commit or a reset may have been applied
 * since the master made it.
 */
export function isPossible(
  part: TakenQueue,
  queue: LeasedQueue | undefined,
  lease: number,
  now: number,
): boolean {
  const known = part.offsets.slice(0, knownCount(part));
  if (queue === undefined) return part.to > part.from && known.length + part.resumed.length === 0;
  const { rows, cursors } = queue;
  if (part.resumed.length > 0 && part.backlogRevision !== queue.backlogs.revision) return false;
  const mayTakeAgain = (offset: number): boolean => {
    const slot = rows.find(offset);
    return (
      slot >= 0 &&
      !rows.hasSucceeded(slot) &&
      (rows.visibleAt(slot) <= now || (rows.isHeld(slot) && rows.lease(slot) === lease))
    );
  };
  return (
    known.every(mayTakeAgain) && part.resumed.every((one) => cursors.get(cursorIdOf(one))?.first === one.from)
  );
}

/** The number of rows and cursors that a part adds at most. */
export function growthOf(part: TakenQueue, queue: LeasedQueue | undefined): number {
  let added = part.offsets.length - knownCount(part);
  for (const { offsets } of part.resumed) added += offsets.length;
  for (const cursor of part.deferred) if (queue?.cursors.get(cursorIdOf(cursor)) === undefined) added += 1;
  return added;
}

export function handedOutIn({ attempts, resumed }: TakenQueue): number {
  let count = 0;
  for (const attempt of attempts) if (attempt > 0) count += 1;
  for (const { offsets } of resumed) count += offsets.length;
  return count;
}

/** Writes the rows of a receive, those of each key in the order of their offsets. */
export function addRows(rows: LeaseRows, part: TakenQueue, holder: Holder): void {
  const { offsets, attempts, keys, sizes } = part;
  const begunRuns = part.runs ? new Set<number>() : null;
  const handOut = (slot: number, attempt: number, size: number): void => {
    const key = rows.key(slot);
    rows.handOut(slot, holder, attempt, size, begunRuns?.has(key) === true);
    if (key !== 0) begunRuns?.add(key);
  };
  const known = knownCount(part);
  for (let i = 0; i < known; i += 1)
    if (attempts[i] !== 0) handOut(rows.find(offsets[i] as number), attempts[i] as number, itemOf(sizes, i));

  const resumed: { offset: number; key: number; size: number }[] = [];
  for (const one of part.resumed)
    one.offsets.forEach((offset, i) =>
      resumed.push({ offset, key: one.kind === CursorKind.KEY ? one.key : 0, size: itemOf(one.sizes, i) }),
    );
  const slots = rows.openEach(resumed.sort((a, b) => a.offset - b.offset).map(({ offset }) => offset));
  resumed.forEach(({ offset, key, size }, i) => {
    rows.put(slots[i] as number, offset, key, holder.order, 0);
    handOut(slots[i] as number, 1, size);
  });

  if (known === offsets.length) return;
  for (
    let i = known, slot = rows.open(part.from, offsets.length - known);
    i < offsets.length;
    i += 1, slot += 1
  ) {
    rows.put(slot, offsets[i] as number, itemOf(keys, i), holder.order, 0);
    if (attempts[i] === 0) rows.schedule(slot, 0);
    else handOut(slot, attempts[i] as number, itemOf(sizes, i));
  }
}

/** Records for which topic a part hands out its messages, if it is one of a retry topic. */
export function addOrigins(queue: LeasedQueue, { origin, offsets, attempts, resumed }: TakenQueue): void {
  if (origin === 0) return;
  for (const [i, offset] of offsets.entries()) if (attempts[i] !== 0) queue.setOrigin(offset, origin);
  for (const one of resumed) for (const offset of one.offsets) queue.setOrigin(offset, origin);
}

/** An item of a command's list. A list whose items are all 0 is stored empty. */
function itemOf(list: readonly number[], at: number): number {
  return at < list.length ? (list[at] as number) : 0;
}

/** Whether the offsets ascend, from `from` on and below `to`. */
export function ascends(offsets: readonly number[], from: number, to: number): boolean {
  return offsets.every(
    (offset, i) => (i === 0 ? offset >= from : offset > (offsets[i - 1] as number)) && offset < to,
  );
}

import { isDeepStrictEqual } from 'node:util';
import { mergedRanges, OFFSET_RANGES_MAX, offsetsIn, rangesOf, type OffsetRange } from '@ledgermq/protocol';
import { finishedRanges, lastEnds, passedEpoch } from '../../machine/tables/key-epochs.ts';
import type { GroupQueue } from '../../machine/tables/leases/leased-queue.ts';
import type { ServiceContext } from '../common/service-context.ts';
import type { KeyHolds } from './key-holds.ts';

interface Position extends GroupQueue {
  readonly offset: number;
}

/** What a pull may get of a topic whose keys have moved. */
export interface PullSpan extends OffsetRange {
  /** The messages before an offset that the consumer must keep back. */
  heldBefore(end: number): OffsetRange[];
}

/** Applies the holds of moved keys to consumers that pull in order, which they show by locking their queues. */
export class OrderedPulls {
  readonly #context: ServiceContext;
  readonly #holds: KeyHolds;

  constructor(context: ServiceContext, holds: KeyHolds) {
    this.#context = context;
    this.#holds = holds;
  }

  /** Null if nothing restricts the pull. */
  spanOf({ group, topic, queueId, offset, byKey }: Position & { readonly byKey?: boolean }): PullSpan | null {
    const { replica } = this.#context;
    const row = replica.tables.keyEpochs.get(topic);
    if (row === undefined || replica.queueLocks.holderOf(group, topic, queueId) === undefined) return null;
    const hold = this.#holds.of(group, topic);
    const finished = finishedRanges(row, group, queueId, replica.groups).find(({ to }) => to > offset);
    if (hold === null && finished === undefined) return null;
    if (finished !== undefined && finished.from <= offset)
      return { from: finished.to, to: finished.to, heldBefore: () => [] };
    const passesOver = byKey === true;
    const end = hold?.endOfRead(queueId, offset, passesOver) ?? Infinity;
    return {
      from: offset,
      to: Math.min(end, finished?.from ?? Infinity, offset + OFFSET_RANGES_MAX),
      heldBefore(to) {
        if (hold === null || !passesOver) return [];
        const isFree = hold.freeIn(queueId);
        return rangesOf(offsetsIn([{ from: offset, to }]).filter((one) => !isFree(one)));
      },
    };
  }

  /** Those of the messages that a consumer keeps back which need not wait any more. */
  freeAmong({ group, topic, queueId }: GroupQueue, held: readonly OffsetRange[]): readonly OffsetRange[] {
    const hold = held.length === 0 ? null : this.#holds.of(group, topic);
    return hold === null ? held : rangesOf(offsetsIn(held).filter(hold.freeIn(queueId)));
  }

  /** Stores what a consumer has finished beyond its committed offset, if other keys may wait for that. It repeats this with each commit. */
  finished({ group, topic, queueId, offset }: Position, reported: readonly OffsetRange[]): void {
    const { replica } = this.#context;
    const { tables, offsets, groups } = replica;
    const row = tables.keyEpochs.get(topic);
    if (row === undefined || reported.length === 0) return;
    // After a reset, the report may be from before it.
    if (offsets.get(group, topic, queueId) !== offset || offsets.wasForced(group, topic, queueId)) return;
    if (passedEpoch(row, group, groups) >= row.openEpoch) return;
    const end = lastEnds(row)[queueId] ?? 0;
    const ranges = mergedRanges(reported.map(({ from, to }) => ({ from, to: Math.min(to, end) })));
    const known = mergedRanges(finishedRanges(row, group, queueId, groups));
    if (!isDeepStrictEqual(mergedRanges([...known, ...ranges]), known))
      replica.proposer.propose({
        type: 'finishOffsets',
        topic,
        revision: row.revision,
        group,
        queueId,
        ranges,
      });
  }
}

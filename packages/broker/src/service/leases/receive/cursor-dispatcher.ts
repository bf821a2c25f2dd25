import type { Buffer } from 'node:buffer';
import { recordQueueOffset, recordTotalSize } from '@ledgermq/protocol';
import {
  CursorKind,
  cursorIdOf,
  messagesFrom,
  type KeyCursor,
} from '../../../machine/tables/leases/key-cursors.ts';
import { Order } from '../../../machine/tables/leases/lease-rows.ts';
import type { LeasedQueue } from '../../../machine/tables/leases/leased-queue.ts';
import type { MessageFilter, ReadLimits } from '../../../replica/group-port.ts';
import { tagCursorOf } from '../../keys/key-cache.ts';
import type { QueueView } from './queue-view.ts';
import type { PlannedQueue, ResumedKey, ReceivePlan } from './receive-plan.ts';

/** The number of cached keys whose search takes as long as dispatching one message. */
const SEARCHED_PER_MESSAGE = 1_024;
/** Free cursors that a round looks at in one queue. */
const LISTED_MAX = 1_024;
const READ_FOR_KEYS: ReadLimits = { countMax: 256, bytesMax: 1_048_576, filter: null };
const BY_INDEX = { needsRecord: false, matches: () => true, work: 0, costly: false, bytes: 0 };

/**
 * Dispatches the messages that wait at the cursors of one queue, for one round.
 *
 * A cursor stores only a range of offsets, so this class searches the range for the messages of the cursor's
 * key or tag. With an order, the cursor of a key is free only while that key has no row. That keeps its
 * messages behind the earlier ones.
 */
export class CursorDispatcher {
  readonly #queue: QueueView;
  readonly #leased: LeasedQueue;
  /** Some free cursors for each filter, the oldest last. */
  readonly #lists = new Map<MessageFilter | null, KeyCursor[]>();
  /**
   * The cursors that this round has moved. Each moves only once, so that no receive depends on whether the
   * lease table accepts another.
   */
  readonly #moved = new Set<KeyCursor>();

  constructor(queue: QueueView, leased: LeasedQueue) {
    this.#queue = queue;
    this.#leased = leased;
  }

  get hasFree(): boolean {
    const [first] = this.#free();
    return first !== undefined;
  }

  dispatch(plan: ReceivePlan, part: PlannedQueue): void {
    const queue = this.#queue;
    const orderedEnd = queue.orderedEndFor(plan);
    const free = this.#listFor(plan, orderedEnd);
    while (free.length > 0 && plan.hasRoomIn(part) && !queue.round.budget.spent && queue.room() > 0) {
      const cursor = free.pop() as KeyCursor;
      if (this.#moved.has(cursor) || this.#runsElsewhere(cursor)) continue;
      // Keys that advance together read the same part of the log.
      const share = Math.ceil((plan.rules.countMax - plan.count) / (free.length + 1));
      const resumed = {
        key: cursor.key,
        kind: cursor.kind,
        from: cursor.first,
        to: Math.max(cursor.first, queue.minOffset),
        offsets: [],
        sizes: [],
      };
      const end = Math.min(cursor.last + 1, queue.heldFrom(cursor.key), orderedEnd);
      const count = Math.min(share, part.countMax, queue.room());
      const isWarm =
        cursor.kind === CursorKind.KEY
          ? this.#resume(plan, part, resumed, end, Math.min(count, part.runMax))
          : this.#resumeTag(plan, part, resumed, end, this.#goesSingly(cursor) ? 1 : count);
      // Another receive of this round may add messages behind the last one.
      resumed.to = Math.min(resumed.to, cursor.last + 1);
      if (resumed.to > resumed.from) {
        this.#moved.add(cursor);
        part.resumed.push(resumed);
        if (cursor.kind === CursorKind.KEY && resumed.offsets.length > 0) queue.noteRunning(cursor.key);
        if (cursor.first < queue.minOffset)
          part.lost += messagesFrom(cursor, queue.purgedEnd) - messagesFrom(cursor, queue.minOffset);
        if (resumed.to > cursor.last) part.finishedKeys.add(cursorIdOf(cursor));
      }
      if (!isWarm) break;
    }
  }

  #free(): Iterable<KeyCursor> {
    const { rows, cursors } = this.#leased;
    const marks = this.#queue.setAside?.marks;
    if (marks !== undefined && marks.offsets.size > 0) return this.#freeBesideSetAside();
    return this.#queue.order === Order.NONE ? cursors.all() : cursors.free(rows);
  }

  *#freeBesideSetAside(): IterableIterator<KeyCursor> {
    const queue = this.#queue;
    for (const cursor of this.#leased.cursors.all()) {
      if (queue.order === Order.NONE || queue.rowsOf(cursorIdOf(cursor)) === undefined) yield cursor;
    }
  }

  #listFor(plan: ReceivePlan, orderedEnd: number): KeyCursor[] {
    const known = this.#lists.get(plan.rules.filter);
    if (known !== undefined) return known;
    const list: KeyCursor[] = [];
    for (const cursor of this.#free()) {
      if (cursor.first >= Math.min(this.#queue.heldFrom(cursor.key), orderedEnd)) continue;
      if (this.#goesSingly(cursor) && this.#leased.firstAwaited < cursor.first) continue;
      if (this.#isLeft(plan, cursor) || this.#runsElsewhere(cursor)) continue;
      if (list.push(cursor) === LISTED_MAX) break;
    }
    this.#lists.set(plan.rules.filter, list);
    return list.sort((a, b) => b.first - a.first);
  }

  #runsElsewhere({ key, kind }: KeyCursor): boolean {
    return kind === CursorKind.KEY && this.#queue.runsElsewhere(key);
  }

  /**
   * Whether a cursor is known to wait for a member with another filter. A cursor may stand at a message of
   * another key or tag, which says nothing about its own messages.
   */
  #isLeft(plan: ReceivePlan, { key, kind, first }: KeyCursor): boolean {
    const { round, groupQueue, keyCacheId } = this.#queue;
    if (!this.#queue.isLeft(plan, first)) return false;
    if (kind === CursorKind.KEY) return !round.inputs.keys.hasOther(keyCacheId, first, key);
    const [entry] = round.inputs.replica.queues.entries(groupQueue.topic, groupQueue.queueId, first, 1);
    return entry !== undefined && entry.tagsCode >>> 0 === key;
  }

  /**
   * Dispatches up to `count` messages from the cursor of a key, and moves `resumed.to` towards `end`. Returns
   * false if the cursor has to wait for the disk.
   */
  #resume(plan: ReceivePlan, part: PlannedQueue, resumed: ResumedKey, end: number, count: number): boolean {
    const queue = this.#queue;
    const { round, keyCacheId } = queue;
    const { key } = resumed;
    while (resumed.to < end) {
      const from = (resumed.to = this.#seek(key, resumed.to, end));
      if (from === end || resumed.offsets.length === count || plan.full || round.budget.spent) break;
      if (!round.inputs.keys.has(keyCacheId, from)) {
        if (!this.#readKeys(from)) return false;
        continue;
      }
      const countMax = count - resumed.offsets.length;
      const offsets = [from];
      for (let next = from; offsets.length < countMax; offsets.push(next)) {
        next = this.#seek(key, next + 1, Math.min(end, from + SEARCHED_PER_MESSAGE));
        if (next >= Math.min(end, from + SEARCHED_PER_MESSAGE) || !round.inputs.keys.has(keyCacheId, next))
          break;
      }
      const bytesMax = plan.rules.bytesMax - plan.bytes;
      const read = queue.read(from, {
        countMax: offsets.length,
        bytesMax,
        filter: null,
        only: new Set(offsets),
      });
      if (read === null) return false;
      if (!this.#dispatchRecords(plan, part, resumed, read.bytes)) return true;
      resumed.to = Math.min(read.nextOffset, (offsets.at(-1) as number) + 1);
    }
    return true;
  }

  /**
   * Dispatches up to `count` messages from the cursor of a tag, which it finds by the index of the queue.
   * Returns false if the cursor has to wait for the disk.
   */
  #resumeTag(
    plan: ReceivePlan,
    part: PlannedQueue,
    resumed: ResumedKey,
    end: number,
    count: number,
  ): boolean {
    const queue = this.#queue;
    const filter = { ...BY_INDEX, mayMatch: (tagsCode: number) => tagsCode >>> 0 === resumed.key };
    while (resumed.to < end && resumed.offsets.length < count && !plan.full && !queue.round.budget.spent) {
      const countMax = count - resumed.offsets.length;
      const read = queue.read(resumed.to, {
        countMax,
        bytesMax: plan.rules.bytesMax - plan.bytes,
        filter,
        end,
      });
      if (read === null) return false;
      if (!this.#dispatchRecords(plan, part, resumed, read.bytes)) break;
      resumed.to = read.nextOffset;
    }
    return true;
  }

  /**
   * Whether a tag's cursor delivers one message at a time. It does if its messages have keys, and the group
   * has asked for an order since they were passed over. Their keys are not known, so each message waits for
   * all before it.
   */
  #goesSingly({ kind }: KeyCursor): boolean {
    return kind === CursorKind.KEYED_TAG && this.#queue.order !== Order.NONE;
  }

  /**
   * Adds the cursor's messages among these records to the plan. Returns false if the receive has to stop at a
   * record, whose offset is then `resumed.to`.
   */
  #dispatchRecords(plan: ReceivePlan, part: PlannedQueue, resumed: ResumedKey, bytes: Buffer): boolean {
    const queue = this.#queue;
    for (let at = 0; at < bytes.length; at += recordTotalSize(bytes, at)) {
      resumed.to = recordQueueOffset(bytes, at);
      const isOwn = this.#belongsTo(resumed, bytes, at) && !queue.isInBacklog(bytes, at);
      const recipient = isOwn ? queue.recipientOf(plan, bytes, at) : 'nobody';
      queue.round.budget.spend(1, 0);
      if (recipient === 'nobody') continue;
      if (recipient === 'set-aside') queue.mover?.sweepSoon(resumed.to);
      if (recipient !== 'this-receive' || !plan.addResumed(part, resumed, resumed.to, bytes, at))
        return false;
      queue.useRoom(recordTotalSize(bytes, at));
    }
    return true;
  }

  /**
   * Whether the record at `resumed.to` waits at this cursor. A message within the range of its key's cursor
   * may have a row, or wait at the cursor of its tag.
   */
  #belongsTo({ key, kind, to: offset }: ResumedKey, bytes: Buffer, at: number): boolean {
    const { rows, cursors } = this.#leased;
    if (kind !== CursorKind.KEY) return tagCursorOf(bytes, at).kind === kind;
    if (this.#queue.keyOf(bytes, at) !== key || rows.find(offset) >= 0) return false;
    return cursors.tagCount === 0 || !cursors.spans(tagCursorOf(bytes, at), offset);
  }

  #seek(key: number, from: number, to: number): number {
    const { round, keyCacheId } = this.#queue;
    const found = round.inputs.keys.seek(keyCacheId, key, from, to);
    round.budget.spend((found - from) / SEARCHED_PER_MESSAGE, 0);
    return found;
  }

  /** Adds the keys of the next messages to the cache. Returns false if it has to wait for the disk. */
  #readKeys(from: number): boolean {
    const { round, keyCacheId } = this.#queue;
    const read = this.#queue.read(from, READ_FOR_KEYS);
    if (read === null) return false;
    const { bytes } = read;
    // Deleted dead letters are not read.
    const end = Math.min(read.nextOffset, from + READ_FOR_KEYS.countMax);
    for (let offset = from; offset < end; offset += 1) round.inputs.keys.note(keyCacheId, offset, 0);
    for (let at = 0; at < bytes.length; at += recordTotalSize(bytes, at))
      round.inputs.keys.note(keyCacheId, recordQueueOffset(bytes, at), this.#queue.keyOf(bytes, at));
    round.budget.spend(end - from, 0);
    return true;
  }
}

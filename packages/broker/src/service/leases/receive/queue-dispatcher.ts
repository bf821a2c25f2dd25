import type { Buffer } from 'node:buffer';
import { shapeKeeper } from '@ledgermq/platform';
import { recordQueueOffset, recordTotalSize } from '@ledgermq/protocol';
import { CursorKind, cursorIdOf, type CursorName } from '../../../machine/tables/leases/key-cursors.ts';
import { Order } from '../../../machine/tables/leases/lease-rows.ts';
import type { MessageFilter } from '../../../replica/group-port.ts';
import { tagCursorOf } from '../../keys/key-cache.ts';
import type { WatchRequest } from '../lease-requests.ts';
import type { HasRoom } from './backlog-mover.ts';
import { CursorDispatcher } from './cursor-dispatcher.ts';
import type { QueueView } from './queue-view.ts';
import type { PlannedQueue, ReceivePlan } from './receive-plan.ts';
import { RowDispatcher } from './row-dispatcher.ts';

/**
 * The messages that are read to see whether a queue with busy keys has others, and the size of each read in
 * the search for them.
 */
const PROBED = 64;
const SEARCHED = 512;

const keepShape = shapeKeeper();

/**
 * Dispatches the messages of one queue to the receives of one round.
 *
 * Older messages come first: rows that are visible again, then the messages at the cursors of free keys, then
 * new messages. The dispatcher starts from the applied state and remembers what it has dispatched, so that no
 * two receives get the same message.
 *
 * The group has a single position in the queue. A new message that cannot be dispatched yet must neither
 * block that position nor be lost behind it. So it is added to a cursor if its key is busy, gets a row or
 * joins its tag's cursor if it is for another member, and is added to a backlog if its filter is set aside.
 */
export class QueueDispatcher {
  readonly #queue: QueueView;
  readonly #rows: RowDispatcher | null;
  readonly #cursors: CursorDispatcher | null;
  /** The offset at which the new messages of this round end. */
  readonly #end: number;
  /** The keys of the new messages that this round has dispatched or passed over. */
  readonly #busyKeys = new Set<number>();
  /** The keys whose cursors this round has added to, each with the first offset that it added. */
  readonly #deferredKeys = new Map<number, number>();
  /** The ids of the tags' cursors that this round has added to. */
  readonly #deferredTags = new Set<number>();
  /** The filters of receives for which nothing is left. */
  readonly #drained = new Set<MessageFilter | null>();
  #next: number;
  #closed: boolean;

  /** @param onlyOld whether to dispatch no new messages, because the queue was removed from its topic */
  constructor(queue: QueueView, onlyOld: boolean) {
    keepShape(this);
    const { leased, round, order } = queue;
    const { group, topic, queueId } = queue.groupQueue;
    const { offsets, queueLocks } = round.inputs.replica;
    this.#queue = queue;
    this.#rows = leased === undefined ? null : new RowDispatcher(queue, leased);
    this.#cursors =
      leased === undefined || leased.cursors.size === 0 ? null : new CursorDispatcher(queue, leased);
    this.#next = leased?.next ?? offsets.get(group, topic, queueId) ?? 0;
    this.#end = onlyOld ? 0 : queue.endFrom(this.#next);
    const hasBacklog = queue.mover !== null && queue.mover.positionOf() < Infinity;
    this.#closed =
      !(
        this.#rows?.hasVisible === true ||
        this.#cursors?.hasFree === true ||
        this.#next < this.#end ||
        hasBacklog
      ) ||
      (order === Order.QUEUE && this.#rows?.hasInvisible() === true) ||
      // A member that pulls in order has it.
      queueLocks.holderOf(group, topic, queueId) !== undefined;
  }

  /** Whether the queue has nothing more for this round, except suspects. */
  get closed(): boolean {
    return this.#closed;
  }

  serves({ queueId, withRetryTopic }: WatchRequest): boolean {
    return this.#queue.topicKey === null
      ? queueId === null || queueId === this.#queue.groupQueue.queueId
      : withRetryTopic;
  }

  /** Calls `visit` for each suspect that is due for this receive, or with null for any receive. */
  findSuspects(plan: ReceivePlan | null, visit: (slot: number, dueAt: number) => void): void {
    this.#rows?.findSuspects(plan, visit);
  }

  /** Adds a suspect to an empty plan. Returns whether the receive has got it. */
  dispatchSuspect(plan: ReceivePlan, slot: number): boolean {
    const part = this.#queue.newPart(plan, 0);
    plan.suspect = this.#rows?.dispatchSuspect(plan, part, slot) === true;
    this.#close(plan, part);
    return plan.suspect;
  }

  /**
   * Adds messages of this queue to a plan. If the next new messages all have to wait, it returns a function
   * that searches behind them. That search may take the rest of the round, so the caller tries the other
   * queues first.
   */
  dispatch(plan: ReceivePlan): (() => void) | null {
    const { round, order, subscription } = this.#queue;
    if (this.#closed || this.#drained.has(plan.rules.filter)) return null;
    const part = this.#queue.newPart(plan, this.#next);
    const rowsAreDispatched = this.#rows?.dispatch(plan, part) ?? true;
    // A key that waits for the disk does not hold up the others.
    if (rowsAreDispatched) this.#cursors?.dispatch(plan, part);
    const isBehind = this.#queue.orderedEndFor(plan) < Infinity;
    const mayAdd = rowsAreDispatched && !isBehind && (order !== Order.QUEUE || this.#cursors === null);
    const hasMore = mayAdd && this.#dispatchNew(plan, part, false);
    const end = (): void => {
      this.#close(plan, part);
      if (plan.full || round.budget.spent) return;
      this.#drained.add(plan.rules.filter);
      this.#closed ||=
        !isBehind && this.#queue.filterOf(plan) === subscription.filter && !this.awaitsBacklog(plan);
    };
    if (!hasMore) end();
    return hasMore
      ? () => {
          this.#dispatchNew(plan, part, true);
          end();
        }
      : null;
  }

  /** Whether the next round will bring back messages for this receive from a backlog. */
  awaitsBacklog(plan: ReceivePlan): boolean {
    return this.#queue.mover?.mayHaveMore(this.#queue.filterOf(plan)) === true;
  }

  /**
   * Marks set-aside rows, or else moves messages into or out of backlogs, which needs those marks. Returns
   * whether it has made progress.
   */
  catchUp(hasRoom: HasRoom): boolean {
    const { setAside, mover } = this.#queue;
    if (setAside?.catchUp() === true) return true;
    return (
      (setAside?.marks.unread ?? null) === null && mover?.step(this.#queue.inSubscription(hasRoom)) === true
    );
  }

  /** Adds the messages that the plan's lease already holds. Returns false if one of them cannot be read yet. */
  dispatchAgain(plan: ReceivePlan): boolean {
    if (this.#rows === null) return true;
    const part = this.#queue.newPart(plan, 0);
    const isRead = this.#rows.dispatchAgain(plan, part);
    this.#close(plan, part);
    return isRead;
  }

  #close(plan: ReceivePlan, part: PlannedQueue): void {
    this.#closed ||= this.#queue.order === Order.QUEUE && part.messages.length > 0;
    if (!part.isEmpty) plan.queues.push(part);
  }

  /**
   * Adds new messages to a plan. Unless `searches` is set, it stops at the first read that gives the receive
   * nothing, and returns true.
   */
  #dispatchNew(plan: ReceivePlan, part: PlannedQueue, searches: boolean): boolean {
    const queue = this.#queue;
    const { round } = queue;
    const { countMax, bytesMax } = plan.rules;
    const { filter } = queue.subscription;
    const mayBeBusy = queue.order === Order.KEY && (queue.leased !== undefined || this.#busyKeys.size > 0);
    let most = Math.min(part.countMax, mayBeBusy ? PROBED : Infinity);
    while (plan.hasRoomIn(part) && !round.budget.spent && this.#next < this.#end && queue.room() > 0) {
      if (this.#mustStop(plan)) break;
      const before = plan.count;
      const wanted = searches ? SEARCHED : Math.min(most, countMax - before);
      const read = queue.read(Math.max(this.#next, queue.minOffset), {
        countMax: wanted,
        bytesMax,
        filter,
        end: this.#end,
      });
      if (read === null) break;
      if (this.#next < queue.minOffset) part.expiredFrom = this.#next;
      const stoppedAt = this.#dispatchRecords(plan, part, read.bytes);
      this.#next = part.to = stoppedAt ?? read.nextOffset;
      if (stoppedAt !== null) break;
      if (!searches && plan.count === before) return true;
      most = part.countMax;
    }
    return false;
  }

  /** Whether the receive can neither have the next message nor pass over it, as far as that is known without reading it. */
  #mustStop(plan: ReceivePlan): boolean {
    const queue = this.#queue;
    const isCrowded = queue.isCrowded && queue.isLeft(plan, this.#next);
    queue.round.results.crowded ||= isCrowded;
    return isCrowded || (queue.order === Order.QUEUE && queue.isLeft(plan, this.#next));
  }

  /**
   * Dispatches each record, or notes where it waits. Returns the offset at which the receive has to stop;
   * null if it got past all records.
   */
  #dispatchRecords(plan: ReceivePlan, part: PlannedQueue, bytes: Buffer): number | null {
    const queue = this.#queue;
    const { round } = queue;
    const isFiltered = queue.filterOf(plan) === queue.subscription.filter;
    const hasCursors = queue.order === Order.KEY || queue.hasKeyCursors || queue.defersKeys;
    for (let at = 0; at < bytes.length; at += recordTotalSize(bytes, at)) {
      const offset = recordQueueOffset(bytes, at);
      const key = queue.keyOf(bytes, at);
      if (hasCursors) round.inputs.keys.note(queue.keyCacheId, offset, key);
      round.budget.spend(1, 0);
      if (!plan.hasRoomIn(part) || queue.room() <= 0) return offset;
      if (queue.keepsInBacklog(part, bytes, at) || this.#joinsTag(part, bytes, at)) continue;
      if (
        this.#isFree(part, key, offset) &&
        (isFiltered || queue.recipientOf(plan, bytes, at) === 'this-receive')
      ) {
        if (!plan.add(part, offset, key, queue.earlierAttempts(bytes, at) + 1, bytes, at)) return offset;
        queue.useRoom(recordTotalSize(bytes, at));
        queue.noteRunning(key);
      } else {
        if (queue.order === Order.QUEUE) return offset;
        const hasRoom =
          key !== 0 && hasCursors ? this.#defer(part, key, offset) : this.#passOver(part, key, bytes, at);
        if (!hasRoom) {
          round.results.crowded = true;
          return offset;
        }
      }
      if (key !== 0 && queue.order === Order.KEY) this.#busyKeys.add(key);
    }
    return null;
  }

  /** Whether all earlier messages of the key are acknowledged, or are a run of this receive that may go on. */
  #isFree(part: PlannedQueue, key: number, offset: number): boolean {
    const { order, leased } = this.#queue;
    if (key === 0) return true;
    if (this.#deferredKeys.has(key) || this.#queue.runsElsewhere(key)) return false;
    if (offset >= this.#queue.heldFrom(key)) return false;
    if (leased?.cursors.get(key) !== undefined && !part.finishedKeys.has(key)) return false;
    if (order !== Order.KEY) return true;
    if (this.#queue.rowsOf(key) !== undefined) return false;
    return part.runLength(key) > 0 ? part.mayContinue(key) : !this.#busyKeys.has(key);
  }

  /**
   * Adds a message to the cursor of its key. Returns false if there is no room. A cursor needs room for a row
   * before it can move, so only the cursor of a key that has a row may use the last room.
   */
  #defer(part: PlannedQueue, key: number, offset: number): boolean {
    const queue = this.#queue;
    if (!this.#deferredKeys.has(key) && queue.leased?.cursors.get(key) === undefined) {
      const isBusy = this.#busyKeys.has(key) || queue.rowsOf(key) !== undefined;
      if (!isBusy && (queue.isCrowded || queue.room() === 1)) return false;
      queue.useRoom(0);
    }
    if (!this.#deferredKeys.has(key)) this.#deferredKeys.set(key, offset);
    part.defer({ key, kind: CursorKind.KEY }, offset);
    return true;
  }

  /** Adds a message to the cursor of its tag if that cursor exists, and returns whether it does. */
  #joinsTag(part: PlannedQueue, bytes: Buffer, at: number): boolean {
    const cursors = this.#queue.leased?.cursors;
    if (this.#deferredTags.size + (cursors?.tagCount ?? 0) === 0) return false;
    const name = tagCursorOf(bytes, at);
    const id = cursorIdOf(name);
    const exists =
      this.#deferredTags.has(id) || (cursors?.get(id) !== undefined && !part.finishedKeys.has(id));
    if (exists) this.#deferToTag(part, name, recordQueueOffset(bytes, at));
    return exists;
  }

  #deferToTag(part: PlannedQueue, name: CursorName, offset: number): void {
    this.#deferredTags.add(cursorIdOf(name));
    part.defer(name, offset);
  }

  /** Leaves a message to a later receive, in a row or at a new cursor of its tag. Returns false if there is no room. */
  #passOver(part: PlannedQueue, key: number, bytes: Buffer, at: number): boolean {
    const queue = this.#queue;
    if (queue.isCrowded) return false;
    const offset = recordQueueOffset(bytes, at);
    if (queue.takesTagCursor(key !== 0)) this.#deferToTag(part, tagCursorOf(bytes, at), offset);
    else part.passOver(offset, key);
    queue.useRoom(0);
    return true;
  }
}

import type { Buffer } from 'node:buffer';
import { ExpressionType, recordQueueOffset, recordTotalSize } from '@ledgermq/protocol';
import type { FilterBacklog } from '../../../machine/tables/leases/filter-backlogs.ts';
import { Order } from '../../../machine/tables/leases/lease-rows.ts';
import type { SetAsideMarks } from '../../../machine/tables/leases/set-aside-marks.ts';
import type { MessageFilter } from '../../../replica/group-port.ts';
import { BacklogProgress } from './backlog-progress.ts';
import { hasMembers, type GroupFilter } from './group-filter.ts';
import { nameOf, type Selections } from './selections.ts';

/**
 * The member that a message is for, as one receive sees it. `set-aside` means only filters that are set
 * aside, and `nobody` no filter of the group.
 */
export type Recipient = 'this-receive' | 'another-member' | 'set-aside' | 'nobody';

/**
 * The offsets that are remembered as left to another member, at most. At the limit all are forgotten, and
 * their messages are read again.
 */
const LEFT_MAX = 250_000;

/** What the master has found out about set-aside messages. It lasts until a filter begins, ends, returns or is set aside. */
export interface SetAsideState {
  /** The evaluator of backlogs. Null for a subscription without filters. */
  readonly selections: Selections | null;
  /** The marks of each queue, by `Queue.identity`. */
  readonly marks: Map<number, SetAsideMarks>;
  readonly progress: Map<number, BacklogProgress>;
}

export function newSetAsideState(selections: Selections | null): SetAsideState {
  return { selections, marks: new Map(), progress: new Map() };
}

/**
 * The filters and the order of one group in one topic, as a round uses them. `Subscriptions` replaces the
 * object when they change.
 *
 * The members of a group share one position in each queue, but may have different filters. So a receive may
 * skip a message only if no filter of the group accepts it, including the filters of absent members. If one
 * member wants `paid` and another `viewed`, the first leaves `viewed` messages to the second, and both skip
 * `shipped`.
 *
 * In all methods, `queue` is a `Queue.identity`.
 */
export class GroupSubscription {
  /** The union of all filters of the group. Null accepts every message. */
  readonly filter: MessageFilter | null;
  /**
   * The union of the filters that are not set aside. Null if no filter is set aside, or if the others accept every message.
   */
  readonly wanted: MessageFilter | null;
  readonly setAside: SetAsideState;
  /** The strictest `Order` of any member. */
  readonly order: number;
  /** Whether the members have different filters. */
  readonly isMixed: boolean;
  /** Whether the tag of a message alone decides who wants it. */
  readonly isByTags: boolean;
  /** Whether a member has asked for an order, even if it is absent now. */
  readonly hadOrder: boolean;
  readonly filters: readonly GroupFilter[];
  readonly #hasAbsent: boolean;
  /** The offsets that receives have left to other members, by the receive's filter and by queue. */
  readonly #left = new Map<MessageFilter | null, Map<number, Set<number>>>();
  #leftCount = 0;

  constructor(filters: readonly GroupFilter[], setAside: SetAsideState = newSetAsideState(null)) {
    const present = filters.filter(hasMembers);
    const awaited = filters.filter(({ isSetAside }) => !isSetAside);
    this.filter = unionOf(filters);
    this.wanted = awaited.length < filters.length ? unionOf(awaited) : null;
    this.setAside = setAside;
    this.order = Math.max(Order.NONE, ...present.map(({ order }) => order));
    this.isMixed = filters.some(({ filter }) => filter !== filters[0]?.filter);
    this.isByTags = filters.every(({ expressionType }) => expressionType === ExpressionType.tag);
    this.hadOrder = filters.some((one) => one.order > Order.NONE);
    this.filters = filters;
    this.#hasAbsent = present.length < filters.length;
  }

  /** Whether receives have left messages to a filter that is set aside. */
  get keepsSetAside(): boolean {
    return this.filters.some(({ isSetAside, awaitedIn }) => isSetAside && awaitedIn.size > 0);
  }

  /** The work that all filters of the group have done; see `MessageFilter.work`. */
  get work(): number {
    return this.filters.reduce((sum, { filter }) => sum + (filter?.work ?? 0), 0);
  }

  recipientOf(own: MessageFilter | null, records: Buffer, at: number): Recipient {
    const size = recordTotalSize(records, at);
    if (own === null || own.matches(records, at, size)) return 'this-receive';
    return own === this.filter || this.filter?.matches(records, at, size) === false
      ? 'nobody'
      : 'another-member';
  }

  /** Notes that a message is for another member, so that receives with the filter `own` need not read it again. */
  leave(own: MessageFilter | null, queue: number, records: Buffer, at: number): void {
    const offset = recordQueueOffset(records, at);
    if (this.#hasAbsent) this.#waitsForAbsent(queue, records, at);
    if ((this.#leftCount += 1) % LEFT_MAX === 0) this.#left.clear();
    const queues = this.#left.get(own) ?? new Map<number, Set<number>>();
    this.#left.set(own, queues.set(queue, (queues.get(queue) ?? new Set<number>()).add(offset)));
  }

  isLeft(own: MessageFilter | null, queue: number, offset: number): boolean {
    return this.#leftCount > 0 && this.#left.get(own)?.get(queue)?.has(offset) === true;
  }

  /** Whether only filters that are set aside accept this message of a queue. */
  isSetAside(queue: number, records: Buffer, at: number): boolean {
    const isWanted = this.wanted?.matches(records, at, recordTotalSize(records, at)) !== false;
    return !isWanted && this.#waitsForAbsent(queue, records, at);
  }

  progressIn(queue: number): BacklogProgress {
    const { progress } = this.setAside;
    if (!progress.has(queue)) progress.set(queue, new BacklogProgress());
    return progress.get(queue) as BacklogProgress;
  }

  /**
   * Notes which absent filters have a backlog in this queue, for `awaitedIn`. Another master may have made those backlogs.
   */
  noteBacklogs(queue: number, backlogs: readonly FilterBacklog[]): void {
    for (const one of this.filters) {
      if (hasMembers(one) || one.awaitedIn.has(queue)) continue;
      const name = nameOf(one);
      const isServed = this.filters.some((other) => hasMembers(other) && nameOf(other) === name);
      if (!isServed && backlogs.some(({ filter }) => filter === name)) one.awaitedIn.add(queue);
    }
  }

  /** The expressions without a member for which messages wait in this queue. */
  awaitedIn(queue: number): string[] {
    return this.filters.flatMap(({ expression, awaitedIn }) => (awaitedIn.has(queue) ? expression : []));
  }

  /** Whether only filters without members accept a message. If so, the queue is added to their `awaitedIn`. */
  #waitsForAbsent(queue: number, records: Buffer, at: number): boolean {
    const size = recordTotalSize(records, at);
    const accepting = this.filters.filter(({ filter }) => filter?.matches(records, at, size) !== false);
    if (accepting.some(hasMembers)) return false;
    for (const { awaitedIn } of accepting) awaitedIn.add(queue);
    return accepting.length > 0;
  }
}

function unionOf(filters: readonly GroupFilter[]): MessageFilter | null {
  const distinct = [...new Set(filters.map(({ filter }) => filter))];
  if (distinct.includes(null)) return null;
  return distinct.length > 1 ? anyOf(distinct as MessageFilter[]) : (distinct[0] ?? null);
}

function anyOf(filters: readonly MessageFilter[]): MessageFilter {
  return {
    mayMatch: (tagsCode) => filters.some((filter) => filter.mayMatch(tagsCode)),
    needsRecord: true,
    matches: (source, at, bytes) => filters.some((filter) => filter.matches(source, at, bytes)),
    get work() {
      return filters.reduce((sum, { work }) => sum + work, 0);
    },
    costly: true,
    bytes: 0,
  };
}

import type { Buffer } from 'node:buffer';
import { ExpressionType, recordQueueOffset, recordTotalSize } from '@ledgermq/protocol';
import { Order } from '../../machine/tables/leases/lease-rows.ts';
import type { MessageFilter } from '../../replica/group-port.ts';
import type { Interest } from './interest.ts';

/** For whom a message is, seen from one take. */
export type Recipient = 'this-take' | 'another-member' | 'nobody';

/** Offsets that are remembered as left to another member. At the limit all are forgotten, and their messages are read again. */
const LEFT_MAX = 250_000;

/** What a group wants from a topic, also for members that are absent. It is replaced when that changes. */
export class Demand {
  /** Accepts what any member accepts. */
  readonly filter: MessageFilter | null;
  /** The strictest `Order` of any member. */
  readonly order: number;
  /** Whether the members have different filters. */
  readonly isMixed: boolean;
  /** Whether the tag of a message alone decides who wants it. */
  readonly isByTags: boolean;
  /** Whether a member has asked for an order, even if it is absent now. */
  readonly hadOrder: boolean;
  /** See `Interest.isAbandoned`. */
  readonly hasAbandoned: boolean;
  readonly #interests: readonly Interest[];
  /** `Interest.awaitedIn` of those without members. */
  readonly #awaited: Map<Interest, Set<number>>;
  /** By filter and queue. */
  readonly #left = new Map<MessageFilter | null, Map<number, Set<number>>>();
  #leftCount = 0;

  constructor(interests: readonly Interest[], order: number) {
    const distinct = [...new Set(interests.map(({ filter }) => filter))];
    const [only = null] = distinct;
    if (distinct.includes(null)) this.filter = null;
    else this.filter = distinct.length > 1 ? anyOf(distinct as MessageFilter[]) : only;
    this.order = order;
    this.isMixed = distinct.length > 1;
    this.isByTags = interests.every(({ expressionType }) => expressionType === ExpressionType.tag);
    this.hadOrder = interests.some((one) => one.order > Order.NONE);
    this.hasAbandoned = interests.some(({ isAbandoned }) => isAbandoned);
    this.#interests = interests;
    this.#awaited = new Map(
      interests.filter(({ members }) => members.size === 0).map((one) => [one, one.awaitedIn]),
    );
  }

  recipientOf(own: MessageFilter | null, records: Buffer, at: number): Recipient {
    const size = recordTotalSize(records, at);
    if (own === null || own.matches(records, at, size)) return 'this-take';
    return own === this.filter || this.filter?.matches(records, at, size) === false
      ? 'nobody'
      : 'another-member';
  }

  /** Takes with this filter need not read the message again. `queue` is its number, which no other queue ever has. */
  leave(own: MessageFilter | null, queue: number, records: Buffer, at: number): void {
    const offset = recordQueueOffset(records, at);
    const wanting = this.#awaited.size === 0 ? [] : this.#wanting(records, at);
    if (wanting.every((one) => this.#awaited.has(one)))
      for (const one of wanting) this.#awaited.get(one)?.add(queue);
    if ((this.#leftCount += 1) % LEFT_MAX === 0) this.#left.clear();
    const queues = this.#left.get(own) ?? new Map<number, Set<number>>();
    this.#left.set(own, queues.set(queue, (queues.get(queue) ?? new Set<number>()).add(offset)));
  }

  isLeft(own: MessageFilter | null, queue: number, offset: number): boolean {
    return this.#leftCount > 0 && this.#left.get(own)?.get(queue)?.has(offset) === true;
  }

  /** Whether only abandoned interests want the message. */
  isAbandoned(records: Buffer, at: number): boolean {
    return this.hasAbandoned && this.#wanting(records, at).every(({ isAbandoned }) => isAbandoned);
  }

  get hasAbsent(): boolean {
    return this.#awaited.size > 0;
  }

  /** An order makes a take wait for a message of this queue that is left to another filter. */
  heldUp(queue: number): void {
    for (const [interest, queues] of this.#awaited) interest.holdsUp ||= queues.has(queue);
  }

  /** The expressions without a member for which messages wait in this queue. */
  awaitedIn(queue: number): string[] {
    return [...this.#awaited].flatMap(([{ expression }, queues]) => (queues.has(queue) ? expression : []));
  }

  #wanting(records: Buffer, at: number): Interest[] {
    return this.#interests.filter(
      ({ filter }) => filter?.matches(records, at, recordTotalSize(records, at)) !== false,
    );
  }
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

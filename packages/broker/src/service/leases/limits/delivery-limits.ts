import { limitsIn, shareOf, type DividedLimits } from '@ledgermq/protocol';
import type { CommandOf } from '../../../machine/command.ts';
import { pairKey } from '../../../machine/table.ts';
import { countHeld, visitHeld, type HeldScope } from '../../../machine/tables/leases/held-rows.ts';
import { LeaseEnding, type SettledQueue } from '../../../machine/tables/leases/lease-table.ts';
import type { ServiceContext } from '../../common/service-context.ts';
import { hashOf } from '../../keys/key-cache.ts';
import { dueAt } from '../verdict.ts';
import type { JobPlacement } from '../../topics/job-placement.ts';
import { Pace, type RateShare } from './pace.ts';
import { Throttles, type Restriction } from './throttles.ts';

/** The expired leases that one round releases at most. */
const RELEASED_MAX = 1_024;
/** The interval at which rounds look at the share of a moving topic, ms. Nothing wakes them when that share grows. */
const MOVING_CHECK_MS = 250;

/** What the limits of a group allow in one round. */
export interface Allowance {
  /** Messages that may be handed out. */
  readonly count: number;
  /** The time at which more may be allowed without a settlement, by the group clock; Infinity if that is not known. */
  readonly againAt: number;
  /**
   * The concurrency that each `takeLeases` command carries, so that the lease table checks it too. Null if
   * the group has none.
   */
  readonly limit: NonNullable<CommandOf<'takeLeases'>['limit']> | null;
  /**
   * The leases whose time is over, for the round to release. They count towards the concurrency until then,
   * because their consumers could still extend them.
   */
  readonly expired: readonly SettledQueue[];
  /** Absent unless a throttled message may have to let the others go first. */
  readonly yields?: Restriction['yields'];
}

const UNLIMITED: Allowance = { count: Infinity, againAt: Infinity, limit: null, expired: [] };

/**
 * The source of this broker group's share in the limits while a topic moves. `limitsNow` returns null if the
 * stored share applies.
 */
export interface PresentLimits {
  limitsNow(group: string, topic: string, stored: DividedLimits): DividedLimits | null;
}

/**
 * Limits how many messages of a topic a consumer group has at once (its concurrency), and how many it gets
 * per period (its rate). While a handler has throttled the group, it gets none.
 *
 * Each broker group applies its own share of a limit, so that no delivery waits for another broker group. The
 * concurrency is counted from the rows of the lease table, and therefore holds across a failover. The rate is
 * kept in memory, so a new master assumes that the former one has used all its credit. See
 * docs/decisions/0085-limits-of-consumer-groups.md.
 */
export class DeliveryLimits {
  readonly throttles: Throttles;
  readonly #context: ServiceContext;
  readonly #moving: PresentLimits;
  readonly #placement: Pick<JobPlacement, 'use'>;
  /** The recent deliveries under each rate, by the `pairKey` of group and topic. */
  readonly #paces = new Map<string, Pace>();
  /** The last share in the rate of each moving topic, by the `pairKey` of group and topic. */
  readonly #lentRates = new Map<string, number>();
  /** The monotonic time at which this replica became master. */
  #masterSince: number;

  constructor(context: ServiceContext, moving: PresentLimits, placement: Pick<JobPlacement, 'use'>) {
    this.throttles = new Throttles(context.replica);
    this.#placement = placement;
    this.#moving = moving;
    this.#context = context;
    this.#masterSince = context.clock.monotonic();
  }

  becameMaster(): void {
    this.throttles.clear();
    this.#paces.clear();
    this.#lentRates.clear();
    this.#masterSince = this.#context.clock.monotonic();
  }

  /** What the next round may hand out. Null if the group has no limits in the topic, and is not throttled there. */
  allowance(group: string, topic: string): Allowance | null {
    const limited = this.#limited(group, topic);
    const restriction = this.throttles.restriction(group, topic);
    if (restriction === null) return limited;
    const { isPaused, againAt, yields } = restriction;
    const base = limited ?? UNLIMITED;
    return { ...base, count: isPaused ? 0 : base.count, againAt: Math.min(base.againAt, againAt), yields };
  }

  #limited(group: string, topic: string): Allowance | null {
    const { replica } = this.#context;
    const stored = limitsIn(replica.groups.get(group), topic);
    if (stored === null) return null;
    if (stored.parts === 1) this.#placement.use(topic);
    const present = this.#moving.limitsNow(group, topic, stored);
    if (present?.rate !== undefined) this.#noteShare(pairKey(group, topic), present.rate.count);
    const allowance = this.#within(group, topic, present ?? stored);
    if (present === null) return allowance;
    return { ...allowance, againAt: Math.min(allowance.againAt, replica.timers.now() + MOVING_CHECK_MS) };
  }

  /**
   * Starts the pace anew if the share in a rate has grown. Another broker group had that share until now, and
   * may have used all its credit.
   */
  #noteShare(key: string, count: number): void {
    if (count > (this.#lentRates.get(key) ?? 0))
      this.#paces.set(key, new Pace(this.#context.clock.monotonic()));
    this.#lentRates.set(key, count);
  }

  #within(group: string, topic: string, limits: DividedLimits): Allowance {
    const { replica, clock } = this.#context;
    const concurrent = this.#withinConcurrency({ group, topic, retryKey: hashOf(topic) }, limits);
    const rate = rateShareOf(limits);
    if (rate === null) return concurrent;
    const [pace, now] = [this.#paceOf(group, topic), clock.monotonic()];
    const count = pace.allowed(rate, now);
    if (count > 0) return { ...concurrent, count: Math.min(concurrent.count, count) };
    const allowedAt = replica.timers.now() + Math.ceil(pace.waitMs(rate, now));
    return { ...concurrent, count, againAt: Math.min(concurrent.againAt, allowedAt) };
  }

  /** Notes how many messages a receive has got, and counts them towards the group's rate. */
  delivered(group: string, topic: string, count: number): void {
    this.throttles.delivered(group, topic, count);
    const rate = this.#rateOf(group, topic);
    if (rate !== null && count > 0)
      this.#paceOf(group, topic).delivered(rate, this.#context.clock.monotonic(), count);
  }

  /**
   * The time for which the rate keeps the group from getting a message, ms; undefined without a rate. See
   * `ReceiveResult.rateWaitMs`.
   */
  rateWaitMs(group: string, topic: string): number | undefined {
    const rate = this.#rateOf(group, topic);
    if (rate === null) return undefined;
    const pace = this.#paces.get(pairKey(group, topic));
    // Without a share nothing is handed out, so a request may as well wait.
    if (pace === undefined || rate.count === 0) return 0;
    const now = this.#context.clock.monotonic();
    return Math.max(Math.ceil(pace.waitMs(rate, now)), pace.isBinding(now) ? 1 : 0);
  }

  /** Forgets the pace of a group that has stopped receiving, unless it would still delay the next delivery. */
  idle(group: string, topic: string): void {
    this.#lentRates.delete(pairKey(group, topic));
    const rate = this.#rateOf(group, topic);
    if (rate === null || this.#paceOf(group, topic).isRested(rate, this.#context.clock.monotonic()))
      this.#paces.delete(pairKey(group, topic));
  }

  #rateOf(group: string, topic: string): RateShare | null {
    const stored = limitsIn(this.#context.replica.groups.get(group), topic);
    return rateShareOf(stored && (this.#moving.limitsNow(group, topic, stored) ?? stored));
  }

  #paceOf(group: string, topic: string): Pace {
    const key = pairKey(group, topic);
    const pace = this.#paces.get(key) ?? new Pace(this.#masterSince);
    this.#paces.set(key, pace);
    return pace;
  }

  #withinConcurrency(scope: HeldScope, limits: DividedLimits): Allowance {
    if (limits.concurrency === undefined) return UNLIMITED;
    const { tables, timers } = this.#context.replica;
    const heldMax = shareOf(limits.concurrency, limits);
    const count = Math.max(0, heldMax - countHeld(tables.leases, scope));
    const now = timers.now();
    const expired: SettledQueue[] = [];
    let againAt = Infinity;
    visitHeld(tables.leases, scope, ({ topic, queueId, rows }, slot) => {
      const visibleAt = rows.visibleAt(slot);
      if (visibleAt > now) againAt = Math.min(againAt, visibleAt);
      if (visibleAt > now || expired.length === RELEASED_MAX) return;
      const delays = [Math.ceil(Math.max(0, dueAt(rows, slot) - now))];
      expired.push({
        topic,
        queueId,
        offsets: [rows.offset(slot)],
        leases: [rows.lease(slot)],
        endings: [LeaseEnding.EXPIRE],
        delays,
      });
    });
    return { count, againAt, limit: { topic: scope.topic, retryKey: scope.retryKey, heldMax }, expired };
  }
}

function rateShareOf(limits: DividedLimits | null): RateShare | null {
  if (limits?.rate === undefined) return null;
  return { count: shareOf(limits.rate.count, limits), period: limits.rate.period };
}

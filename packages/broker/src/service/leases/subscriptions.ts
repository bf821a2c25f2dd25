import { ExpressionType, SUBSCRIBE_ALL } from '@ledgermq/protocol';
import { supports } from '../../machine/cluster-version.ts';
import { Order } from '../../machine/tables/leases/lease-rows.ts';
import {
  sizeOfSubscription,
  type StoredSubscription,
} from '../../machine/tables/leases/subscription-table.ts';
import { machineLimits } from '../../machine/machine-limits.ts';
import { pairKey } from '../../machine/table.ts';
import type { Duty, DutyRun, Steps } from '../../replica/duties/duty.ts';
import type { MessageFilter } from '../../replica/group-port.ts';
import { proposed, resultOf, type Operation } from '../common/operation.ts';
import { refused, type Done, type NotDone } from '../common/refusal.ts';
import type { ServiceContext } from '../common/service-context.ts';
import type { FilterFound } from '../filter/message-filters.ts';
import { Demand } from './demand.ts';
import { isReplaced, PRESENT, type Interest } from './interest.ts';
import type { LeaseParts } from './lease-parts.ts';
import { ORDERS, type TakeRequest } from './lease-requests.ts';

/** How long a member counts after it was last seen: two heartbeats, or the time for a restart, ms. */
export const MEMBER_KEPT_MS = 60_000;
/** A member without an id sends no heartbeats, so it counts for as long as its leases last, up to this time, ms. */
const ANONYMOUS_KEPT_MS_MAX = 3_600_000;
const ROUND_MS = 5_000;
export const INTERESTS_MAX = 32;
/** Members of an interest that are known by their ids, and that are stored. All others count as one without an id. */
const MEMBERS_MAX = 1_024;
const STORED_MEMBERS_MAX = 16;
const ANONYMOUS = '';
const EVERYTHING = new Demand([], Order.NONE);

interface Subscription {
  readonly group: string;
  readonly topic: string;
  interests: Interest[];
  /** Null after a change of the interests. */
  demand: Demand | null;
  /** See `sizeOfSubscription`; with all members. */
  size: number;
  isStored: boolean;
}

/**
 * One subscription for each group and topic, made of what its members ask for. They differ during every deploy, and a filter
 * outlives its members unless it is replaced. The master decides from memory, and stores each change for its successor.
 */
export class Subscriptions implements Duty {
  readonly name = 'lease-subscriptions';
  readonly #context: ServiceContext;
  readonly #parts: Pick<LeaseParts, 'clients' | 'filters'>;
  /** By `pairKey`. */
  readonly #all = new Map<string, Subscription>();
  #size = 0;
  #run: DutyRun | null = null;

  constructor(context: ServiceContext, parts: Pick<LeaseParts, 'clients' | 'filters'>) {
    this.#context = context;
    this.#parts = parts;
  }

  demandOf(group: string, topic: string): Demand {
    const subscription = this.#all.get(pairKey(group, topic));
    if (subscription === undefined) return EVERYTHING;
    if (subscription.demand !== null) return subscription.demand;
    const interests = subscription.interests.filter(({ members }) => members.size > 0);
    return (subscription.demand = new Demand(
      subscription.interests,
      Math.max(Order.NONE, ...interests.map(({ order }) => order)),
    ));
  }

  /** Notes what a take asks for. Returns the filter that all takes with its expression share, or the refusal at a limit. */
  join(request: TakeRequest, member: string | null, filter: MessageFilter | null): FilterFound {
    const subscription = this.#open(request.group, request.topic);
    const now = this.#context.clock.monotonic();
    const expressionType = request.expression?.type || ExpressionType.tag;
    const expression = request.expression?.text ?? SUBSCRIBE_ALL;
    const order = ORDERS[request.order];
    const isFull = this.#size >= machineLimits.subscriptionCharactersMax;
    let interest = subscription.interests.find(
      (one) => one.expression === expression && one.expressionType === expressionType && one.order === order,
    );
    if (interest === undefined) {
      const oldest = subscription.interests.find(({ members }) => members.size === 0);
      if (oldest !== undefined && (isFull || subscription.interests.length >= INTERESTS_MAX)) {
        this.#end(subscription, oldest, 'the subscription is full');
        this.#changed(subscription);
      }
      if (isFull)
        return refused(
          'limit',
          '[LIMIT]this broker group has too many subscriptions (subscriptionCharactersMax)',
        );
      if (subscription.interests.length >= INTERESTS_MAX) {
        const subject = `group [${request.group}] receives [${request.topic}]`;
        return refused(
          'limit',
          `[LIMIT]${subject} with ${INTERESTS_MAX} different filters or orders (interestsMax)`,
        );
      }
      interest = {
        expressionType,
        expression,
        order,
        filter,
        anonymousMs: MEMBER_KEPT_MS,
        members: new Map(),
        awaitedIn: new Set(),
        since: now,
        ...PRESENT,
      };
      subscription.interests.push(interest);
    }
    const { members } = interest;
    const isNamed = member !== null && (members.has(member) || (!isFull && members.size < MEMBERS_MAX));
    const name = isNamed ? member : ANONYMOUS;
    const isNew = !members.has(name);
    if (members.size === 0) {
      subscription.demand = null;
      interest.awaitedIn.clear();
    }
    if (members.size === 0 || interest.isWithdrawn) Object.assign(interest, PRESENT);
    const busyMs = isNamed ? 0 : Math.min(request.invisibleMs, ANONYMOUS_KEPT_MS_MAX);
    keep(interest, name, now + Math.max(MEMBER_KEPT_MS, busyMs));
    if (isNew || busyMs > interest.anonymousMs) {
      interest.anonymousMs = Math.max(interest.anonymousMs, busyMs);
      // The former interest of this client ends by time: two processes may share its id.
      for (const other of isNamed ? subscription.interests : []) {
        if (other === interest || !other.members.delete(name)) continue;
        keep(other, ANONYMOUS, now + MEMBER_KEPT_MS);
        other.isWithdrawn = other.members.size === 1;
      }
      this.#changed(subscription);
    }
    return { type: 'filter', filter: interest.filter };
  }

  /** The client has said that it leaves the group. */
  leave(group: string, member: string): void {
    for (const topic of this.#context.replica.tables.offsets.topicsOf(group)) {
      const subscription = this.#all.get(pairKey(group, topic));
      if (subscription?.interests.some(({ members }) => members.delete(member)) === true)
        this.#changed(subscription);
    }
  }

  /** Ends a filter without members, so that the messages which only it accepts are skipped. */
  *drop(group: string, topic: string, expression: string): Operation<Done | NotDone> {
    const subscription = this.#open(group, topic);
    const named = subscription.interests.filter((one) => one.expression === expression);
    if (named.some(({ members }) => members.size > 0))
      return refused(
        'failed',
        `a member of [${group}] uses this filter, or has done so within the last minute`,
      );
    for (const interest of named) this.#end(subscription, interest, 'an operator has dropped it');
    this.#changed(subscription);
    const row = rowOf(subscription, STORED_MEMBERS_MAX);
    return resultOf(yield* proposed(this.#context.replica, { type: 'putSubscription', ...row }));
  }

  *work(run: DutyRun): Steps {
    this.#run = run;
    for (const { group, topic } of this.#context.replica.tables.subscriptions.all()) {
      this.#open(group, topic);
      if (run.spend()) yield 0;
    }
    for (;;) {
      yield this.#all.size === 0 ? Infinity : run.untilBeat(ROUND_MS);
      for (const [key, subscription] of this.#all) {
        const hasExpired = this.#expire(subscription);
        if (this.#review(subscription) || hasExpired || !subscription.isStored) this.#changed(subscription);
        const isGone =
          this.#context.replica.tables.subscriptions.get(subscription.group, subscription.topic) ===
          undefined;
        if (subscription.interests.length === 0 && isGone) this.#all.delete(key);
        if (run.spend()) yield 0;
      }
    }
  }

  end(): void {
    this.#run = null;
    this.#all.clear();
    this.#size = 0;
  }

  /** The members that an earlier master has stored count as just seen. */
  #open(group: string, topic: string): Subscription {
    const known = this.#all.get(pairKey(group, topic));
    if (known !== undefined) return known;
    const { replica, clock } = this.#context;
    const stored = replica.tables.subscriptions.get(group, topic) ?? { group, topic, interests: [] };
    const now = clock.monotonic();
    const interests = stored.interests.map((one): Interest => {
      const parsed = this.#parts.filters.ofExpression({ type: one.expressionType, text: one.expression });
      const found = this.#parts.filters.forGroup(group, topic, parsed);
      const members = new Map(
        one.members.map((name) => [name, now + (name === ANONYMOUS ? one.anonymousMs : MEMBER_KEPT_MS)]),
      );
      return {
        ...one,
        ...PRESENT,
        awaitedIn: new Set(),
        since: -Infinity,
        filter: found.type === 'filter' ? found.filter : null,
        members,
      };
    });
    const subscription = {
      group,
      topic,
      interests,
      demand: null,
      size: sizeOfSubscription(stored),
      isStored: true,
    };
    this.#size += subscription.size;
    this.#all.set(pairKey(group, topic), subscription);
    this.#run?.wakeIn(ROUND_MS);
    return subscription;
  }

  /** Returns whether it has removed a member. */
  #expire({ group, topic, interests }: Subscription): boolean {
    const now = this.#context.clock.monotonic();
    const connected = this.#parts.clients.consumerGroup(group)?.clients;
    let changed = false;
    for (const interest of interests) {
      for (const [name, until] of interest.members) {
        const client = connected?.get(name);
        if (client !== undefined && client.topics?.has(topic) !== false)
          keep(interest, name, now + MEMBER_KEPT_MS);
        else if (until <= now) changed = interest.members.delete(name);
      }
    }
    return changed;
  }

  /** Looks at the interests without members. Returns whether one ends. */
  #review(subscription: Subscription): boolean {
    const { interests } = subscription;
    const absent = interests.filter(({ members }) => members.size === 0);
    if (absent.length === 0) return false;
    const now = this.#context.clock.monotonic();
    for (const one of absent) {
      one.absentSince = Math.min(one.absentSince, now);
      one.replacedSince = isReplaced(one, interests) ? Math.min(one.replacedSince, now) : Infinity;
      if (now - one.replacedSince >= MEMBER_KEPT_MS) this.#end(subscription, one, 'another has replaced it');
      if (one.isAbandoned || now - one.absentSince < MEMBER_KEPT_MS) continue;
      one.isAbandoned = true;
      subscription.demand = null;
    }
    return absent.some(({ isWithdrawn }) => isWithdrawn) || !this.#keepsAbsent(subscription);
  }

  /** `#changed` must follow. */
  #end({ group, topic }: Subscription, absent: Interest, reason: string): void {
    absent.isWithdrawn = true;
    this.#context.logger.info('a filter without members has ended', {
      group,
      topic,
      filter: absent.expression,
      reason,
    });
  }

  /** A group or topic that was deleted has no offsets. */
  #keepsAbsent({ group, topic }: Subscription): boolean {
    const { replica } = this.#context;
    return supports(replica, 'absentFilters') && replica.offsets.queueCount(group, topic) > 0;
  }

  #changed(subscription: Subscription): void {
    const { replica } = this.#context;
    const keepsAbsent = this.#keepsAbsent(subscription);
    if (subscription.interests.some(({ members }) => members.size === 0)) subscription.demand = null;
    subscription.interests = subscription.interests.filter(
      ({ members, isWithdrawn }) => members.size > 0 || (keepsAbsent && !isWithdrawn),
    );
    this.#size -= subscription.size;
    this.#size += subscription.size = sizeOfSubscription(rowOf(subscription, Infinity));
    subscription.isStored = supports(replica, 'subscriptions');
    if (!subscription.isStored) return;
    replica.proposer.propose(
      { type: 'putSubscription', ...rowOf(subscription, STORED_MEMBERS_MAX) },
      ({ type }) => {
        if (type !== 'applied') subscription.isStored = false;
      },
    );
  }
}

function keep({ members }: Interest, name: string, until: number): void {
  members.set(name, Math.max(until, members.get(name) ?? 0));
}

function rowOf({ group, topic, interests }: Subscription, membersMax: number): StoredSubscription {
  return {
    group,
    topic,
    interests: interests.map(({ expressionType, expression, order, anonymousMs, members }) => {
      const names = [...members.keys()].slice(0, membersMax);
      if (names.length < members.size && !names.includes(ANONYMOUS)) names.push(ANONYMOUS);
      return { expressionType, expression, order, anonymousMs, members: names };
    }),
  };
}

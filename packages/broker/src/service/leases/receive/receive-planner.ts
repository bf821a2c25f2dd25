import { priorityFactorOf } from '@ledgermq/protocol';
import { Order } from '../../../machine/tables/leases/lease-rows.ts';
import { leaseByteRoom } from '../../common/held-bytes.ts';
import { quotaOwnerOf } from '../../common/quota-owner.ts';
import type { ServiceContext } from '../../common/service-context.ts';
import type { KeyCache } from '../../keys/key-cache.ts';
import type { LeaseParts } from '../lease-parts.ts';
import {
  leaseRequestLimits,
  ORDERS,
  type LeasedMessage,
  type Received,
  type WatchRequest,
} from '../lease-requests.ts';
import type { DeliveryLimits } from '../limits/delivery-limits.ts';
import { EXPIRED, type LeasedLetters } from '../settle/dead-letters.ts';
import type { LapsedLeases } from '../settle/lapsed-leases.ts';
import type { CopySubscriptions } from '../subscriptions/copy-subscriptions.ts';
import type { Subscriptions } from '../subscriptions/subscriptions.ts';
import { DispatchRound } from './dispatch-round.ts';
import { ReceivePlan, type PlanRules } from './receive-plan.ts';
import { ReceiveReader } from './receive-reader.ts';
import { declaredOrder } from './receive-rules.ts';
import { RoundBudget, type RoundInputs } from './round.ts';
import type { SuspectTurns } from './suspect-turns.ts';
import type { Waiter } from './waiter.ts';

/**
 * The least wait of a watch in a group whose members have different filters, ms. A watch has no filter, so it
 * may report messages that its client does not get.
 */
const MIXED_WATCH_MS = 500;

export interface PlannerParts extends LeaseParts {
  readonly letters: LeasedLetters;
  readonly subscriptions: Subscriptions;
  readonly copySubscriptions: CopySubscriptions;
  readonly lapsed: LapsedLeases;
  readonly suspects: SuspectTurns;
  readonly deliveryLimits: DeliveryLimits;
  readonly keys: () => KeyCache;
  readonly nextLeaseId: () => number;
}

/**
 * Starts the rounds of one `ReceiveQueue`, turns each receive into a plan, and each applied plan into a
 * result.
 *
 * The planner applies all that limits a single receive: its request, its user's quota, the group's allowance,
 * and its member's turn for a suspect. It proposes no receive and answers none.
 */
export class ReceivePlanner {
  readonly #context: ServiceContext;
  readonly #parts: PlannerParts;
  readonly #group: string;
  readonly #topic: string;
  readonly #reader: ReceiveReader;
  readonly #wakeIn: (ms: number) => void;
  #turn = 0;
  /** The number of receives that have got messages. */
  #served = 0;

  /** @param wakeIn asks for another round */
  constructor(
    context: ServiceContext,
    parts: PlannerParts,
    { group, topic }: Pick<WatchRequest, 'group' | 'topic'>,
    wakeIn: (ms: number) => void,
  ) {
    this.#context = context;
    this.#parts = parts;
    this.#group = group;
    this.#topic = topic;
    this.#reader = new ReceiveReader(context.replica, parts, wakeIn);
    this.#wakeIn = wakeIn;
  }

  /** Starts a round on the applied state. There must be at least one waiter. */
  newRound(waiters: Iterable<Waiter>): DispatchRound {
    const { replica } = this.#context;
    const { subscriptions, letters, limits } = this.#parts;
    const [group, topic] = [this.#group, this.#topic];
    const [first] = waiters;
    const { caller, request } = first as Waiter;
    const subscription = subscriptions.subscriptionOf(group, topic);
    // The order of a watch is not part of the subscription.
    const order = Math.max(
      subscription.order,
      declaredOrder(this.#context, group, topic),
      ORDERS[request.order],
    );
    const inputs: RoundInputs = {
      replica,
      reader: this.#reader,
      keys: this.#parts.keys(),
      lapsed: this.#parts.lapsed,
      subscription,
      copySubscriptions: this.#parts.copySubscriptions,
      group,
      topic,
      order,
      hold: order === Order.NONE ? null : this.#parts.keyHolds.of(group, topic),
      turn: (this.#turn += 1),
      allowance: this.#parts.deliveryLimits.allowance(group, topic),
      now: replica.timers.now(),
      exhausted: (groupQueue, offset, lease) =>
        letters.burySoon({ ...groupQueue, offset, lease }, EXPIRED, quotaOwnerOf(caller), () =>
          this.#wakeIn(0),
        ),
    };
    const nodeRoom = limits.nodeLeasesMax - this.#parts.nodeLeases();
    const byteRoom = leaseByteRoom(this.#context, group, topic);
    return new DispatchRound(inputs, new RoundBudget(inputs, nodeRoom, byteRoom));
  }

  /** Chooses messages for one receive, under a new lease id. */
  plan(round: DispatchRound, waiter: Waiter): ReceivePlan {
    const plan = new ReceivePlan(this.#rulesOf(waiter, this.#parts.nextLeaseId(), round.budget.allowed));
    const factor = priorityFactorOf(this.#context.replica.groups.get(this.#group)?.attributes ?? {});
    // This spreads the receives that go by level evenly among the others.
    const byLevel = (this.#served * factor) % 100 < factor;
    const othersSoFar = Math.floor((this.#served * (100 - factor)) / 100);
    round.dispatch(plan, waiter.request, this.#maySuspect(round, waiter), byLevel ? null : othersSoFar);
    if (plan.count > 0) this.#served += 1;
    if (round.inputs.allowance !== null) {
      round.budget.allowed -= plan.count;
      plan.limit = round.inputs.allowance.limit;
      this.#parts.deliveryLimits.delivered(this.#group, this.#topic, plan.count);
    }
    if (plan.suspect) this.#parts.suspects.begin(waiter, plan, round.inputs.now);
    return plan;
  }

  /**
   * The plan of a repeated receive whose first attempt has leased messages. `cold` if those cannot be read
   * yet, and null if there are none.
   */
  planAgain(round: DispatchRound, waiter: Waiter): ReceivePlan | 'cold' | null {
    const lease = this.earlierLease(waiter);
    if (lease === undefined) return null;
    const plan = new ReceivePlan({ ...this.#rulesOf(waiter, lease), countMax: Infinity, bytesMax: Infinity });
    if (!round.dispatchAgain(plan)) return 'cold';
    return plan.count > 0 ? plan : null;
  }

  /** Whether a watch, or a receive on standby, would get a message. A trial round finds that out, and is not proposed. */
  wouldGet(round: DispatchRound, watch: Waiter): boolean {
    if (!round.mayHaveMessages(watch.request)) return false;
    const { arrivedAt } = watch.caller;
    const pauseMs = Math.min(watch.until, arrivedAt + MIXED_WATCH_MS) - this.#context.clock.monotonic();
    if (round.inputs.subscription.isMixed && pauseMs > 0 && !watch.standby) {
      round.results.lookAgainAt(round.inputs.now + Math.ceil(pauseMs));
      return false;
    }
    const { queueId, order, withRetryTopic, expression } = watch.request;
    const filter = watch.standby ? `${expression?.type} ${expression?.text}` : '';
    const key = `${queueId} ${order} ${withRetryTopic} ${filter}`;
    const known = round.trials.get(key);
    if (known !== undefined) return known;
    const trial = this.newRound([watch]);
    const plan = new ReceivePlan(this.#rulesOf(watch, 0));
    trial.dispatch(plan, watch.request, this.#maySuspect(trial, watch));
    round.results.include(trial.results);
    // Only a receive gets past messages that no member wants, and a hold or a key may wait for that.
    const isAwaited = trial.inputs.hold !== null || trial.inputs.subscription.wanted !== null;
    const mustPass = plan.queues.some(({ retry }) => retry || isAwaited || watch.standby);
    const available = plan.count + trial.results.discarded.size > 0 || trial.budget.spent || mustPass;
    round.trials.set(key, available);
    return available;
  }

  /** The lease id that an earlier attempt of this receive has got; undefined if there was none. */
  earlierLease({ attemptKey }: Waiter): number | undefined {
    return attemptKey === '' ? undefined : this.#context.replica.tables.leases.leaseOfAttempt(attemptKey);
  }

  /**
   * The planned messages that the lease table has given to the receive. The table accepts all messages of a queue or none.
   */
  resultOf({ queues, suspect, waitedMs, rules: { lease } }: ReceivePlan): Received {
    const { leases } = this.#context.replica.tables;
    const accepted = queues.filter(({ topic, queueId, messages: [first] }) => {
      const rows = leases.of(this.#group, topic, queueId)?.rows;
      const slot = first === undefined ? -1 : (rows?.find(first.offset) ?? -1);
      return slot >= 0 && rows?.lease(slot) === lease && rows.isHeld(slot);
    });
    const messages: LeasedMessage[] = [];
    for (const part of accepted) {
      if (part.resumed.length > 0) part.messages.sort((a, b) => a.offset - b.offset);
      for (const message of part.messages) messages.push(message);
    }
    const follows = accepted.some(({ hasRuns }) => hasRuns) ? accepted.flatMap((part) => part.follows()) : [];
    return {
      type: 'received',
      messages,
      waitedMs,
      suspect,
      ordered: accepted.some(({ isOrdered }) => isOrdered),
      follows,
    };
  }

  #maySuspect(round: DispatchRound, waiter: Waiter): boolean {
    if (round.suspectCount === 0) return false;
    const nextAt = this.#parts.suspects.nextAt(waiter, round.suspectCount, round.inputs.now);
    round.results.lookAgainAt(nextAt);
    return nextAt <= round.inputs.now;
  }

  #rulesOf({ request, filter, caller }: Waiter, lease: number, allowed: number = Infinity): PlanRules {
    const share = caller.quota?.pullShare ?? { messages: Infinity, bytes: Infinity };
    const retriesMax = this.#context.replica.groups.get(this.#group)?.retryMaxTimes ?? 0;
    const bytesMax = Math.min(
      request.bytesMax ?? this.#parts.limits.maxTransferBytes,
      leaseRequestLimits.receivedBytesMax,
      share.bytes,
    );
    const attemptsMax = request.attemptsMax ?? Math.max(0, retriesMax) + 1;
    return {
      lease,
      countMax: Math.max(
        1,
        Math.min(request.countMax, leaseRequestLimits.receivedMax, share.messages, allowed),
      ),
      bytesMax: Math.max(1, bytesMax),
      attemptsMax,
      order: request.order,
      runMax: Math.min(request.runMax ?? 1, leaseRequestLimits.runMax),
      filter,
    };
  }
}

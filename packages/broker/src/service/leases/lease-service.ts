import type { Buffer } from 'node:buffer';
import {
  isRetryTopic,
  RETRY_TOPIC_PREFIX,
  retryTopicOf,
  type KeyQuestion,
  type ToldFilter,
} from '@ledgermq/protocol';
import { pairKey } from '../../machine/table.ts';
import type { GroupQueue } from '../../machine/tables/leases/leased-queue.ts';
import { JumpKind } from '../../machine/tables/offset-jumps.ts';
import type { Duty } from '../../replica/duties/duty.ts';
import type { Caller, CallerConnection } from '../common/caller.ts';
import { perform, proposed, resultOf, type Operation } from '../common/operation.ts';
import { quotaOwnerOf } from '../common/quota-owner.ts';
import { NOT_MASTER, refused, settling } from '../common/refusal.ts';
import type { Done, NotDone, Refusal, Settle } from '../common/refusal.ts';
import type { ServiceContext } from '../common/service-context.ts';
import { JobPlacement } from '../topics/job-placement.ts';
import { KeyCache } from '../keys/key-cache.ts';
import { isUnattended } from '../offsets/counted-topics.ts';
import { noPlace } from '../pull/pull-results.ts';
import type { LeaseParts } from './lease-parts.ts';
import { LEASE_ID_MIN, leaseRequestLimits } from './lease-requests.ts';
import type {
  LeaseOperations,
  Settled,
  Settlement,
  Received,
  ReceiveRequest,
  Watched,
  WatchRequest,
} from './lease-requests.ts';
import { DeliveryLimits } from './limits/delivery-limits.ts';
import type { Throttle, Throttles } from './limits/throttles.ts';
import { FailoverGuard } from './receive/failover-guard.ts';
import { ReceiveQueue, type ReceiveQueueParts } from './receive/receive-queue.ts';
import { declaredOrder, accessFault, receiveFault } from './receive/receive-rules.ts';
import { RecentAttempts } from './receive/recent-attempts.ts';
import { SuspectTurns } from './receive/suspect-turns.ts';
import { AVAILABLE, FIRST_ROUND_MS_MAX, NOTHING, type Waiter } from './receive/waiter.ts';
import { LeasedLetters } from './settle/dead-letters.ts';
import { DepartingRetries } from './settle/departing-retries.ts';
import type { EarlierErrors } from './settle/earlier-errors.ts';
import { GracePeriods } from './settle/grace-periods.ts';
import { LapsedLeases } from './settle/lapsed-leases.ts';
import { LostLeases } from './settle/lost-leases.ts';
import { OwnerWatch } from './settle/owner-watch.ts';
import { PendingSteps } from './settle/pending-steps.ts';
import { settleLeases, settlementFault } from './settle/settle-leases.ts';
import { performSteps, type Stepped, type StepRequest } from './settle/steps.ts';
import { CopySubscriptions } from './subscriptions/copy-subscriptions.ts';
import { Subscriptions } from './subscriptions/subscriptions.ts';

const LEASE_IDS = 2 ** 31 - LEASE_ID_MIN;
/** Time for rounds in one event-loop iteration, ms. */
const TURN_MS_MAX = 5;
/** Retries that one refused pull moves to the retry topic. */
const HANDED_OVER_MAX = 256;
const WATCH_FIELDS = {
  expression: null,
  countMax: 1,
  bytesMax: null,
  invisibleMs: 0,
  owner: null,
  attemptsMax: null,
} as const;
const GIVE_BACK = { type: 'release', delayMs: 0, counted: false, attemptsMax: null, error: null } as const;

/**
 * What a request is for. `subscribe` is a receive of no messages: it waits like a watch, but its filter and
 * order join the group's subscription.
 */
type Purpose = 'receive' | 'subscribe' | 'watch';

/**
 * The entry point for consumption by leases on the master of one broker group. See docs/internals/leases.md.
 *
 * A consumer that pulls needs a queue of its own. With leases, any number of members share a queue: the
 * master hides each delivered message from the others until it is settled or its time is over.
 *
 * This class checks each request. It puts a receive into the `ReceiveQueue` of its group and topic, and
 * passes settlements to `settleLeases`. The leases themselves are in the replicated `LeaseTable`. A response
 * reports messages or a change only after its entry is applied, so the next master knows every lease that a
 * client knows.
 */
export class LeaseService implements LeaseOperations {
  readonly duties: readonly Duty[];
  readonly departing: DepartingRetries;
  readonly lost: LostLeases;
  readonly throttles: Throttles;
  readonly errors: EarlierErrors;
  readonly #context: ServiceContext;
  readonly #placement: JobPlacement;
  readonly #parts: ReceiveQueueParts & { readonly pendingSteps: PendingSteps; readonly grace: GracePeriods };
  /** The receive queues by topic and then group, and by group and then topic. */
  readonly #byTopic = new Map<string, Map<string, ReceiveQueue>>();
  readonly #byGroup = new Map<string, Map<string, ReceiveQueue>>();
  readonly #due = new Set<ReceiveQueue>();
  readonly #attempts = new RecentAttempts();
  readonly #failover: FailoverGuard;
  #scheduled = false;
  /** The settlements that wait for `resume`; null unless paused. */
  #paused: (() => void)[] | null = null;
  #keys = { term: -1, cache: new KeyCache() };
  #leaseIds = { term: -1, last: 0 };

  constructor(context: ServiceContext, parts: LeaseParts) {
    const wakeGroup = (group: string): void => this.#wakeGroup(group);
    const owners = new OwnerWatch(context, parts, wakeGroup);
    const subscriptions = new Subscriptions(context, parts);
    this.#context = context;
    this.#placement = new JobPlacement(context, parts);
    this.#failover = new FailoverGuard(context);
    this.#parts = {
      ...parts,
      owners,
      subscriptions,
      copySubscriptions: new CopySubscriptions(context, parts.filters, subscriptions),
      lapsed: new LapsedLeases(),
      grace: new GracePeriods(() => context.leadership.current().term),
      pendingSteps: new PendingSteps(),
      suspects: new SuspectTurns(context.replica),
      deliveryLimits: new DeliveryLimits(context, parts.movingLimits, this.#placement),
      keys: () => this.#keyCache(),
      served: (served, member) => {
        for (const receiveQueue of this.#byGroup.get(served.group)?.values() ?? [])
          if (receiveQueue !== served) receiveQueue.demote(member);
      },
      letters: new LeasedLetters(context, parts),
      nextLeaseId: () => this.#nextLeaseId(),
      due: (receiveQueue) => this.#serveSoon(receiveQueue),
      ended: ({ group, topic }) => {
        this.#parts.deliveryLimits.idle(group, topic);
        removeFrom(this.#byTopic, topic, group);
        removeFrom(this.#byGroup, group, topic);
      },
    };
    this.throttles = this.#parts.deliveryLimits.throttles;
    this.errors = this.#parts.letters.errors;
    this.departing = new DepartingRetries(context.replica, this.#parts.letters);
    this.lost = new LostLeases(context, parts.counters, wakeGroup);
    this.duties = [owners, this.#parts.subscriptions, this.lost];
  }

  receive(request: ReceiveRequest, caller: Caller, settle: Settle<Received | NotDone>): void {
    settling(settle, () => {
      if (request.countMax === 0) this.#begin({ ...request, holdMs: 0 }, 'subscribe', caller, settle);
      else
        this.#begin(request, 'receive', caller, (result) =>
          this.#failover.answer(request, caller, result, settle),
        );
    });
  }

  watch(request: WatchRequest, caller: Caller, settle: Settle<Watched | NotDone>): void {
    // A watch has no filter. Only a receive shows whether its client is the member for which messages are set aside.
    const mayReturn = (): boolean =>
      this.#parts.subscriptions.subscriptionOf(request.group, request.topic).keepsSetAside ||
      this.#context.replica.tables.leases.hasAny(request.group, retryTopicOf(request.group));
    const watched: Settle<Received | NotDone> = (result) =>
      settle(
        result.type === 'received'
          ? { type: 'watched', available: result === AVAILABLE || mayReturn() }
          : result,
      );
    settling(settle, () =>
      this.#begin(
        { ...request, ...WATCH_FIELDS, attemptId: request.attemptId ?? null },
        'watch',
        caller,
        watched,
      ),
    );
  }

  *settle(
    group: string,
    settlements: readonly Settlement[],
    caller: Caller,
    throttle?: Throttle,
  ): Operation<Settled | NotDone> {
    const { replica } = this.#context;
    const paused = this.#paused;
    if (paused !== null) yield (resume) => paused.push(resume);
    const fault = this.#fault() ?? settlementFault(settlements);
    if (fault !== null) return fault;
    const config = replica.groups.get(group);
    if (config === undefined) return { type: 'settled', results: settlements.map(() => 'stale') };
    this.#heard(group, caller.clientId, caller);
    if (throttle !== undefined) this.throttles.pause(group, throttle);
    if (settlements.some(acknowledges)) this.#parts.clients.acknowledged(group, caller);
    const effective = settlements.map((one) =>
      acknowledges(one) && this.#parts.losesAcknowledgement(group, one.topic, one)
        ? { ...one, action: GIVE_BACK }
        : one,
    );
    const result = yield* settleLeases(replica, this.#parts, config, effective, caller);
    let woken: string | null = null;
    for (const { topic } of settlements)
      if (topic !== woken) this.#receiveQueueOf(group, (woken = topic))?.wake();
    return result;
  }

  /** Acknowledges messages, and stores the outputs of each one in the same entry. */
  *acknowledgeAndSend(request: StepRequest, caller: Caller): Operation<Stepped | NotDone> {
    const { replica } = this.#context;
    const { group, topic } = request;
    const fault = this.#fault();
    if (fault !== null) return fault;
    this.#heard(group, caller.clientId, caller);
    this.#parts.clients.acknowledged(group, caller);
    this.#placement.use(topic);
    this.throttles.progressed(group, topic);
    const result = yield* performSteps(replica, this.#parts, request, caller);
    this.#receiveQueueOf(group, topic)?.wake();
    return result;
  }

  /** Ends a filter without members, so that the messages which only it accepts are skipped. */
  *dropFilter(group: string, topic: string, expression: string): Operation<Done | NotDone> {
    return this.#fault() ?? (yield* this.#parts.subscriptions.drop(group, topic, expression));
  }

  /** Deletes the offsets, leases and filters of a group in a topic that none of its consumers reads. */
  *dropTopic(group: string, topic: string): Operation<Done | NotDone> {
    const { replica } = this.#context;
    const fault = this.#fault();
    if (fault !== null) return fault;
    // Its offsets are all that keeps the group from getting its old retries again.
    if (isRetryTopic(topic)) return refused('parameter-illegal', 'a retry topic cannot be dropped');
    if (this.isRead(group, topic))
      return refused(
        'failed',
        `a consumer of [${group}] reads [${topic}], or has done so within the last minute`,
      );
    this.#parts.subscriptions.clear(group, topic);
    return resultOf(yield* proposed(replica, { type: 'deleteOffsets', group, topic }));
  }

  /**
   * Whether a consumer of the group may still be running in the topic. One that has not said that it leaves counts for a minute: it may be
   * between two requests, or on its way to a new master.
   */
  isRead(group: string, topic: string): boolean {
    const { clients, subscriptions } = this.#parts;
    const members = clients.consumerGroup(group);
    const isActive = this.isActive(group, topic);
    return (
      subscriptions.hasMembers(group, topic) ||
      ((isActive || members?.subscriptions.has(topic) === true) &&
        !isUnattended(this.#context.replica, { name: group, members }, topic, isActive))
    );
  }

  /** Whether the group had this filter when it reached an offset, as far as this master knows. */
  filterCovers(queue: GroupQueue, expression: string, offset: number): boolean {
    return this.#parts.subscriptions.covers(queue, expression, offset);
  }

  /** Whether only filters that are set aside accept a message. */
  isSetAside({ group, topic }: GroupQueue, record: Buffer): boolean {
    const { wanted, filter } = this.#parts.copySubscriptions.ofQueuesIn(group, topic);
    return (
      wanted?.matches(record, 0, record.length) === false &&
      filter?.matches(record, 0, record.length) !== false
    );
  }

  /** The filters of a group, for another broker group that asks. Undefined if the question is not about filters. */
  tellFilters({ filtersOf, topic, hasFilters = false }: KeyQuestion): ToldFilter[] | undefined {
    return filtersOf === undefined ? undefined : this.#parts.subscriptions.tell(filtersOf, topic, hasFilters);
  }

  /** Prompts the other broker groups to learn the filters of all groups, because this one may be removed soon. */
  handOverFilters(): void {
    this.#parts.subscriptions.handOver();
  }

  /** The filters without a member for which messages wait in this queue. */
  absentFilters({ group, topic, queueId }: GroupQueue): string[] {
    const { topics, tables } = this.#context.replica;
    const identity = topics.topic(topic)?.queues.get(queueId)?.identity;
    if (identity === undefined || tables.leases.of(group, topic, queueId) === undefined) return [];
    return this.#parts.subscriptions.subscriptionOf(group, topic).awaitedIn(identity);
  }

  /** Whether a message of this queue waits in the backlog of a filter. */
  isInBacklog({ group, topic, queueId }: GroupQueue, record: Buffer): boolean {
    const { selections } = this.#parts.copySubscriptions.ofQueuesIn(group, topic).setAside;
    const backlogs = this.#context.replica.tables.leases.of(group, topic, queueId)?.backlogs.all ?? [];
    return backlogs.some((backlog) => selections?.isIn(backlog, record, 0) === true);
  }

  /** Whether the group receives the topic in order. */
  isOrdered(group: string, topic: string): boolean {
    if (!this.isActive(group, topic)) return false;
    const { order } = this.#parts.subscriptions.subscriptionOf(group, topic);
    return Math.max(order, declaredOrder(this.#context, group, topic)) > 0;
  }

  waiting(group: string, topic: string): number {
    return this.#receiveQueueOf(group, topic)?.waiting ?? 0;
  }

  hasWaited(group: string, topic: string, member: string, ms: number): boolean {
    return this.#receiveQueueOf(group, topic)?.hasWaited(member, ms) === true;
  }

  setStandby(group: string, clientId: string, isOn: boolean): void {
    const member = clientId.slice(0, leaseRequestLimits.idLengthMax);
    for (const receiveQueue of this.#byGroup.get(group)?.values() ?? [])
      receiveQueue.setStandby(member, isOn);
  }

  ownerLeft(group: string, owner: string): void {
    const { replica } = this.#context;
    const receiveQueues = this.#byGroup.get(group);
    for (const receiveQueue of receiveQueues?.values() ?? []) receiveQueue.cancelOwner(owner);
    this.#parts.subscriptions.leave(group, owner);
    // The entry of its last receive may be under way.
    const mayHold = receiveQueues !== undefined || replica.tables.leases.isOwner(group, owner);
    if (mayHold && this.#fault() === null) this.#parts.owners.release(group, [owner]);
  }

  /**
   * Whether the group has asked this master for leases in the topic during the last seconds. A slave that stands in for its master
   * knows only whether the group has any.
   */
  isActive(group: string, topic: string): boolean {
    const { replica, leadership } = this.#context;
    if (replica.tables.leases.hasAny(group, topic) && leadership.masterAway()) return true;
    return this.#byTopic.size > 0 && this.#receiveQueueOf(group, topic)?.hasReceives === true;
  }

  /**
   * Whether a member that pulls must leave the queue alone, because others lease from it. A member that has
   * locked the queue keeps it. Retries that no pull can reach, or that a reset has left behind, are moved to
   * the retry topic first.
   */
  excludesPull({ group, topic, queueId }: GroupQueue, caller: Caller): boolean {
    const { replica, leadership } = this.#context;
    if (this.isActive(group, topic) && replica.queueLocks.holderOf(group, topic, queueId) === undefined)
      return true;
    const queue = replica.tables.leases.of(group, topic, queueId);
    if (queue === undefined) return false;
    if (!leadership.current().leading || queue.hasInFlight(replica.timers.now())) return true;
    const reset = replica.tables.offsets
      .jumpsOf(group, topic, queueId)
      .findLast(({ kind }) => kind === JumpKind.RESET);
    const pulledFrom = Math.max(replica.queues.bounds(topic, queueId)?.minOffset ?? 0, reset?.to ?? 0);
    const outlasting =
      queue.floor < pulledFrom
        ? queue.list(0, HANDED_OVER_MAX).filter(({ offset }) => offset < pulledFrom)
        : [];
    for (const { offset, lease } of outlasting)
      this.#parts.letters.burySoon(
        { group, topic, queueId, offset, lease },
        null,
        quotaOwnerOf(caller),
        () => undefined,
      );
    return outlasting.length > 0;
  }

  /** The time for which its rate keeps the group from getting a message, ms; undefined without a rate. */
  rateWaitMs(group: string, topic: string): number | undefined {
    return this.#parts.deliveryLimits.rateWaitMs(group, topic);
  }

  becameMaster(): void {
    this.#failover.becameMaster();
    this.#parts.deliveryLimits.becameMaster();
  }

  /** Holds back all rounds and settlements until `resume`, so that no lease begins or is renewed. */
  pause(): void {
    this.#paused ??= [];
  }

  resume(): void {
    const waiting = this.#paused ?? [];
    this.#paused = null;
    for (const resume of waiting) resume();
    for (const group of this.#byGroup.keys()) this.#wakeGroup(group);
  }

  /** Wakes the receives of a topic in which a message has become readable. */
  arrived(topic: string): void {
    if (this.#byTopic.size === 0) return;
    if (topic.startsWith(RETRY_TOPIC_PREFIX)) this.#wakeGroup(topic.slice(RETRY_TOPIC_PREFIX.length));
    for (const receiveQueue of this.#byTopic.get(topic)?.values() ?? []) receiveQueue.wake();
  }

  /** Notes that these clients of another replica have disconnected, so that their leases can end. */
  forwardedClosed(link: CallerConnection, addresses: ReadonlySet<string>): void {
    this.#parts.owners.forwardedClosed(link, addresses);
  }

  /** Drops all waiting receives without a response. */
  stop(): void {
    for (const receiveQueues of this.#byTopic.values())
      for (const receiveQueue of receiveQueues.values()) receiveQueue.stop();
    this.#byTopic.clear();
    this.#byGroup.clear();
  }

  #fault(): NotDone | null {
    return this.#context.leadership.current().leading ? null : NOT_MASTER;
  }

  #begin(
    request: ReceiveRequest,
    purpose: Purpose,
    caller: Caller,
    settle: Settle<Received | NotDone>,
  ): void {
    const { replica, config } = this.#context;
    const { group } = request;
    const fault = this.#fault() ?? receiveFault(request);
    const createsGroup = replica.groups.get(group) === undefined && config.autoCreateSubscriptionGroup;
    if (fault !== null) settle(fault);
    else if (!createsGroup) this.#enter(request, purpose, caller, settle);
    else {
      perform<Done | NotDone>(this.#parts.groupCreation.created(group, quotaOwnerOf(caller)), (created) => {
        if (created.type === 'done') this.#enter(request, purpose, caller, settle);
        else settle(created);
      });
    }
  }

  #enter(
    request: ReceiveRequest,
    purpose: Purpose,
    caller: Caller,
    settle: Settle<Received | NotDone>,
  ): void {
    const { group, topic, expression, attemptId, repetition } = request;
    const { filters, idleGroups, longPolls, subscriptions } = this.#parts;
    const attemptKey = attemptId === null ? '' : pairKey(pairKey(group, topic), attemptId);
    const latest =
      attemptKey === '' || purpose === 'watch' ? -1 : this.#attempts.note(attemptKey, repetition ?? 0);
    // The client has given this request up, and reads only the response to a later one.
    if (repetition !== undefined && repetition < latest) {
      settle(NOTHING);
      return;
    }
    if (attemptId !== null && purpose !== 'watch')
      this.#receiveQueueOf(group, topic)?.cancelAttempt(attemptId);
    const member = request.owner ?? (request.clientId?.slice(0, leaseRequestLimits.idLengthMax) || null);
    const refusal = accessFault(this.#context, this.#parts, request) ?? this.#queueFault(request);
    const wanted = { group, topic, expression: expression ?? { type: '', text: '*' }, subVersion: 0 };
    const parsed = refusal ?? filters.find(wanted, { consumeBroadcastEnable: true });
    const found =
      parsed.type === 'refused' || purpose === 'watch' ? parsed : subscriptions.join(request, member);
    if (found.type === 'refused') {
      if (purpose === 'subscribe' && found.reason === 'topic-missing')
        subscriptions.awaitTopic(request, member);
      if (refusal === null || refusal.reason === 'group-missing')
        this.#parts.refusedSubscriptions.note(request, found);
      settle(found);
      return;
    }
    const now = this.#context.clock.monotonic();
    const until = caller.arrivedAt + Math.min(request.holdMs, leaseRequestLimits.holdMsMax);
    const { filter } = found;
    // A gateway's repetition may have overtaken this copy, or the client's may have been answered by an earlier master.
    const mayBeOvertaken =
      this.#failover.predatesMaster(request, caller) ||
      (latest >= (repetition ?? 0) && (repetition !== undefined || caller.forwardedFor !== null)) ||
      (repetition !== undefined &&
        this.#context.replica.tables.leases.leaseOfAttempt(attemptKey) !== undefined);
    const waiter: Waiter = {
      request,
      attemptKey,
      watches: purpose !== 'receive',
      filter,
      member,
      caller,
      settle,
      until,
      ended: purpose === 'receive' && mayBeOvertaken,
      yields: false,
      standby: request.standby === true,
      orphaned: false,
      paused: false,
      poll: {
        connection: caller.connection,
        caller,
        forwardedFor: caller.forwardedFor,
        owner: quotaOwnerOf(caller),
        // No message arrives in this topic: the receive queue decides whom a message wakes.
        topic: '',
        queueId: 0,
        fromOffset: 0,
        deadline: Math.max(until, now + FIRST_ROUND_MS_MAX),
        filter,
        bytes: request.bytes,
        resume: () => this.#receiveQueueOf(group, topic)?.expire(waiter),
      },
    };
    if (!longPolls.hold(waiter.poll)) {
      settle(noPlace());
      return;
    }
    idleGroups.used(group);
    this.departing.noteReceive(request);
    this.#heard(group, request.owner, caller);
    (this.#receiveQueueOf(group, topic) ?? this.#addReceiveQueue(group, topic)).add(waiter);
  }

  #queueFault({ topic, queueId }: WatchRequest): Refusal | null {
    const queueCount = this.#parts.topics.get(topic)?.readQueueNums ?? 0;
    if (queueId === null || (queueId >= 0 && queueId < queueCount)) return null;
    // Consumers keep asking for a removed queue until they learn the new route.
    if (this.#context.replica.queues.bounds(topic, queueId) !== null) return null;
    const remark = `queueId[${queueId}] is illegal, topic:[${topic}] topicConfig.readQueueNums:[${queueCount}]`;
    return refused('parameter-illegal', remark);
  }

  #heard(group: string, client: string | null, caller: Caller): void {
    if (client !== null && this.#context.replica.tables.leases.isOwner(group, client))
      this.#parts.owners.heard(group, client, caller);
  }

  /**
   * The id for the next receive's lease. Ids start at a random number in each term, so that a handle from
   * another master, or from entries that were lost, matches no later lease.
   */
  #nextLeaseId(): number {
    const { leadership, random } = this.#context;
    const { term } = leadership.current();
    if (this.#leaseIds.term !== term)
      this.#leaseIds = { term, last: random.nextInt(LEASE_IDS) + (term % 2_000) * 1e6 };
    this.#leaseIds.last = (this.#leaseIds.last + 1) % LEASE_IDS;
    return LEASE_ID_MIN + this.#leaseIds.last;
  }

  /**
   * The cache of sharding keys for this term. A former master may have lost the end of its log, and with it
   * messages whose keys it had read.
   */
  #keyCache(): KeyCache {
    const { term } = this.#context.leadership.current();
    if (this.#keys.term !== term) this.#keys = { term, cache: new KeyCache() };
    return this.#keys.cache;
  }

  #receiveQueueOf(group: string, topic: string): ReceiveQueue | undefined {
    return this.#byTopic.get(topic)?.get(group);
  }

  #addReceiveQueue(group: string, topic: string): ReceiveQueue {
    const receiveQueue = new ReceiveQueue(this.#context, this.#parts, group, topic);
    this.#byTopic.set(
      topic,
      (this.#byTopic.get(topic) ?? new Map<string, ReceiveQueue>()).set(group, receiveQueue),
    );
    this.#byGroup.set(
      group,
      (this.#byGroup.get(group) ?? new Map<string, ReceiveQueue>()).set(topic, receiveQueue),
    );
    return receiveQueue;
  }

  #wakeGroup(group: string): void {
    for (const receiveQueue of this.#byGroup.get(group)?.values() ?? []) receiveQueue.wake();
  }

  #serveSoon(receiveQueue: ReceiveQueue): void {
    this.#due.add(receiveQueue);
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#context.clock.immediate(() => this.#serve());
  }

  #serve(): void {
    const { clock } = this.#context;
    const until = clock.monotonic() + TURN_MS_MAX;
    if (this.#paused !== null) this.#due.clear();
    // A receive queue that is due again waits for the next iteration, behind the others.
    for (const receiveQueue of [...this.#due]) {
      this.#due.delete(receiveQueue);
      receiveQueue.serve();
      if (clock.monotonic() >= until) break;
    }
    this.#scheduled = this.#due.size > 0;
    if (this.#scheduled) clock.immediate(() => this.#serve());
  }
}

function acknowledges({ action }: Settlement): boolean {
  return action.type === 'acknowledge';
}

function removeFrom(index: Map<string, Map<string, ReceiveQueue>>, key: string, innerKey: string): void {
  const receiveQueues = index.get(key);
  if (receiveQueues?.delete(innerKey) === true && receiveQueues.size === 0) index.delete(key);
}

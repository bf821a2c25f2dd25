import { retryDelayMs, retryTopicOf } from '@ledgermq/protocol';
import type { LeaseRows } from '../../../machine/tables/leases/lease-rows.ts';
import { LeaseEnding, type SettledQueue } from '../../../machine/tables/leases/lease-table.ts';
import type { LeasedQueue } from '../../../machine/tables/leases/leased-queue.ts';
import type { GroupPort, SubscriptionGroupView } from '../../../replica/group-port.ts';
import type { Caller } from '../../common/caller.ts';
import { all, proposed, resultOf, type Operation } from '../../common/operation.ts';
import { quotaOwnerOf } from '../../common/quota-owner.ts';
import { DONE, refused, type Done, type NotDone, type Refusal } from '../../common/refusal.ts';
import type { LetterFailure } from '../../properties/retry-properties.ts';
import { FIRST_RETRY_LEVEL } from '../../send/send-back.ts';
import type { LeaseParts } from '../lease-parts.ts';
import {
  LEASE_ID_MIN,
  leaseRequestLimits,
  type LeaseAction,
  type Settled,
  type Settlement,
  type SettlementResult,
} from '../lease-requests.ts';
import type { DeliveryLimits } from '../limits/delivery-limits.ts';
import { isRenewal } from '../older-clients.ts';
import { earlierFailures, verdictOnFailure } from '../verdict.ts';
import type { Buried, LeasedLetters } from './dead-letters.ts';
import type { GracePeriods } from './grace-periods.ts';
import type { LapsedLeases } from './lapsed-leases.ts';

export interface SettleParts extends Pick<LeaseParts, 'levels' | 'counters' | 'commitRules'> {
  readonly letters: LeasedLetters;
  readonly lapsed: LapsedLeases;
  readonly grace: GracePeriods;
  readonly deliveryLimits: Pick<DeliveryLimits, 'throttles'>;
}

interface Part extends SettledQueue {
  readonly offsets: number[];
  readonly leases: number[];
  readonly endings: number[];
  readonly delays: number[];
}

/**
 * The refusal for invalid settlements; null if they are valid. A handle that no receive can have returned is
 * not refused, but stale.
 */
export function settlementFault(settlements: readonly Settlement[]): Refusal | null {
  const { settlementsMax, durationMsMax } = leaseRequestLimits;
  if (settlements.length > settlementsMax)
    return refused('limit', `[LIMIT]a request settles at most ${settlementsMax} messages (settlementsMax)`);
  for (const { action } of settlements) {
    const ms =
      action.type === 'extend' ? action.invisibleMs : action.type === 'release' ? action.delayMs : null;
    if (ms !== null && !isDuration(ms))
      return refused(
        'parameter-illegal',
        `an invisible time or delay must be 0 to ${durationMsMax} ms, not ${ms}`,
      );
  }
  return null;
}

export function isDuration(ms: number): boolean {
  return Number.isInteger(ms) && ms >= 0 && ms <= leaseRequestLimits.durationMsMax;
}

/**
 * Acknowledges, extends, releases or dead-letters leased messages.
 *
 * A settlement may be late or repeated, and must then not change a later delivery of its message. So each one
 * names its lease id, which the lease table compares with the row when it applies the command. Dead letters
 * are proposed one by one, and all other settlements as one `settleLeases` command. The results are read from
 * the table afterwards, so `done` is never reported before the change is committed.
 */
export function* settleLeases(
  replica: GroupPort,
  parts: SettleParts,
  config: SubscriptionGroupView,
  settlements: readonly Settlement[],
  caller: Caller,
): Operation<Settled | NotDone> {
  const { groupName: group } = config;
  const retryTopic = retryTopicOf(group);
  const queues: Part[] = [];
  const work: Operation<Done | NotDone>[] = [];
  const results = settlements.map((): SettlementResult | null => null);
  const judge = (settlement: Settlement, states = new SettledQueues(replica, group)): SettlementResult =>
    mayBury(settlement.action) && hasBuried(replica, group, settlement)
      ? 'dead-letter'
      : resultIn(states.of(settlement), settlement);
  const { throttles } = parts.deliveryLimits;

  function* bury(at: number, topic: string, failure: LetterFailure): Operation<Done | NotDone> {
    const settlement = settlements[at] as Settlement;
    const { queueId, offset, lease } = settlement;
    const leased = { group, topic, queueId, offset, lease };
    const result: Buried | NotDone = yield* parts.letters.bury(leased, failure, quotaOwnerOf(caller));
    if (result.type === 'buried') results[at] = 'dead-letter';
    else if (result.type === 'unchanged') results[at] = judge(settlement);
    else if (result.type === 'refused' && result.thrown === undefined)
      return yield* postpone(at, topic, failure);
    else return result as NotDone;
    return DONE;
  }

  /**
   * Releases a message whose dead letter cannot be stored now, so that the other settlements do not fail.
   * After the last attempt, the next receive tries again.
   */
  function* postpone(at: number, topic: string, { reason, error }: LetterFailure): Operation<Done | NotDone> {
    const { queueId, offset, lease } = settlements[at] as Settlement;
    const queue = replica.tables.leases.of(group, topic, queueId);
    const attempts = queue?.list(offset, 1)[0]?.attempts ?? 1;
    if (queue !== undefined) parts.letters.errors.note(queue, offset, error);
    const delays = [reason === 'exhausted' ? 0 : policyDelayOf(attempts, config, parts)];
    const endings = [LeaseEnding.RELEASE];
    return yield* commit([{ topic, queueId, offsets: [offset], leases: [lease], endings, delays }], [at]);
  }

  function* commit(changed: Part[], indexes: readonly number[]): Operation<Done | NotDone> {
    const time = replica.timers.stamp();
    const result = resultOf(yield* proposed(replica, { type: 'settleLeases', group, time, queues: changed }));
    if (result.type !== 'done') return result;
    const after = new SettledQueues(replica, group);
    indexes.forEach((at) => (results[at] = judge(settlements[at] as Settlement, after)));
    return DONE;
  }

  const now = replica.timers.now();
  const listed: number[] = [];
  const floors = new Map<Part, number | undefined>();
  const before = new SettledQueues(replica, group);
  let progressedIn: string | null = null;
  // V8 optimizes a loop in a generator late.
  settlements.forEach((settlement, at) => {
    const { queueId, offset, lease } = settlement;
    let { action } = settlement;
    const topic = settlement.retry ? retryTopic : settlement.topic;
    const { queue } = before.of(settlement);
    const rows = queue?.rows;
    const slot = lease >= LEASE_ID_MIN ? (rows?.find(offset) ?? -1) : -1;
    const isLate =
      queue !== undefined &&
      slot >= 0 &&
      action.type === 'acknowledge' &&
      parts.lapsed.has(queue, slot, lease, now);
    // The answer to a receive follows its entry, so no entry under way can make a handle valid.
    if (rows === undefined || slot < 0 || (rows.lease(slot) !== lease && !isLate)) {
      results[at] = judge(settlement, before);
      return;
    }
    // The table would refuse the acknowledgement of such a lease.
    if (action.type === 'extend' && !rows.isInFlight(slot, now) && rows.hasLostItsRun(slot)) {
      results[at] = 'stale';
      return;
    }
    if (action.type === 'release') action = parts.grace.resolve(queue as LeasedQueue, offset, action, now);
    if (action.type === 'release') noteRelease(parts, queue as LeasedQueue, slot, settlement.topic, action);
    else if (action.type !== 'extend' && progressedIn !== settlement.topic)
      throttles.progressed(group, (progressedIn = settlement.topic));
    const failure = letterOf(action, rows, slot, config);
    if (failure !== null) {
      work.push(bury(at, topic, failure));
      return;
    }
    let part = queues.at(-1);
    if (part?.queueId !== queueId || part.topic !== topic) {
      part = { topic, queueId, offsets: [], leases: [], endings: [], delays: [] };
      queues.push(part);
      floors.set(part, replica.offsets.get(group, topic, queueId));
    }
    listed.push(at);
    part.offsets.push(offset);
    part.leases.push(lease);
    part.endings.push(isLate ? LeaseEnding.SUCCEED : endingOf(action, rows, slot, now));
    part.delays.push(
      action.type === 'release'
        ? (action.delayMs ?? policyDelayOf(earlierFailures(rows, slot) + 1, config, parts))
        : extensionOf(action, rows.visibleAt(slot) - now),
    );
    if (action.type === 'release' && action.counted && rows.isHeld(slot))
      parts.counters.retries.add(settlement.topic, group, 1, 0);
  });
  if (queues.length > 0) work.unshift(commit(queues, listed));
  const failure = (yield* all(work)).find((result) => result.type !== 'done');
  for (const [{ topic, queueId }, floor] of floors) {
    if (replica.offsets.get(group, topic, queueId) !== floor)
      parts.commitRules.acknowledged({ group, topic, queueId });
  }
  return failure ?? { type: 'settled', results: results as SettlementResult[] };
}

/** Keeps what the master remembers of a release besides its row. */
function noteRelease(
  { deliveryLimits: { throttles }, letters, counters }: SettleParts,
  queue: LeasedQueue,
  slot: number,
  topic: string,
  { throttled, counted, delayMs, error }: Extract<LeaseAction, { readonly type: 'release' }>,
): void {
  const offset = queue.rows.offset(slot);
  if (counted) throttles.failed(queue, offset, topic);
  letters.errors.note(queue, offset, error);
  if (throttled !== true || !queue.rows.isHeld(slot)) return;
  throttles.noteMessage(queue, offset, { topic, ms: delayMs ?? 0 });
  counters.throttles.add(topic, queue.group, 1, 0);
}

/** Whether an action can make its message a dead letter. */
function mayBury(action: LeaseAction): boolean {
  return action.type === 'release'
    ? action.counted || action.hasGrace === true
    : action.type === 'dead-letter';
}

/** Whether the lease of a settlement has ended in a dead letter, at this master or an earlier one. */
function hasBuried(replica: GroupPort, group: string, settlement: Settlement): boolean {
  const topic = settlement.retry ? retryTopicOf(group) : settlement.topic;
  return replica.tables.leases.letters.has({ ...settlement, group, topic });
}

/**
 * The result of a settlement according to the applied state. The settlement must be applied already, or be
 * unable to take effect.
 */
export function settlementResult(
  replica: GroupPort,
  group: string,
  settlement: Settlement,
): SettlementResult {
  return resultIn(new SettledQueues(replica, group).of(settlement), settlement);
}

interface QueueState extends Pick<Settlement, 'topic' | 'retry' | 'queueId'> {
  readonly queue: LeasedQueue | undefined;
  /** The next offset to hand out. */
  readonly next: number;
}

/**
 * A cache of the last queue that was looked up, for consecutive settlements. It is valid until the next entry is applied.
 */
class SettledQueues {
  readonly #replica: GroupPort;
  readonly #group: string;
  #last: QueueState | null = null;

  constructor(replica: GroupPort, group: string) {
    this.#replica = replica;
    this.#group = group;
  }

  of({ topic, retry, queueId }: Settlement): QueueState {
    const last = this.#last;
    if (last?.queueId === queueId && last.topic === topic && last.retry === retry) return last;
    const name = retry ? retryTopicOf(this.#group) : topic;
    const queue = this.#replica.tables.leases.of(this.#group, name, queueId);
    const next = queue?.next ?? this.#replica.offsets.get(this.#group, name, queueId) ?? 0;
    return (this.#last = { topic, retry, queueId, queue, next });
  }
}

function resultIn({ queue, next }: QueueState, { offset, lease, action }: Settlement): SettlementResult {
  if (lease < LEASE_ID_MIN || !Number.isInteger(offset) || offset < 0) return 'stale';
  const slot = queue?.rows.find(offset) ?? -1;
  if (queue !== undefined && slot >= 0) {
    if (queue.rows.hasSucceeded(slot) && action.type !== 'extend') return 'done';
    // An acknowledgement that has left the row was out of the order of its run.
    if (action.type === 'acknowledge') return 'stale';
    const valid = queue.rows.lease(slot) === lease && (action.type !== 'extend' || queue.rows.isHeld(slot));
    return valid ? 'done' : 'stale';
  }
  return offset < next && action.type !== 'extend' ? 'done' : 'stale';
}

/** The failure to store with the dead letter. Null unless the action makes the message a dead letter. */
function letterOf(
  action: LeaseAction,
  rows: LeaseRows,
  slot: number,
  group: SubscriptionGroupView,
): LetterFailure | null {
  if (action.type === 'dead-letter') return rows.hasSucceeded(slot) ? null : action.failure;
  if (action.type !== 'release' || !action.counted) return null;
  const verdict = verdictOnFailure(rows, slot, action.attemptsMax ?? group.retryMaxTimes + 1);
  return verdict === 'dead-letter' ? { reason: 'exhausted', error: action.error } : null;
}

/** The `LeaseEnding` for an action. */
function endingOf(action: LeaseAction, rows: LeaseRows, slot: number, now: number): number {
  if (action.type === 'extend') {
    const wasExtended = action.unlessExtended === true && rows.visibleAt(slot) - now > 2 * action.invisibleMs;
    const starts = action.starts === true && (rows.isUncounted(slot) || rows.isUnreported(slot));
    return starts && !wasExtended ? LeaseEnding.START : LeaseEnding.EXTEND;
  }
  if (rows.hasSucceeded(slot)) return LeaseEnding.DISCARD;
  if (action.type !== 'release') return LeaseEnding.ACKNOWLEDGE;
  if (action.mayRenew === true && isRenewal(rows, slot, now + (action.delayMs ?? 0)))
    return LeaseEnding.POSTPONE;
  return action.counted ? LeaseEnding.RELEASE : LeaseEnding.RELEASE_UNCOUNTED;
}

/** The new invisible time of an extension, ms. A start never shortens a lease. */
function extensionOf(action: LeaseAction, leftMs: number): number {
  if (action.type !== 'extend') return 0;
  return Math.max(action.invisibleMs, action.starts === true ? Math.ceil(leftMs) : 0);
}

function policyDelayOf(
  attempts: number,
  { retryPolicy }: SubscriptionGroupView,
  { levels }: SettleParts,
): number {
  const retries = Math.max(0, attempts - 1);
  const ms =
    retryPolicy === null
      ? levels.delayMs(levels.clamp(FIRST_RETRY_LEVEL + retries))
      : retryDelayMs(retryPolicy, retries);
  return Math.min(ms, leaseRequestLimits.durationMsMax);
}

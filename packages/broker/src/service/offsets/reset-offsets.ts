import { Turns } from '@ledgermq/platform';
import {
  unfinishedText,
  type LeaseReset,
  type ResetOffsetHeader,
  type TopicConfig,
} from '@ledgermq/protocol';
import type { Caller } from '../common/caller.ts';
import { authorOf } from '../common/client-address.ts';
import { DONE, notDone, refused } from '../common/refusal.ts';
import type { Done, NotDone } from '../common/refusal.ts';
import type { ConsumerOffset } from '../../machine/tables/consumer-offsets.ts';
import { Since } from '../../machine/cluster-version.ts';
import { LeasedMessages } from '../../replica/retention/leased-messages.ts';
import { leaseReset, resetEffect } from './lease-reset.ts';
import type { OffsetAdmission } from './offset-admission.ts';
import { COMMITS_PER_COMMAND, type OffsetCommitRules } from './offset-commit-rules.ts';
import type { TopicsPort, GroupPort } from '../../replica/group-port.ts';
import type { CommandOutcome } from '../../replica/outcome.ts';
import type { ServiceContext } from '../common/service-context.ts';
import type { Operation } from '../common/operation.ts';

export interface OffsetParts {
  readonly topics: TopicsPort;
  readonly commitRules: OffsetCommitRules;
  readonly offsetAdmission: OffsetAdmission;
}

/** The position to which an administrator resets a group. */
export type OffsetReset = ResetOffsetHeader;

/**
 * The new offsets. The members have to be notified; a member that misses the notification gets its offset with the next
 * pull.
 */
export interface OffsetsReset {
  readonly type: 'reset';
  readonly offsets: readonly ConsumerOffset[];
}

/** Queues processed in one event-loop iteration. A search by time may read files. */
const QUEUES_PER_TURN = 32;
/** For "now", RocketMQ's tools may send the time at which they started, by their own clock. */
const NOW_MS = 10_000;

export function* resetOffsets(
  { replica, clock }: ServiceContext,
  parts: OffsetParts,
  reset: OffsetReset,
  caller: Caller,
): Operation<OffsetsReset | NotDone> {
  const { topics, commitRules } = parts;
  const topic = topics.get(reset.topic);
  if (topic === undefined) return refused('topic-missing', `topic [${reset.topic}] not exist`);
  if (replica.groups.get(reset.group) === undefined)
    return refused('group-missing', `subscription group [${reset.group}] not exist`);
  const fault = faultOf(replica, reset, topic);
  if (fault !== null) return refused('parameter-illegal', fault);
  const end = reset.queueId === null ? topic.readQueueNums : reset.queueId + 1;
  const targets: ConsumerOffset[] = [];
  const topicNumber = commitRules.topicNumber(reset.topic);
  const turns = new Turns(clock);
  for (let queueId = reset.queueId ?? 0; queueId < end; queueId += 1) {
    if (targets.length > 0 && (targets.length % QUEUES_PER_TURN === 0 || turns.isOver)) {
      yield* turns.pauseByCallback();
      if (topicNumber !== undefined && commitRules.topicNumber(reset.topic) !== topicNumber)
        return refused('topic-missing', `topic [${reset.topic}] was deleted meanwhile`);
    }
    targets.push(withLeases(replica, targetIn(replica, commitRules, reset, queueId), reset.timestamp));
  }
  // Nothing pauses between this check and the proposal.
  const effects = targets.map((target) => resetEffect(replica, target));
  const losses = effects.filter((effect) => effect.unfinished > 0 && !maySkip(reset, effect, clock.now()));
  if (losses.length > 0) {
    const count = losses.reduce((sum, { unfinished }) => sum + unfinished, 0);
    const estimated = losses.some((effect) => effect.estimated);
    return refused('parameter-illegal', unfinishedText(reset.group, reset.topic, count, estimated));
  }
  const guarded = targets.map((target, at) =>
    effects[at]?.skipped === 0 ? sparing(replica, target) : target,
  );
  return yield* storeOffsets(parts, guarded, caller);
}

/**
 * Whether the sender has said that unfinished messages are to be dropped. Without the option, the end, an offset and the present say so.
 * A time that is barely past is the present unless it takes the group back.
 */
function maySkip(
  { skip, timestamp, queueId, offset }: OffsetReset,
  effect: LeaseReset,
  now: number,
): boolean {
  if (skip !== undefined) return skip;
  if (timestamp < 0 || timestamp >= now || (queueId !== null && offset !== null)) return true;
  return timestamp >= now - NOW_MS && effect.repeated === 0;
}

/** A reset that skips nothing now must not end a lease that is given back before the reset is applied. */
function sparing(replica: GroupPort, target: ConsumerOffset): ConsumerOffset {
  const isLeased = replica.tables.leases.of(target.group, target.topic, target.queueId) !== undefined;
  return isLeased && replica.clusterVersion >= Since.KEEPS_UNFINISHED
    ? { ...target, keepsLeases: true }
    : target;
}

/** What a reset would do in one queue. @param timestamp see `withLeases` */
export function previewReset(replica: GroupPort, target: ConsumerOffset, timestamp: number): LeaseReset {
  return resetEffect(replica, withLeases(replica, target, timestamp));
}

function faultOf(
  { queues }: GroupPort,
  { topic, queueId, offset }: OffsetReset,
  { readQueueNums }: TopicConfig,
): string | null {
  if (queueId === null) return null;
  if (queueId >= readQueueNums) return `queueId [${queueId}] must be below readQueueNums [${readQueueNums}]`;
  if (offset === null) return null;
  const { minOffset, maxOffset } = queues.bounds(topic, queueId) ?? { minOffset: 0, maxOffset: 0 };
  if (offset >= minOffset && offset <= maxOffset) return null;
  return `offset [${offset}] is not in the range of the queue [${minOffset}, ${maxOffset}]`;
}

function targetIn(
  replica: GroupPort,
  commitRules: OffsetCommitRules,
  reset: OffsetReset,
  queueId: number,
): ConsumerOffset {
  const { queues, tables } = replica;
  const { group, topic, timestamp, force } = reset;
  if (reset.queueId !== null && reset.offset !== null) {
    return { group, topic, queueId, offset: reset.offset };
  }
  const bounds = queues.bounds(topic, queueId);
  let offset = bounds?.maxOffset ?? 0;
  if (bounds !== null && timestamp >= 0) {
    offset = queues.findOffsetByTime(topic, queueId, timestamp, 'LOWER');
  }
  // A request for a single queue is explicit, and RocketMQ's tools do not set `force` for it.
  if (!force && reset.queueId === null) {
    // With leases the group has got further than its offset, which is its first unacknowledged message.
    offset = Math.min(offset, tables.leases.of(group, topic, queueId)?.next ?? offset);
    const effect = leaseReset(replica, { group, topic, queueId, offset });
    if (effect === null || effect.skipped > 0 || effect.estimated)
      offset = Math.min(offset, commitRules.get(group, topic, queueId) ?? offset);
  }
  return { group, topic, queueId, offset };
}

/**
 * Leased messages may precede the start of their queue, and no offset leads back to them. A reset that is meant to repeat them keeps their leases.
 *
 * @param timestamp to which the group is reset; negative for the end or an offset
 */
function withLeases(replica: GroupPort, target: ConsumerOffset, timestamp: number): ConsumerOffset {
  const { group, topic, queueId, offset } = target;
  const leased = replica.tables.leases.of(group, topic, queueId);
  if (leased === undefined || replica.clusterVersion < Since.KEEPS_UNFINISHED) return target;
  const messages = new LeasedMessages(replica, leased);
  const last = offset > messages.minOffset ? undefined : leased.slotsTakenBefore(messages.minOffset).at(-1);
  if (last === undefined) return target;
  const place = messages.placeOf(last);
  // A copy is younger than its message, so in doubt that comes again.
  const storedAt = place && replica.queues.storeTimestampAt(place.topic, place.queueId, place.offset);
  const repeats = offset < messages.minOffset || (timestamp >= 0 && timestamp <= (storedAt ?? 0));
  return repeats ? { ...target, offset: messages.minOffset, keepsLeases: true } : target;
}

/** Stores offsets that members of the group have to follow. The group is created if necessary. */
export function* storeOffsets(
  { commitRules, offsetAdmission }: OffsetParts,
  offsets: readonly ConsumerOffset[],
  caller: Caller,
): Operation<OffsetsReset | NotDone> {
  const targets: ConsumerOffset[] = [];
  const by = authorOf(caller);
  for (const [topic, ofTopic] of Map.groupBy(offsets, (offset) => offset.topic)) {
    const queueIds = ofTopic.map(({ queueId }) => queueId);
    const admission = offsetAdmission.admit(ofTopic[0]!.group, topic, queueIds, caller);
    if (admission.type === 'refused') return admission;
    if (admission.type === 'stored') targets.push(...ofTopic.map((offset) => ({ ...offset, by })));
  }
  const result = targets.length === 0 ? DONE : yield* moveOffsets(commitRules, targets);
  return result.type === 'done' ? { type: 'reset', offsets } : result;
}

/** Stores at least one offset that has been admitted, and makes the members follow. */
export function* moveOffsets(
  commitRules: OffsetCommitRules,
  targets: readonly ConsumerOffset[],
): Operation<Done | NotDone> {
  // Set before the reset is applied, because a commit proposed in the meantime would undo it.
  for (const target of targets) commitRules.expectReset(target);
  const outcomes: CommandOutcome[] = [];
  yield (resume) => {
    for (let at = 0; at < targets.length; at += COMMITS_PER_COMMAND) {
      commitRules.propose(targets.slice(at, at + COMMITS_PER_COMMAND), true, (outcome) => {
        if (outcomes.push(outcome) * COMMITS_PER_COMMAND >= targets.length) resume();
      });
    }
  };
  const failed = outcomes.find((outcome) => outcome.type !== 'applied');
  for (const target of targets) {
    if (failed === undefined) commitRules.resetApplied(target);
    else commitRules.forgetReset(target);
  }
  return failed === undefined ? DONE : notDone(failed);
}

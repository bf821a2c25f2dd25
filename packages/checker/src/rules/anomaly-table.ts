import { ANOMALY_TYPES, type AnomalyType } from '../log/anomaly.ts';
import {
  AT_LEAST_ONCE,
  FIXED_MASTER_DAMAGED,
  ONLY_CLOCK_WRONG,
  OTHER_CLIENTS,
  SLAVE_READS,
  UNSYNCED_LOSS,
  type Exception,
  type RunConditions,
} from './conditions.ts';

export interface AnomalyRule {
  /** The name in Jepsen's kafka workload; null if it has no equivalent. */
  readonly jepsen: string | null;
  readonly meaning: string;
  /** Without exceptions it is never allowed. */
  readonly exceptions: readonly Exception[];
}

/** Loss of acknowledged messages, and everything that follows from it: their offsets are used again. */
const LOSS = [UNSYNCED_LOSS, FIXED_MASTER_DAMAGED];

function rule(
  meaning: string,
  jepsen: string | null = null,
  exceptions: readonly Exception[] = [],
): AnomalyRule {
  return { jepsen, meaning, exceptions };
}

/** Decides which anomalies make a run invalid, and is published as docs/internals/checker.md. */
export const ANOMALY_TABLE: Readonly<Record<AnomalyType, AnomalyRule>> = {
  'inconsistent-offsets': rule('two messages at one offset', 'inconsistent-offsets', LOSS),
  duplicate: rule('a message is stored more often than it was sent', 'duplicate'),
  'duplicate-across-groups': rule(
    'a message is stored in several broker groups, at most once in each',
    'duplicate',
    [OTHER_CLIENTS],
  ),
  'duplicate-unread-response': rule(
    'a send has further copies, at most one for each failed attempt that its client has recorded',
    'duplicate',
    [OTHER_CLIENTS],
  ),
  'merged-sends': rule('several sends of equal messages were acknowledged, but fewer are stored', null, LOSS),
  'repeated-offset': rule('a replica lists an offset twice, or offsets decrease'),
  gap: rule('offsets that no replica has, between existing ones'),
  'lost-prefix': rule('acknowledged, but before the first message of every replica', 'lost-write', LOSS),
  'lost-middle': rule('acknowledged, but no replica has it, though they have later ones', 'lost-write', LOSS),
  'lost-suffix': rule('acknowledged, but after the last message of every replica', 'lost-write', LOSS),
  'lost-on-node': rule('a message that one replica lacks and another one has'),
  'aborted-read': rule(
    'a message is visible although its send failed, was rolled back or was recalled',
    'G1a',
  ),
  'uncommitted-read': rule('a message was read that no replica has in the end', null, LOSS),
  phantom: rule('a message was read that nobody sent'),
  'future-read': rule('a message was read before it was sent', null, LOSS),
  'real-time-order': rule(
    'a send that started after another had been acknowledged got a lower offset',
    'G0-realtime',
    LOSS,
  ),
  'nonmonotonic-send': rule(
    'messages of one producer or key are not in the order in which they were sent',
    'nonmonotonic-send, int-nonmonotonic-send',
    LOSS,
  ),
  'stale-read': rule('a read did not reflect what had been acknowledged before it', 'G-single-realtime', [
    ...LOSS,
    SLAVE_READS,
  ]),
  'future-watermark': rule('a read returned an end beyond the last message', null, LOSS),
  'watermark-regression': rule('the end of a queue decreased', null, [...LOSS, SLAVE_READS]),
  'read-beyond-watermark': rule('a pull returned messages beyond the end that it reported'),
  'int-poll-skip': rule('one pull omits messages', 'int-poll-skip'),
  'int-nonmonotonic-poll': rule('offsets decrease within one pull', 'int-nonmonotonic-poll'),
  'poll-skip': rule('consecutive polls of one consumer skip messages', 'poll-skip', LOSS),
  'nonmonotonic-poll': rule('consecutive polls of one consumer go back', 'nonmonotonic-poll', [
    AT_LEAST_ONCE,
  ]),
  'final-log-missing': rule('no replica was read in the end, so lost messages cannot be detected'),
  'consumed-at-once': rule('two members of a consumer group consumed one ordered queue at once'),
  'consumed-past': rule('consumption in order continued past a message that was not finished', null, LOSS),
  unseen: rule('a stored message was never delivered to a consumer group', 'unseen', LOSS),
  'retry-lost': rule('a message was to be delivered again, but never was'),
  'committed-gap': rule('a consumer group committed past a message that it had not consumed', null, LOSS),
  redelivered: rule('a message was delivered again after it had been consumed', 'consume-counts', [
    AT_LEAST_ONCE,
  ]),
  'acknowledged-redelivered': rule(
    'a leased message was delivered again after its acknowledgement had succeeded',
    null,
    LOSS,
  ),
  'leased-early': rule(
    'a message was handed out before its retry was due or its lease had ended',
    null,
    LOSS,
  ),
  'lease-refused': rule('a handle was rejected before its lease had ended', null, LOSS),
  'miscounted-delivery': rule(
    'a delivery was not counted, or a message had more than its attempts allow',
    null,
    LOSS,
  ),
  'key-overtaken': rule('a message was handed out before an earlier one of its key was consumed', null, LOSS),
  'unearned-dead-letter': rule('handlers saw a dead letter fail less often than it had attempts'),
  'late-delivery': rule(
    'a message waited beyond the bound of its consumer group, while no fault, handler, retry delay or earlier message of its key held it up',
    null,
    LOSS,
  ),
  'outlived-deletion': rule(
    'a message of a deleted topic was handed out, or its handle settled a new message',
    null,
    LOSS,
  ),
  'precommitted-read': rule(
    'a transactional message was visible before it was committed',
    'precommitted-read',
  ),
  'lost-transaction': rule('a committed transactional message that no replica has', 'lost-write', LOSS),
  'early-delivery': rule('a delayed message was delivered before it was due'),
  'lost-timer': rule('an acknowledged delayed message was never delivered', 'lost-write', LOSS),
  'not-linearizable': rule(
    'offsets, topics, groups or queue locks did not behave like one object',
    null,
    LOSS,
  ),
  'job-lost': rule('an acknowledged job is not stored', null, LOSS),
  'job-unfinished': rule('a job is no dead letter, and no handler has succeeded with it', null, LOSS),
  'key-stored-twice': rule('a deduplication key was stored again within its window'),
  'key-wrong-place': rule(
    'the result of a send does not name the message with its key, or errs about being a duplicate',
    null,
    LOSS,
  ),
  'key-kept': rule('a send was dropped as a duplicate after the window', null, LOSS),
  'output-lost': rule('an input that is no dead letter lacks an output'),
  'output-twice': rule('an input has several outputs in one topic'),
  'output-unearned': rule(
    'an output belongs to a dead letter, or precedes the success of its handler or the end of its delay',
  ),
  'output-level': rule('an output is not at the level of its priority'),
  'output-overtaken': rule('the outputs of a sharding key are not in the order of their inputs'),
  'schedule-twice': rule('a planned time is stored twice'),
  'schedule-unplanned': rule('a schedule sent for a time that it did not plan, or while it was paused'),
  'schedule-early': rule('a message of a schedule was stored before its planned time', null, [
    ONLY_CLOCK_WRONG,
  ]),
  'schedule-late': rule('a message of a schedule was late without an outage'),
  'schedule-missed': rule('planned times were skipped without an outage beyond the catch-up time'),
  'schedule-surplus': rule('after an outage, a schedule sent more than `afterOutage` allows'),
  'limit-concurrency': rule('a consumer group held more leases than its limit', null, LOSS),
  'limit-rate': rule('a consumer group got more deliveries in a period than its limit', null, LOSS),
  'limit-stalled': rule('messages waited, and a consumer group with limits got none', null, LOSS),
  'priority-passed': rule('a message was leased while one of a higher priority was available', null, LOSS),
};

/** Why an anomaly is allowed under these conditions; empty if it is not. */
export function reasonsToAllow(type: AnomalyType, conditions: RunConditions): string[] {
  return ANOMALY_TABLE[type].exceptions
    .filter((exception) => exception.applies(conditions))
    .map(({ when, reason }) => `${when}: ${reason}`);
}

/** The anomalies that do not make a run under these conditions invalid. */
export function allowedAnomalies(conditions: RunConditions): AnomalyType[] {
  return ANOMALY_TYPES.filter((type) => reasonsToAllow(type, conditions).length > 0);
}

import { NOT_REPEATABLE, ProtocolError, RETIRING } from '@ledgermq/protocol';
import { machineLimits } from '../../machine/machine-limits.ts';
import { errorText } from '../../metrics/faults.ts';
import type { GroupPort } from '../../replica/group-port.ts';
import type { OutcomeUnknown, Refused, RefusalReason as ReplicaReason } from '../../replica/outcome.ts';

/** Why an operation was rejected without any effect. Each protocol maps the reasons to its own codes. */
export type RefusalReason =
  | Exclude<ReplicaReason, 'not-leader'>
  /** A quota of this client or a limit for a single request was reached. */
  | 'limit'
  /** Forbidden by the configuration of the broker, the topic or the group. */
  | 'forbidden'
  /** The sharding key belongs to another queue, or will in a moment; see `KeyFence`. */
  | 'key-moved'
  | 'keys-switching'
  /** The client may have abandoned this attempt long ago. */
  | 'held-up'
  | 'group-missing'
  | 'parameter-illegal'
  | 'message-illegal'
  | 'body-too-large'
  | 'properties-too-large'
  /** Delayed messages. */
  | 'message-type-unsupported'
  /** The producer ended a transaction after the period in which it may do so without a check. */
  | 'decision-late'
  | 'subscription-missing'
  | 'subscription-outdated'
  | 'subscription-illegal'
  | 'filter-unsupported'
  | 'message-missing'
  /** Fewer slaves are in sync than the fixed master requires. */
  | 'slaves-missing'
  /** Only the fixed master could respond, and it is unreachable. */
  | 'master-missing'
  /** The message that was to be recalled has already been delivered. */
  | 'too-late'
  /** The request needs a later cluster version than the group has. */
  | 'needs-upgrade'
  /** A consumer did not respond in time to a request of an administrator. */
  | 'consumer-timeout'
  /** The node does not know the users yet. */
  | 'starting'
  /** An unexpected error. */
  | 'failed';

export interface Refusal {
  readonly type: 'refused';
  readonly reason: RefusalReason;
  /** Shown in the client's log. */
  readonly remark: string;
  /**
   * Present if the operation threw this exception. It may then have had an effect after all, so the protocol must report
   * it with `answerRefused`.
   */
  readonly thrown?: { readonly error: unknown };
}

/** This replica is not the master and did not execute the operation. */
export interface NotMaster {
  readonly type: 'not-master';
}
export const NOT_MASTER: NotMaster = Object.freeze({ type: 'not-master' });

/** RocketMQ's IN_SYNC_REPLICAS_NOT_ENOUGH. */
export const SLAVES_MISSING: Refusal = refused('slaves-missing', 'in-sync replicas not enough');

/** The result for a repetition of a request whose first attempt could not be recognised. */
export const NOT_REPEATED: OutcomeUnknown = Object.freeze({
  type: 'unknown',
  reason: NOT_REPEATABLE,
});

/** The ways in which an operation can fail on any replica. */
export type NotDone = Refusal | NotMaster | OutcomeUnknown;

/** Result of a successful operation without data. */
export interface Done {
  readonly type: 'done';
}
export const DONE: Done = Object.freeze({ type: 'done' });

/**
 * Receives the result of an operation, possibly before the call returns. If it throws, it is called again with a
 * rejection that describes the error.
 */
export type Settle<Result> = (result: Result | Refusal) => void;

/** Runs a part of an operation. If it throws, the error becomes the result. */
export function settling<Result>(settle: Settle<Result>, run: () => void): void {
  try {
    run();
  } catch (error) {
    settle(refusalOf(error));
  }
}

export function refused(reason: RefusalReason, remark: string): Refusal {
  return { type: 'refused', reason, remark };
}

/**
 * The rejection of a request that needs a later cluster version than the group has.
 *
 * @param feature what was requested, as the subject of a sentence
 */
export function needsUpgrade(
  feature: string,
  version: number,
  group: Pick<GroupPort, 'brokerName' | 'clusterVersion' | 'nodesToUpgrade'>,
): Refusal {
  const nodes = group.nodesToUpgrade(version);
  const first = nodes.length === 0 ? '' : `upgrade or start ${nodes.join(', ')}, then `;
  return refused(
    'needs-upgrade',
    `${feature} needs cluster version ${version}, and ${group.brokerName} has version ` +
      `${group.clusterVersion}: ${first}run "ledgermq upgrade finalize"`,
  );
}

/** Producers try another broker group after this rejection. @param what in the plural */
export function refusedWhileRetiring(brokerName: string, what: string): Refusal {
  return refused('forbidden', `${RETIRING}${brokerName} is retiring and takes no ${what}`);
}

/** The rejection that describes an exception. */
export function refusalOf(error: unknown): Refusal {
  const refusal =
    error instanceof ProtocolError
      ? refused(reasonOf(error), `${error.code}: ${error.message}`)
      : failed(error);
  return { ...refusal, thrown: { error } };
}

/** The rejection for an error that is to be expected, such as that of a request to a client. */
export function failed(error: unknown): Refusal {
  return refused('failed', errorText(error));
}

/** Some reasons prevent the producer from retrying, because a retry cannot succeed after these errors. */
function reasonOf(error: ProtocolError): RefusalReason {
  switch (error.code) {
    case 'PROPERTIES_INVALID':
    case 'RECORD_INVALID':
    case 'BATCH_INVALID':
      return 'message-illegal';
    case 'TOPIC_INVALID':
    case 'GROUP_INVALID':
      return 'parameter-illegal';
    default:
      return 'failed';
  }
}

/** The state machine does not report which table is full, but the client knows what it requested. */
const TABLE_FULL_REMARK =
  '[LIMIT]this broker group has reached a limit: of topics (topicsMax), groups (subscriptionGroupsMax), ' +
  'pairs of group and topic with offsets (offsetRowsMax), or locked queues (lockedQueuesMax); delete some';

const REMARKS: Readonly<Record<Exclude<ReplicaReason, 'not-leader'>, string>> = {
  overloaded:
    '[OVERLOAD]system busy, too many requests are waiting to be stored; send less, or try again later',
  'table-full': TABLE_FULL_REMARK,
  'disk-full': 'service not available now: the disk is full',
  stopping: 'service not available now: shutting down',
  'too-many-transactions': `[LIMIT]${machineLimits.openTransactionsMax} half messages wait for a commit or rollback (openTransactionsMax)`,
  'transaction-ended': 'the transaction has ended before, or never began; nothing was changed',
  'topic-missing': 'topic not exist, apply first please!',
  'too-large': 'the message is too large for one log entry',
  'condition-failed': 'another change came first; nothing was stored',
  invalid: 'the replicated state does not allow this change',
};

/** The result for a proposal that the replica rejected. Nothing was stored. */
export function finalRefusal(reason: Exclude<ReplicaReason, 'not-leader'>): Refusal {
  return refused(reason, REMARKS[reason]);
}

/** The result for a proposal that was rejected or whose outcome is unknown. */
export function notDone(outcome: Refused | OutcomeUnknown): NotDone {
  if (outcome.type === 'unknown') return outcome;
  return outcome.reason === 'not-leader' ? NOT_MASTER : finalRefusal(outcome.reason);
}

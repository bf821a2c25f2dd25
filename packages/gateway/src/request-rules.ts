import { RequestCode, ResponseCode } from '@ledgermq/protocol';

/**
 * Changes that are sent again if their response is lost, with `CommandFlag.repeated`. The master recognises the first attempt,
 * or reports an unknown outcome without executing them. Deletions are missing because a name may be in use again, and changes of
 * offsets because they would undo later ones.
 */
const REPEATABLE_CHANGES: ReadonlySet<number> = new Set([
  RequestCode.SEND_MESSAGE,
  RequestCode.SEND_MESSAGE_V2,
  RequestCode.SEND_BATCH_MESSAGE,
  RequestCode.CONSUMER_SEND_MSG_BACK,
  RequestCode.RECALL_MESSAGE,
  RequestCode.END_TRANSACTION,
  RequestCode.RESUME_CHECK_HALF_MESSAGE,
  RequestCode.UPDATE_AND_CREATE_TOPIC,
  RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP,
]);

/**
 * Other requests that a broker may execute twice without harm: reads, heartbeats and locks. The rest, among them codes that this
 * version does not know, are not repeated.
 */
const REPEATABLE: ReadonlySet<number> = new Set([
  RequestCode.PULL_MESSAGE,
  RequestCode.LITE_PULL_MESSAGE,
  RequestCode.QUERY_MESSAGE,
  RequestCode.VIEW_MESSAGE_BY_ID,
  RequestCode.QUERY_CONSUMER_OFFSET,
  RequestCode.SEARCH_OFFSET_BY_TIMESTAMP,
  RequestCode.GET_MAX_OFFSET,
  RequestCode.GET_MIN_OFFSET,
  RequestCode.GET_EARLIEST_MSG_STORETIME,
  RequestCode.HEART_BEAT,
  RequestCode.CHECK_CLIENT_CONFIG,
  RequestCode.UNREGISTER_CLIENT,
  RequestCode.GET_CONSUMER_LIST_BY_GROUP,
  RequestCode.LOCK_BATCH_MQ,
  RequestCode.UNLOCK_BATCH_MQ,
  RequestCode.GET_ALL_TOPIC_CONFIG,
  RequestCode.GET_TOPIC_CONFIG,
  RequestCode.GET_ALL_SUBSCRIPTIONGROUP_CONFIG,
  RequestCode.GET_SUBSCRIPTIONGROUP_CONFIG,
  RequestCode.GET_TOPIC_STATS_INFO,
  RequestCode.GET_CONSUME_STATS,
  RequestCode.GET_BROKER_CONFIG,
  RequestCode.GET_BROKER_RUNTIME_INFO,
]);

const PULLS: ReadonlySet<number> = new Set([RequestCode.PULL_MESSAGE, RequestCode.LITE_PULL_MESSAGE]);

/** Less than the timeout of sends, 3 s by default. */
const WAIT_MS_MAX = 2_500;
/** Less than the timeout of pulls, 30 s. */
const PULL_WAIT_MS_MAX = 20_000;

export function isRepeatable(code: number): boolean {
  return REPEATABLE.has(code) || REPEATABLE_CHANGES.has(code);
}

export function isRepeatableChange(code: number): boolean {
  return REPEATABLE_CHANGES.has(code);
}

/** Whether a response says that a change took effect, although perhaps with too few copies. */
export function isExecuted(responseCode: number): boolean {
  return (
    responseCode === ResponseCode.SUCCESS ||
    responseCode === ResponseCode.SLAVE_NOT_AVAILABLE ||
    responseCode === ResponseCode.FLUSH_SLAVE_TIMEOUT
  );
}

export function isPull(code: number): boolean {
  return PULLS.has(code);
}

/** Time for which a request may wait for a master. */
export function waitMsMax(code: number): number {
  return isPull(code) ? PULL_WAIT_MS_MAX : WAIT_MS_MAX;
}

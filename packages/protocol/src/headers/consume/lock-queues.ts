import { asJsonObject, jsonArray, jsonBoolean, jsonText } from '../../json/json-field.ts';
import { parseFastjson } from '../../json/java-json.ts';
import type { JsonLimits } from '../../json/java-json.ts';
import { encodeJavaJson } from '../../json/java-json-writer.ts';
import { messageQueueFromJson, messageQueueToJson } from '../../message/message-queue.ts';
import type { MessageQueue } from '../../message/message-queue.ts';

/** LedgerMQ's client hands queues over with locks under the name of its group and this suffix. */
export const HANDOVER_GROUP_SUFFIX = '%HANDOVER';
/** An ext field in the response to such a lock that was refused: the client id of its holder. */
export const LOCK_HOLDER = 'holder';

/** Enough for some 8,000 queues. Larger requests are rejected before they are parsed. */
export const LOCK_QUEUES_LIMITS: JsonLimits = Object.freeze({
  lengthMax: 1_048_576,
  depthMax: 16,
  valuesMax: 32_768,
});

/** The body of LOCK_BATCH_MQ (41) and UNLOCK_BATCH_MQ (42); their headers have no fields. */
export interface LockQueuesBody {
  readonly consumerGroup: string;
  readonly clientId: string;
  /** Sent by another member of the group, and must not be relayed again. */
  readonly onlyThisBroker: boolean;
  readonly mqSet: readonly MessageQueue[];
}

export function encodeLockQueues(body: LockQueuesBody): Buffer {
  return encodeJavaJson({
    clientId: body.clientId,
    consumerGroup: body.consumerGroup,
    mqSet: body.mqSet.map(messageQueueToJson),
    onlyThisBroker: body.onlyThisBroker,
  });
}

/** Throws JSON_INVALID, and JSON_TOO_LARGE above LOCK_QUEUES_LIMITS. */
export function decodeLockQueues(body: Buffer): LockQueuesBody {
  const object = asJsonObject(parseFastjson(body, LOCK_QUEUES_LIMITS), 'LockBatchRequestBody');
  return {
    consumerGroup: jsonText(object, 'consumerGroup'),
    clientId: jsonText(object, 'clientId'),
    onlyThisBroker: jsonBoolean(object, 'onlyThisBroker', false),
    mqSet: jsonArray(object, 'mqSet').map(messageQueueFromJson),
  };
}

/** The response body of 41: the queues that the client has locked. Required even if it is empty. */
export function encodeLockedQueues(lockOKMQSet: readonly MessageQueue[]): Buffer {
  return encodeJavaJson({ lockOKMQSet: lockOKMQSet.map(messageQueueToJson) });
}

export function decodeLockedQueues(body: Buffer): MessageQueue[] {
  const object = asJsonObject(parseFastjson(body), 'LockBatchResponseBody');
  return jsonArray(object, 'lockOKMQSet').map(messageQueueFromJson);
}

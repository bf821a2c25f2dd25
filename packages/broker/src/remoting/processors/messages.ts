import {
  decodeEndTransactionHeader,
  decodeRecallHandle,
  decodeSendHeader,
  DEFAULT_REGION,
  MessageProperty,
  parseOffsetMsgId,
  ProtocolError,
  readInt,
  readOffset,
  readOptionalBoolean,
  readOptionalInt,
  readOptionalLong,
  readOptionalText,
  readText,
  RequestCode,
  RecallByKey,
  ResponseCode,
  sendResponseFields,
  type ExtFields,
  type RecallHandle,
} from '@ledgermq/protocol';
import type { RecalledByKey } from '../../service/delay/keyed-timers.ts';
import { passReplyOn } from '../../service/send/replies.ts';
import { answering } from '../request/reply.ts';
import type { SentBack, StoredAgain } from '../../service/send/send-back.ts';
import type { Processor, ProcessorParts, Processors } from './processor.ts';
import { perform } from '../../service/common/operation.ts';

type Name =
  | 'SEND_REPLY_MESSAGE'
  | 'SEND_REPLY_MESSAGE_V2'
  | 'LEDGERMQ_CHECK_SEND'
  | 'CONSUMER_SEND_MSG_BACK'
  | 'RECALL_MESSAGE'
  | 'END_TRANSACTION'
  | 'RESUME_CHECK_HALF_MESSAGE';

/** Clients trace a recall only if the response contains this. */
const REGION = { [MessageProperty.MSG_REGION]: DEFAULT_REGION };

/** What clients do with a message after its send: send it back, recall it, end its transaction, reply to it. */
export function messageProcessors({ service, group, brokerAddr, clock }: ProcessorParts): Processors<Name> {
  const { sendBacks, recalls, transactionEnds, requesters, replicas } = service;
  const reply: Processor = ({ code, extFields, body }, context) => {
    const header = decodeSendHeader(code, extFields);
    const bornHost = context.forwardedFor ?? context.connection.remoteAddress;
    const passed = passReplyOn(
      { requesters, replicas, clock },
      { header, body, bornHost, storeHost: brokerAddr },
    );
    if ('reason' in passed) return passed;
    // The ids of a message that is not stored are 0, as in RocketMQ.
    const ids = { msgId: '0', queueId: Math.max(0, header.queueId), queueOffset: 0, transactionId: null };
    return passed.then((result) =>
      result.type === 'done' ? { extFields: sendResponseFields(ids) } : result,
    );
  };
  return {
    SEND_REPLY_MESSAGE: reply,
    SEND_REPLY_MESSAGE_V2: reply,
    LEDGERMQ_CHECK_SEND({ extFields }, context) {
      const header = decodeSendHeader(RequestCode.SEND_MESSAGE, extFields);
      return service.sends.check(header, readInt(extFields, 'bodyBytes'), context);
    },
    CONSUMER_SEND_MSG_BACK({ extFields }, context) {
      const sentBack = readSentBack(extFields, context.repeated);
      const topic = readOptionalText(extFields, 'originTopic');
      const settle = answering<StoredAgain>(context, ({ deadLetter }) => {
        if (topic !== null) service.traffic.addSentBack(topic, sentBack.group);
        return deadLetter ? { extFields: { deadLetter: 'true' } } : {};
      });
      perform(sendBacks.sendBack(sentBack, context), settle);
    },
    RECALL_MESSAGE({ extFields }, context) {
      const topic = readText(extFields, 'topic');
      const key = readOptionalText(extFields, RecallByKey.KEY);
      if (key !== null) {
        const settle = answering<RecalledByKey>(context, ({ outcome, storedAt }) => ({
          extFields: { [RecallByKey.OUTCOME]: outcome, [RecallByKey.STORED_AT]: String(storedAt) },
        }));
        perform(service.keyedTimers.recall(topic, key), settle);
        return;
      }
      const handle = readHandle(readText(extFields, 'recallHandle'));
      const fault = faultOf(handle, topic, group.brokerName);
      if (handle === null || fault !== null) {
        context.respond(ResponseCode.ILLEGAL_OPERATION, { remark: fault, extFields: REGION });
        return;
      }
      const { messageId: uniqKey, timestamp: due, physicalOffset: address } = handle;
      const settle = answering(context, () => ({ extFields: { ...REGION, msgId: uniqKey } }));
      perform(recalls.recall({ topic, uniqKey, due, address }, context), settle);
    },
    END_TRANSACTION({ extFields }, context) {
      perform(transactionEnds.end(decodeEndTransactionHeader(extFields), context), answering(context));
    },
    RESUME_CHECK_HALF_MESSAGE({ extFields }, context) {
      const { offset } = parseOffsetMsgId(readText(extFields, 'msgId'));
      perform(transactionEnds.resumeChecks(offset, context), answering(context));
    },
  };
}

function readSentBack(ext: ExtFields, repeated: boolean): SentBack {
  const delayLevel = readInt(ext, 'delayLevel');
  // LedgerMQ's own client adds its error, and says so if it has counted the attempts itself.
  const rejected = delayLevel < 0 && readOptionalBoolean(ext, 'exhausted') !== true;
  return {
    offset: readOffset(ext, 'offset'),
    group: readText(ext, 'group'),
    delayLevel,
    delayMs: readDelay(ext),
    useRetryPolicy: readOptionalBoolean(ext, 'useRetryPolicy') ?? false,
    maxReconsumeTimes: readOptionalInt(ext, 'maxReconsumeTimes'),
    failure: { reason: rejected ? 'rejected' : 'exhausted', error: readOptionalText(ext, 'error') },
    repeated,
  };
}

/** Sent by LedgerMQ's own client in addition to the nearest level. */
function readDelay(ext: ExtFields): number | null {
  const delayMs = readOptionalLong(ext, 'delayTimeMs');
  return delayMs === null || delayMs < 0 ? null : delayMs;
}

function readHandle(text: string): RecallHandle | null {
  try {
    return decodeRecallHandle(text);
  } catch (error) {
    if (error instanceof ProtocolError) return null;
    throw error;
  }
}

function faultOf(handle: RecallHandle | null, topic: string, brokerName: string): string | null {
  if (handle === null) return RecallByKey.HANDLE_INVALID;
  if (handle.topic !== topic) return 'recall failed, topic not match';
  return handle.brokerName === brokerName ? null : 'recall failed, broker service not available';
}

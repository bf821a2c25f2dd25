import type { Buffer } from 'node:buffer';
import {
  decodeBatch,
  encodeRecallHandle,
  encodeSendDetails,
  ResponseCode,
  sendResponseFields,
  sendResponseTemplate,
  type SendHeader,
} from '@ledgermq/protocol';
import type { MessageCounters } from '../../metrics/message-counters.ts';
import { perform } from '../../service/common/operation.ts';
import type { Duplicates } from '../../service/send/duplicates.ts';
import type { BatchResult, SendOperation, SendResult } from '../../service/send/send-operation.ts';
import type { SentMessage, StoredMessage } from '../../service/send/sent-message.ts';
import type { ReplicationStatus } from '../../replica/group-port.ts';
import { answer } from '../request/reply.ts';
import type { RequestContext } from '../request/request-context.ts';

/** Clients before RocketMQ 3.4.9 send a meaningless `maxReconsumeTimes`. */
const MAX_RECONSUME_VERSION = 121;

/** Clients report codes 11 and 12 as successful sends with this status. */
const CODES: Readonly<Record<ReplicationStatus, number>> = {
  ok: ResponseCode.SUCCESS,
  'slave-not-available': ResponseCode.SLAVE_NOT_AVAILABLE,
  'flush-slave-timeout': ResponseCode.FLUSH_SLAVE_TIMEOUT,
};

interface SendMessageParts {
  readonly sends: SendOperation;
  readonly duplicates: Duplicates;
  readonly counters: MessageCounters;
}

/** SEND_MESSAGE (10), SEND_MESSAGE_V2 (310) and SEND_BATCH_MESSAGE (320). */
export class SendMessageProcessor {
  readonly #sends: SendOperation;
  readonly #duplicates: Duplicates;
  readonly #brokerName: string;
  readonly #counters: MessageCounters;

  constructor({ sends, duplicates, counters }: SendMessageParts, brokerName: string) {
    this.#sends = sends;
    this.#duplicates = duplicates;
    this.#brokerName = brokerName;
    this.#counters = counters;
  }

  /** `body` must not change until the request has been answered. */
  send(header: SendHeader, body: Buffer, context: RequestContext): void {
    const message = messageOf(header, context.identity.version);
    if (header.batch) {
      const batch = { bytes: body.length, messages: () => decodeBatch(body) };
      this.#sends.sendBatch(message, batch, context, (result) => {
        this.#count(result, context);
        const hasDuplicate = result.type === 'stored' && result.messages.some(({ keyKnown }) => keyKnown);
        if (hasDuplicate && this.#duplicates.concerns(message, body))
          this.#complete(message, result.messages, context, () => answerBatch(result, context));
        else answerBatch(result, context);
      });
    } else {
      this.#sends.send(message, body, context, (result) => {
        this.#count(result, context);
        if (result.type === 'stored' && result.keyKnown === true && this.#duplicates.concerns(message, null))
          this.#complete(message, [result], context, () => this.#answer(result, header.topic, context));
        else this.#answer(result, header.topic, context);
      });
    }
  }

  #answer(result: SendResult, topic: string, context: RequestContext): void {
    if (result.type === 'stored' && result.recall !== null)
      answerRecallable(result, result.recall, topic, this.#brokerName, context);
    else answerOne(result, context);
  }

  #complete(
    message: SentMessage,
    stored: readonly StoredMessage[],
    context: RequestContext,
    then: () => void,
  ): void {
    perform<void>(this.#duplicates.complete(message, stored, context), (refusal) =>
      refusal === undefined ? then() : answer(context, refusal),
    );
  }

  /** A send that is passed on to another master is counted there. */
  #count(result: SendResult | BatchResult, { identity, arrivedAt }: RequestContext): void {
    if (result.type === 'stored') this.#counters.sendSucceeded(identity.code, arrivedAt);
    else if (result.type === 'refused') this.#counters.sendFailed(result.reason);
    else if (result.type === 'unknown') this.#counters.sendFailed('unknown');
  }
}

function messageOf(header: SendHeader, version: number): SentMessage {
  if (header.maxReconsumeTimes === null || version >= MAX_RECONSUME_VERSION) return header;
  return { ...header, maxReconsumeTimes: null };
}

function answerOne(result: SendResult, context: RequestContext): void {
  if (result.type === 'stored' && (result.replication !== 'ok' || result.keyKnown !== null)) {
    answerStored([result], result.uniqKey, context);
  } else if (result.type === 'stored') {
    context.respondFrame(() =>
      sendResponseTemplate(context.identity, {
        msgId: result.messageIdParts,
        queueId: result.queueId,
        queueOffset: result.queueOffset,
        transactionId: result.uniqKey,
      }),
    );
  } else {
    answer(context, result);
  }
}

function answerRecallable(
  { messageId, queueId, queueOffset, uniqKey, physicalOffset, replication, keyKnown }: StoredMessage,
  { uniqKey: id, due: timestamp }: NonNullable<StoredMessage['recall']>,
  topic: string,
  brokerName: string,
  context: RequestContext,
): void {
  const handle = encodeRecallHandle({ topic, brokerName, timestamp, messageId: id, physicalOffset });
  const reply = { msgId: messageId, queueId, queueOffset, transactionId: uniqKey };
  const details = encodeSendDetails({ queueIds: null, duplicates: keyKnown === null ? null : [keyKnown] });
  context.respond(CODES[replication], { extFields: { ...details, ...sendResponseFields(reply, handle) } });
}

function answerBatch(result: BatchResult, context: RequestContext): void {
  if (result.type === 'stored') answerStored(result.messages, null, context);
  else answer(context, result);
}

function answerStored(
  stored: readonly StoredMessage[],
  transactionId: string | null,
  context: RequestContext,
): void {
  const first = stored[0];
  if (first === undefined) return;
  // If a batch is retried, some of its messages may have been stored by the first attempt at other offsets.
  const consecutive = stored.every((one, i) => one.queueOffset === first.queueOffset + i);
  const reply = {
    msgId: stored.map(({ messageId }) => messageId).join(','),
    queueId: first.queueId,
    queueOffset: first.queueOffset,
    transactionId,
    queueOffsets: consecutive ? null : stored.map(({ queueOffset }) => queueOffset),
  };
  const queueIds = stored.every(({ queueId }) => queueId === first.queueId)
    ? null
    : stored.map(({ queueId }) => queueId);
  const duplicates = stored.every(({ keyKnown }) => keyKnown === null)
    ? null
    : stored.map(({ keyKnown }) => keyKnown === true);
  if (first.replication === 'ok' && queueIds === null && duplicates === null) {
    context.respondFrame(() => sendResponseTemplate(context.identity, reply));
    return;
  }
  const extFields = { ...encodeSendDetails({ queueIds, duplicates }), ...sendResponseFields(reply) };
  context.respond(CODES[first.replication], { extFields });
}

import {
  decodeCommand,
  decodeRecallHandle,
  decodeSendResponseHeader,
  encodeEndTransactionHeader,
  isExecuted,
  isUnknownOutcome,
  parseOffsetMsgId,
  ProtocolError,
  RequestCode,
  ResponseCode,
  scanSendResponse,
  type RecallHandle,
  type Reservation,
} from '@ledgermq/protocol';
import type { Call } from '../call.ts';
import { producerGroupOf } from '../memberships.ts';
import { messaging, topicOf } from '../fields.ts';
import { MovedGroups } from './moved-groups.ts';
import { acceptedTypes } from './route-calls.ts';
import type { Route } from '../routes.ts';
import { sendFrameOf } from '../messages/send-frame.ts';
import { sentMessageOf, type SentMessage } from '../messages/sent-message.ts';
import { CallError, Code, commonStatus, noMemoryFor, OK, statusOf, type Status } from '../status.ts';

const { Encoding, MessageType, Resolution, ResolutionSource } = messaging;
const MESSAGES_MAX = 1_024;
const TRANSACTION_ID = /^T1\.(\d{1,15})\.(\d{1,15})\.(.{1,255})$/s;

/** Names a half message completely, so that any gateway can end its transaction at any time. */
export function transactionIdOf(brokerName: string, address: number, queueOffset: number): string {
  return `T1.${address}.${queueOffset}.${brokerName}`;
}

/** All messages are checked before the first is sent. Then each has its own result. */
export async function sendMessage(
  call: Call,
  request: messaging.SendMessageRequest,
  memory: Reservation,
): Promise<messaging.SendMessageResponse.$Properties> {
  const { routes, bodyBytesMax, clock } = call.context;
  if (request.messages.length > MESSAGES_MAX)
    throw new CallError(Code.PAYLOAD_TOO_LARGE, `a request may have ${MESSAGES_MAX} messages`);
  const inflates = request.messages.some(
    ({ systemProperties }) => systemProperties?.bodyEncoding === Encoding.GZIP,
  );
  if (inflates) {
    // A small request may inflate to megabytes, which should not be held while the route is looked up.
    const [{ topic, systemProperties } = {}] = request.messages;
    await routes.forSending(call, topicOf(topic), Boolean(systemProperties?.messageGroup));
    await call.context.ownTurn();
    if (!memory.resize(memory.bytes + bodyBytesMax)) throw noMemoryFor('this request');
  }
  let room = bodyBytesMax;
  const messages = request.messages.map((one) => {
    const message = sentMessageOf(one, room, clock.now());
    room -= message.body.length;
    return message;
  });
  if (inflates) memory.resize(memory.bytes - room);
  const topic = messages[0]?.topic;
  if (topic === undefined || messages.some((message) => message.topic !== topic))
    throw new CallError(Code.BAD_REQUEST, 'a request must have messages, all of one topic');
  const isKeyed = messages.some(({ hashedKey }) => hashedKey !== null);
  const route = await routes.forSending(call, topic, isKeyed);
  for (const { type } of messages) checkType(route, type);
  const inTransaction = messages.some(({ type }) => type === MessageType.TRANSACTION);
  if (call.client.memberships.publishes(topic, inTransaction)) void call.client.announce(call.signature);
  const moves = isKeyed ? new MovedGroups(call, topic) : null;
  const entries = await Promise.all(messages.map((message) => send(call, route, message, moves)));
  return { status: commonStatus(entries), entries };
}

function checkType({ topic, stored }: Route, type: messaging.MessageType): void {
  const other = stored.find((part) => !acceptedTypes(part).includes(type));
  if (other === undefined) return;
  const text = `topic ${topic} has the message type ${other.messageType}, and this message is ${MessageType[type]}`;
  throw new CallError(Code.MESSAGE_PROPERTY_CONFLICT_WITH_TYPE, text);
}

async function send(
  call: Call,
  route: Route,
  message: SentMessage,
  moves: MovedGroups | null,
): Promise<messaging.SendResult.$Properties & { readonly status: Status }> {
  const { client, signature } = call;
  const { placement } = call.context;
  const { topic, messageId, hashedKey, type } = message;
  const place = placement.place(route, messageId, hashedKey);
  const encode = (opaque: number): Buffer =>
    sendFrameOf(message, client.nextSender(), place.queueId, signature, opaque);
  const frame = await client.exchange(place.brokerName, encode, signature, call.timeoutMs);
  const stored = type === MessageType.TRANSACTION ? null : scanSendResponse(frame);
  if (stored !== null) return { status: OK, messageId, offset: stored.queueOffset };
  let response = decodeCommand(frame);
  if (moves !== null && hashedKey !== null) response = await moves.follow(hashedKey, place, response, encode);
  if (response.code !== ResponseCode.SUCCESS) {
    if (!isExecuted(response.code) && !isUnknownOutcome(response.remark))
      placement.refused(topic, messageId, hashedKey, place);
    if (response.code === ResponseCode.TOPIC_NOT_EXIST) call.context.routes.doubt(topic);
    if (response.remark?.startsWith('[OVERLOAD]') === true) call.sends?.overloaded();
    const status = statusOf(response);
    const isLate =
      response.code === ResponseCode.MESSAGE_ILLEGAL &&
      response.remark?.startsWith('timer message illegal') === true;
    return { status: isLate ? { ...status, code: Code.ILLEGAL_DELIVERY_TIME } : status, messageId };
  }
  const { msgId, queueOffset, recallHandle } = decodeSendResponseHeader(response.extFields);
  const transactionId =
    type === MessageType.TRANSACTION
      ? transactionIdOf(place.brokerName, parseOffsetMsgId(msgId).offset, queueOffset)
      : null;
  return { status: OK, messageId, offset: queueOffset, transactionId, recallHandle };
}

export async function endTransaction(
  call: Call,
  { topic, messageId, transactionId, resolution, source }: messaging.EndTransactionRequest,
): Promise<messaging.StatusResponse.$Properties> {
  const [, address, queueOffset, brokerName] = TRANSACTION_ID.exec(transactionId) ?? [];
  if (brokerName === undefined)
    throw new CallError(Code.INVALID_TRANSACTION_ID, 'the transaction id is not one of this cluster');
  const header = encodeEndTransactionHeader({
    producerGroup: producerGroupOf(topicOf(topic)),
    tranStateTableOffset: Number(queueOffset),
    commitLogOffset: Number(address),
    decision:
      resolution === Resolution.COMMIT
        ? 'commit'
        : resolution === Resolution.ROLLBACK
          ? 'rollback'
          : 'unknown',
    fromTransactionCheck: source === ResolutionSource.SOURCE_SERVER_CHECK,
    msgId: messageId.slice(0, 128),
  });
  await call.require(brokerName, RequestCode.END_TRANSACTION, header);
  const isDecided = resolution === Resolution.COMMIT || resolution === Resolution.ROLLBACK;
  if (call.client.memberships.publishes(topicOf(topic), isDecided)) void call.client.announce(call.signature);
  return { status: OK };
}

export async function recallMessage(
  call: Call,
  { topic, recallHandle }: messaging.RecallMessageRequest,
): Promise<messaging.RecallMessageResponse.$Properties> {
  const { brokerName, messageId } = readRecallHandle(recallHandle);
  await call.require(brokerName, RequestCode.RECALL_MESSAGE, { topic: topicOf(topic), recallHandle });
  return { status: OK, messageId };
}

const RECALL_HANDLE_CHARS_MAX = 1_024;

function readRecallHandle(text: string): RecallHandle {
  try {
    if (text.length <= RECALL_HANDLE_CHARS_MAX) return decodeRecallHandle(text);
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error;
  }
  throw new CallError(Code.BAD_REQUEST, 'the recall handle is invalid');
}

import { atDeadline } from '@ledgermq/platform';
import {
  createRequest,
  createResponse,
  decodeDeadRequest,
  encodeCommand,
  encodeHostAddress,
  encodeProperties,
  encodeSendHeaderV2,
  MessageProperty,
  readInt,
  readLong,
  readOptionalText,
  readText,
  recordSize,
  RequestCode,
  ResponseCode,
  splitHostPort,
  WANTS_FAILURES,
  writeRecord,
  type DeadRequest,
  type ExtFields,
  type HostAddress,
  type RemotingCommand,
} from '@ledgermq/protocol';
import type { Connection } from '@ledgermq/protocol/net';
import { MessageExt } from '../message/message-ext.ts';
import { abortedBeforeSend, onAbort } from '../network/abort-signal.ts';
import { unexpectedAnswer } from '../network/broker-requests.ts';
import {
  MQClientException,
  RemotingTimeoutException,
  RemotingTooMuchRequestException,
  shutDownError,
  type SendOutcome,
} from '../errors.ts';
import { reasonOf, withReason } from '../network/failure-reason.ts';
import { refuseForeignFields } from './foreign-fields.ts';
import { readProperties } from './message-input.ts';
import { badMessage, type MessageInit } from './outgoing-message.ts';
import type { SendOptions } from './producer-options.ts';
import { deadRequest, duplicateRequest, errorOfLetter } from './request-errors.ts';
import type { Sender } from './sender.ts';
import { isRequesterGone, UndeliveredReplies } from './undelivered-replies.ts';

/** A reply as passed to `reply`. */
export interface ReplyInit {
  /** The content of the reply, which may be empty. */
  readonly body: Buffer | Uint8Array | string;
  /** Application-defined strings. */
  readonly properties?: Readonly<Record<string, string>> | undefined;
}

interface Waiting {
  readonly arrived: (reply: MessageExt) => void;
  readonly died: (notice: DeadRequest) => void;
  /** The send of the request has failed. */
  readonly cancel: () => void;
}

/** Where a reply goes, as its request says. */
interface Requester {
  readonly brokerName: string;
  readonly cluster: string;
  readonly clientId: string;
  readonly ttl: string;
}

const REPLY_TIMEOUT_MS = 3000;
const REPLY_TYPE = 'reply';

/** Sends requests and replies. Brokers forward a reply to the producer that waits for it, and do not store it. */
export class RequestReply {
  readonly #sender: Sender;
  readonly #undelivered: UndeliveredReplies;
  /** By correlation id. */
  readonly #waiting: Map<string, Waiting> = new Map();

  constructor(sender: Sender) {
    this.#sender = sender;
    this.#undelivered = new UndeliveredReplies(sender.clock, sender.core.stopped);
  }

  /** Resolves with the reply. */
  async request(message: MessageInit, { timeout, ...options }: SendOptions): Promise<MessageExt> {
    const { config, core, clock } = this.#sender;
    const ttl = timeout ?? config.retryDeadline;
    const deadline = clock.monotonic() + ttl;
    const signal = options.signal ?? null;
    this.#sender.serve(RequestCode.PUSH_REPLY_MESSAGE_TO_CLIENT, (request, connection) =>
      this.#onReply(request, connection),
    );
    await this.#sender.routeOf(message.topic, { ...options, timeout: ttl });
    if (signal?.aborted === true) throw abortedBeforeSend(signal);
    if (this.#waiting.size >= config.maxInFlight) {
      const text = `${config.maxInFlight} requests are already waiting for their replies (maxInFlight)`;
      throw withReason(new RemotingTooMuchRequestException(text, { outcome: 'unavailable' }), {
        type: 'producer-full',
      });
    }
    const correlationId = WANTS_FAILURES + this.#sender.newId();
    let outcome: SendOutcome = 'unavailable';
    const reply = this.#replyTo(correlationId, message.topic, deadline, signal, () => outcome);
    // The brokers must know this client to forward the reply to it.
    await Promise.race([reply, core.heartbeatNew()]);
    const marks = {
      sysFlag: 0,
      properties: {
        [MessageProperty.CORRELATION_ID]: correlationId,
        [MessageProperty.MESSAGE_REPLY_TO_CLIENT]: config.clientId,
        [MessageProperty.MESSAGE_TTL]: String(Number.isFinite(ttl) ? ttl : Number.MAX_SAFE_INTEGER),
      },
    };
    outcome = 'unknown';
    const leftMs = Math.max(0, deadline - clock.monotonic());
    const sent = this.#sender.send(message, { ...options, timeout: leftMs }, marks).then((result) => {
      // The key of an earlier attempt of this send may have moved to another broker group, which cannot tell whose it is.
      const mayBeOwn = result.attempts > 1 && result.offsetMsgId === '';
      if (result.duplicate === true && !mayBeOwn) throw duplicateRequest(message.topic);
    });
    sent.catch(() => this.#waiting.get(correlationId)?.cancel());
    // The reply may be faster than the response to the send.
    return Promise.race([reply, sent.then(() => reply)]);
  }

  reply(request: MessageExt<unknown>, reply: ReplyInit): Promise<void> {
    const promise: Promise<void> = this.#reply(request, reply, () => promise);
    return promise;
  }

  async #reply(request: MessageExt<unknown>, reply: ReplyInit, promise: () => Promise<void>): Promise<void> {
    if (typeof reply !== 'object' || reply === null || ArrayBuffer.isView(reply))
      throw badMessage('expected a reply, { body }');
    refuseForeignFields(reply);
    const { body, properties } = reply;
    const { properties: asked, brokerName } = request;
    const cluster = asked.get(MessageProperty.CLUSTER);
    const correlationId = asked.get(MessageProperty.CORRELATION_ID);
    const clientId = asked.get(MessageProperty.MESSAGE_REPLY_TO_CLIENT);
    if (cluster === undefined || correlationId === undefined || clientId === undefined)
      throw badMessage('the message does not ask for a reply');
    const bytes = bytesOfReply(body);
    const own = readProperties(properties);
    // Learns the address of the broker.
    await this.#sender.routeOf(request.topic);
    const ttl = asked.get(MessageProperty.MESSAGE_TTL) ?? '';
    const to = { brokerName, cluster, clientId, ttl };
    // The requester ignores a second reply.
    const send = this.#replySender(to, correlationId, bytes, own);
    const response = await send();
    if (response.code === ResponseCode.SUCCESS) return;
    const error = unexpectedAnswer(response);
    if (!isRequesterGone(response) || reasonOf(error) !== null) throw error;
    throw withReason(error, {
      type: 'requester-gone',
      timeoutMs: Number(ttl),
      reply: { promise, offerAgain: () => void this.#undelivered.offer(send, bytes.length, Number(ttl)) },
      probe: this.#probeOf(to),
    });
  }

  /** A requester accepts and ignores a reply that no request waits for. The function holds on to neither request nor reply. */
  #probeOf(to: Requester): () => Promise<void> {
    const probe = async (): Promise<void> => {
      const send = this.#replySender(to, this.#sender.newId(), Buffer.alloc(0), {});
      const response = await send().catch(() => null);
      if (response === null || !isRequesterGone(response)) return;
      const error = unexpectedAnswer(response);
      if (reasonOf(error) !== null) return;
      throw withReason(error, { type: 'requester-gone', timeoutMs: Number(to.ttl), reply: null, probe });
    };
    return probe;
  }

  #replySender(
    { brokerName, cluster, clientId, ttl }: Requester,
    correlationId: string,
    bytes: Buffer,
    properties: Readonly<Record<string, string>>,
  ): () => Promise<RemotingCommand> {
    const { config, clock, requests } = this.#sender;
    const all = new Map([
      ...Object.entries(properties),
      [MessageProperty.MESSAGE_TYPE, REPLY_TYPE],
      [MessageProperty.CORRELATION_ID, correlationId],
      [MessageProperty.MESSAGE_REPLY_TO_CLIENT, clientId],
      [MessageProperty.MESSAGE_TTL, ttl],
    ]);
    const header = encodeSendHeaderV2({
      producerGroup: config.producerGroup,
      topic: `${cluster}_REPLY_TOPIC`,
      defaultTopic: '',
      defaultTopicQueueNums: 0,
      queueId: 0,
      sysFlag: 0,
      bornTimestamp: clock.now(),
      flag: 0,
      properties: encodeProperties(all),
      reconsumeTimes: 0,
      unitMode: false,
      maxReconsumeTimes: null,
      batch: false,
      brokerName,
    });
    const command = createRequest(RequestCode.SEND_REPLY_MESSAGE_V2, header, bytes);
    return () => requests.request(brokerName, command, { timeoutMs: REPLY_TIMEOUT_MS });
  }

  /** @param outcome whether the request may have been stored by now. */
  #replyTo(
    correlationId: string,
    topic: string,
    deadline: number,
    signal: AbortSignal | null,
    outcome: () => SendOutcome,
  ): Promise<MessageExt> {
    const { clock, core, requests } = this.#sender;
    let letter: DeadRequest | null = null;
    const reply = new Promise<MessageExt>((resolve, reject) => {
      const fail = (error: Error): void => {
        leave();
        reject(error);
      };
      const endings = [
        atDeadline(clock, deadline, () => {
          const cause = letter === null ? undefined : deadRequest(letter, null);
          if (cause !== undefined && letter?.isFinal === true) return fail(cause);
          const text = `no reply arrived in time${cause === undefined ? '' : `; ${cause.message}`}`;
          fail(new RemotingTimeoutException(text, { outcome: outcome(), cause }));
        }),
        onAbort(core.stopped, () => fail(shutDownError(outcome()))),
      ];
      const abort = (): void => {
        const cause: unknown = signal?.reason;
        fail(
          new MQClientException('ERR_MQ_ABORTED', 'the request was aborted', { outcome: outcome(), cause }),
        );
      };
      if (signal !== null) endings.push(onAbort(signal, abort));
      const leave = (): void => {
        for (const end of endings) end();
        this.#waiting.delete(correlationId);
      };
      const arrived = (message: MessageExt): void => {
        leave();
        resolve(message);
      };
      const died = (notice: DeadRequest): void => {
        // A consumer may have sent a copy with the same correlation id to another topic.
        if (notice.topic !== topic || letter?.isFinal === true) return;
        letter = notice;
        if (notice.isFinal)
          void errorOfLetter(requests, notice).then((error) => fail(deadRequest(notice, error)));
      };
      this.#waiting.set(correlationId, { arrived, died, cancel: leave });
    });
    // The send may fail first.
    reply.catch(() => undefined);
    return reply;
  }

  #onReply(request: RemotingCommand, connection: Connection): void {
    const notice = decodeDeadRequest(request.extFields);
    if (notice === null) {
      const reply = replyOf(request);
      this.#waiting.get(reply.properties.get(MessageProperty.CORRELATION_ID) ?? '')?.arrived(reply);
    } else this.#waiting.get(notice.correlationId)?.died(notice);
    connection.write(encodeCommand(createResponse(request, ResponseCode.SUCCESS)));
  }
}

function bytesOfReply(body: ReplyInit['body'] | null | undefined): Buffer {
  try {
    return Buffer.from(body ?? '');
  } catch (cause) {
    throw badMessage('the body must be a Buffer, Uint8Array or string', cause);
  }
}

/** The reply as a received message, although no broker has stored it. */
function replyOf({ extFields, body }: RemotingCommand): MessageExt {
  const properties = readOptionalText(extFields, 'properties') ?? '';
  const spec = {
    topic: readText(extFields, 'topic'),
    queueId: readInt(extFields, 'queueId'),
    flag: readInt(extFields, 'flag'),
    sysFlag: readInt(extFields, 'sysFlag'),
    bornTimestamp: readLong(extFields, 'bornTimestamp'),
    bornHost: hostOf(extFields, 'bornHost'),
    storeTimestamp: readLong(extFields, 'storeTimestamp'),
    storeHost: hostOf(extFields, 'storeHost'),
    reconsumeTimes: 0,
    preparedTransactionOffset: 0,
    queueOffset: 0,
    physicalOffset: 0,
    body,
    properties,
  };
  const record = Buffer.alloc(recordSize(spec));
  writeRecord(record, 0, spec);
  return new MessageExt(record, 0, '', spec.topic);
}

/** `ip:port`, an IPv6 address in brackets. */
function hostOf(extFields: ExtFields, name: string): HostAddress {
  const { host, port } = splitHostPort(readText(extFields, name).replace(/^\//, ''));
  return encodeHostAddress(host, port);
}

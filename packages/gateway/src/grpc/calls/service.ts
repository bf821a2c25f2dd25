import { inspect } from 'node:util';
import { status as GrpcStatus } from '@grpc/grpc-js';
import type {
  handleUnaryCall,
  Metadata,
  ServerDuplexStream,
  ServerWritableStream,
  ServiceDefinition,
  UntypedServiceImplementation,
} from '@grpc/grpc-js';
import { messageOf } from '@ledgermq/settings/internal';
import { Call } from '../call.ts';
import { exchangeSettings, heartbeat, notifyClientTermination, transactionCheckOf } from './client-calls.ts';
import type { Telemetry } from '../client.ts';
import type { EndpointContext } from '../context.ts';
import { bufferOf, messaging, timeOf } from '../fields.ts';
import { endTransaction, recallMessage, sendMessage } from './producer-calls.ts';
import { receiveMessage } from './receive-call.ts';
import { checkRequestSize } from '../messages/request-size.ts';
import { queryAssignment, queryRoute } from './route-calls.ts';
import { unsupported } from '../messages/sent-message.ts';
import { ackMessage, changeInvisibleDuration, forwardMessageToDeadLetterQueue } from './settle-calls.ts';
import { CallError, Code, OK, type Status } from '../status.ts';
import { Signal } from '../waiting.ts';

interface Decoder<Message> {
  decode(bytes: Uint8Array): Message;
}

interface Encoder<Message> {
  encode(message: Message): { finish(): Uint8Array };
}

/** @throws CallError */
type CallOf = (metadata: Metadata, deadline: Date | number) => Call;

/** Serves a call with one request and one response. */
type Unary = (call: Call, request: Buffer) => Promise<{ readonly code: number; readonly response: Buffer }>;

const m = messaging;
const UNARY: Readonly<Record<string, Unary>> = {
  QueryRoute: unary(m.QueryRouteRequest, m.QueryRouteResponse, queryRoute),
  QueryAssignment: unary(m.QueryAssignmentRequest, m.QueryAssignmentResponse, queryAssignment),
  Heartbeat: unary(m.ClientRequest, m.StatusResponse, heartbeat),
  NotifyClientTermination: unary(m.ClientRequest, m.StatusResponse, notifyClientTermination),
  SendMessage: unary(m.SendMessageRequest, m.SendMessageResponse, sendMessage),
  EndTransaction: unary(m.EndTransactionRequest, m.StatusResponse, endTransaction),
  RecallMessage: unary(m.RecallMessageRequest, m.RecallMessageResponse, recallMessage),
  AckMessage: unary(m.AckMessageRequest, m.AckMessageResponse, ackMessage),
  ChangeInvisibleDuration: unary(
    m.ChangeInvisibleDurationRequest,
    m.ChangeInvisibleDurationResponse,
    changeInvisibleDuration,
  ),
  ForwardMessageToDeadLetterQueue: unary(
    m.ForwardMessageToDeadLetterQueueRequest,
    m.StatusResponse,
    forwardMessageToDeadLetterQueue,
  ),
  SyncLiteSubscription: () => Promise.reject(unsupported('lite topics')),
};

/** Messages pass through grpc-js as bytes, so that their size is known before they are decoded. */
export const SERVICE: ServiceDefinition = Object.fromEntries(
  [...Object.keys(UNARY), 'ReceiveMessage', 'Telemetry'].map((name) => {
    const same = (bytes: Buffer): Buffer => bytes;
    const method = {
      path: `/apache.rocketmq.v2.MessagingService/${name}`,
      requestStream: name === 'Telemetry',
      responseStream: !(name in UNARY),
      ...{
        requestSerialize: same,
        requestDeserialize: same,
        responseSerialize: same,
        responseDeserialize: same,
      },
    };
    return [name, method];
  }),
);

const NO_MESSAGE: Status = { code: Code.MESSAGE_NOT_FOUND, message: 'no new message' };
/** Checks that a client has not read. Further ones are dropped, and the broker repeats them. */
const UNREAD_COMMANDS_MAX = 256;
const UNREAD_BYTES_MAX = 1024 * 1024;

/** The implementation of `SERVICE` for one connection. */
export function handlersOf(context: EndpointContext, callOf: CallOf): UntypedServiceImplementation {
  const handlerOf =
    (name: string, serve: Unary): handleUnaryCall<Buffer, Buffer> =>
    (stream, respond) => {
      const run = async (): ReturnType<Unary> =>
        serve(callOf(stream.metadata, stream.getDeadline()), stream.request);
      const finish = ({ code, response }: Awaited<ReturnType<Unary>>): void => {
        context.count(name, code);
        respond(null, response);
      };
      run().then(finish, (error: unknown) => {
        // Every response has its status in the same field.
        const status = statusOfThrown(context, error);
        finish({ code: status.code, response: encoded(m.StatusResponse, { status }) });
      });
    };
  return {
    ...Object.fromEntries(Object.entries(UNARY).map(([name, serve]) => [name, handlerOf(name, serve)])),
    ReceiveMessage: (stream: ServerWritableStream<Buffer, Buffer[]>) =>
      void serveReceive(context, callOf, stream),
    Telemetry: (stream: ServerDuplexStream<Buffer, Buffer>) => serveTelemetry(context, callOf, stream),
  };
}

function unary<Request, Response extends messaging.StatusResponse.$Properties>(
  requestType: Decoder<Request>,
  responseType: Encoder<NoInfer<Response>>,
  serve: (call: Call, request: NoInfer<Request>) => Promise<Response>,
): Unary {
  return async (call, request) => {
    const response = await serve(call, decoded(requestType, request));
    return { code: response.status?.code ?? Code.OK, response: encoded(responseType, response) };
  };
}

async function serveReceive(
  context: EndpointContext,
  callOf: CallOf,
  stream: ServerWritableStream<Buffer, Buffer[]>,
): Promise<void> {
  const ended = new Signal();
  let unlessSent: (() => void) | null = null;
  let call: Call | null = null;
  let status: Status;
  let messages: readonly messaging.Message.$Properties[] = [];
  stream.on('cancelled', () => {
    ended.raise();
    unlessSent?.();
  });
  try {
    call = callOf(stream.metadata, stream.getDeadline());
    call.client.waits.add(ended);
    const delivery = await receiveMessage(call, decoded(m.ReceiveMessageRequest, stream.request), ended);
    messages = delivery.messages;
    status = messages.length === 0 ? NO_MESSAGE : OK;
    unlessSent = () => void delivery.release();
  } catch (error) {
    status = statusOfThrown(context, error);
  }
  call?.client.waits.delete(ended);
  context.count('ReceiveMessage', status.code);
  if (stream.cancelled) return unlessSent?.();
  const items = [
    { status },
    ...messages.map((message) => ({ message })),
    { deliveryTimestamp: timeOf(context.clock.now()) },
  ];
  stream.write(
    items.map((item) =>
      encoded<messaging.ReceiveMessageResponse.$Properties>(m.ReceiveMessageResponse, item),
    ),
    () => (unlessSent = null),
  );
  stream.end();
}

/** A healthy stream is never ended: most SDKs would not open it again in time. */
function serveTelemetry(
  context: EndpointContext,
  callOf: CallOf,
  stream: ServerDuplexStream<Buffer, Buffer>,
): void {
  let unreadBytes = 0;
  const write = (command: messaging.TelemetryCommand.$Properties): void => {
    if (!stream.writable || stream.writableLength >= UNREAD_COMMANDS_MAX || unreadBytes > UNREAD_BYTES_MAX)
      return;
    const bytes = encoded(m.TelemetryCommand, command);
    unreadBytes += bytes.length;
    stream.write(bytes, () => (unreadBytes -= bytes.length));
  };
  /** Some SDKs report only the status in the stream, and some only that of the call. */
  const fail = (error: unknown): void => {
    const status = statusOfThrown(context, error);
    context.count('Telemetry', status.code);
    write({ status });
    if (stream.writable) stream.emit('error', { code: GrpcStatus.INVALID_ARGUMENT, details: status.message });
  };
  let call: Call;
  try {
    call = callOf(stream.metadata, Infinity);
  } catch (error) {
    return fail(error);
  }
  const telemetry: Telemetry = {
    check(brokerName, request) {
      try {
        write(transactionCheckOf(brokerName, request));
      } catch (error) {
        context.logger.warn('cannot pass the check of a transaction on', {
          group: brokerName,
          reason: messageOf(error),
        });
      }
    },
    end: () => void (stream.writable && stream.end()),
  };
  /** Settings replace each other, so only the latest wait for their answer. */
  let latest: messaging.Settings.$Properties | null = null;
  let answering = false;
  const answer = async (): Promise<void> => {
    answering = true;
    for (let settings = latest; settings !== null && stream.writable; settings = latest) {
      latest = null;
      const current = new Call(context, call.client, call.client.signature, Infinity);
      write({ status: OK, settings: await exchangeSettings(current, settings) });
      context.count('Telemetry', Code.OK);
    }
    answering = false;
  };
  call.client.attach(telemetry);
  stream.on('data', (bytes: Buffer) => {
    try {
      latest = decoded(m.TelemetryCommand, bytes).settings ?? latest;
      if (!answering) answer().catch(fail);
    } catch (error) {
      fail(error);
    }
  });
  stream.on('end', () => telemetry.end());
  stream.on('cancelled', () => call.client.detach(telemetry));
}

/** @throws CallError */
function decoded<Message>(type: Decoder<Message>, bytes: Buffer): Message {
  try {
    checkRequestSize(bytes, type === (m.SendMessageRequest as unknown));
    return type.decode(bytes);
  } catch (error) {
    if (error instanceof CallError) throw error;
    throw new CallError(Code.BAD_REQUEST, `the request cannot be decoded: ${messageOf(error)}`);
  }
}

function encoded<Message>(type: Encoder<Message>, message: Message): Buffer {
  return bufferOf(type.encode(message).finish());
}

function statusOfThrown({ logger }: EndpointContext, error: unknown): Status {
  if (error instanceof CallError) return error.status;
  logger.error('a gRPC call has failed', { error: inspect(error) });
  return { code: Code.INTERNAL_ERROR, message: 'the gateway has failed; see its log' };
}

import type {
  handleUnaryCall,
  Metadata,
  ServerDuplexStream,
  ServerWritableStream,
  ServiceDefinition,
  UntypedServiceImplementation,
} from '@grpc/grpc-js';
import type { Reservation } from '@ledgermq/protocol';
import type { Call, OpenCall } from '../call.ts';
import { heartbeat, notifyClientTermination } from './client-calls.ts';
import { decoded, encoded, statusOfThrown, type Decoder, type Encoder } from './codec.ts';
import type { EndpointContext } from '../context.ts';
import { messaging, timeOf } from '../fields.ts';
import { endTransaction, recallMessage, sendMessage } from './producer-calls.ts';
import { LAPSE } from '../deliveries.ts';
import { NOTHING } from './delivery.ts';
import { receiveMessage } from './receive-call.ts';
import { TelemetryStream } from './telemetry-stream.ts';
import { queryAssignment, queryRoute } from './route-calls.ts';
import { unsupported } from '../messages/sent-message.ts';
import { ackMessage, changeInvisibleDuration, forwardMessageToDeadLetterQueue } from './settle-calls.ts';
import { Code, OK, type Status } from '../status.ts';
import { Signal } from '../signal.ts';

/** @throws CallError */
type CallOf = (metadata: Metadata, deadline: Date | number) => OpenCall;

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

/** The implementation of `SERVICE` for one connection. */
export function handlersOf(context: EndpointContext, callOf: CallOf): UntypedServiceImplementation {
  const handlerOf =
    (name: string, serve: Unary): handleUnaryCall<Buffer, Buffer> =>
    (stream, respond) => {
      const run = async (): ReturnType<Unary> => {
        const { call, end } = callOf(stream.metadata, stream.getDeadline());
        try {
          return await serve(call, stream.request);
        } finally {
          end();
        }
      };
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
    Telemetry: (stream: ServerDuplexStream<Buffer, Buffer>) =>
      new TelemetryStream(context, stream).serve(() => callOf(stream.metadata, Infinity)),
  };
}

function unary<Request, Response extends messaging.StatusResponse.$Properties>(
  requestType: Decoder<Request>,
  responseType: Encoder<NoInfer<Response>>,
  serve: (call: Call, request: NoInfer<Request>, memory: Reservation) => Promise<Response>,
): Unary {
  return async (call, request) => {
    const memory = call.context.reservations.open();
    try {
      const response = await serve(call, decoded(requestType, request, memory), memory);
      return { code: response.status?.code ?? Code.OK, response: encoded(responseType, response) };
    } finally {
      memory.release();
    }
  };
}

async function serveReceive(
  context: EndpointContext,
  callOf: CallOf,
  stream: ServerWritableStream<Buffer, Buffer[]>,
): Promise<void> {
  const cancelled = new Signal();
  let open: OpenCall | null = null;
  let isSent = false;
  let status: Status;
  let { messages, giveBack } = NOTHING;
  const memory = context.reservations.open();
  // Every call ends with this event, also one that was answered.
  stream.once('cancelled', () => {
    cancelled.raise();
    if (isSent) return;
    // A client that cannot read this response may be the cause, so it must not come again for ever.
    giveBack(LAPSE);
    const call = open?.call;
    void call?.verify().then(
      () => call.client.receiveBroke(),
      () => undefined,
    );
  });
  try {
    open = callOf(stream.metadata, stream.getDeadline());
    open.call.client.waits.add(cancelled);
    const request = decoded(m.ReceiveMessageRequest, stream.request, memory);
    ({ messages, giveBack } = await receiveMessage(open, request, cancelled, memory));
    status = messages.length === 0 ? NO_MESSAGE : OK;
  } catch (error) {
    status = statusOfThrown(context, error);
  }
  // From the write below on, the connection counts the response.
  memory.release();
  open?.call.client.waits.delete(cancelled);
  open?.end();
  context.count('ReceiveMessage', status.code);
  if (stream.cancelled) return giveBack({ action: 'release' });
  const items = [
    { status },
    ...messages.map((message) => ({ message })),
    { deliveryTimestamp: timeOf(context.clock.now()) },
  ];
  stream.write(
    items.map((item) =>
      encoded<messaging.ReceiveMessageResponse.$Properties>(m.ReceiveMessageResponse, item),
    ),
    () => (isSent = true),
  );
  stream.end();
}

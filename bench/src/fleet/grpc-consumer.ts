import { messaging } from '@ledgermq/gateway/messaging';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { connect, type ClientHttp2Session, type ClientHttp2Stream } from 'node:http2';
import { setImmediate as nextTurn, setTimeout as delay } from 'node:timers/promises';
import type { FleetMember, MemberSpec, Tally } from './fleet-member.ts';

interface Encoded {
  finish(): Uint8Array;
}

/** The defaults of RocketMQ's Java SDK for gRPC. */
const ASSIGNMENT_MS = 5_000;
const HEARTBEAT_MS = 10_000;
const ROUTE_MS = 30_000;
const LONG_POLL_SECONDS = 20;
const RECEIVE_RETRY_MS = 1_000;
const PUSH_CONSUMER = 2;
const OK = 20_000;
const MESSAGE_NOT_FOUND = 40_401;
/** A message begins with a flag and its length. */
const PREFIX_BYTES = 5;

/** Makes the calls of a push consumer of RocketMQ's gRPC SDKs, over a connection of its own. */
export class GrpcConsumer implements FleetMember {
  readonly #id: string;
  readonly #tally: Tally;
  readonly #group: { readonly name: string };
  readonly #topic: { readonly name: string };
  readonly #endpoints: messaging.Endpoints.$Properties;
  readonly #session: ClientHttp2Session;
  readonly #timers: NodeJS.Timeout[] = [];
  /** The broker groups that have a receive. */
  readonly #assigned = new Set<string>();
  #stopped = false;

  constructor({ grpcAddress = '', group, topic }: MemberSpec, id: string, tally: Tally) {
    const [host = '', port] = grpcAddress.split(':');
    this.#id = `fleet@${id}`;
    this.#tally = tally;
    this.#group = { name: group };
    this.#topic = { name: topic };
    this.#endpoints = { scheme: 1, addresses: [{ host, port: Number(port) }] };
    this.#session = connect(`http://${grpcAddress}`).on('error', () => undefined);
    this.#session.on('close', () => {
      if (!this.#stopped) tally.closed();
    });
  }

  async start(): Promise<void> {
    const [group, topic, endpoints] = [this.#group, this.#topic, this.#endpoints];
    const route = (): Promise<unknown> =>
      this.#call('QueryRoute', messaging.QueryRouteRequest.encode({ topic, endpoints }));
    await route();
    const subscription = { group, subscriptions: [{ topic, expression: { type: 1, expression: '*' } }] };
    const telemetry = this.#open('Telemetry');
    telemetry.write(
      framed(messaging.TelemetryCommand.encode({ settings: { clientType: PUSH_CONSUMER, subscription } })),
    );
    await once(telemetry, 'data');
    await this.#scanAssignments();
    this.#timers.push(
      setInterval(() => void route(), ROUTE_MS),
      setInterval(() => void this.#scanAssignments(), ASSIGNMENT_MS),
      setInterval(
        () => void this.#call('Heartbeat', messaging.ClientRequest.encode({ group })),
        HEARTBEAT_MS,
      ),
    );
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    for (const timer of this.#timers) clearInterval(timer);
    await this.#call('NotifyClientTermination', messaging.ClientRequest.encode({ group: this.#group }));
    // The call may end within a callback of the session, where the session must not be destroyed.
    await nextTurn();
    this.#session.destroy();
  }

  async #scanAssignments(): Promise<void> {
    const request = { topic: this.#topic, group: this.#group, endpoints: this.#endpoints };
    const [response] = await this.#call('QueryAssignment', messaging.QueryAssignmentRequest.encode(request));
    if (response === undefined) return;
    for (const { messageQueue } of messaging.QueryAssignmentResponse.decode(response).assignments) {
      const brokerName = messageQueue?.broker?.name ?? '';
      if (!this.#assigned.has(brokerName)) void this.#receiveForever(messageQueue ?? {});
      this.#assigned.add(brokerName);
    }
  }

  async #receiveForever(messageQueue: messaging.MessageQueue.$Properties): Promise<void> {
    const [group, topic] = [this.#group, this.#topic];
    while (!this.#stopped) {
      const request = messaging.ReceiveMessageRequest.encode({
        group,
        messageQueue,
        filterExpression: { type: 1, expression: '*' },
        batchSize: 32,
        autoRenew: true,
        longPollingTimeout: { seconds: LONG_POLL_SECONDS },
        attemptId: randomUUID(),
      });
      const responses = (await this.#call('ReceiveMessage', request)).map((bytes) =>
        messaging.ReceiveMessageResponse.decode(bytes),
      );
      for (const { body, systemProperties } of responses.flatMap(({ message }) => message ?? [])) {
        this.#tally.delivery(group.name, Buffer.from(body ?? []));
        const entry = {
          messageId: systemProperties?.messageId ?? '',
          receiptHandle: systemProperties?.receiptHandle ?? '',
        };
        void this.#call('AckMessage', messaging.AckMessageRequest.encode({ group, topic, entries: [entry] }));
      }
      const code = responses[0]?.status?.code;
      if (code !== OK && code !== MESSAGE_NOT_FOUND) await delay(RECEIVE_RETRY_MS);
    }
  }

  /** Returns the messages of the response; none if the call fails. */
  async #call(name: string, request: Encoded): Promise<Buffer[]> {
    if (this.#session.closed || this.#session.destroyed) return [];
    const stream = this.#open(name).end(framed(request));
    const bytes = Buffer.concat((await stream.toArray().catch(() => [])) as Buffer[]);
    const messages: Buffer[] = [];
    for (let at = 0, end = 0; at < bytes.length; at = end) {
      end = at + PREFIX_BYTES + bytes.readUInt32BE(at + 1);
      messages.push(bytes.subarray(at + PREFIX_BYTES, end));
    }
    return messages;
  }

  #open(name: string): ClientHttp2Stream {
    const headers = {
      ':method': 'POST',
      ':path': `/apache.rocketmq.v2.MessagingService/${name}`,
      'content-type': 'application/grpc',
      te: 'trailers',
      'x-mq-client-id': this.#id,
      'x-mq-language': 'JAVA',
    };
    return this.#session.request(headers).on('error', () => undefined);
  }
}

function framed(message: Encoded): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(PREFIX_BYTES), message.finish()]);
  bytes.writeUInt32BE(bytes.length - PREFIX_BYTES, 1);
  return bytes;
}

import { createHmac, randomUUID } from 'node:crypto';
import {
  Client,
  credentials,
  Metadata,
  type ClientDuplexStream,
  type ClientReadableStream,
} from '@grpc/grpc-js';
import { messaging as m } from '@ledgermq/gateway/messaging';

type Resource = m.Resource.$Properties;

export interface Keys {
  readonly accessKey: string;
  readonly secretKey: string;
}

export interface Received {
  readonly code: number | null | undefined;
  readonly messages: readonly m.Message.$Properties[];
}

const SERVICE = '/apache.rocketmq.v2.MessagingService';
const same = (bytes: Buffer): Buffer => bytes;
const named = (name: string): Resource => ({ name });
const bytesOf = (writer: { finish(): Uint8Array }): Buffer => Buffer.from(writer.finish());

/** Makes the calls of RocketMQ's SDKs, over a connection of its own. */
export class GrpcClient {
  id: string = randomUUID();
  /** The value of `x-mq-language`. */
  language: string = 'JAVA';
  /** For the next calls. */
  keys: Keys | undefined;
  readonly #client: Client;
  readonly #streams: ClientDuplexStream<Buffer, Buffer>[] = [];

  constructor(address: string, keys: Keys | undefined) {
    this.#client = new Client(address, credentials.createInsecure(), {
      'grpc.use_local_subchannel_pool': 1,
      'grpc.max_receive_message_length': -1,
    });
    this.keys = keys;
  }

  close(): void {
    for (const stream of this.#streams) stream.cancel();
    this.#client.close();
  }

  async route(topic: string, resourceNamespace = ''): Promise<m.QueryRouteResponse> {
    const endpoints = { scheme: 3, addresses: [{ host: 'mq.example', port: 443 }] };
    const request = m.QueryRouteRequest.encode({ topic: { name: topic, resourceNamespace }, endpoints });
    return m.QueryRouteResponse.decode(await this.call('QueryRoute', bytesOf(request)));
  }

  async send(
    topic: string,
    body: string | Buffer,
    system: m.SystemProperties.$Properties = {},
  ): Promise<m.SendMessageResponse> {
    const systemProperties = { messageId: randomUUID(), ...system };
    const messages = [{ topic: named(topic), body: Buffer.from(body), systemProperties }];
    const request = m.SendMessageRequest.encode({ messages });
    return m.SendMessageResponse.decode(await this.call('SendMessage', bytesOf(request)));
  }

  async commit(topic: string, transactionId: string): Promise<number | null | undefined> {
    const request = { topic: named(topic), transactionId, resolution: m.Resolution.COMMIT };
    return this.#codeOf('EndTransaction', bytesOf(m.EndTransactionRequest.encode(request)));
  }

  /** Group and topic have the same name. */
  async receive(name: string, more: m.ReceiveMessageRequest.$Properties = {}): Promise<Received> {
    const request = m.ReceiveMessageRequest.encode({
      group: named(name),
      messageQueue: { topic: named(name), broker: { name: 'broker-a' } },
      batchSize: 32,
      invisibleDuration: { seconds: 600 },
      longPollingTimeout: { seconds: 20 },
      ...more,
    });
    const stream: ClientReadableStream<Buffer> = this.#client.makeServerStreamRequest(
      `${SERVICE}/ReceiveMessage`,
      same,
      same,
      bytesOf(request),
      this.#metadata(),
    );
    const items = ((await stream.toArray()) as Buffer[]).map((bytes) =>
      m.ReceiveMessageResponse.decode(bytes),
    );
    return { code: items[0]?.status?.code, messages: items.flatMap(({ message }) => message ?? []) };
  }

  ack(name: string, receiptHandle: string): Promise<number | null | undefined> {
    const request = { group: named(name), topic: named(name), entries: [{ receiptHandle }] };
    return this.#codeOf('AckMessage', bytesOf(m.AckMessageRequest.encode(request)));
  }

  /** @param suspend gives the message back */
  change(
    name: string,
    receiptHandle: string,
    seconds: number,
    suspend = false,
  ): Promise<number | null | undefined> {
    const request = {
      group: named(name),
      topic: named(name),
      receiptHandle,
      invisibleDuration: { seconds },
      suspend,
    };
    return this.#codeOf('ChangeInvisibleDuration', bytesOf(m.ChangeInvisibleDurationRequest.encode(request)));
  }

  /** Opens the stream, and returns the function that reads its next command. */
  telemetry(settings: m.Settings.$Properties): () => Promise<m.TelemetryCommand> {
    const stream = this.#client.makeBidiStreamRequest(`${SERVICE}/Telemetry`, same, same, this.#metadata());
    this.#streams.push(stream.on('error', () => undefined));
    stream.write(bytesOf(m.TelemetryCommand.encode({ settings })));
    const commands = stream[Symbol.asyncIterator]();
    return async () => m.TelemetryCommand.decode((await commands.next()).value as Buffer);
  }

  call(name: string, request: Buffer): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      this.#client.makeUnaryRequest(
        `${SERVICE}/${name}`,
        same,
        same,
        request,
        this.#metadata(),
        (error, bytes) => (bytes === undefined ? reject(error ?? new Error('no response')) : resolve(bytes)),
      );
    });
  }

  async #codeOf(name: string, request: Buffer): Promise<number | null | undefined> {
    return m.StatusResponse.decode(await this.call(name, request)).status?.code;
  }

  #metadata(): Metadata {
    const metadata = new Metadata();
    const time = new Date().toISOString().replace(/[-:]|\.\d+/g, '');
    metadata.set('x-mq-client-id', this.id);
    metadata.set('x-mq-language', this.language);
    metadata.set('x-mq-date-time', time);
    if (this.keys === undefined) return metadata;
    const signature = createHmac('sha1', this.keys.secretKey).update(time).digest('hex');
    const credential = `Credential=${this.keys.accessKey}//Rocketmq`;
    metadata.set(
      'authorization',
      `MQv2-HMAC-SHA1 ${credential}, SignedHeaders=x-mq-date-time, Signature=${signature}`,
    );
    return metadata;
  }
}

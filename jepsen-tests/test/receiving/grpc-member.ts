// Makes the calls of RocketMQ's gRPC consumers. `npm run interop:grpc` runs the SDKs themselves.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { Client, credentials, Metadata } from '@grpc/grpc-js';
import { messaging as m } from '@ledgermq/gateway/messaging';
import { BATCH, poll, report, RETRY_MS, type Delivery, type Handler, type Role } from './way.ts';

const SERVICE = '/apache.rocketmq.v2.MessagingService';
const [PUSH_CONSUMER, SIMPLE_CONSUMER] = [2, 3];
const [OK, NO_MESSAGE] = [20_000, 40_401];
const HEARTBEAT_MS = 10_000;

interface Encoded {
  finish(): Uint8Array;
}

const write = (request: Encoded): Buffer => Buffer.from(request.finish());
const read = (bytes: Buffer): Buffer => bytes;

export async function receiveByGrpc(
  { way, name, tags, leaseMs, grpcAddress, brokers }: Role,
  handle: Handler,
): Promise<void> {
  const isPush = way === 'grpc-push';
  const client = new Client(grpcAddress, credentials.createInsecure(), { 'grpc.enable_http_proxy': 0 });
  const metadata = new Metadata();
  metadata.set('x-mq-client-id', randomUUID());
  const [group, topic] = [{ name }, { name }];
  const expression = { type: m.FilterType.TAG, expression: tags };
  const call = (method: string, request: Encoded): Promise<void> =>
    new Promise((resolve, reject) => {
      client.makeUnaryRequest(`${SERVICE}/${method}`, write, read, request, metadata, (error, bytes) => {
        const status = bytes === undefined ? null : m.StatusResponse.decode(bytes).status;
        if (status?.code === OK) resolve();
        else reject(error ?? new Error(`${method}: ${status?.message}`));
      });
    });

  const telemetry = client.makeBidiStreamRequest(`${SERVICE}/Telemetry`, write, read, metadata);
  const subscription = { group, subscriptions: [{ topic, expression }] };
  telemetry.write(
    m.TelemetryCommand.encode({
      settings: { clientType: isPush ? PUSH_CONSUMER : SIMPLE_CONSUMER, subscription },
    }),
  );
  await once(telemetry, 'data');
  setInterval(() => void call('Heartbeat', m.ClientRequest.encode({ group })).catch(report), HEARTBEAT_MS);

  const deliveryOf = ({ body, systemProperties }: m.Message.$Properties): Delivery => {
    const receiptHandle = systemProperties?.receiptHandle ?? '';
    const change = { group, topic, receiptHandle, invisibleDuration: { seconds: RETRY_MS / 1_000 } };
    return {
      body: Buffer.from(body ?? []).toString(),
      acknowledge: () =>
        call('AckMessage', m.AckMessageRequest.encode({ group, topic, entries: [{ receiptHandle }] })),
      retry: () => call('ChangeInvisibleDuration', m.ChangeInvisibleDurationRequest.encode(change)),
    };
  };
  const receive = async (brokerName: string): Promise<Delivery[]> => {
    const request = m.ReceiveMessageRequest.encode({
      group,
      messageQueue: { topic, broker: { name: brokerName } },
      filterExpression: expression,
      batchSize: BATCH,
      longPollingTimeout: { seconds: 10 },
      ...(isPush
        ? { autoRenew: true, attemptId: randomUUID() }
        : { invisibleDuration: { seconds: leaseMs / 1_000 } }),
    });
    const stream = client.makeServerStreamRequest(
      `${SERVICE}/ReceiveMessage`,
      write,
      read,
      request,
      metadata,
    );
    const items = ((await stream.toArray()) as Buffer[]).map((bytes) =>
      m.ReceiveMessageResponse.decode(bytes),
    );
    const status = items.find((item) => item.status)?.status;
    if (status?.code !== OK && status?.code !== NO_MESSAGE)
      throw new Error(`ReceiveMessage: ${status?.message}`);
    return items.flatMap(({ message }) => (message ? deliveryOf(message) : []));
  };
  // A push consumer asks all broker groups at once. For a simple consumer the gateway does.
  const asked = Object.keys(brokers).slice(0, isPush ? undefined : 1);
  await Promise.all(asked.map((brokerName) => poll(() => receive(brokerName), handle)));
}

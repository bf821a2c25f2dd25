import { MQError } from '@ledgermq/client';
import { createProducer } from '@ledgermq/client/ports';
import { decodeSendResponseHeader, encodeProperties, ResponseCode } from '@ledgermq/protocol';
import { ConnectionError } from '@ledgermq/protocol/net';
import type { ClientPorts } from './client-ports.ts';
import { clientPortsOf } from './client-process.ts';
import { REFUSALS } from './group-requests.ts';
import { messageText } from './message-text.ts';
import { RawConnections } from './raw-connections.ts';
import { sendRequest } from './raw-requests.ts';
import { queueName, type QueuePlace } from './topology.ts';

const STOCK_TIMEOUT_MS = 3_000;

export type LoadOutcome = 'stored' | 'refused' | 'unknown';

/** Sends one message to a topic with one queue, and records it in the history. */
export type LoadSender = (id: string, bytes: number) => Promise<LoadOutcome>;

/** The production client with its default limits. Its messages take turns among `keys` sharding keys, each of which keeps its order. */
export function productionSender(ports: ClientPorts, queue: QueuePlace, keys: number): LoadSender {
  const options = {
    namesrvAddr: ports.topology.namesrvAddresses,
    logger: false,
    compressMsgBodyOverHowmuch: 0,
  } as const;
  const producer = createProducer(ports.id, options, clientPortsOf(ports));
  let seq = 0;
  return (id, bytes) => {
    seq += 1;
    const key = keys === 0 ? undefined : `${ports.id}-key-${seq % keys}`;
    return recorded(ports, queue, id, key === undefined ? null : { key, seq }, async () => {
      try {
        const result = await producer.send({
          topic: queue.topic,
          body: messageText(id, bytes),
          shardingKey: key,
        });
        return result.sendStatus === 'SEND_OK' ? result.queueOffset : 'unknown';
      } catch (error) {
        if (!(error instanceof MQError)) throw error;
        return error.outcome === 'unknown' ? 'unknown' : 'refused';
      }
    });
  };
}

/** How a RocketMQ client differs from Java's asynchronous sends with default settings. */
export interface StockHabits {
  readonly timeoutMs?: number;
  readonly language?: 'GO';
  /** Builds of the Go client after 2.1.2 name the broker in their sends. */
  readonly brokerName?: string;
  /** A timeout closes the connection, as after a synchronous send of Java. */
  readonly closesAtTimeout?: boolean;
  /** Its pending sends may be stored in any order, as when a former master forwards some of them. */
  readonly isUnordered?: boolean;
}

/** Sends of a RocketMQ client: any number in flight, with one attempt each. Those of one connection keep their order. */
export function stockSender(
  ports: ClientPorts,
  queue: QueuePlace,
  route: () => string,
  {
    timeoutMs = STOCK_TIMEOUT_MS,
    language,
    brokerName,
    closesAtTimeout = false,
    isUnordered = false,
  }: StockHabits = {},
): LoadSender {
  let closes = 0;
  const connections = new RawConnections(ports.net);
  let seq = 0;
  return (id, bytes) => {
    seq += 1;
    const address = route();
    const properties = encodeProperties(new Map([['UNIQ_KEY', id]]));
    const header = {
      producerGroup: ports.id,
      topic: queue.topic,
      bornTimestamp: ports.clock.now(),
      properties,
      brokerName: brokerName ?? null,
    };
    const plain = sendRequest(header, Buffer.from(messageText(id, bytes)));
    const request = language === undefined ? plain : { ...plain, language };
    const closesBefore = closes;
    const sequence = isUnordered ? null : { key: `${ports.id} to ${address} ${closes}`, seq };
    return recorded(ports, queue, id, sequence, async () => {
      try {
        const { code, extFields } = await connections.request(address, request, timeoutMs);
        if (code === ResponseCode.SUCCESS) return decodeSendResponseHeader(extFields).queueOffset;
        return REFUSALS.has(code) ? 'refused' : 'unknown';
      } catch (error) {
        if (!(error instanceof ConnectionError)) throw error;
        if (closesAtTimeout && closes === closesBefore) {
          closes += 1;
          connections.close(address);
        }
        return error.written ? 'unknown' : 'refused';
      }
    });
  };
}

/** @param send resolves to the queue offset, or to the kind of its failure */
async function recorded(
  { history }: ClientPorts,
  queue: QueuePlace,
  id: string,
  sequence: { readonly key: string; readonly seq: number } | null,
  send: () => Promise<number | 'refused' | 'unknown'>,
): Promise<LoadOutcome> {
  const operation = history.invoke('send', [queueName(queue), id, null, sequence]);
  const result = await send();
  if (result === 'unknown') operation.info([result]);
  else if (result === 'refused') operation.fail([result]);
  else operation.ok([queueName(queue), id, result, sequence]);
  return typeof result === 'number' ? 'stored' : result;
}

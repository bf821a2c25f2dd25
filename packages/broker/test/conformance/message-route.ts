import { Buffer } from 'node:buffer';
import {
  createOffsetMsgId,
  decodeProperties,
  defaultSubscriptionGroup,
  encodeBatch,
  encodeSendHeaderV2,
  encodeSubscriptionGroup,
  readRecords,
  type MessageRecord,
  type RemotingCommand,
  type SendHeader,
} from '@ledgermq/protocol';
import { pullFields, sendHeader } from '../server-fixture.ts';
import type { ServedCluster, TestClient } from './served-cluster.ts';
import { TransactionClient, type HalfMessage } from './transaction-client.ts';

type Changes = Readonly<Record<string, string | null>>;

/** Takes messages through a broker group as RocketMQ's Java client does, and reads where they arrive. */
export class MessageRoute {
  readonly served: ServedCluster;
  /** Of the producer group `shop`. */
  readonly producer: TransactionClient;
  readonly #client: TestClient;
  /** The next offset in queue 0, by topic. */
  readonly #offsets = new Map<string, number>();

  private constructor(served: ServedCluster, host: string | undefined) {
    this.served = served;
    this.producer = new TransactionClient(served);
    this.#client = served.connect('n1', host);
  }

  /** @param host of the client that sends */
  static async start(served: ServedCluster, group: string, host?: string): Promise<MessageRoute> {
    const route = new MessageRoute(served, host);
    await route.ask(200, {}, encodeSubscriptionGroup(defaultSubscriptionGroup(group)));
    return route;
  }

  ask(code: number, fields: Readonly<Record<string, string>>, body?: Buffer): Promise<RemotingCommand> {
    return this.served.answer(this.#client, this.served.request(this.#client, code, fields, body));
  }

  send(header: Partial<SendHeader>, body = 'hello'): Promise<RemotingCommand> {
    return this.ask(310, encodeSendHeaderV2(sendHeader(header)), Buffer.from(body));
  }

  /** The only way to send properties that are not UTF-8. */
  sendInBatch(header: Partial<SendHeader>, properties: Buffer, body: string): Promise<RemotingCommand> {
    const batch = encodeBatch([{ flag: header.flag ?? 0, body: Buffer.from(body), properties }]);
    return this.ask(320, encodeSendHeaderV2(sendHeader({ ...header, properties: '', batch: true })), batch);
  }

  /** An application sends a received message again with all its properties. The flag follows from TRAN_MSG. */
  forward(
    received: MessageRecord,
    header: Partial<SendHeader>,
    changes: Changes = {},
  ): Promise<RemotingCommand> {
    const pairs = decodeProperties(received.properties);
    const added = {
      MIN_OFFSET: '0',
      MAX_OFFSET: '12345678',
      CONSUME_START_TIME: '1700000000000',
      ...changes,
    };
    for (const [name, value] of Object.entries(added)) {
      if (value === null) pairs.delete(name);
      else pairs.set(name, value);
    }
    const properties = [...pairs].map(([name, value]) => `${name}\u0001${value}\u0002`).join('');
    const sysFlag = pairs.get('TRAN_MSG') === 'true' ? 4 : 0;
    const bornTimestamp = this.served.cluster.clock.now();
    return this.send(
      { sysFlag, flag: received.flag, bornTimestamp, properties, ...header },
      received.body.toString(),
    );
  }

  /** What a consumer does if its request 36 fails. */
  sendToRetryTopic(received: MessageRecord, group: string, exhausted = false): Promise<RemotingCommand> {
    const { host, port } = received.storeHost;
    const pairs = decodeProperties(received.properties);
    const changes = {
      ORIGIN_MESSAGE_ID:
        pairs.get('ORIGIN_MESSAGE_ID') ?? createOffsetMsgId(host, port, received.physicalOffset),
      RETRY_TOPIC: received.topic,
      TRAN_MSG: null,
      DELAY: '3',
    };
    const header = { topic: `%RETRY%${group}`, reconsumeTimes: exhausted ? 17 : 1 };
    return this.forward(received, header, changes);
  }

  sendBack(
    received: MessageRecord,
    group: string,
    fields: Readonly<Record<string, string>>,
  ): Promise<RemotingCommand> {
    return this.ask(36, { group, offset: String(received.physicalOffset), delayLevel: '0', ...fields });
  }

  /** The messages that have arrived in queue 0 of a topic since the last call. */
  async receive(topic: string): Promise<MessageRecord[]> {
    const offset = this.#offsets.get(topic) ?? 0;
    const fields = { topic, queueOffset: String(offset), sysFlag: '4', subscription: '*' };
    const answer = await this.ask(11, pullFields(fields));
    if (answer.code === 21) {
      // The earlier messages have been deleted.
      this.#offsets.set(topic, Number(answer.extFields['nextBeginOffset']));
      return this.receive(topic);
    }
    const records = answer.code === 0 ? readRecords(answer.body) : [];
    this.#offsets.set(topic, offset + records.length);
    return records;
  }

  /** Like `receive`, after some time. Throws unless exactly one message has arrived. */
  async receiveOne(topic: string, afterMs = 0): Promise<MessageRecord> {
    if (afterMs > 0) await this.served.cluster.pass(afterMs);
    const [record, ...more] = await this.receive(topic);
    if (record === undefined || more.length > 0) throw new Error(`${topic} has no new message, or several`);
    return record;
  }
}

/** The half message to which a response belongs. */
export function halfOf({ extFields }: RemotingCommand): HalfMessage {
  return {
    tranStateTableOffset: Number(extFields['queueOffset']),
    commitLogOffset: Number.parseInt((extFields['msgId'] ?? '').slice(-16), 16),
    msgId: extFields['transactionId'] ?? '',
  };
}

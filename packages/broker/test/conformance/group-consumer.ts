import { Buffer } from 'node:buffer';
import {
  encodeHeartbeat,
  readRecords,
  tagSubscription,
  type ConsumerData,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { pullFields } from '../server-fixture.ts';
import type { ServedCluster, TestClient } from './served-cluster.ts';

type Fields = Readonly<Record<string, string>>;

/** The requests of a consumer of the group "g" for one queue, over its own connection. */
export class GroupConsumer {
  readonly client: TestClient;
  readonly #served: ServedCluster;
  readonly #queue: { readonly consumerGroup: string; readonly topic: string; readonly queueId: string };

  constructor(served: ServedCluster, node = 'n1', topic = 'T', queueId = 0) {
    this.#served = served;
    this.client = served.connect(node);
    this.#queue = { consumerGroup: 'g', topic, queueId: String(queueId) };
  }

  /** Sends a heartbeat. */
  async join(
    clientID = 'c1',
    consumeType: ConsumerData['consumeType'] = 'CONSUME_PASSIVELY',
    messageModel: ConsumerData['messageModel'] = 'CLUSTERING',
  ): Promise<this> {
    const body = encodeHeartbeat({
      clientID,
      producerDataSet: [],
      consumerDataSet: [
        {
          groupName: 'g',
          consumeType,
          messageModel,
          consumeFromWhere: 'CONSUME_FROM_LAST_OFFSET',
          subscriptionDataSet: [tagSubscription(this.#queue.topic, '*', 0)],
          unitMode: false,
        },
      ],
      heartbeatFingerprint: 0,
      withoutSub: false,
    });
    await this.answer(this.post(34, {}, body));
    return this;
  }

  /** Starts a request about the queue, and returns its opaque. */
  post(code: number, fields: Fields = {}, body: Buffer = Buffer.alloc(0)): number {
    return this.#served.request(this.client, code, { ...this.#queue, ...fields }, body);
  }

  answer(opaque: number): Promise<RemotingCommand> {
    return this.#served.answer(this.client, opaque);
  }

  ask(code: number, fields: Fields = {}): Promise<RemotingCommand> {
    return this.answer(this.post(code, fields));
  }

  async commit(offset: number): Promise<number> {
    return (await this.ask(15, { commitOffset: String(offset) })).code;
  }

  /** Null for "not found". */
  async query(fields: Fields = { setZeroIfNotFound: 'false' }): Promise<number | null> {
    const { code, extFields } = await this.ask(14, fields);
    return code === 22 ? null : Number(extFields['offset']);
  }

  postPull(offset: number, fields: Fields = {}): number {
    const asked = { queueOffset: String(offset), sysFlag: '4', subscription: '*', ...fields };
    return this.post(11, pullFields({ ...this.#queue, ...asked }));
  }

  /** The bodies of the messages, or the offset to which the consumer is sent. */
  async pulled(opaque: number): Promise<string[] | { readonly movedTo: number }> {
    const { code, remark, extFields, body } = await this.answer(opaque);
    if (code === 21) return { movedTo: Number(extFields['nextBeginOffset']) };
    if (code !== 0 && code !== 19) throw new Error(`a pull was answered with ${code}: ${remark}`);
    return [...readRecords(body)].map((record) => record.body.toString());
  }

  pull(offset: number, fields: Fields = {}): Promise<string[] | { readonly movedTo: number }> {
    return this.pulled(this.postPull(offset, fields));
  }
}

/** Sends messages with the bodies `${prefix}0` and so on, and returns the bodies. */
export async function sendSome(
  served: ServedCluster,
  count: number,
  prefix = 'm',
  topic = 'T',
  queueId = 0,
): Promise<string[]> {
  const producer = served.connect((await served.cluster.leader()).id);
  const bodies = Array.from({ length: count }, (_, i) => `${prefix}${i}`);
  const opaques = bodies.map((body) => served.post(producer, { topic, queueId, properties: '' }, body));
  for (const opaque of opaques) {
    const { code, remark } = await served.answer(producer, opaque);
    if (code !== 0) throw new Error(`a send was answered with ${code}: ${remark}`);
  }
  return bodies;
}

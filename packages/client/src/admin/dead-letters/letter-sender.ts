import { isUtf8 } from 'node:buffer';
import {
  DeadLetterResend,
  decodeSendResponseHeader,
  encodeBatch,
  encodeSendHeaderV2,
  isRetryTopic,
  MessageProperty,
  PropertyPairs,
  queueOfShardingKey,
  RequestCode,
  ResponseCode,
  retryTopicOf,
  SysFlag,
  SystemTopic,
  type MessageQueue,
} from '@ledgermq/protocol';
import { ELECTION_MS, type Cluster } from '../cluster.ts';
import { notPossible, refusalBy } from '../errors.ts';
import type { ResendLock } from './resend-lock.ts';
import { isOwnProperty, originTopicOf, type StoredMessage } from '../messages/stored-message.ts';

/** Properties of the protocol that belong to the message itself, not to its path through the cluster. */
const KEPT: readonly string[] = [
  MessageProperty.KEYS,
  MessageProperty.TAGS,
  MessageProperty.UNIQ_CLIENT_MESSAGE_ID_KEYIDX,
  MessageProperty.ORIGIN_MESSAGE_ID,
  MessageProperty.SHARDING_KEY,
  MessageProperty.BUYER_ID,
  MessageProperty.TRACE_CONTEXT,
  MessageProperty.CORRELATION_ID,
  MessageProperty.MESSAGE_REPLY_TO_CLIENT,
  MessageProperty.MESSAGE_TTL,
  // Tells the broker that the message was stored before, so that its deduplication key does not drop it.
  MessageProperty.MSG_REGION,
];

/** The broker chooses the queue. */
const ANY_QUEUE = -1;
/** When this many sharding keys have failed, no further letter with a sharding key is sent. */
export const FAILED_KEYS_MAX = 1_000;

/**
 * Sends the dead letters of a group again. Those with the same sharding key are stored in one queue, in the order of the calls. After one
 * of them fails, the later ones are not sent, so that a second run can still store them in order.
 */
export class LetterSender {
  readonly #cluster: Cluster;
  readonly #group: string;
  readonly #toOrigin: boolean;
  readonly #lock: Pick<ResendLock, 'check'> | null;
  /** Writable queues by topic. */
  readonly #routes: Map<string, readonly MessageQueue[]> = new Map();
  /** The last pending send of each sharding key. */
  readonly #pending: Map<string, Promise<string>> = new Map();
  /** Sharding keys with a letter that failed or whose outcome is unknown. */
  readonly #failedKeys: Set<string> = new Set();

  /** @param toOrigin whether to send to the original topics instead of the retry topic of the group. */
  constructor(cluster: Cluster, group: string, toOrigin: boolean, lock: Pick<ResendLock, 'check'> | null) {
    this.#cluster = cluster;
    this.#group = group;
    this.#toOrigin = toOrigin;
    this.#lock = lock;
  }

  /**
   * Returns the id of the new message.
   *
   * @param refusal is thrown in the letter's turn, so that later letters of its key do not overtake it
   * @throws MQError whose outcome is `unknown` if the response was lost; `findResent` then tells whether the message was stored.
   */
  async send(letter: StoredMessage, refusal: Error | null = null): Promise<string> {
    const { shardingKey } = letter;
    if (shardingKey === null && refusal !== null) throw refusal;
    if (shardingKey === null) return this.#store(letter, this.#topicOf(letter), ANY_QUEUE);
    const send = (): Promise<string> => this.#sendInTurn(letter, shardingKey, refusal);
    const sending = this.#pending.get(shardingKey)?.then(send, send) ?? send();
    this.#pending.set(shardingKey, sending);
    try {
      return await sending;
    } finally {
      if (this.#pending.get(shardingKey) === sending) this.#pending.delete(shardingKey);
    }
  }

  /** Runs when all earlier letters of the key have settled. */
  async #sendInTurn(letter: StoredMessage, key: string, refusal: Error | null): Promise<string> {
    if (this.#failedKeys.has(key)) {
      throw notPossible(
        'not sent, because an earlier dead letter with the same sharding key failed; run the command again',
      );
    }
    if (this.#failedKeys.size >= FAILED_KEYS_MAX) {
      throw notPossible(
        `not sent, because dead letters of ${FAILED_KEYS_MAX} sharding keys failed; run the command again`,
      );
    }
    try {
      if (refusal !== null) throw refusal;
      const topic = this.#topicOf(letter);
      const queueId = this.#toOrigin ? await this.#queueIdOf(topic, letter.brokerName, key) : 0;
      return await this.#store(letter, topic, queueId);
    } catch (error) {
      if (this.#failedKeys.size < FAILED_KEYS_MAX) this.#failedKeys.add(key);
      throw error;
    }
  }

  #store(letter: StoredMessage, topic: string, queueId: number): Promise<string> {
    // The lock may have been lost while the letter waited for its turn or for the route.
    this.#lock?.check();
    return resend(this.#cluster, letter, { topic, queueId });
  }

  #topicOf(letter: StoredMessage): string {
    const topic = this.#toOrigin ? originTopicOf(letter) : retryTopicOf(this.#group);
    if (topic === null) throw notPossible(`${letter.offsetMsgId} does not say from which topic it came`);
    return topic;
  }

  /** The queue that producers choose for the key, unless it is on another broker, where `findResent` would not find the message. */
  async #queueIdOf(topic: string, brokerName: string, key: string): Promise<number> {
    const queues = this.#routes.get(topic) ?? (await this.#cluster.routes.refresh(topic))?.keyQueues;
    if (queues === undefined) throw notPossible(`the name server returned no route for ${topic}`);
    const local = queues.filter((queue) => queue.brokerName === brokerName);
    const usual = queueOfShardingKey(queues, key);
    const chosen = usual?.brokerName === brokerName ? usual : queueOfShardingKey(local, key);
    // After a failure, the next letter asks for the route again.
    if (chosen === undefined) {
      this.#routes.delete(topic);
      const or = queues.length === 0 ? ', or a broker group that may have its keys is down' : '';
      throw notPossible(`${topic} has no writable queue on ${brokerName}${or}`);
    }
    this.#routes.set(topic, queues);
    return chosen.queueId;
  }
}

/**
 * Resends a dead letter to a queue on the same broker: either to its group's retry topic, so that only this group receives it, with a
 * full set of attempts, or to its original topic. Returns the id of the new message.
 */
async function resend(
  cluster: Cluster,
  letter: StoredMessage,
  { topic, queueId }: { readonly topic: string; readonly queueId: number },
): Promise<string> {
  const { record, brokerName } = letter;
  const properties = propertiesOf(letter, isRetryTopic(topic) ? originTopicOf(letter) : null);
  // A header is text, so other bytes are sent in a batch of one message.
  const batch = !isUtf8(properties);
  const header = encodeSendHeaderV2({
    producerGroup: DeadLetterResend.PRODUCER_GROUP,
    topic,
    defaultTopic: SystemTopic.AUTO_CREATE_KEY,
    defaultTopicQueueNums: 1,
    queueId,
    sysFlag: record.sysFlag & (SysFlag.COMPRESSED | SysFlag.COMPRESSION_MASK | SysFlag.MULTI_TAGS),
    bornTimestamp: record.bornTimestamp,
    flag: record.flag,
    properties: batch ? '' : properties.toString(),
    reconsumeTimes: 0,
    unitMode: false,
    maxReconsumeTimes: null,
    batch,
    brokerName,
  });
  const body = batch
    ? encodeBatch([{ flag: record.flag, body: record.body, properties }])
    : Buffer.from(record.body);
  const options = { body, retryMs: ELECTION_MS };
  const answer = await cluster.askBroker(brokerName, RequestCode.SEND_MESSAGE_V2, header, options);
  // The message is stored even if slaves are slow or missing.
  const stored: readonly number[] = [
    ResponseCode.SUCCESS,
    ResponseCode.SLAVE_NOT_AVAILABLE,
    ResponseCode.FLUSH_SLAVE_TIMEOUT,
  ];
  if (stored.includes(answer.code)) return decodeSendResponseHeader(answer.extFields).msgId;
  throw refusalBy(brokerName, answer);
}

function propertiesOf(
  { record, properties, msgId, offsetMsgId }: StoredMessage,
  retryTopic: string | null,
): Buffer {
  const id = MessageProperty.UNIQ_CLIENT_MESSAGE_ID_KEYIDX;
  return new PropertyPairs(record.properties)
    .remove((name) => !isOwnProperty(name) && !KEPT.includes(name))
    .change([
      ...(properties.has(id) ? [] : [[id, msgId] as const]),
      [MessageProperty.RETRY_TOPIC, retryTopic],
      [DeadLetterResend.LETTER_ID, offsetMsgId],
    ])
    .encode();
}

import {
  COPIES_MAX,
  DeadLetterResend,
  MessageProperty,
  PROPERTIES_BYTES_MAX,
  PropertyPairs,
  queueOfShardingKey,
  retryTopicOf,
  SysFlag,
  type MessageQueue,
  type PropertyChanges,
} from '@ledgermq/protocol';
import { MQError } from '../../errors.ts';
import type { Cluster } from '../cluster.ts';
import { mapConcurrently } from '../concurrently.ts';
import { notPossible, refusalBy } from '../errors.ts';
import { paced } from '../paced.ts';
import { batchesOf } from './batches.ts';
import { storeSingly, storeTogether, type CopyRecord } from './copy-requests.ts';
import { isOwnProperty, originTopicOf, type StoredMessage } from './stored-message.ts';

/** A stored message that is to be delivered again. */
export interface Copy {
  readonly message: StoredMessage;
  /** Set on the copy, or with null removed from it. */
  readonly properties?: PropertyChanges | undefined;
  /** What the caller knows already. Such a copy is not sent, and a failure holds back the later copies of its key. */
  readonly outcome?: CopyOutcome | undefined;
}

export type CopyOutcome =
  /** `id` is the `offsetMsgId` of the copy; null if the response that had it was lost. */
  | { readonly result: 'stored'; readonly id: string | null }
  | { readonly result: 'resent-before'; readonly timestamp: number }
  /** If the outcome of the error is `unknown`, the copy may be stored. */
  | { readonly result: 'failed'; readonly error: MQError };

export interface CopyOptions {
  /** The copies go to its retry topic, so that only this group receives them, with a full set of attempts. */
  readonly group: string;
  /** They go to the topics of their messages instead. */
  readonly toTopic?: boolean;
  /** The messages are dead letters of the group, and get the mark of a resend. With `once`, those that have it are left out. */
  readonly letters?: 'once' | 'again';
  /** Copies per second. Default: no limit. */
  readonly rate?: number | undefined;
  /** Called before each request. If it throws, the run ends with that error. */
  readonly check?: () => void;
}

/** A copy in its batch. */
interface Slot {
  readonly copy: Copy;
  /** Counts all copies of the sender. */
  readonly position: number;
  outcome: CopyOutcome | undefined;
}
type Ready = CopyRecord & { readonly slot: Slot };

/** Properties of the protocol that belong to the message itself, not to its path through the cluster. */
const KEPT: ReadonlySet<string> = new Set([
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
  DeadLetterResend.CORRECTED,
]);
const KEPT_FLAGS = SysFlag.COMPRESSED | SysFlag.COMPRESSION_MASK | SysFlag.MULTI_TAGS;

/** The broker chooses the queue. */
const ANY_QUEUE = -1;
/** With a rate, so that consumers get an even flow. */
const BATCHES_PER_SECOND = 20;
const SINGLE_SENDS_AT_ONCE = 32;
/** When this many sharding keys have failed, no further copy with a sharding key is sent. */
export const FAILED_KEYS_MAX = 1_000;

/**
 * Stores copies of messages in the broker groups that have these messages, many in one log entry. Those with the same sharding key are
 * stored in one queue, in their order. After one of them fails, the later ones are not sent, so that a second run can still store them
 * in order. See decision 119.
 */
export class CopySender {
  readonly #cluster: Cluster;
  readonly #options: CopyOptions;
  /** Writable queues by topic. */
  readonly #routes: Map<string, readonly MessageQueue[]> = new Map();
  /** The broker groups that take only single sends. */
  readonly #older: Set<string> = new Set();
  /** By sharding key, the position of the first copy that failed or whose outcome is unknown. */
  readonly #failedAt: Map<string, number> = new Map();
  /** The position of the first failure for which `#failedAt` had no room. */
  #overflowAt = Infinity;
  #count = 0;

  constructor(cluster: Cluster, options: CopyOptions) {
    this.#cluster = cluster;
    this.#options = options;
  }

  /** Yields what became of each copy, in their order. One batch is in memory at a time. */
  async *send<One extends Copy>(
    copies: AsyncIterable<One> | Iterable<One>,
  ): AsyncGenerator<CopyOutcome & { readonly copy: One }> {
    const { rate } = this.#options;
    const due = paced(this.#cluster.ports.clock, copies, rate, ({ outcome }) => outcome === undefined);
    const countMax = Math.min(COPIES_MAX, Math.ceil((rate ?? Infinity) / BATCHES_PER_SECOND));
    for await (const batch of batchesOf(due, countMax, ({ message }) => message)) {
      const slots = batch.map((copy): Slot & { readonly copy: One } => ({
        copy,
        position: this.#count++,
        outcome: undefined,
      }));
      const ready = await this.#prepare(slots);
      const destinations = Map.groupBy(ready, (one) => `${one.message.brokerName} ${one.record.topic}`);
      for (const ofOne of destinations.values()) await this.#store(ofOne);
      for (const { copy, outcome } of slots) yield { copy, ...(outcome as CopyOutcome) };
    }
  }

  async #prepare(slots: readonly Slot[]): Promise<Ready[]> {
    const ready: Ready[] = [];
    for (const slot of slots) {
      const { message, outcome } = slot.copy;
      if (outcome !== undefined) this.#settle(slot, outcome);
      if (!this.#isOpen(slot)) continue;
      try {
        const { group, toTopic = false, letters } = this.#options;
        const origin = letters === undefined ? message.topic : originTopicOf(message);
        const topic = toTopic ? origin : retryTopicOf(group);
        if (topic === null) throw notPossible(`${message.offsetMsgId} does not say from which topic it came`);
        const { shardingKey: key, brokerName } = message;
        const queueId =
          key === null ? ANY_QUEUE : toTopic ? await this.#queueIdOf(topic, brokerName, key) : 0;
        const properties = propertiesOf(slot.copy, toTopic ? null : origin, letters !== undefined);
        const sysFlag = message.record.sysFlag & KEPT_FLAGS;
        ready.push({ slot, message, record: { ...message.record, topic, queueId, sysFlag, properties } });
      } catch (error) {
        this.#fail([slot], error);
      }
    }
    return ready;
  }

  /** @param all for one topic of one broker group */
  async #store(all: readonly Ready[]): Promise<void> {
    const { letters, check } = this.#options;
    for (;;) {
      const [first, ...rest] = all.filter(({ slot }) => this.#isOpen(slot));
      if (first === undefined) return;
      const { brokerName, queueId } = first.message;
      if (this.#older.has(brokerName)) return this.#storeSingly([first, ...rest]);
      // A request names the letters of one queue.
      const end = letters === undefined ? -1 : rest.findIndex(({ message }) => message.queueId !== queueId);
      const sent = [first, ...(end < 0 ? rest : rest.slice(0, end))] as const;
      check?.();
      try {
        const stored = await storeTogether(this.#cluster, sent, letters);
        if (stored === null) this.#older.add(brokerName);
        else if (stored.obstacles.length === 0)
          sent.forEach(({ slot }, i) => this.#settle(slot, { result: 'stored', id: stored.ids[i] ?? null }));
        for (const obstacle of stored?.obstacles ?? []) {
          const outcome: CopyOutcome =
            'resentAt' in obstacle
              ? { result: 'resent-before', timestamp: obstacle.resentAt }
              : { result: 'failed', error: refusalBy(brokerName, obstacle) };
          this.#settle((sent[obstacle.at] ?? first).slot, outcome);
        }
      } catch (error) {
        this.#fail(
          sent.map(({ slot }) => slot),
          error,
        );
      }
    }
  }

  async #storeSingly(all: readonly Ready[]): Promise<void> {
    const inTurn = Map.groupBy(all, ({ message, slot }) => message.shardingKey ?? slot.position);
    await mapConcurrently(inTurn.values(), SINGLE_SENDS_AT_ONCE, async (ofKey) => {
      for (const one of ofKey) {
        if (!this.#isOpen(one.slot)) continue;
        this.#options.check?.();
        try {
          this.#settle(one.slot, { result: 'stored', id: await storeSingly(this.#cluster, one) });
        } catch (error) {
          this.#fail([one.slot], error);
        }
      }
    });
  }

  /** Whether the copy is still to be sent. One that would overtake a failed one fails here. */
  #isOpen(slot: Slot): boolean {
    const key = slot.copy.message.shardingKey;
    if (slot.outcome !== undefined || key === null) return slot.outcome === undefined;
    const noun = this.#options.letters === undefined ? 'message' : 'dead letter';
    const why =
      (this.#failedAt.get(key) ?? Infinity) < slot.position
        ? `an earlier ${noun} with the same sharding key failed`
        : this.#overflowAt < slot.position
          ? `${noun}s of ${FAILED_KEYS_MAX} sharding keys failed`
          : null;
    if (why === null) return true;
    slot.outcome = {
      result: 'failed',
      error: notPossible(`not sent, because ${why}; run the command again`),
    };
    return false;
  }

  #fail(slots: readonly Slot[], error: unknown): void {
    if (!(error instanceof MQError)) throw error;
    for (const slot of slots) this.#settle(slot, { result: 'failed', error });
  }

  #settle(slot: Slot, outcome: CopyOutcome): void {
    slot.outcome = outcome;
    const key = slot.copy.message.shardingKey;
    if (outcome.result !== 'failed' || key === null) return;
    if (this.#failedAt.has(key) || this.#failedAt.size < FAILED_KEYS_MAX)
      this.#failedAt.set(key, Math.min(slot.position, this.#failedAt.get(key) ?? Infinity));
    else this.#overflowAt = Math.min(this.#overflowAt, slot.position);
  }

  /** The queue that producers choose for the key, unless it is in another broker group than the letter and its mark. */
  async #queueIdOf(topic: string, brokerName: string, key: string): Promise<number> {
    const queues = this.#routes.get(topic) ?? (await this.#cluster.routes.refresh(topic))?.keyQueues;
    if (queues === undefined) throw notPossible(`the name server returned no route for ${topic}`);
    const usual = queueOfShardingKey(queues, key);
    const chosen =
      usual?.brokerName === brokerName
        ? usual
        : queueOfShardingKey(
            queues.filter((queue) => queue.brokerName === brokerName),
            key,
          );
    // After a failure, the next copy asks for the route again.
    if (chosen === undefined) {
      this.#routes.delete(topic);
      const or = queues.length === 0 ? ', or a broker group that may have its keys is down' : '';
      throw notPossible(`${topic} has no writable queue on ${brokerName}${or}`);
    }
    this.#routes.set(topic, queues);
    return chosen.queueId;
  }
}

/** @param retried the topic as whose message consumers get a copy in their retry topic */
function propertiesOf(
  { message, properties: changes = [] }: Copy,
  retried: string | null,
  isLetter: boolean,
): Buffer {
  const { record, properties, msgId, offsetMsgId } = message;
  const id = MessageProperty.UNIQ_CLIENT_MESSAGE_ID_KEYIDX;
  const pairs = new PropertyPairs(record.properties)
    .remove((name) => !isOwnProperty(name) && !KEPT.has(name))
    .change([
      ...(properties.has(id) ? [] : [[id, msgId] as const]),
      [MessageProperty.RETRY_TOPIC, retried],
      [isLetter ? DeadLetterResend.LETTER_ID : MessageProperty.ORIGIN_MESSAGE_ID, offsetMsgId],
      ...changes,
    ]);
  if (pairs.bytes <= PROPERTIES_BYTES_MAX) return pairs.encode();
  throw notPossible(`the properties of ${offsetMsgId} leave no room for those of a copy`);
}

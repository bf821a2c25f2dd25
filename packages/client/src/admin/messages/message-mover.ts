import { Buffer } from 'node:buffer';
import {
  decodeProperties,
  isRetryTopic,
  MessageProperty,
  MOVED_KEYS,
  MOVED_MESSAGES,
  readRecords,
  recordSize,
  RELEASED_MESSAGES,
  RequestCode,
  TAKEN_TIMERS,
  writeRecord,
  type MessageRecord,
  type ReleasedMessages,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { BrokerGroups } from '../replicas/broker-groups.ts';
import { ELECTION_MS, type Brokers, type Cluster } from '../cluster.ts';
import { onEach } from '../concurrently.ts';

export interface MoveRoutes {
  /** All brokers that may have accepted messages of the source in an earlier run. */
  readonly others: Brokers;
  /** The brokers that can take messages for this topic; at least one. @param origin the original topic of a retry */
  targetsOf(topic: string, origin: string | null): Promise<Brokers>;
}

/** For each group that consumes a topic of dead letters, whether it has consumed a letter. */
export type LetterReaders = ReadonlyMap<string, (letter: MessageRecord) => boolean>;

interface Moving {
  readonly record: MessageRecord;
  readonly topic: string;
  readonly delayMs: number | null;
}

/**
 * Moves messages from a retiring broker to others. The source gives a message up only after another broker has accepted it, and
 * no broker gets one that any has accepted before, so a run may end at any point. See decision 38.
 */
export class MessageMover {
  readonly #cluster: Cluster;
  readonly #source: string;
  readonly #routes: MoveRoutes;
  /** The name of the source, and what tells it from earlier groups of that name. */
  #incarnation: string | null = null;

  constructor(cluster: Cluster, source: string, routes: MoveRoutes) {
    this.#cluster = cluster;
    this.#source = source;
    this.#routes = routes;
  }

  /** Moves one batch of delayed messages and retries, and returns its size. More may wait even if that is 0. */
  async moveTimers(): Promise<number> {
    const { extFields, body } = await this.#call(this.#source, RequestCode.LEDGERMQ_TAKE_TIMERS, {
      withLeases: 'true',
    });
    const { now, timers } = TAKEN_TIMERS.decode(extFields);
    if (timers.length === 0) return 0;
    await this.#handOver(
      readRecords(body).map((record, i) => ({
        record,
        topic: decodeProperties(record.properties).get(MessageProperty.REAL_TOPIC) ?? '',
        // The time until the target stores it is added, so no difference of clocks can make it early.
        delayMs: Math.max(0, (timers[i]?.due ?? 0) - now),
      })),
    );
    await this.#release({ timers, letters: null });
    return timers.length;
  }

  /** Copies at most `MOVED_MAX` dead letters. */
  copyLetters(letters: readonly MessageRecord[], readers: LetterReaders): Promise<void> {
    return this.#handOver(
      letters.map((record) => ({ record, topic: record.topic, delayMs: null })),
      readers,
    );
  }

  /** Whether any of at most `MOVED_MAX` dead letters has been copied. */
  async hasCopied(letters: readonly MessageRecord[]): Promise<boolean> {
    return (await this.#accepted(letters)).size > 0;
  }

  /** Removes the dead letters of a topic from the source, up to and including this log address. */
  releaseLetters(topic: string, address: number): Promise<void> {
    return this.#release({ timers: [], letters: { topic, address } });
  }

  async #handOver(all: readonly Moving[], readers: LetterReaders = new Map()): Promise<void> {
    if (all.length === 0) return;
    const accepted = await this.#accepted(all.map(({ record }) => record));
    const batches = new Map<string, Moving[]>();
    for (const one of all.filter(({ record }) => !accepted.has(this.#keyOf(record)))) {
      const origin = isRetryTopic(one.topic)
        ? decodeProperties(one.record.properties).get(MessageProperty.RETRY_TOPIC)
        : null;
      const targets = await this.#routes.targetsOf(one.topic, origin ?? null);
      // Always the same one for a message, in case the request of an interrupted run is still on its way.
      const target = targets[Math.abs(one.record.bornTimestamp) % targets.length] ?? '';
      batches.set(target, [...(batches.get(target) ?? []), one]);
    }
    await onEach([...batches], ([target, batch]) => {
      const keys = batch.map(({ record }) => this.#keyOf(record));
      const consumers = [...readers].map(([group, hasConsumed]) => ({
        group,
        consumed: batch.flatMap(({ record }, i) => (hasConsumed(record) ? i : [])),
      }));
      const header = MOVED_MESSAGES.encode({ keys, consumers, delays: batch.map(({ delayMs }) => delayMs) });
      return this.#call(target, RequestCode.LEDGERMQ_ACCEPT_MOVED, header, Buffer.concat(batch.map(bytesOf)));
    });
  }

  /** The keys of those that another broker has. */
  async #accepted(records: readonly MessageRecord[]): Promise<Set<string>> {
    if (this.#incarnation === null) {
      const { foundedAt = 0 } = await new BrokerGroups(this.#cluster).retirement(this.#source);
      this.#incarnation = foundedAt === 0 ? this.#source : `${this.#source}@${foundedAt}`;
    }
    const question = MOVED_KEYS.encode(records.map((record) => this.#keyOf(record)));
    const found = await onEach(this.#routes.others, async (brokerName) =>
      MOVED_KEYS.decode((await this.#call(brokerName, RequestCode.LEDGERMQ_FIND_MOVED, question)).extFields),
    );
    return new Set(found.flat());
  }

  /** A relocated message names the address at which it was first stored. */
  #keyOf({ preparedTransactionOffset, physicalOffset, bornTimestamp }: MessageRecord): string {
    return `${this.#incarnation}/${preparedTransactionOffset || physicalOffset}/${bornTimestamp}`;
  }

  async #release(released: ReleasedMessages): Promise<void> {
    await this.#call(this.#source, RequestCode.LEDGERMQ_RELEASE_MOVED, RELEASED_MESSAGES.encode(released));
  }

  #call(
    brokerName: string,
    code: number,
    header: Record<string, string>,
    body: Buffer = Buffer.alloc(0),
  ): Promise<RemotingCommand> {
    return this.#cluster.call(brokerName, code, header, { body, retryMs: ELECTION_MS });
  }
}

function bytesOf({ record }: Moving): Buffer {
  const bytes = Buffer.alloc(recordSize(record));
  writeRecord(bytes, 0, record);
  return bytes;
}

import { ledgermq } from '#generated/command.js';
import type { DataVersion, TopicConfig } from '@ledgermq/protocol';
import {
  attributesWithinLimits,
  equalAttributes,
  nameWithinLimits,
  normalizeAttributes,
} from './attributes.ts';
import { ChangedRows } from './changed-rows.ts';
import { CreatorCounts } from './creator-counts.ts';
import { initialDataVersion, nextDataVersion } from './data-version.ts';
import { isWaitingTopic } from './incarnation.ts';
import { machineLimits } from './machine-limits.ts';
import { readInt64 } from './proto-int64.ts';
import { TopicQueues, type ReceivedMessages } from './queues.ts';
import { rowPrefix, type StateChangeList, type StateChanges } from './state-row.ts';
import { isDeduplicatedTopic } from './deduplicated-topics.ts';

/** A topic with its configuration and queues. */
export interface Topic {
  readonly config: TopicConfig;
  /** Name in UTF-8, as in the records. */
  readonly nameBytes: Buffer;
  /**
   * Number of the topic in the deduplication window. A topic that is deleted and created again gets a new number, so
   * messages of the old one are not duplicates.
   */
  readonly number: number;
  /** See `Incarnations`. */
  readonly incarnation: number;
  /** Whether its messages wait for other topics. */
  readonly waiting: boolean;
  /** Queue ids are below this number: the greater of read and write queues. */
  readonly queueCount: number;
  /** Whether repeated sends are deduplicated. */
  readonly deduplicated: boolean;
  readonly queues: TopicQueues;
  /** Network address of the client that caused the creation; empty if unknown. */
  readonly creator: string;
}

export interface TopicAutoCreation {
  /** True for creation on first use: an existing topic is not changed. */
  readonly autoCreate: boolean;
  readonly timestamp: number;
  readonly creator?: string;
}

export type TopicChange = 'changed' | 'unchanged' | 'invalid' | 'limit-exceeded';

/** Rows encoded for a checkpoint in one event-loop iteration. */
const ROWS_PER_TURN = 500;

/** All topics. Only the state machine modifies them. */
export class TopicTable {
  readonly #byName = new Map<string, Topic>();
  readonly #creators = new CreatorCounts();
  readonly #rows = new ChangedRows((name, changes) => this.#writeRow(name, changes));
  #dataVersion: DataVersion = initialDataVersion;
  #nextNumber = 0;

  get(name: string): TopicConfig | undefined {
    return this.#byName.get(name)?.config;
  }

  *all(): IterableIterator<TopicConfig> {
    for (const topic of this.#byName.values()) yield topic.config;
  }

  get size(): number {
    return this.#byName.size;
  }

  get dataVersion(): DataVersion {
    return this.#dataVersion;
  }

  /** Number of the next new topic. */
  get nextNumber(): number {
    return this.#nextNumber;
  }

  topic(name: string): Topic | undefined {
    return this.#byName.get(name);
  }

  incarnationOf(name: string): number | undefined {
    return this.#byName.get(name)?.incarnation;
  }

  /** What a topic has received since this process started. */
  received(name: string): ReceivedMessages | undefined {
    return this.#byName.get(name)?.queues.received;
  }

  /** Number of topics created on behalf of this client address. */
  createdBy(address: string): number {
    return this.#creators.of(address);
  }

  /** The result that `put` would return. */
  judge(config: TopicConfig, { autoCreate }: Pick<TopicAutoCreation, 'autoCreate'>): TopicChange {
    if (!isValidTopic(config)) return 'invalid';
    const old = this.#byName.get(config.topicName);
    if (old !== undefined && (autoCreate || equalTopics(old.config, config))) return 'unchanged';
    return old === undefined && this.#byName.size >= machineLimits.topicsMax ? 'limit-exceeded' : 'changed';
  }

  /** @param incarnation of the topic if it is new */
  put(config: TopicConfig, creation: TopicAutoCreation, incarnation = 0): TopicChange {
    const change = this.judge(config, creation);
    if (change !== 'changed') return change;
    const { timestamp, creator = '' } = creation;
    const old = this.#byName.get(config.topicName);
    this.#rows.willChange(config.topicName);
    this.#set(config, {
      number: old?.number ?? this.#nextNumber++,
      incarnation: old?.incarnation ?? incarnation,
      queues: old?.queues ?? new TopicQueues(config.topicName),
      creator: old?.creator ?? creator,
    });
    this.#dataVersion = nextDataVersion(this.#dataVersion, timestamp);
    return 'changed';
  }

  /** Returns the deleted topic, or null if there was none. */
  delete(name: string, timestamp: number): Topic | null {
    const topic = this.#byName.get(name);
    if (topic === undefined) return null;
    this.#rows.willChange(name);
    this.#byName.delete(name);
    this.#creators.remove(topic.creator);
    this.#dataVersion = nextDataVersion(this.#dataVersion, timestamp);
    return topic;
  }

  /** Must be called before a queue of the topic gets its number. */
  willChange(topic: Topic): void {
    this.#rows.willChange(topic.config.topicName);
  }

  /**
   * Claims all changes so far for a checkpoint, which reads them with `nextChanges`. Returns false if there are none.
   */
  takeChanges(): boolean {
    return this.#rows.take();
  }

  /** The next changes that the last `takeChanges` claimed, as of that call; null if none are left. */
  nextChanges(): StateChanges | null {
    return this.#rows.next(ROWS_PER_TURN);
  }

  /** Removes everything before the rows of a snapshot are restored. */
  reset(): void {
    this.#byName.clear();
    this.#creators.clear();
    this.#rows.clear();
    this.#dataVersion = initialDataVersion;
    this.#nextNumber = 0;
  }

  restore(version: DataVersion, nextNumber: number): void {
    this.#dataVersion = version;
    this.#nextNumber = nextNumber;
  }

  restoreRow(value: Uint8Array): void {
    const row = ledgermq.machine.TopicRow.decode(value);
    const config = readTopicConfig(row.config);
    this.#set(config, {
      number: row.number ?? 0,
      incarnation: readInt64(row.incarnation),
      queues: TopicQueues.fromRow(config.topicName, row.queueNumbers ?? []),
      creator: row.creator ?? '',
    });
  }

  #writeRow(name: string, changes: StateChangeList): void {
    const topic = this.#byName.get(name);
    const key = rowPrefix.topic + name;
    if (topic === undefined) changes.delete(key);
    else changes.put(key, encodeTopicRow(topic));
  }

  #set(config: TopicConfig, identity: Pick<Topic, 'number' | 'incarnation' | 'queues' | 'creator'>): void {
    const { topicName } = config;
    if (!this.#byName.has(topicName)) this.#creators.add(identity.creator);
    this.#byName.set(topicName, {
      config,
      nameBytes: Buffer.from(topicName),
      queueCount: queueCountOf(config),
      deduplicated: isDeduplicatedTopic(topicName, config.attributes),
      waiting: isWaitingTopic(topicName),
      ...identity,
    });
  }
}

/** Queue ids are below this number. */
export function queueCountOf({ readQueueNums, writeQueueNums }: TopicConfig): number {
  return Math.max(readQueueNums, writeQueueNums);
}

function encodeTopicRow(topic: Topic): Uint8Array {
  return ledgermq.machine.TopicRow.encode({
    config: topic.config,
    number: topic.number,
    queueNumbers: topic.queues.toRow(),
    creator: topic.creator,
    ...(topic.incarnation > 0 ? { incarnation: topic.incarnation } : {}),
  }).finish();
}

/** Fills in the defaults that protobuf omits. */
export function readTopicConfig(
  proto: ledgermq.machine.TopicConfig.$Properties | null | undefined,
): TopicConfig {
  return {
    topicName: proto?.topicName ?? '',
    readQueueNums: proto?.readQueueNums ?? 0,
    writeQueueNums: proto?.writeQueueNums ?? 0,
    perm: proto?.perm ?? 0,
    topicFilterType: proto?.topicFilterType === 'MULTI_TAG' ? 'MULTI_TAG' : 'SINGLE_TAG',
    topicSysFlag: proto?.topicSysFlag ?? 0,
    order: proto?.order ?? false,
    attributes: normalizeAttributes(proto?.attributes),
  };
}

function isValidTopic(config: TopicConfig): boolean {
  const { readQueueNums, writeQueueNums, attributes } = config;
  return (
    nameWithinLimits(config.topicName) &&
    Math.max(readQueueNums, writeQueueNums) <= machineLimits.topicQueuesMax &&
    attributesWithinLimits(attributes)
  );
}

function equalTopics(a: TopicConfig, b: TopicConfig): boolean {
  return (
    a.readQueueNums === b.readQueueNums &&
    a.writeQueueNums === b.writeQueueNums &&
    a.perm === b.perm &&
    a.topicFilterType === b.topicFilterType &&
    a.topicSysFlag === b.topicSysFlag &&
    a.order === b.order &&
    equalAttributes(a.attributes, b.attributes)
  );
}

import type { DataVersion, TopicConfig } from '@ledgermq/protocol';
import type { ConsumerOffset } from '../machine/consumer-offsets.ts';
import type { TimerPlace } from '../machine/command.ts';
import type { LockedQueue } from '../machine/queue-lock-table.ts';
import type { Receipt } from '../machine/receipts.ts';
import type { GroupHistory, SubscriptionGroupConfig } from '../machine/subscription-groups.ts';
import type { Transaction } from '../machine/transactions.ts';
import type { Traffic } from '../metrics/traffic-history.ts';

// The replicated state of a broker group, as operations read it.

export interface TopicsPort {
  get(topic: string): TopicConfig | undefined;
  all(): Iterable<TopicConfig>;
  /**
   * Increases with every change of the table. Each change also creates a new object. Equal on all replicas that have
   * applied the same entries.
   */
  readonly dataVersion: DataVersion;
}

/** The topics in the replicated state. `ServedTopics` are those that clients see. */
export interface StoredTopicsPort extends TopicsPort {
  readonly size: number;
  /** A topic that is deleted and created again gets a new number. */
  topic(name: string): { readonly number: number } | undefined;
  /** Undefined for an unknown topic. */
  received(topic: string): Traffic | undefined;
  /** Number of topics created on behalf of this client address. */
  createdBy(address: string): number;
}

/** Configuration of one consumer group. */
export type SubscriptionGroupView = SubscriptionGroupConfig;

export interface SubscriptionGroupsPort {
  get(group: string): SubscriptionGroupView | undefined;
  all(): Iterable<SubscriptionGroupView>;
  readonly size: number;
  readonly dataVersion: DataVersion;
  /** Number of groups created on behalf of this client address. */
  createdBy(address: string): number;
  /** Group time: how long the broker group has had a master, ms. */
  readonly time: number;
  /** Origin and use of each group, including deleted groups whose offsets are left. */
  histories(): Iterable<readonly [string, GroupHistory]>;
  history(group: string): GroupHistory | undefined;
}

export interface ConsumerOffsetsPort {
  /** The next queue offset that the group will consume; undefined if it never committed one. */
  get(group: string, topic: string, queueId: number): number | undefined;
  /** See `ConsumerOffsetTable.startedAt`. */
  startedAt(group: string, topic: string): number | undefined;
  /** See `ConsumerOffsetTable.wasForced`. */
  wasForced(group: string, topic: string, queueId: number): boolean;
  /** Committed offsets by queue. */
  queuesOf(group: string, topic: string): Iterable<readonly [queueId: number, offset: number]>;
  /** Topics for which the group has committed an offset. */
  topicsOf(group: string): readonly string[];
  /** Offsets beyond the end of their queue, each with the end as its corrected offset. */
  beyondEnd(): readonly ConsumerOffset[];
  topicCount(group: string): number;
  /** Number of queues of the topic in which the group has committed an offset. */
  queueCount(group: string, topic: string): number;
  /** Groups that have committed an offset in any queue of the topic. */
  groupsOf(topic: string): Iterable<string>;
  /** Groups with committed offsets, whether or not the group exists. */
  groups(): Iterable<string>;
}

/** The locks of orderly consumers, as far as they are replicated; see `QueueLockTable`. */
export interface StoredLocksPort {
  readonly count: number;
  holderOf(group: string, topic: string, queueId: number): string | undefined;
  /** The locks of one group. */
  of(group: string): Iterable<LockedQueue>;
  all(): IterableIterator<LockedQueue>;
}

/** Half messages that were neither committed nor rolled back; see `TransactionTable`. */
export interface TransactionsPort {
  /** Log address of the first open half message; Infinity if there is none. */
  readonly firstAddress: number;
  get(address: number): Transaction | undefined;
  /** How a recent transaction ended. */
  receiptOf(address: number): Receipt | undefined;
  open(): Iterable<Transaction>;
  parked(): Iterable<Transaction>;
  readonly openCount: number;
  readonly parkedCount: number;
}

/** The messages that wait in the log until they are due. All times are in milliseconds, by the `GroupClock`. */
export interface TimersPort {
  now(): number;
  /** Like `now`, for a time that the master is about to write to the log. */
  stamp(): number;
  /** Converts a wall time; see `GroupClock.fromWall`. */
  fromWall(wall: number): number;
  readonly size: number;
  /** The earliest due time; Infinity if no message waits. */
  readonly nextDue: number;
  /**
   * Visits those due from `from` up to `to`, inclusive, the earliest first, until `visitor` returns false.
   *
   * @param fromAddress of those due at `from`, the ones before this address are left out
   */
  visit(
    from: number,
    to: number,
    visitor: (due: number, address: number, key: number) => boolean,
    fromAddress?: number,
  ): void;
  has(timer: TimerPlace): boolean;
  /** Whether a recent `recallTimer` with this key took effect. */
  wasRecalled(key: string): boolean;
  /** Messages that wait before this log address must be relocated; see `GroupRetention`. */
  readonly heldLogTo: number;
  /** No member can read the messages that wait before this log address; 0 if that is not known. */
  readonly lostBefore: number;
  /** Whether this member lacks delayed messages or open half messages. */
  readonly incomplete: boolean;
  /** Records the delivery of a message and its delay after the due time, ms. */
  delivered(lateMs: number): void;
}

import type { Buffer } from 'node:buffer';
import type { TopicConfig } from '@ledgermq/protocol';
import type { ConsumerOffset } from '../machine/consumer-offsets.ts';
import type { RecordSender } from '../machine/senders.ts';
import type { TimerPlace } from '../machine/command.ts';
import type { IdleLimits } from '../machine/group-expiry.ts';
import type { QueueLockChange } from '../machine/queue-lock-change.ts';
import type { SubscriptionGroupConfig } from '../machine/subscription-groups.ts';
import type { CommandSettled, SendSettled, SendsSettled } from './outcome.ts';

// Changes of the replicated state. The master proposes them, and they take effect when a majority has stored them.

/** A record that encodes itself into an entry. */
export interface RecordWriter {
  readonly size: number;
  /** Absent for records that the broker creates. */
  readonly sender?: RecordSender;
  /** Log address of the waiting message that it replaces in `replaceTimers`; see `stillExists`. */
  readonly origin?: number;
  /** Also accepted while the disk is nearly full: old log can be deleted when this record is stored. Default: false. */
  readonly makesRoom?: boolean;
  write(target: Buffer, at: number): number;
}

/** `settle` is called exactly once, possibly before the call returns. */
export interface MessageProposer {
  appendMessage(record: RecordWriter, settle: SendSettled): void;
  /** Stores all records in one entry. `settle` gets one outcome per record, in the same order. */
  appendMessages(records: readonly RecordWriter[], settle: SendsSettled): void;
}

/** How a topic or group is created. */
export interface Creation {
  /** True for creation on first use: an existing one is not changed. */
  readonly autoCreate: boolean;
  /** Network address of the client that caused the creation. */
  readonly creator: string;
}

/**
 * Replicated configuration changes. Each is applied before messages that are proposed later in the same event-loop
 * iteration.
 */
export interface ConfigurationProposer {
  putTopic(topic: TopicConfig, creation: Creation, settle: CommandSettled): void;
  /** Creates or changes a topic and stores messages in it, atomically. The topic's outcome is reported first. */
  putTopicWith(
    topic: TopicConfig,
    creation: Creation,
    records: readonly RecordWriter[],
    settleTopic: CommandSettled,
    settle: SendsSettled,
  ): void;
  /** Deletes a topic with its queues and its consumer offsets. */
  deleteTopic(topic: string, settle: CommandSettled): void;
  putSubscriptionGroup(group: SubscriptionGroupConfig, creation: Creation, settle: CommandSettled): void;
  /** `cleanOffset` also deletes the group's offsets and its retry topic. */
  deleteSubscriptionGroup(group: string, cleanOffset: boolean, settle: CommandSettled): void;
  /** Advances group time, by which idle groups are expired. */
  passGroupTime(elapsedMs: number, used: readonly string[], settle: CommandSettled): void;
  /** Deletes those of the groups that have been idle for too long. */
  expireSubscriptionGroups(groups: readonly string[], limits: IdleLimits, settle: CommandSettled): void;
}

export interface OffsetProposer {
  /** Stores offsets with one command. Offsets smaller than the stored ones are ignored unless `force` is set. */
  commitOffsets(commits: readonly ConsumerOffset[], force: boolean, settle: CommandSettled): void;
}

export interface AnswerProposer {
  /**
   * Records for the next master up to which log address the sends of this term have been answered, and whether any
   * client may still repeat a send of an earlier term.
   */
  confirmAnswers(storedBefore: number, earlierTerms: boolean, settle: CommandSettled): void;
}

export interface TimerProposer {
  /**
   * Replaces the waiting messages with these records, or changes nothing: each message must still be waiting. Without
   * records, the waiting messages are discarded. Without messages, only the time is recorded.
   */
  replaceTimers(
    timers: readonly TimerPlace[],
    records: readonly RecordWriter[],
    settle: CommandSettled,
  ): void;
  /** Discards a waiting message. `TimersPort.wasRecalled` then knows each of the keys. Needs cluster version 3. */
  recallTimer(timer: TimerPlace, keys: readonly string[], settle: CommandSettled): void;
}

export interface TransactionProposer {
  /**
   * Ends transactions whose messages must not be delivered. `changed` is false if all of them had already ended.
   * `fromCheck`: the decision is the response to a check of the broker.
   */
  endTransactions(addresses: readonly number[], fromCheck: boolean, settle: CommandSettled): void;
  /** Must be called before their producers are asked for the state of these transactions. */
  countTransactionChecks(addresses: readonly number[], settle: CommandSettled): void;
}

export interface LockProposer {
  /** Stores or removes the locks of one client, all or none of them. */
  changeQueueLocks(change: QueueLockChange, settle: CommandSettled): void;
}

export type GroupProposer = MessageProposer &
  ConfigurationProposer &
  OffsetProposer &
  AnswerProposer &
  TimerProposer &
  TransactionProposer &
  LockProposer;

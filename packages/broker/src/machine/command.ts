import type { TopicConfig } from '@ledgermq/protocol';
import { ledgermq } from '#generated/command.js';
import { BrokerError } from '../errors.ts';
import { clusterVersionOf, formatVersionOf, requireSupported } from './cluster-version.ts';
import type { RaiseClusterVersion } from './cluster-version.ts';
import { EntryTimers, readWallClocks, timersToProto, type RecordTimer } from './entry-timers.ts';
import type { ConsumerOffset } from './consumer-offsets.ts';
import { readSettings, type MachineSettings } from './machine-settings.ts';
import { readInt64, toNumber } from './proto-int64.ts';
import { queueLocksToProto, readQueueLocks, type QueueLockChange } from './queue-lock-change.ts';
import { Senders, sendersToProto, type RecordSender } from './senders.ts';
import {
  readSubscriptionGroup,
  subscriptionGroupToProto,
  type SubscriptionGroupConfig,
} from './subscription-groups.ts';
import { readTopicConfig } from './topics.ts';

/**
 * Version of the rules for applying entries. An entry of a later version ends the process, because applying it by older
 * rules would make the replicas diverge. Since version 2, entries describe the senders of their records; in older
 * entries a UNIQ_KEY alone identifies a send.
 */
export const MACHINE_VERSION = 2;

/**
 * Version of atomic entries. Other entries and the rows of the state keep their version, so an older release can follow
 * the log up to the first atomic entry.
 */
const ATOMIC_VERSION = 3;

/**
 * Version of entries with records that begin or end a transaction, or that are delivered later. An older program would store them as
 * ordinary messages.
 */
const WAITING_VERSION = 4;

/** Deletes those of the named groups that were created on first use and have been idle for too long. */
export interface ExpireSubscriptionGroups {
  readonly type: 'expireSubscriptionGroups';
  readonly names: readonly string[];
  /** Idle time in ms of group time after which a group without committed offsets is deleted; 0 = never. */
  readonly idleMs: number;
  /** The same for groups with committed offsets. */
  readonly idleWithOffsetsMs: number;
  readonly timestamp: number;
}

/** A delayed record in the log. */
export interface TimerPlace {
  readonly due: number;
  /** Byte address of the record. */
  readonly address: number;
}

/** Removes delayed records. */
export interface RemoveTimers {
  readonly type: 'removeTimers';
  readonly timers: readonly TimerPlace[];
  /** This and the following values are the state of the master's `GroupClock`. */
  readonly now: number;
  readonly wallAhead: number;
  readonly wallOffset?: number;
  /** For each record of the entry, the log address of the one that it replaces; see `stillExists`. */
  readonly origins?: readonly number[];
}

/** An offset, with the incarnations that the master meant. They are absent for what did not exist yet. */
export interface OffsetCommit extends ConsumerOffset {
  readonly topicIncarnation?: number;
  readonly groupIncarnation?: number;
}

/** Removes a delayed record that its producer has recalled, and keeps a receipt under each key. */
export interface RecallTimer extends TimerPlace {
  readonly type: 'recallTimer';
  readonly keys: readonly string[];
}

/** Every `timestamp` is the leader's clock, ms. */
export type Command =
  | {
      readonly type: 'putTopic';
      readonly topic: TopicConfig;
      /** True for creation on first use: an existing topic is not changed. */
      readonly autoCreate: boolean;
      readonly timestamp: number;
      /** Network address of the client that caused the creation; absent if unknown. */
      readonly creator?: string;
    }
  | { readonly type: 'deleteTopic'; readonly topicName: string; readonly timestamp: number }
  | {
      readonly type: 'putSubscriptionGroup';
      readonly group: SubscriptionGroupConfig;
      readonly autoCreate: boolean;
      readonly timestamp: number;
      readonly creator?: string;
    }
  | {
      readonly type: 'deleteSubscriptionGroup';
      readonly groupName: string;
      /** Also deletes the group's consumer offsets and its retry topic. */
      readonly cleanOffset: boolean;
      readonly timestamp: number;
    }
  | {
      readonly type: 'commitOffsets';
      readonly commits: readonly OffsetCommit[];
      /**
       * Also stores offsets that are smaller than the stored ones. The master has checked that the sender may rewind.
       */
      readonly force: boolean;
    }
  | {
      /** Ends transactions without delivering their messages. */
      readonly type: 'endTransactions';
      /** Log addresses of the half messages. */
      readonly addresses: readonly number[];
      /** The decision is the response to a check: the producer may still wait for the response to its half message. */
      readonly fromCheck: boolean;
    }
  | {
      /** Counts a check: the producers are being asked for the state of these transactions. */
      readonly type: 'countTransactionChecks';
      readonly addresses: readonly number[];
    }
  | {
      /** See `UnansweredSends.answered`. */
      readonly type: 'confirmAnswers';
      readonly storedBefore: number;
      readonly earlierTerms: boolean;
    }
  | {
      /** Advances group time; see command.proto. */
      readonly type: 'passGroupTime';
      readonly elapsedMs: number;
      /** Groups in use during this time. */
      readonly used: readonly string[];
    }
  | ExpireSubscriptionGroups
  | RemoveTimers
  | RecallTimer
  | RaiseClusterVersion
  | QueueLockChange
  | { readonly type: 'putSettings'; readonly settings: MachineSettings }
  | {
      /** The first command of a group: its initial topics and groups. Ignored if one was applied before. */
      readonly type: 'bootstrap';
      readonly timestamp: number;
      readonly topics: readonly TopicConfig[];
      readonly groups: readonly SubscriptionGroupConfig[];
      readonly settings: MachineSettings;
    };

/**
 * Encodes the commands that follow the records in an entry body. Encoded batches can be concatenated: protobuf decodes
 * them as one batch with all commands in order.
 */
export function encodeCommandBatch(commands: readonly Command[]): Uint8Array {
  return ledgermq.machine.CommandBatch.encode({
    version: commands.reduce((version, command) => Math.max(version, versionOf(command)), MACHINE_VERSION),
    commands: commands.map(toProto),
  }).finish();
}

function versionOf(command: Command): number {
  return command.type === 'raiseClusterVersion' ? formatVersionOf(command.version) : MACHINE_VERSION;
}

/** Encodes the senders of an entry's records, to be concatenated with its commands. */
export function encodeSenders(senders: readonly RecordSender[]): Uint8Array {
  return ledgermq.machine.CommandBatch.encode({
    version: MACHINE_VERSION,
    senders: sendersToProto(senders),
  }).finish();
}

/** The timers of an entry with records that are delivered later, by position; null if there are none. */
export function encodeTimers(timers: ReadonlyMap<number, RecordTimer>): Uint8Array | null {
  const proto = timersToProto(timers);
  if (proto === null) return null;
  return ledgermq.machine.CommandBatch.encode({ version: WAITING_VERSION, timers: proto }).finish();
}

/** Properties of an entry that earlier versions of this program cannot apply. */
export interface EntryTraits {
  /** Its commands and records take effect together or not at all. */
  readonly atomic: boolean;
  /** A record begins or ends a transaction. */
  readonly transactional: boolean;
}

/** Must be the last part, except for timers: the decoder uses the version of the last part. */
export function encodeTraits({ atomic, transactional }: EntryTraits): Uint8Array {
  const version = transactional ? WAITING_VERSION : ATOMIC_VERSION;
  return ledgermq.machine.CommandBatch.encode({ version, atomic }).finish();
}

export interface CommandBatch {
  readonly commands: readonly Command[];
  /** Whether the commands and records take effect together or not at all. */
  readonly atomic: boolean;
  /** Null in entries of version 1, and if there are no records or all of them have a `VOUCHED_SENDER`. */
  readonly senders: Senders | null;
  /** Null in entries whose records can all be consumed at once. */
  readonly timers: EntryTimers | null;
}

/** @throws BrokerError ENTRY_INVALID if the bytes cannot be decoded or have an unknown version */
export function decodeCommandBatch(bytes: Uint8Array): CommandBatch {
  const batch = decodeProto(bytes);
  const version = batch.version ?? 0;
  if (version < 1) throw new BrokerError('ENTRY_INVALID', 'the commands of an entry have no version');
  requireSupported(clusterVersionOf(version), 'ENTRY_INVALID');
  const { commands, senders, atomic, timers } = batch;
  return {
    commands: (commands ?? []).map(fromProto),
    senders: senders ? new Senders(senders) : null,
    atomic: atomic ?? false,
    timers: timers ? new EntryTimers(timers) : null,
  };
}

function decodeProto(bytes: Uint8Array): ledgermq.machine.CommandBatch.$Properties {
  try {
    return ledgermq.machine.CommandBatch.decode(bytes);
  } catch (error) {
    throw new BrokerError('ENTRY_INVALID', 'the command part of an entry is not protobuf', { cause: error });
  }
}

function toProto(command: Command): ledgermq.machine.Command.$Properties {
  switch (command.type) {
    case 'putTopic':
      return { putTopic: command };
    case 'deleteTopic':
      return { deleteTopic: command };
    case 'putSubscriptionGroup':
      return { putSubscriptionGroup: { ...command, group: subscriptionGroupToProto(command.group) } };
    case 'deleteSubscriptionGroup':
      return { deleteSubscriptionGroup: command };
    case 'commitOffsets':
      return { commitOffsets: { commits: [...command.commits], force: command.force } };
    case 'endTransactions':
      return { endTransactions: { ...command, addresses: [...command.addresses] } };
    case 'countTransactionChecks':
      return { countTransactionChecks: { addresses: [...command.addresses] } };
    case 'confirmAnswers':
      return { confirmAnswers: command };
    case 'passGroupTime':
      return { passGroupTime: { elapsedMs: command.elapsedMs, used: [...command.used] } };
    case 'expireSubscriptionGroups':
      return { expireSubscriptionGroups: { ...command, names: [...command.names] } };
    case 'removeTimers':
      return {
        removeTimers: {
          now: command.now,
          wallAhead: command.wallAhead,
          wallOffset: command.wallOffset ?? null,
          dues: command.timers.map(({ due }) => due),
          addresses: command.timers.map(({ address }) => address),
          origins: [...(command.origins ?? [])],
        },
      };
    case 'recallTimer':
      return { recallTimer: { ...command, keys: [...command.keys] } };
    case 'lockQueues':
      return { lockQueues: queueLocksToProto(command) };
    case 'unlockQueues':
      return { unlockQueues: queueLocksToProto(command) };
    case 'raiseClusterVersion':
      return { raiseClusterVersion: command };
    case 'putSettings':
      return { putSettings: command };
    case 'bootstrap':
      return {
        bootstrap: {
          timestamp: command.timestamp,
          topics: [...command.topics],
          groups: command.groups.map(subscriptionGroupToProto),
          settings: command.settings,
        },
      };
  }
}

function fromProto(proto: ledgermq.machine.Command.$Properties): Command {
  const { putTopic, deleteTopic, putSubscriptionGroup, deleteSubscriptionGroup, commitOffsets } = proto;
  if (commitOffsets) return readCommitOffsets(commitOffsets);
  if (putTopic) {
    return {
      type: 'putTopic',
      topic: readTopicConfig(putTopic.topic),
      autoCreate: putTopic.autoCreate ?? false,
      timestamp: readInt64(putTopic.timestamp),
      creator: putTopic.creator ?? '',
    };
  }
  if (deleteTopic) {
    return {
      type: 'deleteTopic',
      topicName: deleteTopic.topicName ?? '',
      timestamp: readInt64(deleteTopic.timestamp),
    };
  }
  if (putSubscriptionGroup) {
    return {
      type: 'putSubscriptionGroup',
      group: readSubscriptionGroup(putSubscriptionGroup.group),
      autoCreate: putSubscriptionGroup.autoCreate ?? false,
      timestamp: readInt64(putSubscriptionGroup.timestamp),
      creator: putSubscriptionGroup.creator ?? '',
    };
  }
  if (deleteSubscriptionGroup) {
    return {
      type: 'deleteSubscriptionGroup',
      groupName: deleteSubscriptionGroup.groupName ?? '',
      cleanOffset: deleteSubscriptionGroup.cleanOffset ?? false,
      timestamp: readInt64(deleteSubscriptionGroup.timestamp),
    };
  }
  return readMachineCommand(proto);
}

function readMachineCommand(proto: ledgermq.machine.Command.$Properties): Command {
  const { endTransactions, countTransactionChecks } = proto;
  if (endTransactions) {
    const { addresses, fromCheck } = endTransactions;
    return {
      type: 'endTransactions',
      addresses: (addresses ?? []).map(readInt64),
      fromCheck: fromCheck ?? false,
    };
  }
  if (countTransactionChecks) {
    const { addresses } = countTransactionChecks;
    return { type: 'countTransactionChecks', addresses: (addresses ?? []).map(readInt64) };
  }
  if (proto.recallTimer) {
    const { due, address, keys } = proto.recallTimer;
    return { type: 'recallTimer', due: readInt64(due), address: readInt64(address), keys: keys ?? [] };
  }
  const { lockQueues, unlockQueues } = proto;
  if (lockQueues) return readQueueLocks('lockQueues', lockQueues);
  if (unlockQueues) return readQueueLocks('unlockQueues', unlockQueues);
  const { confirmAnswers, putSettings, bootstrap, passGroupTime, expireSubscriptionGroups, removeTimers } =
    proto;
  if (removeTimers) {
    const { now, dues, addresses } = removeTimers;
    const timers = (dues ?? []).map((due, at) => ({
      due: readInt64(due),
      address: readInt64(addresses?.[at]),
    }));
    const origins = removeTimers.origins?.length ? { origins: removeTimers.origins.map(readInt64) } : {};
    return { type: 'removeTimers', timers, now: readInt64(now), ...readWallClocks(removeTimers), ...origins };
  }
  if (confirmAnswers) {
    return {
      type: 'confirmAnswers',
      storedBefore: readInt64(confirmAnswers.storedBefore),
      earlierTerms: confirmAnswers.earlierTerms ?? false,
    };
  }
  if (passGroupTime) {
    return {
      type: 'passGroupTime',
      elapsedMs: readInt64(passGroupTime.elapsedMs),
      used: passGroupTime.used ?? [],
    };
  }
  if (expireSubscriptionGroups) {
    return {
      type: 'expireSubscriptionGroups',
      names: expireSubscriptionGroups.names ?? [],
      idleMs: readInt64(expireSubscriptionGroups.idleMs),
      idleWithOffsetsMs: readInt64(expireSubscriptionGroups.idleWithOffsetsMs),
      timestamp: readInt64(expireSubscriptionGroups.timestamp),
    };
  }
  if (proto.raiseClusterVersion)
    return { type: 'raiseClusterVersion', version: proto.raiseClusterVersion.version ?? 0 };
  if (putSettings) {
    return { type: 'putSettings', settings: readSettings(putSettings.settings) };
  }
  if (bootstrap) {
    return {
      type: 'bootstrap',
      timestamp: readInt64(bootstrap.timestamp),
      topics: (bootstrap.topics ?? []).map(readTopicConfig),
      groups: (bootstrap.groups ?? []).map(readSubscriptionGroup),
      settings: readSettings(bootstrap.settings),
    };
  }
  throw new BrokerError('ENTRY_INVALID', 'an entry contains an unknown command');
}

function readCommitOffsets(proto: ledgermq.machine.CommitOffsets.$Properties): Command {
  return {
    type: 'commitOffsets',
    commits: (proto.commits ?? []).map((commit) => ({
      group: commit.group ?? '',
      topic: commit.topic ?? '',
      queueId: commit.queueId ?? 0,
      offset: readOffset(commit.offset),
      ...(isSet(commit.timestamp) ? { timestamp: readInt64(commit.timestamp) } : {}),
      ...(isSet(commit.topicIncarnation) ? { topicIncarnation: readInt64(commit.topicIncarnation) } : {}),
      ...(isSet(commit.groupIncarnation) ? { groupIncarnation: readInt64(commit.groupIncarnation) } : {}),
    })),
    force: proto.force ?? false,
  };
}

function isSet(field: unknown): boolean {
  return field !== null && field !== undefined;
}

/** The number comes from a client. If it is not a safe integer it becomes -1, which every replica rejects. */
function readOffset(value: ledgermq.machine.OffsetCommit.$Properties['offset']): number {
  const offset = toNumber(value);
  return Number.isSafeInteger(offset) ? offset : -1;
}

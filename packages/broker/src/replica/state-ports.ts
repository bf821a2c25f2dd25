import type { SubscriptionGroupConfig, TopicConfig } from '@ledgermq/protocol';
import type { Tables } from '../machine/tables.ts';
import type { ReplicaTimers } from './read/replica-timers.ts';

// The replicated tables as operations use them: without the methods that change them.

export interface TopicsPort extends Pick<Tables['topics'], 'get' | 'dataVersion'> {
  all(): Iterable<TopicConfig>;
}

/** The topics in the replicated state. `ServedTopics` are those that clients see. */
export type StoredTopicsPort = TopicsPort &
  Pick<Tables['topics'], 'size' | 'topic' | 'received' | 'createdBy' | 'changes'>;

/** Configuration of one consumer group. */
export type SubscriptionGroupView = SubscriptionGroupConfig;

export type SubscriptionGroupsPort = Pick<
  Tables['groups'],
  'get' | 'all' | 'size' | 'dataVersion' | 'createdBy' | 'time' | 'histories' | 'history' | 'changes'
>;

export type ConsumerOffsetsPort = Pick<Tables['offsets'], 'get' | 'startedAt' | 'wasForced' | 'beyondEnd'> &
  Pick<Tables['offsets'], 'groups' | 'groupsOf' | 'topicsOf' | 'topicCount' | 'queuesOf' | 'queueCount'>;

export type StoredLocksPort = Pick<Tables['queueLocks'], 'count' | 'holderOf' | 'ageOf' | 'of' | 'all'>;

export type TransactionsPort = Pick<
  Tables['transactions'],
  'firstAddress' | 'get' | 'receiptOf' | 'open' | 'parked' | 'openCount' | 'parkedCount' | 'full' | 'fullness'
>;

export type TimersPort = Pick<ReplicaTimers, keyof ReplicaTimers>;

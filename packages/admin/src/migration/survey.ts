import {
  isSystemGroup,
  RETRY_TOPIC_PREFIX,
  retryTopicOf,
  type AclInfo,
  type SubscriptionGroupConfig,
  type TopicConfig,
  type UserInfo,
} from '@ledgermq/protocol';
import type { Direction, MigrationState } from './state.ts';

export type SideName = 'RocketMQ' | 'LedgerMQ';

export interface QueueBounds {
  readonly queueId: number;
  readonly minOffset: number;
  readonly maxOffset: number;
}

/** By queue id. */
export type Offsets = ReadonlyMap<number, number>;

/** The members of a consumer group that are connected to a broker. */
export interface Members {
  readonly clientIds: readonly string[];
  readonly topics: readonly string[];
  readonly broadcasting: boolean;
  readonly pop: boolean;
  /** Whether a member says that it consumes in order. */
  readonly orderly: boolean;
  /** Only of a broadcasting group, whose offsets no broker stores: by topic, those of each member. */
  readonly offsets: ReadonlyMap<string, readonly Offsets[]>;
}

/** What the master of a broker group says. */
export interface BrokerSurvey {
  readonly name: string;
  readonly settings: ReadonlyMap<string, string>;
  readonly isRocketMQ: boolean;
  /** Those of applications, retries and dead letters, with the permissions that routes show. */
  readonly topics: ReadonlyMap<string, TopicConfig>;
  readonly staticTopics: readonly string[];
  readonly queues: ReadonlyMap<string, readonly QueueBounds[]>;
  readonly groups: ReadonlyMap<string, SubscriptionGroupConfig>;
  /** By topic and group. */
  readonly offsets: ReadonlyMap<string, ReadonlyMap<string, Offsets>>;
  /** By group. */
  readonly members: ReadonlyMap<string, Members>;
  /** Delayed messages and retries that are not due yet. */
  readonly timers: number;
  /** Half messages whose producers the broker may still ask. */
  readonly openTransactions: number;
  /** Half messages that it has given up on. */
  readonly parkedTransactions: number;
  /** Only in a thorough survey of LedgerMQ. */
  readonly schedules?: number;
  /** Likewise: the groups that take leases at present, also those without members. */
  readonly leasing?: readonly string[];
  /** Null if the broker has no access control. */
  readonly users: readonly UserInfo[] | null;
  readonly acls: readonly AclInfo[];
}

export interface ClusterSurvey {
  readonly name: SideName;
  readonly brokers: readonly BrokerSurvey[];
}

/** Both clusters at about one moment. */
export interface Survey {
  readonly rocketmq: ClusterSurvey;
  readonly ledgermq: ClusterSurvey;
  /** ORDER_TOPIC_CONFIG of RocketMQ's name servers; null if they do not use it (`orderMessageEnable`). */
  readonly orderConfs: ReadonlyMap<string, string> | null;
}

export function endsOf<Side>(
  { rocketmq, ledgermq }: { readonly rocketmq: Side; readonly ledgermq: Side },
  direction: Direction,
): { readonly source: Side; readonly target: Side } {
  return direction === 'in' ? { source: rocketmq, target: ledgermq } : { source: ledgermq, target: rocketmq };
}

/** Of all brokers, each name once and sorted. */
export function namesIn(
  { brokers }: ClusterSurvey,
  names: (broker: BrokerSurvey) => Iterable<string>,
): string[] {
  return [...new Set(brokers.flatMap((broker) => [...names(broker)]))].sort();
}

/** Not a topic of retries or dead letters. */
export function isApplicationTopic(topic: string): boolean {
  return !/^%(?:RETRY|DLQ)%/.test(topic);
}

export function isAbandoned({ abandonedGroups }: MigrationState, group: string, topic: string): boolean {
  return abandonedGroups.includes(group) || abandonedGroups.includes(`${group}@${topic}`);
}

/** Whether clients of RocketMQ's name servers get routes to this broker of LedgerMQ. */
export function isAttached({ settings }: BrokerSurvey): boolean {
  return (settings.get('extraNamesrvAddr') ?? '') !== '';
}

/** RocketMQ has them from 5.4, together with this setting. */
export function knowsPriorities({ isRocketMQ, settings }: BrokerSurvey): boolean {
  return !isRocketMQ || settings.has('priorityOrderAsc');
}

export interface Reader {
  readonly group: string;
  readonly broadcasting: boolean;
  readonly orderly: boolean;
}

/** Returns the groups that consume a topic: those that have offsets in it, and those whose members subscribe to it. */
export function readersIn({ brokers }: ClusterSurvey): (topic: string) => Reader[] {
  const byTopic = new Map<string, Set<string>>();
  const add = (topic: string, group: string): void => {
    if (!isSystemGroup(group)) byTopic.set(topic, (byTopic.get(topic) ?? new Set<string>()).add(group));
  };
  for (const { offsets, members, groups } of brokers) {
    for (const [topic, ofGroups] of offsets) {
      // RocketMQ keeps the offsets of a deleted group.
      for (const group of ofGroups.keys()) if (groups.has(group)) add(topic, group);
    }
    for (const [group, { topics }] of members) for (const topic of topics) add(topic, group);
    for (const group of groups.keys()) add(retryTopicOf(group), group);
  }
  return (topic) =>
    [...(byTopic.get(topic) ?? [])].sort().map((group) => ({
      group,
      // Such a group has no retries, unless it was a clustering one before.
      broadcasting:
        !topic.startsWith(RETRY_TOPIC_PREFIX) &&
        brokers.some(({ members }) => members.get(group)?.broadcasting === true),
      orderly: brokers.some(
        ({ members, groups }) =>
          members.get(group)?.orderly === true || groups.get(group)?.consumeMessageOrderly === true,
      ),
    }));
}

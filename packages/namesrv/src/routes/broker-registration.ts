import type { DataVersion } from '@ledgermq/protocol';
import type { TopicQueues } from './route-view.ts';

export interface BrokerRegistration {
  readonly clusterName: string;
  readonly brokerName: string;
  readonly brokerAddr: string;
  /** Addresses for the clients of named listeners. */
  readonly advertised: ReadonlyMap<string, string>;
  readonly brokerId: number;
  /** The sender is a slave that serves reads without its fixed master. */
  readonly masterAway: boolean;
  readonly haServerAddr: string;
  /** Null for brokers other than LedgerMQ's. */
  readonly nodeId: string | null;
  readonly dataVersion: DataVersion;
  /** Checksum of the encoded topic table. */
  readonly tableChecksum: number;
  /** Null if `needsTopics` returned false. */
  readonly topics: readonly TopicQueues[] | null;
  /** Null if `topics` are all topics; otherwise they are only the changed ones. */
  readonly changes: TableChanges | null;
  /** See `MORE_TOPICS`. */
  readonly moreTopics?: boolean;
  /** Term in which the sender is master; null for brokers without elections. */
  readonly raftTerm: number | null;
  /** The restore from which its data comes. Absent if there was none, or if it has no data yet. */
  readonly restoreId?: string | undefined;
  /** See `ACTIVE_GROUPS`. Absent for RocketMQ. */
  readonly activeGroups?: string | undefined;
  /** See `TOPIC_DIGESTS`. */
  readonly topicDigests?: string | undefined;
  /** The address leads to whichever replica is master, so it stays while others of the group are registered. */
  readonly ofGroup: boolean;
  /** Time without a heartbeat after which the broker is removed, in ms. */
  readonly expiryMs: number;
  /** The connection of the registration: when it closes, the broker is removed. */
  readonly connectionId: number;
}

export interface TableChanges {
  /** `tableChecksum` of the registration to which the changes apply. */
  readonly since: number;
  readonly removed: readonly string[];
}

/** Information about its master that a slave gets. */
export interface RegisteredMaster {
  readonly masterAddr: string;
  readonly haServerAddr: string | null;
  readonly nodeId: string | null;
}

export type RegisterResult =
  | { readonly type: 'registered'; readonly master: RegisteredMaster | null }
  | { readonly type: 'refused'; readonly reason: string }
  /** The changes do not apply to the topics that are registered. */
  | { readonly type: 'needs-all-topics' };

import type {
  BrokerState,
  GroupLetters,
  ScheduleOnBroker,
  TopicOnBroker,
  TransactionSummary,
} from '@ledgermq/client/internal';
import type { Capacity, MissingTopic, NodeReport } from '@ledgermq/protocol';
import type { LimitedTopic } from '../survey/limit-parts.ts';
import type { KnownCluster } from '../survey/cluster-survey.ts';
import type { GroupActivity } from '../survey/group-activity.ts';
import type { GroupSummary } from '../survey/group-summaries.ts';
import type { Unchecked } from './finding.ts';
import type { GroupMisses } from './missed-messages.ts';

/** Everything that the checks look at. Plain data, so that it can be sent to a browser or written to a file. */
export interface ClusterFacts {
  /** By the clock of this machine, ms since 1970. */
  readonly time: number;
  readonly nameServers: readonly NameServerFacts[];
  readonly brokers: readonly BrokerFacts[];
  readonly known: KnownCluster;
  /** Those whose summaries show that a check of their queues may find something; without summaries, all. */
  readonly groups: readonly GroupFacts[];
  /** Other groups, of which the summaries say enough. */
  readonly unattendedGroups?: readonly UnattendedGroup[];
  /** Of the groups that are not in `groups`. */
  readonly misses?: readonly GroupMisses[];
  readonly deadLetters: readonly GroupLetters[];
  readonly features?: FeatureFacts;
  readonly missingTopics?: readonly MissingTopicFacts[];
  readonly adminPorts: readonly AdminPortFacts[];
  /** Those that name servers and gateways present. */
  readonly certificates: readonly ServerCertificate[];
  /** What access control has refused. */
  readonly refusals: readonly string[];
  /** The subjects of questions that failed, other than by access control, the time limit or a request that RocketMQ does not know. */
  readonly unanswered?: readonly string[];
  /** Whether the time limit has cut questions off. */
  readonly outOfTime: boolean;
  /** What is missing from the above. */
  readonly unchecked: readonly Unchecked[];
}

export interface FeatureFacts {
  /** By the clock of this machine, just before the schedules were read. */
  readonly askedAt: number;
  readonly schedules: readonly ScheduleOnBroker[];
  /** Those with priorities, deduplication, limits or `placement=single`. */
  readonly topics: readonly TopicFacts[];
  readonly limits: readonly LimitedTopic[];
}

export interface TopicFacts {
  readonly topic: string;
  readonly places: readonly TopicOnBroker[];
}

export interface MissingTopicFacts extends MissingTopic {
  /** A topic that exists and has nearly this name; null if there is none. */
  readonly similar: string | null;
}

export interface NameServerFacts {
  readonly address: string;
  /** Why it does not respond; null if it does. */
  readonly problem: string | null;
  /** The brokers for which it knows a master. */
  readonly masters: readonly string[];
  /** The limits that are nearly reached; absent if there are none. */
  readonly capacities?: readonly Capacity[];
}

export interface BrokerFacts {
  readonly state: BrokerState;
  /** Of the members that have given one. */
  readonly reports: readonly MemberReport[];
  /** Null if unknown. */
  readonly transactions: TransactionSummary | null;
}

export interface MemberReport extends NodeReport {
  readonly nodeId: string;
  /** By how much its clock is ahead of this machine's, give or take `clockErrorMs`. */
  readonly clockAheadMs: number;
  readonly clockErrorMs: number;
}

export interface GroupFacts extends GroupActivity {
  /** False if an administrator has switched the group off. */
  readonly consumeEnable: boolean;
}

/** A group that is switched off, or has no consumers. */
export type UnattendedGroup = Pick<GroupSummary, 'group' | 'consumeEnable' | 'lag' | 'oldestAgeMs'>;

/** From `GET /status`. */
export interface NodeCondition {
  /** Reasons that concern the node rather than one of its replicas. */
  readonly notReady: readonly string[];
  /** Brokers of which the node has data, but no open replica. */
  readonly strayGroups: readonly string[];
  /** Its open replicas. */
  readonly groups?: readonly { readonly brokerName: string }[] | undefined;
  /** False while it opens replicas. */
  readonly started?: boolean | undefined;
  /** The file without which the node would found its groups again after the loss of its disk. */
  readonly missingMark?: string | undefined;
  /** The nodes that it ignores, because they have another history of a group. */
  readonly rivals?: readonly string[] | undefined;
}

/** Questions in other protocols than RocketMQ's. Each rejects if there is no answer within a few seconds. */
export interface Probes {
  adminPort(address: string): Promise<NodeCondition>;
  /** When the certificate of a server expires, ms since 1970. Absent without TLS. */
  readonly certificateExpiry?: ((address: string) => Promise<number>) | undefined;
}

export interface AdminPortFacts extends NodeCondition {
  readonly nodeId: string;
  readonly address: string;
  /** Why it does not respond; null if it does. */
  readonly problem: string | null;
}

export interface ServerCertificate {
  readonly address: string;
  /** Milliseconds since 1970. */
  readonly expiresAt: number;
}

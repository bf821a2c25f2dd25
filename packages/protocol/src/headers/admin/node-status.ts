import type { OwnProgress } from './copy-rule.ts';

/** How the members of a broker group work together: an elected master, or a fixed one as in RocketMQ's classic groups. */
export type GroupMode = 'raft' | 'classic-sync' | 'classic-async';

/** The status of one replica on the admin port. */
export interface ReplicaStatus extends OwnProgress {
  readonly brokerName: string;
  readonly role: string;
  readonly term: number;
  readonly leader: string | null;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly lastIndex: number;
  /** Term of the last log entry. */
  readonly lastTerm: number;
  /** `full`, or `blank` or `repairing` while the replica does not vote, because it is new or has lost data. */
  readonly memberState: string;
  readonly voters: readonly string[];
  /** Members that get the log, but do not vote. */
  readonly learners: readonly string[];
  /** Only known to the leader. */
  readonly followers: readonly FollowerLag[];
  readonly mode: GroupMode;
  /** Number of copies, including the master's, that a send waits for; 1 if the commit is sufficient. */
  readonly inSyncReplicas: number;
  /** Highest commit index that the replica has heard of. */
  readonly groupCommitIndex: number;
  /** When the replica last heard from a master, by its wall clock; null if it has not since it started. */
  readonly masterHeardAt: number | null;
  /** While it hears no master: the store time of the last message near the end of its log. Otherwise null. */
  readonly lastMessageAt: number | null;
  /** During a change of several voters: those before it, of which a majority is needed too. */
  readonly votersOutgoing?: readonly string[];
  /** The cluster version in force. */
  readonly clusterVersion: number;
  /** The highest cluster version of each other member, as far as it is known. */
  readonly memberVersions: Readonly<Record<string, number>>;
  /** Number of event-loop stalls longer than half an election timeout, and the longest one. */
  readonly stalls: number;
  readonly longestStallMs: number;
}

/** A follower, as its leader sees it. */
export interface FollowerLag {
  readonly id: string;
  /** Entries that it has not acknowledged yet. */
  readonly lag: number;
  readonly state: string;
  /** For how long it has lacked entries without acknowledging one. Absent if that is unknown. */
  readonly stalledMs?: number;
}

/** The fields of `GET /status` on the admin port that tools rely on. */
export interface NodeStatus {
  readonly heapUsedBytes: number;
  readonly nodeId: string;
  readonly release: string;
  /** The highest cluster version that the node can apply. */
  readonly supportedClusterVersion: number;
  readonly groups: readonly ReplicaStatus[];
}

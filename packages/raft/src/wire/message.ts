import type { Entry } from './entry.ts';
import type { SnapshotMeta } from './log-position.ts';

/** Common fields of all messages between members. Terms and indexes are safe integers >= 0. */
interface Envelope {
  /** Member id of the sender. */
  readonly from: string;
  /** Member id of the receiver. */
  readonly to: string;
  /** The sender's term, except in a pre-vote (see there). */
  readonly term: number;
  /** Data of the program that hosts the member, at most `NOTE_BYTES_MAX`. Consensus does not read it. */
  readonly note?: Uint8Array;
  /**
   * The sender's term, if it follows a promotion. It fences a receiver whose own term precedes that promotion; see
   * `Raft.fence`.
   */
  readonly promotedTerm?: number;
}

export const NOTE_BYTES_MAX = 64;

/**
 * Asks whether the receiver would vote for the sender (thesis §9.6). `term` is the term that the sender would campaign in,
 * its own plus one. The request does not change the receiver's term.
 */
export interface PreVoteRequest extends Envelope {
  readonly type: 'pre-vote-request';
  readonly lastIndex: number;
  readonly lastTerm: number;
}

/** `term` is the requested term if granted, the voter's own term if rejected. */
export interface PreVoteResponse extends Envelope {
  readonly type: 'pre-vote-response';
  readonly granted: boolean;
  /** The sender's disk is empty; its response counts only when a group is started, see {@link VoteRequest}. */
  readonly blank: boolean;
  /** The sender's log has never contained an entry. */
  readonly empty: boolean;
  /** Random number that identifies this incarnation of a blank sender; 0 for others. */
  readonly life: number;
  /**
   * The sender's commit index and the term of that entry; omitted means 0. A leader that was removed from the group may be
   * the only member that knows this, and may have a longer log than the others. They would then ask for its vote in vain,
   * until they learn from these fields that they do not need it.
   */
  readonly commit?: number;
  readonly commitTerm?: number;
}

/**
 * RequestVote (paper, Figure 2).
 *
 * `bootstrap` starts a new group: every voter has reported an empty log. Only in this case may a blank member vote, and
 * only in the same incarnation. `life` repeats the number it reported, so that a delayed request has no effect on a member
 * that has lost its files since.
 */
export interface VoteRequest extends Envelope {
  readonly type: 'vote-request';
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** The leader requested this election (thesis §3.10), so voters must not reject it because of an active leader. */
  readonly transfer: boolean;
  readonly bootstrap: boolean;
  readonly life: number;
  /** How often the candidate has repeated this request. Omitted means 0. */
  readonly round?: number;
}

export interface VoteResponse extends Envelope {
  readonly type: 'vote-response';
  readonly granted: boolean;
  /** The round of the request. Omitted means 0. */
  readonly round?: number;
}

/**
 * AppendEntries (paper, Figure 2). The entries directly follow `prevIndex`. `commit` is the leader's commit index; the
 * receiver uses min(commit, prevIndex + entries.length).
 */
export interface AppendRequest extends Envelope {
  readonly type: 'append-request';
  readonly prevIndex: number;
  readonly prevTerm: number;
  /** Hash of the previous entry. Omitted if there are entries, because the first of them contains it. */
  readonly prevHash?: number;
  readonly commit: number;
  readonly entries: readonly Entry[];
}

/** Everything up to `index` matches the leader's log and is durable on the sender. */
export interface AppendAccepted extends Envelope {
  readonly type: 'append-accepted';
  readonly index: number;
  /**
   * True if the sender has lost its state. Its acknowledgement then does not count, because it may have voted for a later
   * leader and forgotten it; this leader could otherwise commit entries that the later one does not know. Omitted means
   * false.
   */
  readonly repairing?: boolean;
}

/**
 * The sender has no entry (prevIndex, prevTerm). `hintIndex` is the highest index at which the logs may agree, and
 * `hintTerm` the sender's term there, so that both sides can skip whole terms (paper §5.3, last part).
 */
export interface AppendRejected extends Envelope {
  readonly type: 'append-rejected';
  readonly prevIndex: number;
  readonly hintIndex: number;
  readonly hintTerm: number;
}

/**
 * `commit` is min(match of the receiver, commit of the leader), so that a receiver never commits entries that it has not
 * acknowledged. `round` counts the heartbeat rounds of this leader and is returned in the response.
 */
export interface HeartbeatRequest extends Envelope {
  readonly type: 'heartbeat-request';
  readonly commit: number;
  readonly round: number;
  /**
   * The leader's commit index, sent to a member that has lost its state. All entries that were committed with the help of
   * that member's earlier acknowledgements are at or below it. It includes at least one entry of the leader's own term.
   * Omitted for other members.
   */
  readonly repairTo?: number;
}

export interface HeartbeatResponse extends Envelope {
  readonly type: 'heartbeat-response';
  readonly round: number;
  /** True if the sender does not vote because it has lost its state. Omitted means false. */
  readonly repairing?: boolean;
  /** True if the sender does not want leadership, for example because its disk is full or slow. Omitted means false. */
  readonly declinesLeadership?: boolean;
  /** The voters to which the sender has no connection. Omitted means none. */
  readonly disconnectedVoters?: readonly string[];
  /** True if the sender's disk hangs. Omitted means false. As with `note`, only the program that hosts the member sets and reads it. */
  readonly diskHangs?: boolean;
}

/** Tells the receiver, whose log is complete, to campaign: the sender transfers its leadership (thesis §3.10). */
export interface TimeoutNow extends Envelope {
  readonly type: 'timeout-now';
}

/**
 * Data of a snapshot, starting at `offset`; `crc` is the CRC-32 of `data`. Processed by the driver; the core treats it as a
 * heartbeat.
 */
export interface SnapshotChunk extends Envelope {
  readonly type: 'snapshot-chunk';
  readonly snapshot: SnapshotMeta;
  readonly offset: number;
  readonly data: Buffer;
  readonly crc: number;
}

/**
 * Status of the snapshot that ends at `index`: `more` requests the data starting at `offset`, `installed` means that the
 * sender's log continues after `index` or already contained it, `refused` that the sender does not accept it.
 */
export interface SnapshotAnswer extends Envelope {
  readonly type: 'snapshot-answer';
  readonly index: number;
  readonly offset: number;
  readonly status: 'more' | 'installed' | 'refused';
}

/**
 * Requests the entries from `firstIndex` to `lastIndex`, inclusive, limited to `bytesMax`. Used to repair a damaged log,
 * outside of consensus: `term` is 0, and the core does not process it.
 */
export interface RepairRequest extends Envelope {
  readonly type: 'repair-request';
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly bytesMax: number;
}

/** Entries of the sender's log, committed or not. Its log contains `firstIndex` to `lastIndex`. */
export interface RepairAnswer extends Envelope {
  readonly type: 'repair-answer';
  readonly entries: readonly Entry[];
  readonly firstIndex: number;
  readonly lastIndex: number;
}

export type Message =
  | PreVoteRequest
  | PreVoteResponse
  | VoteRequest
  | VoteResponse
  | AppendRequest
  | AppendAccepted
  | AppendRejected
  | HeartbeatRequest
  | HeartbeatResponse
  | TimeoutNow
  | SnapshotChunk
  | SnapshotAnswer
  | RepairRequest
  | RepairAnswer;

export type MessageType = Message['type'];

/**
 * Parameters of one Raft member. Names end with the unit; the length of a tick is `tickMs`. The core uses only ticks,
 * entries and bytes; the driver uses the settings in milliseconds.
 */
export interface RaftConfig {
  /** Length of a tick. */
  readonly tickMs: number;
  /**
   * Minimum time without a message from the leader before a follower starts an election. Each timeout is drawn between this
   * value and twice this value minus one (paper §9.3).
   */
  readonly electionTimeoutTicks: number;
  /** Interval between heartbeats of a leader. An idle one sends them less often; see Ticker. */
  readonly heartbeatTicks: number;
  /** Entries in one append message. */
  readonly appendEntriesMax: number;
  /** Bytes of frames in one append message; one entry always fits. */
  readonly appendBytesMax: number;
  /**
   * Bytes read from the log for one lagging follower per event-loop iteration; one entry is always allowed. Limits the
   * delay that lagging followers cause for others.
   */
  readonly catchUpBytesMax: number;
  /** Append messages in flight to one follower. */
  readonly inflightMessagesMax: number;
  /** Bytes in flight to one follower. */
  readonly inflightBytesMax: number;
  /** Bytes of uncommitted proposals. Above the limit, proposals are rejected, unless none is pending. */
  readonly uncommittedBytesMax: number;
  /** Number of uncommitted proposals. */
  readonly uncommittedEntriesMax: number;
  /** Size of one proposed frame, including its header. */
  readonly entryBytesMax: number;
  /** Bytes of received entries that wait for the disk. Above the limit, a follower drops appends. */
  readonly unpersistedBytesMax: number;
  /** Bytes of durable entries kept in memory for followers that are nearly up to date. */
  readonly recentBytesMax: number;
  /** Bytes of committed entries in one Ready; one entry is always allowed. A driver yields once it has applied this much. */
  readonly committedBytesMax: number;
  /** Messages in the core that wait for the next Ready. Further ones are dropped. */
  readonly outboxMessagesMax: number;
  /** Reads that wait for a quorum to confirm the leader. Further ones are rejected. */
  readonly pendingReadsMax: number;
  /** Received messages that wait for the driver's next cycle. Further ones are dropped and counted. */
  readonly inboundMessagesMax: number;
  /** Bytes of entries in these messages; one message is always allowed. */
  readonly inboundBytesMax: number;
  /** Member that campaigns immediately when the group starts; null for none. */
  readonly preferredLeader: string | null;
  /** Time after startup during which other members leave the first election of a new group to the preferred leader. */
  readonly preferredGraceMs: number;
  /** True: acknowledge before the sync; the log is synced in the background every `flushIntervalMs`. */
  readonly asyncFlush: boolean;
  readonly flushIntervalMs: number;
  /** Delay of an election after the leader's connection closed: rank * hintRankDelayMs + random(0..hintJitterMs). */
  readonly hintRankDelayMs: number;
  readonly hintJitterMs: number;
  /** Delay before such an election is retried: random(min..max). */
  readonly hintRetryMsMin: number;
  readonly hintRetryMsMax: number;
  /** Time in which a member that has connected to a quorum waits for a heartbeat, or for the preferred leader to campaign. */
  readonly reconnectDelayMs: number;
  /** Bytes per snapshot chunk. Each follower has at most one chunk in flight. */
  readonly snapshotChunkBytes: number;
  /** Number of concurrent snapshot transfers. Other followers wait. */
  readonly snapshotSendsMax: number;
  /** Time without a response after which the receiver of a snapshot is asked for its position. */
  readonly snapshotTimeoutMs: number;
  /** Unanswered attempts after which a snapshot transfer fails. */
  readonly snapshotTriesMax: number;
  /** Delay after a failed transfer. Doubles with each further failure, up to the maximum. */
  readonly snapshotRetryMsMin: number;
  readonly snapshotRetryMsMax: number;
  /** Time for which the preferred leader must be caught up before leadership returns to it. */
  readonly preferredReturnMs: number;
  /** Number of entries by which a member may lag, in its log or in applying it, and still count as caught up. */
  readonly caughtUpLagMax: number;
  /** Interval at which an append is retried when the disk is full. */
  readonly diskFullRetryMs: number;
  /** A leader transfers leadership if `slowSyncCount` consecutive syncs took longer than this each ... */
  readonly slowSyncMs: number;
  readonly slowSyncCount: number;
  /** ... or if a single sync takes longer than this. */
  readonly hangingSyncMs: number;
  /** Delay after a leadership transfer because of the disk. Doubles with each further transfer, up to the maximum. */
  readonly transferRetryMsMin: number;
  readonly transferRetryMsMax: number;
  /** Bytes of entries in one response to a member that repairs its log; one entry is always allowed. */
  readonly repairBytesMax: number;
  /** Time without a response after which such a member asks another one. */
  readonly repairTimeoutMs: number;
}

export const raftConfigDefaults: RaftConfig = Object.freeze({
  tickMs: 50,
  electionTimeoutTicks: 20,
  heartbeatTicks: 2,
  appendEntriesMax: 1_024,
  appendBytesMax: 4_194_304,
  catchUpBytesMax: 1_048_576,
  inflightMessagesMax: 256,
  inflightBytesMax: 33_554_432,
  uncommittedBytesMax: 134_217_728,
  uncommittedEntriesMax: 65_536,
  entryBytesMax: 33_554_432,
  unpersistedBytesMax: 134_217_728,
  recentBytesMax: 33_554_432,
  committedBytesMax: 16_777_216,
  outboxMessagesMax: 16_384,
  pendingReadsMax: 65_536,
  inboundMessagesMax: 16_384,
  inboundBytesMax: 134_217_728,
  preferredLeader: null,
  preferredGraceMs: 3_000,
  asyncFlush: false,
  flushIntervalMs: 200,
  hintRankDelayMs: 40,
  hintJitterMs: 25,
  hintRetryMsMin: 50,
  hintRetryMsMax: 150,
  reconnectDelayMs: 400,
  snapshotChunkBytes: 262_144,
  snapshotSendsMax: 2,
  snapshotTimeoutMs: 1_000,
  snapshotTriesMax: 5,
  snapshotRetryMsMin: 500,
  snapshotRetryMsMax: 30_000,
  preferredReturnMs: 5_000,
  caughtUpLagMax: 1_024,
  diskFullRetryMs: 1_000,
  slowSyncMs: 1_000,
  slowSyncCount: 3,
  hangingSyncMs: 3_000,
  transferRetryMsMin: 5_000,
  transferRetryMsMax: 300_000,
  repairBytesMax: 4_194_304,
  repairTimeoutMs: 1_000,
});

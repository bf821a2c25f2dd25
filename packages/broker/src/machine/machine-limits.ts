/**
 * Limits of the replicated state. They are constants, not settings: replicas that reject at different limits would
 * diverge. Changing one requires a new machine version. The log can raise those of `TableLimits`; here are their lowest values.
 */
export const machineLimits = {
  topicsMax: 20_000,
  /** Read or write queues of one topic, whichever is greater. */
  topicQueuesMax: 4_096,
  /**
   * Queues that have received a record; below cluster version 7, including those of deleted topics. The ConsumeQueue has the same capacity.
   */
  queuesMax: 1_048_576,
  /**
   * Number of UNIQ_KEYs that are remembered, unless `ResizeDedupWindow` lowers it. The largest possible entry contains at most a
   * quarter of this number.
   */
  uniqKeyCountMax: 1_048_576,
  /** How long a UNIQ_KEY is remembered, by store timestamp; ms. */
  uniqKeyWindowMs: 600_000,
  /** Sends whose latest attempt is remembered; see `LatestAttempts`. */
  retriedSendsMax: 32_768,
  /** Stored messages that have answered a retry, and the retries of each; see `ClaimedCopies`. */
  claimedCopiesMax: 32_768,
  copyClaimsMax: 16,
  /** Messages that wait until they are due; 20 to 40 bytes of memory each. */
  timersMax: 10_000_000,
  subscriptionGroupsMax: 50_000,
  /** Pairs of consumer group and topic with a committed offset. */
  offsetRowsMax: 500_000,
  /** Starts and resets that are remembered for one group in one queue; the oldest is forgotten. */
  offsetJumpsMax: 8,
  /** Half messages that are neither committed nor rolled back. */
  openTransactionsMax: 100_000,
  /** Size of their records. They are rewritten when old log is deleted, so they must not fill the disk. */
  openTransactionBytesMax: 1_073_741_824,
  /** Transactions parked for an operator. Above this limit, the oldest ones can no longer be committed. */
  parkedTransactionsMax: 100_000,
  /**
   * Transactions that ended uncommitted while their producers may still have awaited the send response; see
   * `TransactionTable.isWithdrawn`.
   */
  withdrawnTransactionsMax: 20_000,
  /** Ended transactions, and separately recalls, of which the result is remembered; see `Receipts`. */
  receiptsMax: 100_000,
  /** Queues locked by orderly consumers, counted per group. */
  lockedQueuesMax: 100_000,
  /** Queues with deleted dead letters, and their blocks of 1,024 offsets; see `DeletedLetterTable`. */
  deletedLetterRowsMax: 20_000,
  /** Blocks of 128 offsets with a resent dead letter, of about 1 KiB each; see `ResentLetterTable`. */
  resentLetterRowsMax: 20_000,
  /** Requests that have stored copies, and whose repetition is recognised. */
  copyAttemptsMax: 10_000,
  /** Runs of relocated messages; see `RunTable`. */
  runsMax: 200_000,
  /** Unacknowledged messages that were handed out or passed over, and keys with a cursor: in all, of one consumer group, and of one in one queue. */
  leasesMax: 2_000_000,
  groupLeasesMax: 500_000,
  queueLeasesMax: 100_000,
  /**
   * For one consumer group in one queue: backlogs of filters, their ranges, the characters of their expressions, and the readers of each.
   * Beyond these limits, messages may be delivered again; see `FilterBacklogs`.
   */
  queueBacklogsMax: 128,
  backlogRangesMax: 2_048,
  backlogCharactersMax: 262_144,
  backlogReadersMax: 64,
  /** Queues with unacknowledged messages, counted per group. */
  leasedQueuesMax: 100_000,
  /** Clients that hold messages, counted per group. */
  leaseOwnersMax: 50_000,
  /** Takes whose attempt id is remembered. */
  leaseAttemptsMax: 50_000,
  /** Characters in the subscriptions of all groups that take leases; see `sizeOfSubscription`. */
  subscriptionCharactersMax: 16_777_216,
  /** For each topic whose keys have moved: other broker groups, ended epochs, and consumer groups that are known to have passed one. */
  keyPartnersMax: 1_024,
  endedEpochsMax: 32,
  passedGroupsMax: 1_000,
  /** Schedules in all and of one topic, and the bodies and properties of their messages. */
  schedulesMax: 20_000,
  topicSchedulesMax: 10_000,
  scheduleBytesMax: 33_554_432,
  clientIdBytesMax: 1_024,
  /** Length of a topic or group name in UTF-8 bytes. */
  nameBytesMax: 255,
  attributesMax: 64,
  attributeBytesMax: 1_024,
} as const;

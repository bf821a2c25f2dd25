/** What to write instead of a setting or section that no longer exists, by its path. */
const SUCCESSORS: readonly (readonly [string, string])[] = [
  ['raft.tickMs', 'raft.electionTimeoutTicks alone, in ticks of 50 ms'],
  ['raft.asyncFlush', 'flushDiskType'],
  ['raft.preferredLeader', 'groups[].preferredLeader, or preferredLeaderId in a properties file'],
  ['limits.frameBytesMax', 'maxMessageSize, which may be up to 31 MiB'],
  ['limits.clientsMax', 'limits.membershipsMax'],
  ['idleGroupExpiryMs', 'idleGroupWithOffsetsExpiryMs, which concerns only groups with offsets'],
  ...within('limits', ['writeBufferBytesMax', 'parkedBytesMax', 'coldPullBytesMax']).map(
    (path) => [path, 'limits.memoryBytesMax'] as const,
  ),
  ...within('store', ['tailCacheBytes', 'coldCacheBytes']).map(
    (path) => [path, 'memoryBudgetBytes'] as const,
  ),
];

/** Settings and sections whose values are constants. */
const WITHOUT_SUCCESSOR: readonly string[] = [
  ...['sendParkMs', 'forwardTimeoutMs', 'registerNameServerPeriod', 'registerFirstRepeatMs'],
  ...['registerBrokerTimeoutMills', 'registrationWaitMs', 'channelExpiredTimeout', 'channelScanMs'],
  ...['lockMaxLiveTime', 'maxTransferCount', 'maxTransferBytes'],
  ...within('limits', [
    ...['headerBytesMax', 'frameTimeoutMs', 'requestsInFlightMax', 'connectionIdleMs', 'parkedRequestsMax'],
    ...['heldPullsMax', 'coldPullsMax', 'subscriptionsPerGroupMax', 'groupsPerHeartbeatMax'],
    'lockedQueuesMax',
  ]),
  'addressQuotas.periodMs',
  ...within('raft', [
    ...['announceCommitAtOnce', 'heartbeatTicks', 'appendEntriesMax', 'appendBytesMax', 'catchUpBytesMax'],
    ...['inflightMessagesMax', 'inflightBytesMax', 'uncommittedBytesMax', 'uncommittedEntriesMax'],
    ...['entryBytesMax', 'unpersistedBytesMax', 'recentBytesMax', 'committedBytesMax'],
    ...['outboxMessagesMax', 'pendingReadsMax', 'leaseReads', 'inboundMessagesMax', 'inboundBytesMax'],
    ...['preferredGraceMs', 'flushIntervalMs', 'hintRankDelayMs'],
    ...['hintJitterMs', 'hintRetryMsMin', 'hintRetryMsMax', 'snapshotChunkBytes', 'snapshotSendsMax'],
    ...['snapshotTimeoutMs', 'snapshotTriesMax', 'snapshotRetryMsMin', 'snapshotRetryMsMax'],
    ...['preferredReturnMs', 'caughtUpLagMax', 'diskFullRetryMs', 'slowSyncMs', 'slowSyncCount'],
    ...['hangingSyncMs', 'handOverRetryMsMin', 'handOverRetryMsMax', 'repairBytesMax', 'repairTimeoutMs'],
  ]),
  ...within('store', [
    ...['markIntervalBytes', 'denseEntriesMax', 'sparseIntervalBytes', 'openSegmentsMax'],
    ...['conflictKeepBytesMax', 'readChunkBytes', 'coldBlockBytes', 'readAheadBytesMax'],
    ...['coldReadsMax', 'verifyAtOpenBytes', 'derived', 'checkpoints', 'progress'],
    ...within('keyIndex', ['slotsPerFile', 'entriesPerFile', 'filesMax', 'queryStepsMax']),
    ...['retention.cleanResourceInterval', 'retention.firstCleanDelay', 'diskSpace.diskCheckMs'],
  ]),
];

/** The remedy for each broker setting or section that no longer exists, by its path. Such a name stops the start. */
export const removedSettings: ReadonlyMap<string, string> = new Map([
  ...SUCCESSORS.map(([path, successor]) => [path, `use ${successor}`] as const),
  ...WITHOUT_SUCCESSOR.map((path) => [path, 'it has no successor, so remove it'] as const),
]);

/** The remedy for a name in a properties file: a path, the last name of one, or a path in a removed section. */
export function remedyForProperty(name: string): string | undefined {
  for (const [path, remedy] of removedSettings) {
    if (name === path || path.endsWith(`.${name}`) || name.startsWith(`${path}.`)) return remedy;
  }
  return undefined;
}

function within(section: string, names: readonly string[]): string[] {
  return names.map((name) => `${section}.${name}`);
}

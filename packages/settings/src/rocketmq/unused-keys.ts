/** Settings of RocketMQ's brokers (4.9 and 5.3) that have no effect here, by what happens instead. */
const UNUSED: readonly (readonly [string, string])[] = [
  [
    'all files are in storePathRootDir',
    `storePathCommitLog storePathDLedgerCommitLog storePathEpochFile storePathBrokerIdentity storePathConsumeQueue
    storePathIndex storeCheckpoint abortFile readOnlyCommitLogStorePaths brokerConfigPath rocketmqHome replicasPerDiskPartition
    logicalDiskSpaceCleanForciblyThreshold configManagerVersion storeType`,
  ],
  [
    'one thread serves each group (see groupThreads), and limits.memoryBytesMax bounds the requests that wait',
    `sendMessageThreadPoolNums putMessageFutureThreadPoolNums pullMessageThreadPoolNums ackMessageThreadPoolNums
    processReplyMessageThreadPoolNums queryMessageThreadPoolNums adminBrokerThreadPoolNums clientManageThreadPoolNums
    consumerManageThreadPoolNums heartbeatThreadPoolNums endTransactionThreadPoolNums loadBalanceProcessorThreadPoolNums
    litePullMessageThreadPoolNums recoverThreadPoolNums sendThreadPoolQueueCapacity putThreadPoolQueueCapacity
    pullThreadPoolQueueCapacity ackThreadPoolQueueCapacity replyThreadPoolQueueCapacity queryThreadPoolQueueCapacity
    clientManagerThreadPoolQueueCapacity consumerManagerThreadPoolQueueCapacity heartbeatThreadPoolQueueCapacity
    endTransactionPoolQueueCapacity adminBrokerThreadPoolQueueCapacity loadBalanceThreadPoolQueueCapacity
    litePullThreadPoolQueueCapacity waitTimeMillsInPullQueue waitTimeMillsInLitePullQueue
    waitTimeMillsInHeartbeatQueue waitTimeMillsInTransactionQueue waitTimeMillsInAckQueue waitTimeMillsInAdminBrokerQueue
    brokerFastFailureEnable osPageCacheBusyTimeOutMills asyncSendEnable maxAsyncPutMessageRequests serverWorkerThreads
    serverSelectorThreads serverOnewaySemaphoreValue serverCallbackExecutorThreads serverAsyncSemaphoreValue
    serverNettyWorkerGroupEnable clientWorkerThreads clientOnewaySemaphoreValue clientCallbackExecutorThreads
    clientAsyncSemaphoreValue disableCallbackExecutor disableNettyWorkerGroup enableFastChannelEventProcess
    enableNetWorkFlowControl`,
  ],
  [
    'the settings of connections are constants',
    `serverChannelMaxIdleTimeSeconds serverSocketSndBufSize serverSocketRcvBufSize serverSocketBacklog
    serverPooledByteBufAllocatorEnable useEpollNativeSelector writeBufferLowWaterMark writeBufferHighWaterMark
    clientCloseSocketIfTimeout connectTimeoutMillis channelNotActiveInterval clientChannelMaxIdleTimeSeconds clientSocketSndBufSize
    clientSocketRcvBufSize clientPooledByteBufAllocatorEnable maxReconnectIntervalTimeSeconds enableReconnectForGoAway socksProxyConfig
    scanAvailableNameSrv enableShutdownGracefully shutdownWaitTimeSeconds channelExpiredTimeout subscriptionExpiredTimeout
    forwardTimeout sendHeartbeatTimeoutMillis transferMsgByHeap`,
  ],
  [
    'a broker registers at once after each change, and every 30 s',
    `registerNameServerPeriod registerBrokerTimeoutMills forceRegister compressedRegister enableSplitRegistration splitRegistrationSize
    enableSingleTopicRegister enableRegisterProducer compatibleWithOldNameSrv skipPreOnline disappearTimeAfterStart`,
  ],
  [
    'name servers are those of namesrvAddr',
    `fetchNamesrvAddrByAddressServer fetchNameSrvAddrByDnsLookup fetchNamesrvAddrInterval updateNameServerAddrPeriod
    loadBalancePollNameServerInterval`,
  ],
  [
    'messages are written and synced in batches as they arrive; see flushDiskType',
    `flushIntervalCommitLog flushCommitLogTimed flushCommitLogLeastPages flushCommitLogThoroughInterval commitIntervalCommitLog
    commitCommitLogLeastPages commitCommitLogThoroughInterval flushLeastPagesWhenWarmMapedFile warmMapedFileEnable
    transientStorePoolEnable transientStorePoolSize fastFailIfNoBufferInStorePool useReentrantLockWhenPutMessage useABSLock
    spinLockCollisionRetreatOptimalDegree topicQueueLockNum syncFlushTimeout putMessageTimeout wakeCommitWhenPutMessage
    wakeFlushWhenPutMessage dispatchFromSenderThread highSpeedMode`,
  ],
  [
    'queue and key indexes have a fixed format',
    `mappedFileSizeConsumeQueue mappedFileSizeConsumeQueueExt mapperFileSizeBatchConsumeQueue bitMapLengthConsumeQueueExt
    enableConsumeQueueExt flushIntervalConsumeQueue flushConsumeQueueLeastPages flushConsumeQueueThoroughInterval putMsgIndexHightWater
    messageIndexSafe maxHashSlotNum maxIndexNum maxMsgsNumBatch defaultQueryMaxNum dispatchCqThreads
    dispatchCqCacheNum enableAsyncReput recheckReputOffsetFromCq enableBuildConsumeQueueConcurrently batchDispatchRequestThreadPoolNums
    searchBcqByCacheEnable travelCqFileNumWhenGetMessage correctLogicMinOffsetSleepInterval correctLogicMinOffsetForceInterval
    putConsumeQueueDataByFileChannel rocksdbCQDoubleWriteEnable bottomMostCompressionTypeForConsumeQueueStore rocksdbCompressionType
    cleanRocksDBDirtyCQIntervalMin statRocksDBCQIntervalSec memTableFlushIntervalMs realTimePersistRocksDBConfig enableRocksDBLog
    readUnCommitted`,
  ],
  [
    'old log is deleted in whole segments; see store.retention',
    `cleanResourceInterval deleteCommitLogFilesInterval deleteConsumeQueueFilesInterval destroyMapedFileIntervalForcibly
    redeleteHangedFileInterval deleteFileBatchMax maxBatchDeleteFilesNum mappedFileSwapEnable commitLogForceSwapMapInterval
    commitLogSwapMapInterval commitLogSwapMapReserveFileNum logicQueueForceSwapMapInterval logicQueueSwapMapInterval
    cleanSwapedMapInterval logicQueueSwapMapReserveFileNum`,
  ],
  [
    'checksums are always verified, and damage is repaired from other members',
    `checkCRCOnRecover maxRecoveryCommitlogFiles recoverConcurrently enabledAppendPropCRC forceVerifyPropCRC maxChecksumRange
    offsetCheckInSlave duplicationEnable diskFallRecorded debugLockEnable`,
  ],
  [
    'a pull returns what fits in its limits, from memory or disk; see store and slaveReadEnable',
    `maxTransferBytesOnMessageInMemory maxTransferCountOnMessageInMemory maxTransferBytesOnMessageInDisk
    maxTransferCountOnMessageInDisk accessMessageInMemoryMaxRatio accessMessageInMemoryHotRatio maxFilterMessageSize
    pullBatchMaxMessageCount coldDataScanEnable
    dataReadAheadEnable sampleSteps
    maxConsumeQueueScan sampleCountThreshold estimateAccumulation`,
  ],
  [
    'slaves get the log, offsets and topics in one stream',
    `haSendHeartbeatInterval haHousekeepingInterval haTransferBatchSize haMaxGapNotInSync haSlaveFallbehindMax
    haFlowControlEnable maxHaTransferByteInSecond
    haMaxTimeSlaveNotCatchup syncMasterFlushOffsetWhenStartup maxSlaveResendLength syncFromLastFile asyncLearner enableBatchPush
    syncBrokerMemberGroupPeriod syncBrokerMetadataPeriod inBrokerContainer
    flushConsumerOffsetInterval flushConsumerOffsetHistoryInterval flushDelayOffsetInterval consumerOffsetUpdateVersionStep
    delayOffsetUpdateVersionStep`,
  ],
  ['the group is identified by brokerName', 'dLegerGroup'],
  [
    'there are no controllers; brokers elect their master with enableDLegerCommitLog',
    `controllerAddr fetchControllerAddrByDnsLookup checkSyncStateSetPeriod syncControllerMetadataPeriod brokerElectionPriority
    controllerHeartBeatTimeoutMills brokerHeartbeatInterval brokerNotActiveTimeoutMillis cleanOfflineBrokerInterval`,
  ],
  [
    'delayed messages are kept in an index of their own; see messageDelayLevel and timerMaxDelaySec',
    `mappedFileSizeTimerLog timerPrecisionMs timerRollWindowSlot timerFlushIntervalMs timerGetMessageThreadNum timerPutMessageThreadNum
    timerEnableDisruptor timerEnableCheckMetrics timerInterceptDelayLevel timerCheckMetricsWhen
    timerSkipUnknownError timerWarmEnable timerEnableRetryUntilSuccess timerCongestNumEachSlot
    timerMetricSmallThreshold timerProgressLogIntervalMs timerColdDataCheckIntervalMs enableScheduleMessageStats
    enableScheduleAsyncDeliver scheduleAsyncDeliverMaxPendingLimit scheduleAsyncDeliverMaxResendNum2Blocked maxDelayTime
    allowRecallWhenBrokerNotWriteable`,
  ],
  [
    'the state of transactions is replicated with the log',
    'transactionOpMsgMaxSize transactionOpBatchInterval transactionMetricFlushInterval',
  ],
  [
    'POP uses leases, which need no tuning; "ledgermq groups update --pop" sets the mode of a group',
    `maxPopPollingSize reviveQueueNum reviveInterval popCkStayBufferTime popCkStayBufferTimeOut popPollingMapSize reviveScanTime
    reviveMaxSlow popPollingSize enablePopBufferMerge popCkMaxBufferSize popCkOffsetMaxQueueSize enablePopBatchAck
    enableSkipLongAwaitingAck reviveAckWaitMs enablePopLog popFromRetryProbability popConsumerFSServiceInit popConsumerKVServiceLog
    popConsumerKVServiceInit popConsumerKVServiceEnable popReviveMaxReturnSizePerRead popReviveMaxAttemptTimes
    popLongPollingForceNotifyInterval enableNotifyBeforePopCalculateLag enableNotifyAfterPopOrderLockRelease initPopOffsetByCheckMsgInMem
    retrieveMessageFromPopRetryTopicV1 enableRetryTopicV2 popResponseReturnActualRetryTopic popInflightMessageThreshold
    enablePopMessageThreshold skipWhenCKRePutReachMaxTimes appendAckAsync appendCkAsync defaultMessageRequestMode
    defaultPopShareQueueNum serverLoadBalancerEnable`,
  ],
  [
    'every request is checked against the current users and policies, which are in memory',
    `aclCacheExpiredSecond aclCacheMaxNum aclCacheRefreshSecond
    statefulAuthenticationCacheExpiredSecond statefulAuthenticationCacheMaxNum
    statefulAuthorizationCacheExpiredSecond statefulAuthorizationCacheMaxNum userCacheExpiredSecond userCacheMaxNum
    userCacheRefreshSecond`,
  ],
  [
    'there is no tiered storage',
    `tieredStorageLevel tieredBackendServiceProvider tieredMetadataServiceProvider tieredStoreFilePath
    tieredStoreFileReservedTime objectStoreEndpoint objectStoreBucket objectStoreAccessKey objectStoreSecretKey`,
  ],
  [
    'SQL92 filters are always available and evaluated for each message',
    `enablePropertyFilter enableCalcFilterBitMap expectConsumerNumUseFilter maxErrorRateOfBloomFilter filterDataCleanTimeSpan
    filterSupportRetry filterServerNums`,
  ],
  [
    'metrics are served at /metrics of the admin port',
    `metricsExporterType metricsOtelCardinalityLimit metricsGrpcExporterTarget metricsGrpcExporterHeader metricGrpcExporterTimeOutInMills
    metricGrpcExporterIntervalInMills metricLoggingExporterIntervalInMills metricsLabel metricsInDelta metricsPromExporterPort
    metricsPromExporterHost accountStatsEnable accountStatsPrintZeroValues maxStatsIdleTimeInMinutes enableDetailStat
    autoDeleteUnusedStats enableLmqStats commercialBaseCount commercialSizePerMsg commercialEnable commercialTimerCount
    commercialTransCount commercialBigCount isolateLogEnable printChannelGroups printChannelGroupsMinNum`,
  ],
  ['transactional messages are always accepted', 'rejectTransactionMessage'],
  [
    'delayed messages are always accepted and delivered, and can be recalled',
    'timerWheelEnable timerStopEnqueue timerStopDequeue recallMessageEnable',
  ],
  ['pull consumers are always served', 'litePullMessageEnable rejectPullConsumerEnable'],
  ['a pull waits for as long as its consumer asks', 'longPollingEnable shortPollingTimeMills'],
  ['a slow group is never disabled', 'disableConsumeIfConsumerReadSlowly consumerFallbehindThreshold'],
  [
    'reads of old messages are throttled together; see limits.coldReadBytesPerSecond',
    'coldDataFlowControlEnable coldCtrStrategyEnable usePIDColdCtrStrategy cgColdReadThreshold globalColdReadThreshold',
  ],
  ['the key index is on unless store.keyIndex.enabled is false', 'messageIndexEnable'],
  [
    'a SYNC_MASTER always waits for inSyncReplicas, and an elected master for a majority',
    'totalReplicas enableAutoInSyncReplicas allAckInSyncStateSet',
  ],
  [
    'a slave does not act for its master; "ledgermq promote" makes it the master',
    'enableSlaveActingMaster enableRemoteEscape',
  ],
  ['replies are passed on, and never stored', 'storeReplyMessageEnable'],
  ['a topic may always have the message type MIXED', 'enableMixedMessageType'],
  ['queue locks are always replicated', 'lockInStrictMode'],
  ['there are no light message queues', 'enableLmq enableMultiDispatch maxLmqConsumeQueueNum'],
  [
    'topics with cleanup.policy=COMPACTION are rejected',
    `enableCompaction compactionMappedFileSize compactionCqMappedFileSize
    compactionScheduleInternal maxOffsetMapSize compactionThreadNum`,
  ],
  [
    'requests can change only a few settings, and none that names a file or concerns users',
    'configBlackList',
  ],
  [
    'no Java class is loaded; users and policies are built in and replicated, and apply with authenticationEnabled and authorizationEnabled',
    `authConfigPath configName authenticationMetadataProvider authenticationProvider authenticationStrategy
    authorizationMetadataProvider authorizationProvider authorizationStrategy`,
  ],
  [
    'LedgerMQ behaves as with the default value',
    `traceOn startAcceptSendRequestTimeStamp regionId messageStorePlugIn clusterTopicEnable brokerTopicEnable
    notifyConsumerIdsChangedEnable realTimeNotifyConsumerChange
    useServerSideResetOffset enableBroadcastOffsetStore broadcastOffsetExpireSecond broadcastOffsetExpireMaxSecond
    validateSystemTopicWhenUpdateTopic clearRetryTopicWhenDeleteTopic useStaticSubscription enableCreateSysGroup
    enableCleanExpiredOffset maxTopicLength autoMessageVersionOnTopicLen autoTraceBrokerEnable`,
  ],
];

/** What happens instead, by name of the setting. */
export const unusedKeys: ReadonlyMap<string, string> = new Map(
  UNUSED.flatMap(([instead, names]) => names.split(/\s+/).map((name) => [name, instead] as const)),
);

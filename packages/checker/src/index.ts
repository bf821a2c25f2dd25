export { checkHistory } from './checks/check-history.ts';
export { describeFinding } from './checks/verdict-text.ts';
export { checkTimers } from './deferred/check-timers.ts';
export { checkTransactions } from './deferred/check-transactions.ts';
export type { Observation } from './deferred/observations.ts';
export { checkKeyOrder, overtakings } from './delivery/check-key-order.ts';
export { checkLeases } from './delivery/check-leases.ts';
export {
  checkFates,
  checkRepeats,
  finishOf,
  type HandlerCall,
  type MessageFate,
} from './delivery/message-fate.ts';
export { CheckerError } from './errors.ts';
export { jepsenHistory } from './export/jepsen-history.ts';
export type { FinalLog, PlacedId } from './history/final-log.ts';
export { readHistory, writeHistoryFile } from './history/history-file.ts';
export { HistoryCollector, collectHistory } from './history/history.ts';
export { encodeRecord } from './history/ndjson.ts';
export { describeOperation, pairOperations, type Operation } from './history/operation.ts';
export type { Period } from './history/period.ts';
export type { HistoryRecord } from './history/record.ts';
export { HistoryRecorder, OpenOperation, RecordedProcess } from './history/recorder.ts';
export { WORKLOADS } from './history/workload.ts';
export { checkJobs } from './jobs/check-jobs.ts';
export { markJob, type JobFacts, type JobReceipt, type JobSend } from './jobs/job-values.ts';
export { judgeFile, judgeRun, RUN_FILES, type JudgedHistory } from './judge-run.ts';
export { checkLinearizable, describeLinearizable } from './linearizability/check-linearizable.ts';
export type { Model } from './linearizability/model.ts';
export {
  ANOMALY_TYPES,
  describeAnomaly,
  AnomalyList,
  type Anomaly,
  type AnomalyType,
} from './log/anomaly.ts';
export { checkLogOperations } from './log/check-log.ts';
export { parseQueueOperation } from './log/queue-operation.ts';
export { topicModel } from './models/configuration-model.ts';
export { consumerOffsetModel } from './models/consumer-offset-model.ts';
export { queueLockModel } from './models/queue-lock-model.ts';
export { checkConsumeOrder } from './order/check-order.ts';
export { anomaliesPage } from './rules/anomalies-page.ts';
export { throughputCase, type Case } from './verdict/judge.ts';
export { parseRunDescription, type RunDescription } from './verdict/run-description.ts';

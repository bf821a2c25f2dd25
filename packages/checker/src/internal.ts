// For the other packages of LedgerMQ. It may change at any time.
export {
  checkFates,
  checkRepeats,
  finishOf,
  type HandlerCall,
  type MessageFate,
} from './delivery/message-fate.ts';
export { checkKeyOrder, overtakings } from './delivery/check-key-order.ts';
export type { Period } from './history/period.ts';
export { checkJobs, type JobVerdict } from './jobs/check-jobs.ts';
export { markJob, type JobFacts, type JobReceipt, type JobSend } from './jobs/job-values.ts';
export { checkTimers } from './deferred/check-timers.ts';
export { checkTransactions } from './deferred/check-transactions.ts';
export type { Observation } from './deferred/observations.ts';
export { checkLeases } from './delivery/check-leases.ts';
export { AnomalyList } from './log/anomaly.ts';
export { throughputCase } from './verdict/judge.ts';

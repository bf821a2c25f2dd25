// For the other packages of LedgerMQ. It may change at any time.
export { checkFates, type HandlerCall, type MessageFate } from './delivery/message-fate.ts';
export { checkKeyOrder } from './delivery/check-key-order.ts';
export type { Period } from './history/period.ts';
export { checkJobs, type JobVerdict } from './jobs/check-jobs.ts';
export { markJob, type JobFacts, type JobReceipt, type JobSend } from './jobs/job-values.ts';

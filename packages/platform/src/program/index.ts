// What the processes of LedgerMQ share; may change in any release. Libraries such as the client do not load it.
export { AuditFile } from './audit-file.ts';
export { descriptorLimit } from './descriptor-limit.ts';
export { defaultGroupThreads, usableCores } from './group-threads.ts';
export { adaptedLogger } from './log-adapter.ts';
export { LOG_WAITING_BYTES_MAX, LogOutput, standardLog } from './log-output.ts';
export { memoryLimit, usableMemory } from './memory-limit.ts';
export {
  runProgram,
  reportAs,
  messageOf,
  stackOf,
  warnOfSettings,
  printAndExit,
  type Server,
} from './program.ts';
export { replaceFile } from './replace-file.ts';
export { signalSelf, signalServer } from './signals.ts';
export { sourceStack } from './source-stack.ts';
export { SuspendAwareClock, SuspendedTime } from './suspend-aware-clock.ts';

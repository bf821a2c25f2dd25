export * from './certificates.ts';
export { ManualClock, settle } from './manual-clock.ts';
export { canUnshare, OTHER_NAMESPACE } from './other-namespace.ts';
export { processesOf } from './processes-of.ts';
export {
  LEDGERMQ,
  Program,
  runCli,
  runProgram,
  startCli,
  type RunOptions,
  type RunResult,
} from './program.ts';
export { holdsWithin } from './holds-within.ts';
export { ROCKETMQ_NAMESRV, RocketMQServers, type RocketMQSettings } from './rocketmq-servers.ts';
export { scratchFolder, type Owner } from './scratch-folder.ts';
export { testIf } from './test-if.ts';
export { retryUntil, until } from './until.ts';

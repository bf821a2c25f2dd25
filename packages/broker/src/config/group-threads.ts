import { defaultGroupThreads } from '@ledgermq/settings/internal';
import type { BrokerConfig } from './config.ts';
import { CLIENT_BYTES_MIN } from './memory-plan.ts';

/** The least part of `memoryBudgetBytes` for a thread, which has a heap and compiled code of its own. */
const THREAD_BYTES_MIN = 1024 ** 3;

/** The number of threads in which a node runs its groups. With 1, that is the main thread. */
export function groupThreadsOf(config: BrokerConfig, cores: number, groups: number): number {
  const wanted = config.groupThreads || defaultGroupThreads(cores, groups);
  const fitting = Math.min(
    (config.memoryBudgetBytes || Infinity) / THREAD_BYTES_MIN,
    (config.limits.memoryBytesMax || Infinity) / CLIENT_BYTES_MIN,
  );
  return Math.max(1, Math.min(wanted, Math.floor(fitting)));
}

/** Each thread plans its memory as a node with its part of the budget would. */
export function configOfThread(config: BrokerConfig, threads: number): BrokerConfig {
  return {
    ...config,
    memoryBudgetBytes: Math.floor(config.memoryBudgetBytes / threads),
    limits: { ...config.limits, memoryBytesMax: Math.floor(config.limits.memoryBytesMax / threads) },
  };
}

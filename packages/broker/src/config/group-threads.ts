import { defaultGroupThreads } from '@ledgermq/platform/program';
import type { BrokerConfig } from './config.ts';
import { CLIENT_BYTES_MIN, memoryPlanOf } from './memory-plan.ts';

/** Of this much budget, the memory plan leaves enough free for the heap and the compiled code of a thread. */
const THREAD_BYTES_MIN = 1024 ** 3;

/** The number of threads in which a node runs its groups. With 1, that is the main thread. */
export function groupThreadsOf(config: BrokerConfig, cores: number, groups: number): number {
  const wanted = config.groupThreads || defaultGroupThreads(cores, groups);
  const fitting = Math.min(
    (config.memoryBudgetBytes || Infinity) / THREAD_BYTES_MIN,
    memoryPlanOf(config).clientBytes / CLIENT_BYTES_MIN,
  );
  return Math.max(1, Math.min(wanted, Math.floor(fitting)));
}

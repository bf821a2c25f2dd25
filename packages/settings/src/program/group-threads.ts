import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';

/** The main thread can relay the sends of about four busy threads. The others are for pulls and idle groups. */
const DEFAULT_THREADS_MAX = 8;

/** The value of `groupThreads` 0. One core is left to the main thread and the thread pool. */
export function defaultGroupThreads(cores: number, groups: number): number {
  return Math.max(1, Math.min(groups, Math.floor(cores) - 1, DEFAULT_THREADS_MAX));
}

/** The cores that this process may use. Node 20 does not know the quota of a container. */
export function usableCores(): number {
  const quota =
    quotaIn(textOf('/sys/fs/cgroup/cpu.max')) ??
    quotaIn(
      `${textOf('/sys/fs/cgroup/cpu/cpu.cfs_quota_us')} ${textOf('/sys/fs/cgroup/cpu/cpu.cfs_period_us')}`,
    );
  return Math.min(availableParallelism(), quota ?? Infinity);
}

/** The cores of a control group from "QUOTA PERIOD"; null if it has no limit. */
export function quotaIn(text: string): number | null {
  const [quota = 0, period = 0] = text.trim().split(/\s+/).map(Number);
  return quota > 0 && period > 0 ? quota / period : null;
}

function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

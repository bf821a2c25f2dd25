import { availableParallelism } from 'node:os';
import { controlGroups, textOf, type ReadText } from './control-groups.ts';

/** The main thread can relay the sends of about seven busy threads. */
const DEFAULT_THREADS_MAX = 8;

/** The value of `groupThreads` 0. One core is left to the main thread and the thread pool. */
export function defaultGroupThreads(cores: number, groups: number): number {
  return Math.max(1, Math.min(groups, Math.floor(cores) - 1, DEFAULT_THREADS_MAX));
}

/** The cores that this process may use. A quota counts also if it is a fraction, or that of a control group above the process's own. */
export function usableCores(): number {
  return Math.min(availableParallelism(), quotaCores(textOf));
}

/** The smallest quota of this process's control group and of those above it; Infinity if there is none. */
export function quotaCores(read: ReadText): number {
  const { version1, version2 } = controlGroups('cpu', read);
  const quotas = [
    ...version2.map((group) => read(`${group}/cpu.max`)),
    ...version1.map((group) => `${read(`${group}/cpu.cfs_quota_us`)} ${read(`${group}/cpu.cfs_period_us`)}`),
  ];
  return Math.min(...quotas.map(coresIn));
}

/** @param text "QUOTA PERIOD" */
function coresIn(text: string): number {
  const [quota = 0, period = 0] = text.trim().split(/\s+/).map(Number);
  return quota > 0 && period > 0 ? quota / period : Infinity;
}

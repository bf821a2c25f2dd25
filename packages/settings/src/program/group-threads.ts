import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';

/** The main thread can relay the sends of about seven busy threads. */
const DEFAULT_THREADS_MAX = 8;

/** The value of `groupThreads` 0. One core is left to the main thread and the thread pool. */
export function defaultGroupThreads(cores: number, groups: number): number {
  return Math.max(1, Math.min(groups, Math.floor(cores) - 1, DEFAULT_THREADS_MAX));
}

/** The cores that this process may use. Node 20 does not know the quota of a container or a service. */
export function usableCores(): number {
  return Math.min(availableParallelism(), quotaCores(textOf));
}

/**
 * The smallest quota of this process's control group and of those above it; Infinity if there is none.
 * @param read returns the text of a file, or '' if it is missing
 */
export function quotaCores(read: (path: string) => string): number {
  const groups = read('/proc/self/cgroup');
  const version2 = groupAndParents(/^0::(.*)$/m.exec(groups)?.[1]).map((group) =>
    read(`/sys/fs/cgroup${group}/cpu.max`),
  );
  const version1 = groupAndParents(/^\d+:(?:\w+,)*cpu(?:,\w+)*:(.*)$/m.exec(groups)?.[1]).map((group) =>
    ['quota', 'period'].map((part) => read(`/sys/fs/cgroup/cpu${group}/cpu.cfs_${part}_us`)).join(' '),
  );
  return Math.min(...[...version2, ...version1].map(coresIn));
}

/** Includes the root, because a container may have its own group mounted there. */
function groupAndParents(path = ''): string[] {
  const names = path.replace(/\/$/, '').split('/');
  return names.map((_, at) => names.slice(0, at + 1).join('/'));
}

/** @param text "QUOTA PERIOD" */
function coresIn(text: string): number {
  const [quota = 0, period = 0] = text.trim().split(/\s+/).map(Number);
  return quota > 0 && period > 0 ? quota / period : Infinity;
}

function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

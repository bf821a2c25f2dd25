import { readFileSync } from 'node:fs';

/** Clock ticks per second in /proc, the same on every Linux. */
const TICKS_PER_SECOND = 100;

/** The fields after the name of the program, which may contain spaces; null if /proc does not have the process. */
function statOf(pid: number): string[] | null {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    return stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  } catch {
    return null;
  }
}

/** CPU time of a process over all its threads, in seconds; null if /proc is not available. */
export function cpuSeconds(pid: number): number | null {
  const fields = statOf(pid);
  // User and system time are the 12th and 13th field.
  return fields === null ? null : (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
}

/** Whether a process runs, sleeps or waits for a disk, and so has neither been stopped nor ended; false if /proc is not available. */
export function isActive(pid: number): boolean {
  return ['R', 'S', 'D'].includes(statOf(pid)?.[0] ?? '');
}

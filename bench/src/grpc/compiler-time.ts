import { readdirSync, readFileSync } from 'node:fs';

/** The CPU time that the JIT compilers of a JVM have used; 0 for another program. */
export function compilerSeconds(pid: number): number {
  let nanoseconds = 0;
  for (const thread of readdirSync(`/proc/${pid}/task`)) {
    const read = (file: string): string => readFileSync(`/proc/${pid}/task/${thread}/${file}`, 'utf8');
    try {
      if (/^C\d Compiler/.test(read('comm'))) nanoseconds += Number.parseInt(read('schedstat'), 10);
    } catch {
      // The thread has ended.
    }
  }
  return nanoseconds / 1e9;
}

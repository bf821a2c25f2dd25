import { signalSelf } from '@ledgermq/platform/program';
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import process from 'node:process';

const LOOK_MS = 1_000;

/**
 * `npx ledgermq` and `npm run` start this process through npm, and usually a shell. A signal to npm is passed on, but not SIGKILL. This
 * process therefore stops, as if by SIGTERM, when npm is gone.
 */
export function stopWithNpm(): void {
  if (process.env['npm_command'] === undefined) return;
  const parents = wrappersOf(process.ppid);
  setInterval(() => {
    if (parents.every(isRunning)) return;
    parents.length = 0;
    signalSelf('SIGTERM');
  }, LOOK_MS).unref();
}

/** The parent, and if that is a shell that runs one command, also the process that started it. */
function wrappersOf(parent: number): number[] {
  try {
    const { ppid, command } = existsSync('/proc/self/stat') ? readProc(parent) : askPs(parent);
    return / -c /.test(command) ? [parent, ppid] : [parent];
  } catch {
    return [parent]; // The parent is gone, there is no `ps`, or it has other options.
  }
}

interface ProcessInfo {
  readonly ppid: number;
  readonly command: string;
}

/** Slim container images have /proc, but no `ps`. */
function readProc(pid: number): ProcessInfo {
  const [, ppid] = /^PPid:\s+(\d+)$/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8')) ?? [];
  if (ppid === undefined) throw new Error(`/proc does not name the parent of process ${pid}`);
  return { ppid: Number(ppid), command: readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ') };
}

function askPs(pid: number): ProcessInfo {
  const line = execFileSync('ps', ['-o', 'ppid=,args=', '-p', String(pid)], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'ignore'],
    timeout: 3_000,
  });
  const [, ppid, command = ''] = /^\s*(\d+)\s+(.*)/.exec(line) ?? [];
  return { ppid: Number(ppid), command };
}

function isRunning(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

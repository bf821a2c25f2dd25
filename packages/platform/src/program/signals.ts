import type { ChildProcess } from 'node:child_process';
import { constants } from 'node:os';
import process from 'node:process';
import { CANNOT_PAUSE, system } from '../system/system.ts';

/**
 * Sends a signal to a server that has an IPC channel. Without signals, closing the channel stops the server as SIGTERM does.
 *
 * @throws Error for SIGSTOP on Windows
 */
export function signalServer(child: ChildProcess, signal: NodeJS.Signals): void {
  if (system.hasSignals || signal === 'SIGKILL') child.kill(signal);
  else if (signal === 'SIGSTOP') throw new Error(CANNOT_PAUSE);
  else if (signal !== 'SIGCONT' && child.connected) child.disconnect();
}

/** Calls the listeners of a signal in this process, or ends the process if it has none. */
export function signalSelf(signal: 'SIGTERM' | 'SIGHUP'): void {
  if (system.hasSignals) process.kill(process.pid, signal);
  else if (!process.emit(signal, signal)) process.exit(128 + constants.signals[signal]);
}

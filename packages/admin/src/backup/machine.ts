import type { RestorePorts } from '@ledgermq/broker';
import type { Clock } from '@ledgermq/platform';
import type { Lock } from '../task/execute.ts';

/** The machine on which a backup or a restore runs. All paths are absolute. */
export interface BackupMachine extends Omit<RestorePorts, 'onProgress'> {
  readonly clock: Clock;
  /** Keeps other processes out of a directory until it is released, or this process ends. Creates a missing one, for its owner only. */
  lock(directory: string): Promise<{ release(): Promise<void> }>;
  /** Whether anything accepts connections at "host:port". */
  accepts(address: string): Promise<boolean>;
}

/** @param willChange runs first, so that a directory that it refuses or leaves alone does not even get the files of the lock */
export function directoryLock(
  machine: BackupMachine,
  directory: string,
  willChange: () => Promise<boolean>,
): Lock {
  return {
    async take() {
      const lock = (await willChange()) ? await machine.lock(directory) : null;
      // The lock cannot be lost, and ends with the process at the latest.
      return { check: () => undefined, release: async () => lock?.release().catch(() => undefined) };
    },
  };
}

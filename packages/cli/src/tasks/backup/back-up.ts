import { resolve } from 'node:path';
import { backupChange, plainly, type BackupWish } from '@ledgermq/admin/backup';
import { AdminPorts, IncompleteError, type AdminPortOptions, type Task } from '@ledgermq/admin';
import type { Cluster } from '@ledgermq/client/internal';
import { print } from '../../screen/output.ts';
import { runChange, type TaskOptions } from '../task.ts';
import { localMachine } from './local-machine.ts';

export interface BackupOptions extends TaskOptions, AdminPortOptions, BackupWish {}

/** `ledgermq backup`. */
export function backUp(cluster: Cluster, dir: string, options: BackupOptions): Promise<void> {
  return plainly(async () => {
    const change = backupChange(
      await AdminPorts.find(cluster, options),
      localMachine(),
      resolve(dir),
      options,
    );
    let task: Task | undefined;
    try {
      await runChange({ ...change, plan: async () => (task = await change.plan()) }, options);
    } catch (error) {
      if (error instanceof IncompleteError && options.json && task !== undefined) await printFailure(task);
      throw error;
    }
  });
}

/** Scripts read which groups have failed. */
async function printFailure(task: Task): Promise<void> {
  const steps = task.steps.map(({ description }) => description);
  const { fields } = await task.result();
  print(JSON.stringify({ task: task.title, dryRun: false, steps, warnings: task.warnings, ...fields }));
}

import { resolve } from 'node:path';
import process from 'node:process';
import { CredentialKeys } from '@ledgermq/access';
import {
  existingPart,
  plainly,
  restoreChange,
  type BackupMachine,
  type RestoreTask,
  type RestoreWish,
} from '@ledgermq/admin/backup';
import { UsageError } from '@ledgermq/admin';
import type { BrokerConfig } from '@ledgermq/broker';
import { messageOf } from '@ledgermq/platform/program';
import {
  describeFault,
  openConfigurationFile,
  readBrokerConfiguration,
  readSecretFile,
  thisMachine,
} from '@ledgermq/settings';
import { warn } from '../../screen/output.ts';
import { runChange, type TaskOptions } from '../task.ts';
import { localMachine } from './local-machine.ts';

export interface RestoreOptions extends TaskOptions, Omit<RestoreWish, 'keys'> {
  readonly config: string;
  readonly node?: string;
}

/** `ledgermq restore`, for one node. */
export function restore(dir: string, options: RestoreOptions): Promise<void> {
  return plainly(async () => {
    const machine = localMachine();
    const config = readConfig(options, machine);
    const change = restoreChange(machine, resolve(dir), config, { ...options, keys: keysOf(config) });
    let task: RestoreTask | undefined;
    await runChange({ ...change, plan: async () => (task = await change.plan()) }, options);
    for (const line of task?.findings() ?? []) warn(`warning: ${line}`);
  });
}

/** As the node will read it. */
function readConfig({ config: name, node }: RestoreOptions, { disk }: BackupMachine): BrokerConfig {
  const { settings, faults } = readBrokerConfiguration({
    file: orUsage(`cannot read the configuration "${name}"`, () => openConfigurationFile(name)),
    namesrvAddr: null,
    environment: { ...process.env, LEDGERMQ_NODE_ID: node },
    machine: thisMachine(),
    diskSize: (directory) => disk.totalBytes(existingPart(disk, resolve(directory))),
  });
  if (settings === null) throw new UsageError(faults.map(describeFault).join('; '));
  if (node !== undefined && node !== settings.nodeId)
    throw new UsageError(`"${name}" is the configuration of ${settings.nodeId}, not of ${node}`);
  return { ...settings, dataDir: resolve(settings.dataDir) };
}

function keysOf({
  credentialKeyFile,
  clusterSecretFile,
  clusterSecret,
}: BrokerConfig): CredentialKeys | null {
  const file = credentialKeyFile ?? clusterSecretFile;
  if (file === null) return clusterSecret === null ? null : new CredentialKeys(clusterSecret);
  return orUsage(`cannot use "${file}"`, () => new CredentialKeys(readSecretFile(file)));
}

function orUsage<Value>(problem: string, read: () => Value): Value {
  try {
    return read();
  } catch (error) {
    throw new UsageError(`${problem}: ${messageOf(error)}`);
  }
}

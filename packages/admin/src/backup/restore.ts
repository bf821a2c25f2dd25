import { unreadableUsers, type CredentialKeys } from '@ledgermq/access';
import {
  BackupDirectory,
  inventoryWarnings,
  planRestore,
  requirePlainNames,
  RestoreTarget,
  type BrokerConfig,
  type GroupRestore,
  type RestoredReplica,
  type RestorePlan,
} from '@ledgermq/broker';
import { bytesText, countOf } from '@ledgermq/platform';
import type { Change } from '../task/execute.ts';
import type { Step, Task } from '../task/task.ts';
import { directoryLock, type BackupMachine } from './machine.ts';
import { requireNothingRuns, spaceWarnings, surroundingsWarnings } from './restore-checks.ts';

export interface RestoreWish {
  /** Default: the last backup. */
  readonly toTime?: number;
  /** The new name of a broker group by its name in the backup. */
  readonly rename?: ReadonlyMap<string, string>;
  /** Restores what an incomplete backup has. */
  readonly partial?: boolean;
  /** Those with which the new node will decrypt the secrets of users. */
  readonly keys?: CredentialKeys | null;
}

export interface RestoreTask extends Task {
  /** Warnings that only the restored data reveals. */
  findings(): readonly string[];
}

/** Restores one node. */
export function restoreChange(
  machine: BackupMachine,
  path: string,
  config: BrokerConfig,
  wish: RestoreWish,
): Change<RestoreTask> {
  const plan = (): Promise<RestoreTask> => restoreTask(machine, path, config, wish);
  // A complete restore is only checked, which needs no lock.
  const lock = directoryLock(machine, config.dataDir, async () => (await plan()).steps.length > 0);
  return { name: 'restore', clock: machine.clock, locks: [lock], plan };
}

async function restoreTask(
  machine: BackupMachine,
  path: string,
  config: BrokerConfig,
  { toTime, rename = new Map(), partial = false, keys = null }: RestoreWish,
): Promise<RestoreTask> {
  const { disk } = machine;
  requirePlainNames(config.dataDir, config.groups);
  const backup = BackupDirectory.open(disk, path);
  const plan = planRestore(backup.manifest, config, { time: toTime ?? null, renames: rename, partial });
  const target = new RestoreTarget(config, plan, machine);
  const pending = target.pending();
  const warnings: string[] = [];
  if (pending !== null) {
    await requireNothingRuns(machine, config, backup.manifest);
    const bytes = pending.reduce((sum, group) => sum + group.bytes, 0);
    warnings.push(...plan.warnings, ...spaceWarnings(config, bytes, disk));
  }
  const cautions =
    pending === null
      ? []
      : [...surroundingsWarnings(config, backup.manifest), ...inventoryWarnings(backup.manifest)];
  const findings: string[] = [];
  const brokers: object[] = [];
  const unreadable = new Set<string>();
  const restoreGroup = (one: GroupRestore): Step => ({
    description: describe(one),
    run: async (progress) => {
      const { users, ...counts } = await target.restore(backup, one, (phase, share) =>
        progress(`${phase} the log: ${Math.floor(share * 100)} %`),
      );
      for (const name of unreadableUsers(users, keys)) unreadable.add(name);
      findings.push(...findingsIn(one.group.brokerName, counts));
      brokers.push({ brokerName: one.group.brokerName, time: one.point.time, ...counts });
    },
  });
  const steps: Step[] = [
    { description: `reserve ${config.dataDir}`, run: () => target.begin() },
    ...(pending ?? []).map(restoreGroup),
    {
      description: `allow ${config.nodeId} to start${withoutRetired(plan, config)}`,
      run: () => target.finish(),
    },
  ];
  return {
    title: `restore ${config.nodeId} from ${backup.path}`,
    steps: pending === null ? [] : steps,
    warnings: [...warnings, ...cautions],
    question: warnings.length > 0 ? 'Restore anyway?' : null,
    unmet: async () => target.unmet(),
    result: () => ({
      fields: {
        nodeId: config.nodeId,
        restoreId: plan.id,
        brokers,
        gaps: plan.gaps.map(({ problem }) => problem),
        unreadableUsers: [...unreadable],
      },
      sentence: `${config.nodeId} has ${plan.gaps.length > 0 ? 'the partial ' : ''}restore ${plan.id}; start the nodes when all have this restore`,
    }),
    findings: () => [...findings, ...(unreadable.size === 0 ? [] : [keyAdvice([...unreadable])])],
  };
}

function findingsIn(
  brokerName: string,
  { droppedSettings, undatedChanges }: Omit<RestoredReplica, 'users'>,
): string[] {
  const { extraNamesrvAddr = '', ...counts } = droppedSettings;
  const lines = Object.entries(counts).map(
    ([name, value]) => `${brokerName} had ${name}=${value}; the value of the new file applies`,
  );
  if (extraNamesrvAddr !== '')
    lines.push(
      `${brokerName} was in a migration, and no longer registers with ${extraNamesrvAddr}. What the migration had closed stays closed; ` +
        'if this cluster replaces the original, continue with `ledgermq migrate`',
    );
  if (undatedChanges > 0)
    lines.push(
      `${brokerName} is restored without ${countOf(undatedChanges, 'change')} that may have come before that time: below cluster version 4, ` +
        'deletions of dead letters, rollbacks, recalls and changes of settings have no time',
    );
  return lines;
}

function withoutRetired({ statements }: RestorePlan, { groups }: BrokerConfig): string {
  const names = statements
    .filter((one) => one.kind === 'state' && one.state === 'removed')
    .map(({ name }) => name)
    .filter((name) => groups.some(({ brokerName }) => brokerName === name));
  return names.length === 0 ? '' : `, without the retired ${names.join(', ')}`;
}

function describe({ group, incarnation, point, bytes }: GroupRestore): string {
  const members =
    incarnation === 0 ? '' : ` with the members ${group.members.map(({ id }) => id).join(', ')}`;
  const name = point.brokerName === group.brokerName ? '' : ` under the name ${group.brokerName}`;
  return `restore ${point.brokerName}${name}${members} as of ${new Date(point.time).toISOString()} (up to ${bytesText(bytes)})`;
}

function keyAdvice(users: readonly string[]): string {
  return (
    `this configuration cannot decrypt the secrets of ${countOf(users.length, 'user')}, such as ${users[0]}, and would refuse them. ` +
    "Before you start the cluster, add the original's credential key, or else its cluster secret, as a line to the " +
    'credentialKeyFile of all nodes and name servers. The restore need not be repeated'
  );
}

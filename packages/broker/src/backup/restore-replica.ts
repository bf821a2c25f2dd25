import { join } from 'node:path/posix';
import type { UserRecord } from '@ledgermq/access';
import { silentLogger, type Clock } from '@ledgermq/platform';
import { TERMS_OF_RESTORE } from '@ledgermq/protocol';
import {
  allocateFrame,
  encodeConfiguration,
  ENTRY_HEADER_BYTES,
  EntryKind,
  sealEntry,
  type ConfigurationState,
} from '@ledgermq/raft';
import {
  openMemberFiles,
  SnapshotFiles,
  type Disk,
  type SegmentLog,
  type SegmentLogConfig,
  type StateLevel,
} from '@ledgermq/store';
import { namedTopics } from '../machine/bootstrap.ts';
import { ClusterVersion } from '../machine/cluster-version.ts';
import { encodeCommandBatch, type Command } from '../machine/command.ts';
import { RECORDS_AT } from '../machine/entry-body.ts';
import { rebuildState } from '../node/verification/rebuilt-state.ts';
import { isSnapshotDue } from '../replica/apply/snapshot-schedule.ts';
import { membersOf } from '../replica/replica-parts.ts';
import type { MembershipPolicy } from '../replica/membership/membership-policy.ts';
import { fileOwner } from '../replica/storage/file-owner.ts';
import { replicaFolder } from '../replica/storage/replica-folder.ts';
import { WaitingLog } from '../replica/retention/waiting-log.ts';
import { HELD } from '../service/delay/timer-operations.ts';
import type { BackupDirectory } from './backup-directory.ts';
import { BackupError } from './backup-error.ts';
import { positionAfter } from './entry-stream.ts';
import { cutOf, type LogCut } from './log-cut.ts';
import type { RestorePoint } from './restore-point.ts';

/** The replica that a restore creates. */
export interface NewReplica {
  readonly clusterName: string;
  readonly brokerName: string;
  readonly memberId: string;
  readonly membership: MembershipPolicy;
  /** Has no files of a replica. */
  readonly directory: string;
  readonly log: SegmentLogConfig;
  readonly snapshotIntervalBytes: number;
}

export interface RestorePorts {
  readonly disk: Disk;
  readonly level: (directory: string) => StateLevel;
  readonly clock: Pick<Clock, 'immediate'>;
  /** `share` is from 0 to 1. */
  readonly onProgress: (phase: 'copying' | 'applying', share: number) => void;
}

export interface RestoredReplica extends LogCut {
  readonly timers: number;
  readonly openTransactions: number;
  readonly users: readonly UserRecord[];
  /** The settings that the original had changed at run time, and that do not apply to the new group. */
  readonly droppedSettings: Readonly<Record<string, string>>;
}

/**
 * Creates a replica from a backup: its log, continued by entries that hand the group to its new members, and the state after
 * them. So the replica never runs with the members or addresses of the original group. All members get the same log.
 */
export async function restoreReplica(
  backup: BackupDirectory,
  point: RestorePoint,
  replica: NewReplica,
  ports: RestorePorts,
): Promise<RestoredReplica> {
  const { disk, clock } = ports;
  const { directory } = replica;
  disk.mkdir(directory);
  const { log, hardState } = await openMemberFiles({
    disk,
    logDirectory: join(directory, replicaFolder.log),
    hardStatePath: join(directory, replicaFolder.hardState),
    config: replica.log,
    logger: silentLogger,
    owner: fileOwner(replica.brokerName, replica.memberId),
  });
  const immediate = (fn: () => void): void => clock.immediate(fn);
  let snapshots: SnapshotFiles | null = null;
  try {
    const folder = join(directory, replicaFolder.snapshots);
    snapshots = SnapshotFiles.open({ disk, immediate, logger: silentLogger }, folder);
    await copyBase(backup, point, snapshots, log);
    const cut = await cutOf(backup, point);
    await copyEntries(backup, { ...point, lastIndex: cut.lastIndex }, log, ports);
    appendHandover(log, replica, point.time);
    const { index, term } = log.lastPosition();
    await log.sync();
    log.markCommitted(index);
    hardState.save({ term, votedFor: null, commit: index, memberState: 'full' });
    const restored = { ...cut, ...(await buildState(point, replica, { log, snapshots }, ports)) };
    await disk.syncDirectory(directory);
    return restored;
  } finally {
    snapshots?.close();
    await hardState.settled();
    hardState.close();
    await log.close();
  }
}

async function copyBase(
  backup: BackupDirectory,
  { brokerName, history, base }: RestorePoint,
  snapshots: SnapshotFiles,
  log: SegmentLog,
): Promise<void> {
  if (base === null) return;
  for await (const part of backup.snapshot(brokerName, history, base))
    snapshots.write(base, snapshots.received(base), part);
  await snapshots.complete(base);
  await log.reset(base.position);
}

async function copyEntries(
  backup: BackupDirectory,
  point: RestorePoint,
  log: SegmentLog,
  { onProgress }: RestorePorts,
): Promise<void> {
  const first = log.firstIndex();
  const { brokerName, history, files, lastIndex: last } = point;
  for (const file of files.filter((one) => one.first <= last)) {
    // The checksum of a file is known only at its end.
    for await (const read of backup.entries(brokerName, history, file)) {
      log.append(read.filter(({ index }) => first <= index && index <= last));
      onProgress('copying', (log.lastPosition().index - first + 1) / Math.max(1, last - first + 1));
    }
    await log.sync();
  }
}

/** These entries depend on nothing that differs between the new members. */
function appendHandover(log: SegmentLog, replica: NewReplica, timestamp: number): void {
  const term = log.lastPosition().term + TERMS_OF_RESTORE;
  const append = (kind: EntryKind, body: Uint8Array, bodyAt: number): void => {
    const frame = allocateFrame(bodyAt + body.length).fill(0);
    frame.set(body, ENTRY_HEADER_BYTES + bodyAt);
    const { index, address, hash: prevHash } = log.lastPosition();
    log.append([sealEntry(frame, { index: index + 1, term, kind, address, prevHash })]);
  };
  const topics = namedTopics({ brokerClusterName: replica.clusterName, brokerName: replica.brokerName });
  const batches: Command[][] = [
    [{ type: 'raiseClusterVersion', version: ClusterVersion.CURRENT }],
    [
      { type: 'restoreGroup' },
      ...topics.map((topic) => ({ type: 'putTopic', topic, autoCreate: true, timestamp }) as const),
    ],
  ];
  append(EntryKind.Membership, encodeConfiguration(sorted(replica.membership.initial)), 0);
  for (const commands of batches) append(EntryKind.Data, encodeCommandBatch(commands), RECORDS_AT);
}

/** The files of the members may list them in different orders. */
function sorted(members: ConfigurationState): ConfigurationState {
  return { ...members, voters: members.voters.toSorted(), learners: members.learners.toSorted() };
}

/** Takes snapshots where the group took them, because retention deletes the log only up to one. */
async function buildState(
  point: RestorePoint,
  replica: NewReplica,
  { log, snapshots }: { readonly log: SegmentLog; readonly snapshots: SnapshotFiles },
  { disk, level, clock, onProgress }: RestorePorts,
): Promise<Omit<RestoredReplica, keyof LogCut>> {
  const first = log.firstIndex();
  const upTo = log.lastPosition().index;
  let original: RestoredReplica['droppedSettings'] = {};
  const { derived, machine } = await rebuildState(
    {
      log,
      snapshots,
      ports: { disk, level, immediate: (fn) => clock.immediate(fn), syncedUpTo: () => Promise.resolve() },
      directory: join(replica.directory, replicaFolder.derived),
      owner: fileOwner(replica.brokerName, replica.memberId),
      upTo,
      onProgress: (index) => onProgress('applying', (index - first + 1) / (upTo - first + 1)),
      stops: {
        // The last entry is the one that drops settings.
        after: (entry) => entry.index === upTo - 1 || isSnapshotDue(entry, replica.snapshotIntervalBytes),
        use: async (entry, state) => {
          if (entry.index < upTo) original = state.machine.settings.changed ?? {};
          if (!isSnapshotDue(entry, replica.snapshotIntervalBytes)) return;
          const content = state.derived.exportSnapshot(entry.index);
          try {
            await snapshots.take(positionAfter(entry), membersOf(state.machine, replica), content);
          } finally {
            content.close();
          }
          await snapshots.prune(first);
        },
      },
    },
    point.base,
  );
  try {
    const waiting = new WaitingLog({ log, state: derived, machine, appliedEnd: () => log.endAddress() });
    if (waiting.first(0) < log.startAddress()) throw lacksWaiting(point);
    let isHandingOver = machine.retirement.closed;
    derived.timers.visit(HELD, Infinity, () => !(isHandingOver = true));
    if (isHandingOver && !point.retiring) throw duringRetirement(point);
    const { openCount: openTransactions } = machine.transactions;
    const dropped = Object.entries(original).filter(
      ([name]) => machine.settings.changed?.[name] === undefined,
    );
    return {
      timers: machine.waiting.size,
      openTransactions,
      droppedSettings: Object.fromEntries(dropped),
      users: [...machine.users.records.all()],
    };
  } finally {
    await derived.close();
  }
}

function lacksWaiting({ brokerName, history, time }: RestorePoint): BackupError {
  const next = history.runs.find((run) => run.time > time)?.time ?? time;
  return new BackupError(
    `at that time ${brokerName} had delayed or transactional messages that are older than the backup; ` +
      `restore it to ${new Date(next).toISOString()} or later`,
  );
}

/** Only the points of a run are ordered between the groups; see `clusterPoints`. */
function duringRetirement({ brokerName, history, time }: RestorePoint): BackupError {
  const runs = [history.runs.findLast((run) => run.time < time), history.runs.find((run) => run.time > time)];
  const times = runs.flatMap((run) => (run === undefined ? [] : new Date(run.time).toISOString()));
  return new BackupError(
    `at that time ${brokerName} was handing its messages to other groups, and some could be lost; ` +
      `empty the data directory, and restore the time of a backup run: ${times.join(' or ')}`,
  );
}

import type { LogIndex } from '@ledgermq/raft';
import { historiesOf, reachOf } from './manifest.ts';
import type { History, LogFile, Manifest, SnapshotFile } from './manifest.ts';

/** The part of a backup from which one group is restored. */
export interface RestorePoint {
  readonly brokerName: string;
  readonly history: History;
  /** Null if the log has its first entry. */
  readonly base: SnapshotFile | null;
  /** The first may begin before `base`. */
  readonly files: readonly LogFile[];
  readonly lastIndex: LogIndex;
  readonly time: number;
  /** Entries up to here were made before `time`, whatever clock they show. Of the others, the first with a later time ends the log. */
  readonly certainIndex: LogIndex;
  /** Whether a run found the group like this during its retirement. */
  readonly retiring: boolean;
}

/**
 * The group as it was at a time, or at its last backup; null if the backup does not reach that time. Of two histories that
 * reach it the earlier one counts, because it has what a promotion has discarded since.
 */
export function restorePointOf(
  manifest: Manifest,
  brokerName: string,
  time: number | null,
): RestorePoint | null {
  const histories = historiesOf(manifest, brokerName);
  const history =
    time === null
      ? histories.findLast(({ runs }) => runs.length > 0)
      : histories.find((one) => {
          const reach = reachOf(one);
          return reach !== null && reach.from <= time && time <= reach.to;
        });
  const runs = history?.runs ?? [];
  const after = time === null ? runs.at(-1) : runs.find((run) => run.time >= time);
  if (history === undefined || after === undefined) return null;
  const before = time === null ? after : runs.findLast((run) => run.time <= time);
  const baseIndex = before?.base ?? history.start.index;
  return {
    brokerName,
    history,
    base: history.snapshots.find(({ position }) => position.index === baseIndex) ?? null,
    files: history.files.filter(({ first, end }) => end.index > baseIndex && first <= after.index),
    lastIndex: after.index,
    time: time ?? after.time,
    certainIndex: before?.index ?? baseIndex,
    retiring: before?.index === after.index && (before.retiring || after.retiring),
  };
}

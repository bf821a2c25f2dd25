import { DLQ_TOPIC_PREFIX } from '@ledgermq/protocol';
import type { LogIndex } from '@ledgermq/raft';
import type { Command } from '../machine/command.ts';
import { HELD } from '../service/delay/timer-operations.ts';
import type { BackupDirectory } from './backup-directory.ts';
import { commandsOf, timeOf } from './entry-time.ts';
import type { RestorePoint } from './restore-point.ts';

/**
 * The last entry that a restore takes: the one before the first entry with a later time. The steps of a retirement have no
 * time, and count only if an entry with a time follows them. Otherwise the group might give up messages that the other groups
 * do not have yet.
 */
export async function lastIndexOf(backup: BackupDirectory, point: RestorePoint): Promise<LogIndex> {
  const { brokerName, history, files, lastIndex, certainIndex } = point;
  let last = certainIndex;
  if (last === lastIndex) return last;
  for (const file of files.filter(({ end }) => end.index > certainIndex)) {
    for await (const entries of backup.entries(brokerName, history, file)) {
      for (const entry of entries.filter(({ index }) => index > certainIndex)) {
        const time = timeOf(entry);
        if (entry.index > lastIndex || (time ?? 0) > point.time) return last;
        if (time !== null || (entry.index === last + 1 && !commandsOf(entry).some(isOfRetirement)))
          last = entry.index;
      }
    }
  }
  return last;
}

function isOfRetirement(command: Command): boolean {
  if (command.type === 'removeTimers') return command.timers.some(({ due }) => due >= HELD);
  if (command.type === 'expireMessages') return command.topicName.startsWith(DLQ_TOPIC_PREFIX);
  return command.type === 'setClosed';
}

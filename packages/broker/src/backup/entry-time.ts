import { recordStoreTimestamp } from '@ledgermq/protocol';
import { ENTRY_HEADER_BYTES, EntryKind, type Entry } from '@ledgermq/raft';
import { decodeCommandBatch, type Command } from '../machine/command.ts';
import { locateBody, recordSizeAt } from '../machine/entry-body.ts';

/**
 * The latest time by the master's wall clock in an entry, ms: of messages, consumer offsets, and changes of topics, groups and
 * users. Null if it has none.
 */
export function timeOf(entry: Entry): number | null {
  const { kind, frame } = entry;
  if (kind !== EntryKind.Data) return null;
  const { recordsAt, recordsEnd } = locateBody(frame, ENTRY_HEADER_BYTES);
  let latest = 0;
  for (let at = recordsAt; at < recordsEnd; at += recordSizeAt(frame, at, recordsEnd))
    latest = Math.max(latest, recordStoreTimestamp(frame, at));
  for (const time of commandsOf(entry).flatMap(timesOf)) latest = Math.max(latest, time);
  return latest === 0 ? null : latest;
}

export function commandsOf({ kind, frame }: Entry): readonly Command[] {
  if (kind !== EntryKind.Data) return [];
  const { commandsAt } = locateBody(frame, ENTRY_HEADER_BYTES);
  return commandsAt === frame.length ? [] : decodeCommandBatch(frame.subarray(commandsAt)).commands;
}

function timesOf(command: Command): readonly number[] {
  if (command.type === 'commitOffsets') return command.commits.map(({ timestamp = 0 }) => timestamp);
  if (command.type === 'mergeUsers')
    return command.users.flatMap(({ cells }) => cells.map(({ stamp }) => stamp));
  return 'timestamp' in command ? [command.timestamp] : [];
}

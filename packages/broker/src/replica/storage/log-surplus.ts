import { nextTurn, type Clock, type Logger } from '@ledgermq/platform';
import { ENTRY_HEADER_BYTES, EntryKind, type LogIndex } from '@ledgermq/raft';
import { noPosition, type FolderUsage, type SegmentLog, type SnapshotFiles } from '@ledgermq/store';
import { locateBody, recordSizeAt } from '../../machine/entry-body.ts';

/** Bytes of log read in one event-loop iteration. */
const SLICE_BYTES = 1_048_576;
/** Only an operator deletes surplus entries. Above this size a warning is logged. */
const QUARANTINE_BYTES_MAX = 10_737_418_240;

export interface SurplusPorts {
  readonly log: Pick<
    SegmentLog,
    'entries' | 'firstIndex' | 'lastPosition' | 'endAddress' | 'positionAt' | 'cutSurplus' | 'reset'
  >;
  readonly snapshots: Pick<SnapshotFiles, 'list' | 'reject'>;
  readonly clock: Pick<Clock, 'immediate'>;
  readonly logger: Logger;
  /** Size of the quarantined data of the log. */
  readonly quarantined: () => Promise<FolderUsage>;
  /** Counts messages. */
  readonly surplus: { add(messages: number): void };
}

/**
 * Quarantines the entries of this log from `from` on, because a slave without them was promoted to master. Their
 * messages are counted, and never delivered or deleted. If the log starts after `from`, neither it nor its snapshots
 * have anything in common with the log of the new master. It is then emptied, and the new master sends everything.
 */
export async function quarantineSurplus(from: LogIndex, ports: SurplusPorts): Promise<void> {
  const { log, snapshots, logger } = ports;
  const first = Math.max(from, log.firstIndex());
  const keepsNothing = from < log.firstIndex();
  const last = log.lastPosition().index;
  if (first > last && !keepsNothing) return;
  const bytes = log.endAddress() - (log.positionAt(first - 1)?.address ?? 0);
  const messages = await countMessages(first, last, ports);
  // No snapshot that contains these entries may remain.
  for (const { position } of [...snapshots.list()])
    if (keepsNothing || position.index >= first) snapshots.reject(position.index);
  await log.cutSurplus(first);
  if (keepsNothing) await log.reset(noPosition);
  ports.surplus.add(messages);
  logger.error(
    keepsNothing
      ? 'quarantined the whole log, which only the replaced master had'
      : 'quarantined entries that only the replaced master had',
    { first, last, messages, bytes },
  );
  const { bytes: kept } = await ports.quarantined();
  if (kept > QUARANTINE_BYTES_MAX) {
    logger.warn(
      'quarantine is too large, examine it with "ledgermq store quarantine" and delete what is not needed',
      {
        bytes: kept,
        limit: QUARANTINE_BYTES_MAX,
      },
    );
  }
}

async function countMessages(first: LogIndex, last: LogIndex, { log, clock }: SurplusPorts): Promise<number> {
  let messages = 0;
  for (let from = first; from <= last;) {
    const entries = log.entries(from, last + 1, SLICE_BYTES);
    for (const { kind, frame } of entries) if (kind === EntryKind.Data) messages += recordsIn(frame);
    from += entries.length;
    await nextTurn(clock);
  }
  return messages;
}

function recordsIn(frame: Buffer): number {
  const { recordsAt, recordsEnd } = locateBody(frame, ENTRY_HEADER_BYTES);
  let count = 0;
  for (let at = recordsAt; at < recordsEnd; at += recordSizeAt(frame, at, recordsEnd)) count += 1;
  return count;
}

import { ENTRY_RECORDS_MAX, type AppliedEntry, type EntryPlace } from '@ledgermq/protocol';
import { ENTRY_HEADER_BYTES, EntryKind, type Entry } from '@ledgermq/raft';
import type { SegmentLog } from '@ledgermq/store';
import { locateBody, recordSizeAt } from '../../machine/entry-body.ts';

type Log = Pick<SegmentLog, 'entries' | 'firstIndex' | 'indexAt'>;

const KINDS = {
  [EntryKind.NoOp]: 'no-op',
  [EntryKind.Membership]: 'membership',
  [EntryKind.Data]: 'data',
} as const;

/** Describes an entry up to `appliedIndex`; null if there is none. Each step may read from a file. */
export function* appliedEntry(
  log: Log,
  appliedIndex: number,
  place: EntryPlace,
): Generator<void, AppliedEntry | null> {
  const index = 'index' in place ? place.index : log.indexAt(place.offset);
  yield;
  if (index === null || index < log.firstIndex() || index > appliedIndex) return null;
  const [entry] = log.entries(index, index + 1, Infinity);
  if (entry === undefined) return null;
  const { term, kind, hash, frame } = entry;
  return { index, term, kind: KINDS[kind], bytes: frame.length, hash, ...recordsOf(entry) };
}

function recordsOf({ kind, frame, address }: Entry): Pick<AppliedEntry, 'records' | 'addresses'> {
  const addresses: number[] = [];
  let records = 0;
  if (kind !== EntryKind.Data) return { records, addresses };
  const { recordsAt, recordsEnd } = locateBody(frame, ENTRY_HEADER_BYTES);
  for (let at = recordsAt; at < recordsEnd; at += recordSizeAt(frame, at, recordsEnd)) {
    records += 1;
    if (records <= ENTRY_RECORDS_MAX) addresses.push(address + at);
  }
  return { records, addresses };
}

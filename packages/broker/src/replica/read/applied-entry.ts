import { ENTRY_RECORDS_MAX, type AppliedEntry, type EntryPlace } from '@ledgermq/protocol/internal';
import { ENTRY_HEADER_BYTES, EntryKind, type Entry, type LogStorage } from '@ledgermq/raft';
import { locateBody, recordSizeAt } from '../../machine/entry-body.ts';

type Log = Pick<LogStorage, 'entries' | 'firstIndex' | 'positionAt'>;

const KINDS = {
  [EntryKind.NoOp]: 'no-op',
  [EntryKind.Membership]: 'membership',
  [EntryKind.Data]: 'data',
} as const;

/** Describes an entry up to `appliedIndex`; null if there is none. Each step reads at most once from a file. */
export function* appliedEntry(
  log: Log,
  appliedIndex: number,
  place: EntryPlace,
): Generator<void, AppliedEntry | null> {
  const index = 'index' in place ? place.index : yield* indexAt(log, appliedIndex, place.offset);
  if (index < log.firstIndex() || index > appliedIndex) return null;
  const [entry] = log.entries(index, index + 1, Infinity);
  if (entry === undefined) return null;
  if ('offset' in place && place.offset < entry.address) return null;
  const { term, kind, hash, frame } = entry;
  return { index, term, kind: KINDS[kind], bytes: frame.length, hash, ...recordsOf(entry) };
}

/** The first entry that ends after the address; the one after `last` if there is none. */
function* indexAt(log: Log, last: number, address: number): Generator<void, number> {
  let [low, high] = [log.firstIndex(), last + 1];
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    // The beginning of the log may be deleted between two steps.
    if ((log.positionAt(middle)?.address ?? 0) > address) high = middle;
    else low = middle + 1;
    yield;
  }
  return low;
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

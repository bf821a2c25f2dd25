import {
  bytesMatch,
  locateRecord,
  ProtocolError,
  recordStoreTimestamp,
  recordSysFlag,
  recordTotalSize,
  SysFlag,
  SystemTopic,
  type RecordParts,
} from '@ledgermq/protocol';
import { ENTRY_HEADER_BYTES, EntryKind, type Entry } from '@ledgermq/raft';
import { hashKeyOfAllTopics, hashKeyOfTopic, hashTopic } from '@ledgermq/store';
import { locateBody, recordSizeAt } from '../../machine/entry-body.ts';
import { labelOfRecord, WAITING_LABEL } from './key-labels.ts';
import { RecordKeys } from './record-keys.ts';

const keys = new RecordKeys();
const RUNS: Buffer = Buffer.from(SystemTopic.RUNS);
const LEASED: Buffer = Buffer.from(SystemTopic.LEASED);

/** Raise it when `visitKeys` passes other keys or hashes. An index of another scheme is rebuilt. */
export const KEY_SCHEME = 1;
/** For `hashKeyOfAllTopics`: the keys of the application, the ids of inputs, and once more the keys of messages that wait. */
export const KeySeed = { KEY: 0, INPUT: 0x100, WAITING: 0x200 } as const;

/** Receives one key: its hash, the log address and store time of the message, and the label of the entry. */
export type KeySink = (hash: number, address: number, storeTimestamp: number, label: number) => void;

/**
 * Passes the keys of all messages in an entry to `sink`. This includes repeated sends that the state machine did not
 * store; a search rejects them when it reads the records.
 */
export function visitKeys({ kind, frame, address }: Entry, sink: KeySink): void {
  if (kind !== EntryKind.Data) return;
  const { recordsAt, recordsEnd } = locateBody(frame, ENTRY_HEADER_BYTES);
  visitRecords(frame, address, recordsAt, recordsEnd, sink);
}

function visitRecords(frame: Buffer, address: number, from: number, end: number, sink: KeySink): void {
  for (let at = from; at < end;) {
    const parts = locate(frame, at);
    // The state machine rejects such an entry.
    if (parts === null) return;
    // The keys of relocated messages lead to their copies.
    if (parts.topicBytes === RUNS.length && bytesMatch(frame, parts.topicAt, RUNS))
      visitRecords(frame, address, parts.bodyAt, parts.bodyAt + parts.bodyBytes, sink);
    keys.scan(frame, parts.propertiesAt, parts.propertiesBytes);
    if (
      (keys.countWithOthers > 0 || keys.inputBytes > 0) &&
      (recordSysFlag(frame, at) & SysFlag.TRANSACTION_MASK) !== SysFlag.TRANSACTION_ROLLBACK
    ) {
      const topicHash = hashTopic(frame, parts.topicAt, parts.topicBytes);
      const storeTimestamp = recordStoreTimestamp(frame, at);
      for (let number = 0; number < keys.count; number += 1) {
        const hash = hashKeyOfTopic(topicHash, frame, keys.at(number), keys.bytes(number));
        sink(hash, address + at, storeTimestamp, 0);
      }
      if (parts.topicBytes === LEASED.length && bytesMatch(frame, parts.topicAt, LEASED))
        visitKept(frame, parts.bodyAt, address + at, sink);
      else visitInAllTopics(frame, parts, topicHash, address + at, storeTimestamp, sink);
    }
    at += recordTotalSize(frame, at);
  }
}

/** A message that was on lease when it was relocated is the body of the record at the address. */
function visitKept(frame: Buffer, at: number, address: number, sink: KeySink): void {
  const parts = locate(frame, at);
  if (parts === null) return;
  keys.scan(frame, parts.propertiesAt, parts.propertiesBytes);
  const topicHash = hashTopic(frame, parts.topicAt, parts.topicBytes);
  visitInAllTopics(frame, parts, topicHash, address, recordStoreTimestamp(frame, at), sink);
}

/** The keys of the last scanned record by which it is found without its topic. */
function visitInAllTopics(
  frame: Buffer,
  parts: RecordParts,
  topicHash: number,
  address: number,
  storeTimestamp: number,
  sink: KeySink,
): void {
  const { countWithOthers, inputAt, inputBytes } = keys;
  const first = keys.hasUniqKey ? 1 : 0;
  if (first === countWithOthers && inputBytes === 0) return;
  const label = labelOfRecord(frame, parts, topicHash);
  for (let number = first; number < countWithOthers; number += 1) {
    const at = keys.at(number);
    const bytes = keys.bytes(number);
    sink(hashKeyOfAllTopics(KeySeed.KEY, frame, at, bytes), address, storeTimestamp, label);
    // The timers of a frequent key are found without passing all its messages.
    if (label >= WAITING_LABEL)
      sink(hashKeyOfAllTopics(KeySeed.WAITING, frame, at, bytes), address, storeTimestamp, label);
  }
  if (inputBytes > 0)
    sink(hashKeyOfAllTopics(KeySeed.INPUT, frame, inputAt, inputBytes), address, storeTimestamp, label);
}

/** The number of messages in an entry that has been applied. */
export function countRecords({ kind, frame }: Entry): number {
  if (kind !== EntryKind.Data) return 0;
  const { recordsAt, recordsEnd } = locateBody(frame, ENTRY_HEADER_BYTES);
  let count = 0;
  for (let at = recordsAt; at < recordsEnd; at += recordSizeAt(frame, at, recordsEnd)) count += 1;
  return count;
}

function locate(frame: Buffer, at: number): RecordParts | null {
  try {
    return locateRecord(frame, at);
  } catch (error) {
    if (error instanceof ProtocolError) return null;
    throw error;
  }
}

import { ENTRY_HEADER_BYTES, RaftError, decodeEntry } from '@ledgermq/raft';
import type { Entry, LogPosition } from '@ledgermq/raft';
import type { DiskFile } from '../../disk/disk.ts';
import { FileWindow } from '../../disk/file-window.ts';
import { unknownFormat } from '../../disk/header-format.ts';
import { frameMagic, readFrameHeader, unknownEntryVersion } from '../frame-header.ts';
import type { FrameHeader } from '../frame-header.ts';
import { SEGMENT_HEADER_BYTES } from '../segment-header.ts';

/**
 * Why a scan stopped before the end of the file.
 * - 'header': no valid entry header, or not enough data for one.
 * - 'truncated': a valid header, but the file ends within the body.
 * - 'body': a complete entry whose body does not match its checksum.
 * - 'chain': a complete, valid entry that does not continue the previous one.
 */
export type ScanFault = 'header' | 'truncated' | 'body' | 'chain';

export interface ScanResult {
  /** Position after the last valid entry. */
  readonly end: LogPosition;
  /** The error after it, or null at the end of the file. */
  readonly fault: ScanFault | null;
  readonly entryCount: number;
  readonly fileBytes: number;
}

/** The part of a segment file to scan. */
export interface ScanRange {
  /** Log address of the start of the file. */
  readonly base: number;
  /** Start of the scan. With `anyHash` the previous hash is unknown. */
  readonly from: LogPosition;
  readonly anyHash?: boolean;
  /** Log address of the end of the segment, if another one follows. */
  readonly end?: number;
}

/**
 * Reads a segment file, verifies header, body and hash chain of each entry, and passes the valid ones to `visit`. Their
 * frames are views that are valid during the call only. Throws FORMAT_UNKNOWN at an entry of another version.
 */
export function scanEntries(
  file: DiskFile,
  { base, from, anyHash = false, end: endAddress = Infinity }: ScanRange,
  chunkBytes: number,
  visit: (entry: Entry) => void,
): ScanResult {
  const fileBytes = Math.min(file.size(), endAddress - base + SEGMENT_HEADER_BYTES);
  const window = new FileWindow(file, chunkBytes);
  let end = from;
  let entryCount = 0;
  const stop = (fault: ScanFault | null): ScanResult => ({ end, fault, entryCount, fileBytes });
  for (;;) {
    const offset = end.address - base + SEGMENT_HEADER_BYTES;
    if (offset >= fileBytes) return stop(null);
    const header = readFrameHeader(window.view(offset, ENTRY_HEADER_BYTES), 0);
    if (header === null) {
      const version = unknownEntryVersion(window.view(offset, ENTRY_HEADER_BYTES));
      if (version !== null) throw unknownFormat(file.path, `log entries of version ${version}`);
      return stop('header');
    }
    const continues =
      header.index === end.index + 1 &&
      header.address === end.address &&
      (header.prevHash === end.hash || (anyHash && entryCount === 0)) &&
      header.term >= end.term;
    if (!continues) return stop('chain');
    if (offset + header.length > fileBytes) return stop('truncated');
    const entry = decodeBody(window.view(offset, header.length));
    if (entry === null) return stop('body');
    visit(entry);
    entryCount += 1;
    end = { index: entry.index, term: entry.term, address: end.address + header.length, hash: entry.hash };
  }
}

/**
 * The first complete and valid entry after file offset `offset` that is at the address in its header and comes after the
 * entry `after`; null if there is none before `end`. It proves that writes made after the ones at `offset` are present. The
 * frame must not be kept.
 */
export function findEntryBehind(
  file: DiskFile,
  { base, end = Infinity }: Pick<ScanRange, 'base' | 'end'>,
  offset: number,
  after: number,
  chunkBytes: number,
): FrameHeader | null {
  const fileBytes = Math.min(file.size(), end - base + SEGMENT_HEADER_BYTES);
  const window = new FileWindow(file, chunkBytes);
  const bodies = new FileWindow(file, chunkBytes);
  const step = Math.max(1, chunkBytes - ENTRY_HEADER_BYTES + 1);
  for (let at = offset + 1; at < fileBytes; at += step) {
    // Consecutive views overlap by a header less one byte, so that every header is completely within one of them.
    const view = window.view(at, Math.min(chunkBytes, fileBytes - at));
    for (let hit = view.indexOf(frameMagic); hit >= 0; hit = view.indexOf(frameMagic, hit + 1)) {
      const header = readFrameHeader(view, hit);
      if (header === null || header.address !== base + at + hit - SEGMENT_HEADER_BYTES) continue;
      if (header.index <= after || at + hit + header.length > fileBytes) continue;
      if (decodeBody(bodies.view(at + hit, header.length)) !== null) return header;
    }
  }
  return null;
}

function decodeBody(bytes: Buffer): Entry | null {
  try {
    return decodeEntry(bytes, 0, { verifyBody: true });
  } catch (error) {
    if (error instanceof RaftError) return null;
    throw error;
  }
}

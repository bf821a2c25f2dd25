import { EntryKind, promotedBetween, type Entry, type LogPosition } from '@ledgermq/raft';
import { requireChain } from './entry-chain.ts';
import { StoreError, hasCode } from '../disk/errors.ts';
import type { HintStore } from './hints/hint-store.ts';
import { hintGrainOf } from './hints/segment-hints.ts';
import type { LogDurability } from './log-durability.ts';
import type { LogReader } from './log-reader.ts';
import { segmentBase, segmentFileName } from './segment-header.ts';
import { Segment } from './segment.ts';
import type { SegmentFileWorker } from './segment-file-worker.ts';
import type { SegmentList } from './segment-list.ts';
import type { Quarantine } from '../disk/quarantine.ts';
import type { QuarantineReason } from '../disk/store-metrics.ts';
import type { LogOpening } from './log-opening.ts';

export interface LogTailParts extends LogOpening {
  readonly segments: SegmentList;
  readonly reader: LogReader;
  readonly durability: LogDurability;
  readonly aside: Quarantine;
  readonly fileWorker: SegmentFileWorker;
  readonly hints: HintStore;
}

/**
 * Appends to the end of the log and truncates it. No position of a file is written twice, with one exception: an append
 * that failed on a full disk was removed, and the removal was synced.
 *
 * When a leader of a later term replaces entries, the old file is not overwritten. The log continues in a new segment that
 * starts at the point of truncation, and the old file is trimmed in the background.
 */
export class LogTail {
  readonly #parts: LogTailParts;
  #last: LogPosition;

  /** See `SegmentLog.refuseAppends`. */
  refuses: ((entry: Entry) => boolean) | null = null;

  constructor(parts: LogTailParts, last: LogPosition) {
    this.#parts = parts;
    this.#last = last;
  }

  /** Position after the last entry. */
  get last(): LogPosition {
    return this.#last;
  }

  /** As `SegmentLog.append`. */
  append(entries: readonly Entry[]): void {
    const first = entries[0];
    if (first === undefined) return;
    const before = this.#positionBefore(first.index);
    requireChain(before, entries);
    this.#requireMarked(entries);
    let refusal: StoreError | null;
    try {
      if (before.index < this.#last.index) this.#cutBehind(before);
      refusal = entries.some(this.#isRefused) ? this.#refusal() : this.#appendRuns(entries, before);
    } catch (error) {
      throw this.#parts.durability.fail('append', error);
    }
    if (refusal !== null) throw refusal;
  }

  readonly #isRefused = (entry: Entry): boolean =>
    this.refuses !== null && isData(entry) && this.refuses(entry);

  /** The number of leading entries that fit into the last segment; 0 if they replace entries, which ends that segment too. */
  appendableCount(entries: readonly Entry[]): number {
    const [first] = entries;
    const last = this.#parts.segments.last();
    if (first === undefined || first.index <= this.#last.index) return 0;
    if (last?.isActive !== true) return 1;
    return this.#isFull(last, first) ? 0 : this.#runEnd(last, entries, 0);
  }

  /** A snapshot at `position` replaced all entries: removes them and quarantines their files. */
  restart(position: LogPosition): void {
    const { segments, cache, durability, reader } = this.#parts;
    // The log may contain entries of a fixed master that was replaced without them.
    const reason = promotedBetween(this.#last.term, position.term) ? 'surplus' : 'replaced';
    this.#last = position;
    reader.forgetFrom(0);
    cache.reset(position.address);
    const { disk, directory, aside } = this.#parts;
    try {
      const replaced = segments.restart(position);
      for (const segment of replaced) segment.close();
      this.#parts.hints.dropped(replaced);
      for (const name of disk.list(directory)) {
        if (segmentBase(name) !== null) aside.takeFile(name, reason);
      }
      durability.noteNameChange();
    } catch (error) {
      // The new mark is durable: the files are leftovers of an earlier generation, wherever they are.
      throw durability.fail('quarantine segments', error);
    }
  }

  #positionBefore(index: number): LogPosition {
    if (index > this.#last.index + 1) {
      throw new StoreError('LOG_GAP', `entry ${index} does not follow the last entry, ${this.#last.index}`, {
        index,
      });
    }
    const position = index === this.#last.index + 1 ? this.#last : this.#parts.reader.positionAt(index - 1);
    if (position === null) {
      throw new StoreError('LOG_COMPACTED', `entry ${index} is before the first entry`, { index });
    }
    // A log that lost its end accepts marked entries again, but never truncates an existing one.
    if (index <= this.#last.index && index <= this.#parts.durability.marked.upTo.index) {
      throw new StoreError('ENTRY_CHAIN_BROKEN', `entry ${index} is marked as committed`, { index });
    }
    return position;
  }

  /** A log that lost its end accepts only the entries that the mark covers, and no others. */
  #requireMarked(entries: readonly Entry[]): void {
    const { upTo } = this.#parts.durability.marked;
    if (this.#last.index >= upTo.index) return;
    const first = entries[0]?.index ?? 0;
    const marked = entries[upTo.index - first];
    if (marked !== undefined && marked.hash !== upTo.hash) {
      const text = `entry ${marked.index} is not the one marked as committed`;
      throw new StoreError('ENTRY_CHAIN_BROKEN', text, { index: marked.index });
    }
  }

  /** Returns the error if the disk is full, after removing everything. Throws final errors. */
  #appendRuns(entries: readonly Entry[], before: LogPosition): StoreError | null {
    for (let from = 0; from < entries.length;) {
      this.#endSegmentIfFull(entries[from]);
      try {
        const segment = this.#writableSegment();
        const to = this.#runEnd(segment, entries, from);
        this.#appendRun(segment, from === 0 && to === entries.length ? entries : entries.slice(from, to));
        from = to;
      } catch (error) {
        if (!hasCode(error, 'DISK_FULL')) throw error;
        this.#takeBack(before);
        return error;
      }
    }
    return null;
  }

  #refusal(): StoreError {
    const { directory } = this.#parts;
    return new StoreError(
      'DISK_FULL',
      `the remaining disk space is reserved, the log in ${directory} may not use it`,
      {
        file: directory,
      },
    );
  }

  #endSegmentIfFull(entry: Entry | undefined): void {
    const last = this.#parts.segments.last();
    if (last === undefined || !last.isActive || !this.#isFull(last, entry)) return;
    if (last.isDirty) last.syncNow();
    last.seal();
  }

  /** An empty segment takes an entry of any size. */
  #isFull(segment: Segment, entry: Entry | undefined): boolean {
    if (segment.lastIndex === segment.start.index) return false;
    return segment.fileBytes + (entry?.frame.length ?? 0) > this.#parts.config.segmentBytes;
  }

  #writableSegment(): Segment {
    const { segments, durability, disk, directory, files, config, hints } = this.#parts;
    const last = segments.last();
    if (last?.isActive === true) return last;
    const { generation, owner } = durability.marked;
    const header = { start: this.#last, generation, owner };
    const segment = Segment.create(disk, directory, header, files, hintGrainOf(config));
    hints.watch(segment);
    if (last !== undefined) hints.completed(last);
    durability.noteNameChange();
    segments.push(segment);
    segments.thin(config.denseEntriesMax, config.sparseIntervalBytes);
    return segment;
  }

  /** Number of entries, starting at `from`, that fit into the segment: at least one. */
  #runEnd(segment: Segment, entries: readonly Entry[], from: number): number {
    let bytes = segment.fileBytes + (entries[from]?.frame.length ?? 0);
    let to = from + 1;
    for (; to < entries.length; to += 1) {
      bytes += entries[to]?.frame.length ?? 0;
      if (bytes > this.#parts.config.segmentBytes) break;
    }
    return to;
  }

  /**
   * The tail cache copies every frame anyway, so that the copies are contiguous. Writing that range is cheaper than joining
   * the frames again, or passing a list of them to the system.
   */
  #appendRun(segment: Segment, entries: readonly Entry[]): void {
    const { cache } = this.#parts;
    const { address } = this.#last;
    for (const entry of entries) cache.append(entry.frame);
    const bytes = cache.end() - address;
    const parts = cache.holds(address, bytes)
      ? cache.views(address, bytes)
      : entries.map((entry) => entry.frame);
    segment.append(entries, parts);
    this.#last = segment.positionAt(segment.lastIndex);
  }

  /** After DISK_FULL: removes all parts of the append from memory and files. */
  #takeBack(before: LogPosition): void {
    const { disk, directory, segments, aside, fileWorker } = this.#parts;
    // If the header did not fit, the segment's file was created, but the segment is not in the list.
    const unfinished = segmentFileName(this.#last.address);
    let moved = false;
    if (segments.last()?.name !== unfinished && disk.list(directory).includes(unfinished)) {
      aside.takeFile(unfinished, 'refused');
      moved = true;
    }
    for (let last = segments.last(); last !== undefined; last = segments.last()) {
      if (last.start.index <= before.index) break;
      segments.pop();
      this.#quarantineSegment(last, 'refused');
      moved = true;
    }
    // A crash must not restore a later segment after the earlier one was truncated.
    if (moved) disk.syncDirectoryNow(directory);
    const last = segments.last();
    if (last !== undefined && (last.isActive || last.lastIndex > before.index)) last.takeBack(disk, before);
    this.#goBackTo(before);
    fileWorker.pruneLater();
  }

  #cutBehind(position: LogPosition): void {
    const { disk, directory, logger, segments, durability, fileWorker } = this.#parts;
    const staying = segments.all().findLast((segment) => segment.start.address < position.address);
    durability.lowerTailNow(staying?.start.address ?? null);
    let moved = false;
    for (let last = segments.last(); last !== undefined; last = segments.last()) {
      if (last === staying) break;
      segments.pop();
      this.#quarantineSegment(last, 'conflict');
      moved = true;
    }
    const last = segments.last();
    if (last !== undefined && last.end > position.address) {
      if (last.isDirty) last.syncNow();
      last.forgetFrom(position);
      last.seal();
      fileWorker.trimLater(last);
    }
    // If a crash restored the truncated segments, they would conflict with the entries that replace them.
    if (moved) disk.syncDirectoryNow(directory);
    this.#goBackTo(position);
    fileWorker.pruneLater();
    logger.info('log truncated after an entry', { index: position.index, address: position.address });
  }

  #quarantineSegment(segment: Segment, reason: QuarantineReason): void {
    const { aside, durability } = this.#parts;
    segment.close();
    this.#parts.hints.dropped([segment]);
    aside.takeFile(segment.name, reason);
    durability.noteNameChange();
  }

  #goBackTo(position: LogPosition): void {
    const { cache, durability, reader } = this.#parts;
    this.#last = position;
    reader.forgetFrom(position.address);
    durability.lower(position.index);
    cache.cut(position.address);
    // The ring may no longer contain the bytes before the truncation.
    if (cache.end() !== position.address) cache.reset(position.address);
  }
}

/** Elections and membership changes need little space, and without a leader the group could not even be read. */
function isData(entry: Entry): boolean {
  return entry.kind === EntryKind.Data;
}

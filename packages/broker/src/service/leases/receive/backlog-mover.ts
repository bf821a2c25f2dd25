import type { Buffer } from 'node:buffer';
import { recordQueueOffset, recordTotalSize } from '@ledgermq/protocol';
import { Since } from '../../../machine/cluster-version.ts';
import type { CommandOf } from '../../../machine/command.ts';
import { machineLimits } from '../../../machine/machine-limits.ts';
import {
  endOf,
  firstOf,
  isSameSelection,
  messagesIn,
  seekIn,
  type FilterBacklog,
} from '../../../machine/tables/leases/filter-backlogs.ts';
import { CursorKind, cursorIdOf, type CursorName } from '../../../machine/tables/leases/key-cursors.ts';
import { Order } from '../../../machine/tables/leases/lease-rows.ts';
import type { GroupQueue, LeasedQueue } from '../../../machine/tables/leases/leased-queue.ts';
import type { SetAsideMarks } from '../../../machine/tables/leases/set-aside-marks.ts';
import type { GroupPort, MessageFilter, ReadLimits } from '../../../replica/group-port.ts';
import { tagCursorOf, type KeyOfRecord } from '../../keys/key-cache.ts';
import type { KeyHold } from '../../keys/key-holds.ts';
import { KeptMessages, type BacklogProgress, type Sweep } from '../subscriptions/backlog-progress.ts';
import type { GroupSubscription } from '../subscriptions/group-subscription.ts';
import type { NamedFilter, Selections } from '../subscriptions/selections.ts';
import { isKeyList, WaitingKeys } from '../subscriptions/waiting-keys.ts';
import type { Records } from './receive-reader.ts';

type Move = CommandOf<'moveBacklogs'>;

/** A command that a round has planned for the backlogs of one queue. */
export interface PlannedMove {
  readonly command: Move;
  /** Messages that retention has deleted from the backlogs. */
  readonly loss: { readonly count: number; readonly firstOffset: number } | null;
  /** Records the progress of the move. Must be called if the lease table accepts the command. */
  readonly accepted: () => void;
}

/** Whether a receive with this filter had room left in the round. */
export type HasRoom = (filter: MessageFilter | null) => boolean;

/** The part of `QueueView` that a mover uses. */
interface MovedQueue {
  readonly groupQueue: GroupQueue;
  readonly subscription: GroupSubscription;
  readonly keyOf: KeyOfRecord;
  readonly order: number;
  readonly minOffset: number;
  readonly purgedEnd: number;
  readonly waitingSize: number;
  readonly setAside: { readonly marks: SetAsideMarks } | null;
  readonly round: {
    readonly inputs: {
      readonly replica: GroupPort;
      readonly order: number;
      readonly hold: KeyHold | null;
      readonly now: number;
    };
    readonly budget: { spend(messages: number, bytes: number): void };
    readonly results: { readonly moves: PlannedMove[] };
  };
  room(): number;
  useRoom(bytes: number): void;
  heldFrom(key: number): number;
  endFrom(offset: number): number;
  read(offset: number, limits: ReadLimits): Records | null;
  isSetAside(records: Buffer, at: number): boolean;
  isInBacklog(records: Buffer, at: number): boolean;
}

const READ = { countMax: 256, bytesMax: 1_048_576 };
/**
 * The work of one step, in the units of `RoundBudget.spend`. A step may do this work even in a spent round,
 * so that busy receives cannot stall it.
 */
const STEP = { messages: 1_024, bytes: 2_097_152, messageNs: 1_000, scannedPerMessage: 8 };
/** Messages that one step brings back, and that wait in rows before receives ask for them. */
const BATCH = 512;
/** The rows before a reader's position up to which messages are brought back even at a limit on leases. */
const ROWS_AT_LIMIT = 64;
/**
 * The rows of a queue up to which more messages are brought back for receives that find only busy keys. The
 * number is below `WAITING_ROWS_MAX`, so that runs go on.
 */
const SEARCHED_ROWS_MAX = 8_000;
/** The number of backlogs in a queue from which those with an outdated selection are merged into the present ones. */
const MERGED_FROM = machineLimits.queueBacklogsMax / 2;
/** The number of ranges after which a sweep lists the keys that wait. */
const RANGES_BEFORE_KEYS = 16;
const NO_CHANGE = { advanced: [], kept: [], removedRows: [], relieved: [], offsets: [], keys: [], tags: [] };

/**
 * Moves the messages of one queue into and out of its backlogs, by one step in a round.
 *
 * Receives add new messages to a backlog themselves. Three other moves need the log:
 * - Messages that waited in rows or at cursors when their filter was set aside are swept into a backlog.
 * - For a filter with members, its next messages are brought back to rows or cursors, where receives find them as usual.
 * - The backlog of a filter that has ended is swept into those of the filters that accept its messages too.
 *
 * Each step is one command, so a message is always in exactly one place. A sweep ends a range at each message that fits its selection
 * but is not kept, so that acknowledged messages do not come again. If that takes many ranges, it narrows the selection to the `WaitingKeys`.
 *
 * Example: `viewed` is set aside while offsets 4, 5 and 9 wait for it, 6 was `paid`, and it has acknowledged 7. The sweep keeps the ranges
 * from 4 to 6 and from 9 to 10. When a member for `viewed` returns, the three messages get rows again.
 */
export class BacklogMover {
  readonly #queue: MovedQueue;
  readonly #leased: LeasedQueue;
  readonly #selections: Selections;
  readonly #progress: BacklogProgress;
  /** The messages and bytes of `STEP` that this step has used. */
  #messages = 0;
  #bytes = 0;

  constructor(queue: MovedQueue, leased: LeasedQueue, selections: Selections, progress: BacklogProgress) {
    this.#queue = queue;
    this.#leased = leased;
    this.#selections = selections;
    this.#progress = progress;
  }

  /**
   * The offset from which backlogs may have messages for receives with this filter. Without the argument, the
   * lowest such offset of any member.
   */
  positionOf(filter?: MessageFilter | null): number {
    let position = Infinity;
    if (this.#leased.backlogs.all.length === 0) return position;
    for (const [reader, own] of this.#selections.present())
      if (filter === undefined || own === filter) position = Math.min(position, this.#positionOf(reader));
    return position;
  }

  /** Whether the next step would bring back messages for a receive with this filter that has room. */
  mayHaveMore(filter: MessageFilter | null): boolean {
    const queue = this.#queue;
    const isBehind = this.positionOf(filter) < Infinity;
    if (
      !isBehind ||
      queue.round.inputs.hold !== null ||
      queue.waitingSize >= SEARCHED_ROWS_MAX ||
      queue.room() <= 0
    )
      return false;
    // In order by queue, a whole batch may wait behind a message for another member.
    return (
      queue.order !== Order.QUEUE ||
      [...this.#selections.present()].some(
        ([reader, own]) => own === filter && this.#waitingFor(reader).length < BATCH,
      )
    );
  }

  /** Asks for a sweep of the cursors, because one has stopped at this set-aside message. */
  sweepSoon(offset: number): void {
    const { sweep } = this.#progress;
    if (sweep === null || offset < sweep.from || offset >= sweep.end) this.#progress.sweepsCursors = true;
  }

  /** Plans at most one move. Returns whether the step has made progress. */
  step(hasRoom: HasRoom): boolean {
    if (this.#leased.backlogs.all.length === 0) return this.#sweepWaiting();
    if (this.#removeObsolete()) return true;
    // Members that catch up must not keep a sweep from freeing the keys of others, nor the other way round.
    const sweepsFirst = (this.#progress.steps += 1) % 2 === 0;
    const sweep = (): boolean => this.#sweepWaiting() || this.#sweepOutdated();
    return sweepsFirst ? sweep() || this.#bringBack(hasRoom) : this.#bringBack(hasRoom) || sweep();
  }

  #positionOf(reader: NamedFilter): number {
    let position = Infinity;
    for (const backlog of this.#leased.backlogs.all)
      position = Math.min(position, this.#selections.positionIn(backlog, reader));
    return position;
  }

  /** Removes what retention has deleted, and the backlogs that no filter wants. */
  #removeObsolete(): boolean {
    const { minOffset } = this.#queue;
    const { backlogs } = this.#leased;
    let lost = 0;
    const advanced = backlogs.all.flatMap((backlog, index) => {
      if (!this.#selections.isWanted(backlog)) return { index, reader: '', to: endOf(backlog), count: 0 };
      if (firstOf(backlog) >= minOffset) return [];
      const count = messagesIn(backlog, 0) - messagesIn(backlog, minOffset);
      lost += messagesIn(backlog, this.#queue.purgedEnd) - messagesIn(backlog, minOffset);
      return { index, reader: '', to: minOffset, count };
    });
    if (advanced.length === 0) return false;
    this.#plan({ advanced }, () => undefined, lost > 0 ? { count: lost, firstOffset: backlogs.first } : null);
    return true;
  }

  /** Brings back messages for one filter that has members. The filters take turns. */
  #bringBack(hasRoom: HasRoom): boolean {
    const { order, waitingSize } = this.#queue;
    // Only in order by key can a receive use a later message while earlier ones wait.
    const maySearch = order === Order.KEY && waitingSize < SEARCHED_ROWS_MAX;
    const behind = [...this.#selections.present()].filter(([reader]) => this.#positionOf(reader) < Infinity);
    for (let left = behind.length; left > 0; left -= 1) {
      const [reader, filter] = behind[(this.#progress.turns += 1) % behind.length] as (typeof behind)[number];
      const waiting = this.#waitingFor(reader);
      const searches = maySearch && hasRoom(filter);
      if ((waiting.length < BATCH || searches) && this.#bringBackFor(reader, waiting)) return true;
    }
    return false;
  }

  /** The offsets of the rows that were brought back for a reader and have not been delivered. */
  #waitingFor({ name }: NamedFilter): readonly number[] {
    const { rows } = this.#leased;
    return (this.#progress.broughtBack.get(name) ?? []).filter((offset) => {
      const slot = rows.find(offset);
      return slot >= 0 && rows.lease(slot) === 0;
    });
  }

  #bringBackFor(reader: NamedFilter, waiting: readonly number[]): boolean {
    const queue = this.#queue;
    const selections = this.#selections;
    const sources = this.#leased.backlogs.all
      .map((backlog, index) => ({ backlog, index, from: selections.positionIn(backlog, reader), count: 0 }))
      .filter(({ from }) => from < Infinity);
    const backlogs = sources.map(({ backlog }) => backlog);
    const seek = (offset: number): number =>
      Math.min(...sources.map(({ backlog, from }) => seekIn(backlog, Math.max(from, offset))));
    const found = { offsets: [] as number[], keys: [] as number[], tags: [] as number[] };
    const from = seek(0);
    const end = Math.min(Math.max(...backlogs.map(endOf)), queue.endFrom(from));
    // Even without room, the reader gets past the messages that are not for it.
    const countMax = Math.max(0, Math.min(BATCH, queue.room()), this.#reserveAt(from));
    const to = this.#read(from, end, selections.finderFor(reader, backlogs), seek, (records, at, offset) => {
      if (!selections.accepts(reader, records, at)) return true;
      const having = sources.filter(({ backlog }) => selections.isIn(backlog, records, at));
      if (having.length === 0) return true;
      const key = queue.keyOf(records, at);
      if (found.offsets.length === countMax || (key !== 0 && offset >= queue.heldFrom(key))) return false;
      for (const source of having) source.count += 1;
      found.offsets.push(offset);
      found.keys.push(key);
      found.tags.push(tagCursorOf(records, at).key);
      queue.useRoom(0);
      return true;
    });
    if (to === from) return false;
    const advanced = sources
      .filter((source) => source.from < to)
      .map(({ backlog, index, count }) => ({
        ...{ index, count, to: Math.min(to, endOf(backlog)) },
        reader: backlog.filter === reader.name ? '' : selections.servedName(reader),
      }));
    this.#plan({ advanced, ...found }, () =>
      this.#progress.broughtBack.set(reader.name, [...waiting, ...found.offsets]),
    );
    return true;
  }

  /**
   * How many messages a reader at this position may bring back whatever the limits say. In order, the retries behind the position wait
   * for the backlog, so they never make room for it. The rows before the position can be delivered, which frees the reserve again.
   */
  #reserveAt(position: number): number {
    const { order, round } = this.#queue;
    const leased = this.#leased;
    const { rows } = leased;
    if (order === Order.NONE) return 0;
    let left = ROWS_AT_LIMIT;
    for (let slot = rows.start; slot < rows.end && left > 0; slot += 1) {
      if (!leased.isAwaited(slot)) continue;
      if (rows.offset(slot) >= position) break;
      left -= 1;
    }
    return Math.min(left, round.inputs.replica.tables.leases.reserveFor(leased));
  }

  /** Sweeps the set-aside messages out of cursors and rows. */
  #sweepWaiting(): boolean {
    const queue = this.#queue;
    const sweep = queue.setAside === null ? null : (this.#progress.sweep ??= this.#nextSweep());
    if (sweep === null) return false;
    const removedRows: number[] = [];
    const relieved = new Map<number, CursorName & { first: 0; last: 0; count: number }>();
    const step = this.#sweep(
      sweep,
      (offset) => offset,
      (records, at, offset) => {
        if (!queue.isSetAside(records, at) || queue.isInBacklog(records, at)) return false;
        const slot = this.#leased.rows.find(offset);
        if (slot >= 0) return this.#mayLoseRow(slot) && removedRows.push(offset) > 0;
        const name = this.#cursorOf(records, at, offset);
        if (name === null) return false;
        const count = (relieved.get(cursorIdOf(name))?.count ?? 0) + 1;
        relieved.set(cursorIdOf(name), { ...name, first: 0, last: 0, count });
        return true;
      },
    );
    if (step === null) return false;
    const accepted = (): void => {
      this.#progress.sweep = step.rest.from < sweep.end ? step.rest : null;
      for (const offset of removedRows) queue.setAside?.marks.offsets.delete(offset);
    };
    if (step.kept.length === 0) accepted();
    else this.#plan({ kept: step.kept, removedRows, relieved: [...relieved.values()] }, accepted);
    return true;
  }

  /** The next range of offsets to sweep, or null. Cursors come before rows, because keys wait for them. */
  #nextSweep(): Sweep | null {
    const { rows, cursors } = this.#leased;
    const progress = this.#progress;
    let [from, end] = [Infinity, 0];
    if (progress.sweepsCursors) {
      progress.sweepsCursors = false;
      for (const { first, last } of cursors.all())
        [from, end] = [Math.min(from, first), Math.max(end, last + 1)];
    }
    if (from === Infinity && progress.sweepsRows) {
      progress.sweepsRows = false;
      for (let slot = rows.start; slot < rows.end; slot += 1)
        if (rows.isUsed(slot) && !this.#leased.isAwaited(slot) && this.#mayLoseRow(slot))
          [from, end] = [Math.min(from, rows.offset(slot)), rows.offset(slot) + 1];
    }
    return from < end ? { from, end, openEnds: new Map(), ranges: 0, keys: null } : null;
  }

  /** The keys that have a cursor, or a row that a sweep may remove. */
  #waitingKeys(): WaitingKeys | null {
    if (this.#queue.round.inputs.replica.clusterVersion < Since.EXACT_BACKLOGS) return null;
    const { rows, cursors, backlogs } = this.#leased;
    const from = new Map<number, number>();
    for (const { key, kind, first } of cursors.all()) if (kind === CursorKind.KEY) from.set(key, first);
    for (let slot = rows.start; slot < rows.end; slot += 1) {
      const key = rows.isUsed(slot) && this.#mayLoseRow(slot) ? rows.key(slot) : 0;
      if (key !== 0) from.set(key, Math.min(from.get(key) ?? Infinity, rows.offset(slot)));
    }
    return WaitingKeys.of(from, backlogs.all, this.#queue.keyOf);
  }

  /** Whether a row may be replaced by an entry in a backlog, which cannot store attempts, delays or copies. */
  #mayLoseRow(slot: number): boolean {
    const { rows, copies } = this.#leased;
    return (
      rows.attempts(slot) === 0 &&
      !rows.isHeld(slot) &&
      rows.visibleAt(slot) <= this.#queue.round.inputs.now &&
      copies?.has(rows.offset(slot)) !== true
    );
  }

  /** The cursor at which a message without a row waits; null if there is none. */
  #cursorOf(records: Buffer, at: number, offset: number): CursorName | null {
    const names = [tagCursorOf(records, at), { key: this.#queue.keyOf(records, at), kind: CursorKind.KEY }];
    return names.find((name) => this.#leased.cursors.spans(name, offset)) ?? null;
  }

  /**
   * Sweeps the backlog of a filter that has ended into the backlogs of other filters. A backlog that other
   * readers seem to have emptied is swept too, to check that.
   */
  #sweepOutdated(): boolean {
    const { all } = this.#leased.backlogs;
    const index = all.findIndex((backlog) => {
      const present = this.#selections.named(backlog.filter);
      if (present === null || backlog.count === 0) return true;
      if (all.length < MERGED_FROM) return false;
      const served = backlog.served.filter((name) => !isKeyList(name));
      return served.length > 0 && !isSameSelection({ filter: backlog.filter, served }, present);
    });
    const backlog = all[index];
    if (backlog === undefined) return false;
    const { outdated } = this.#progress;
    const from = firstOf(backlog);
    const begun =
      outdated?.from === from
        ? outdated
        : {
            openEnds: new Map(),
            ranges: 0,
            keys: WaitingKeys.parse(backlog.served.find(isKeyList) ?? '', this.#queue.keyOf),
          };
    let count = 0;
    const step = this.#sweep(
      { ...begun, from, end: endOf(backlog) },
      (offset) => seekIn(backlog, offset),
      (records, at) => this.#selections.isIn(backlog, records, at) && (count += 1) > 0,
    );
    if (step === null) return false;
    const advanced = [{ index, reader: '', to: step.rest.from, count }];
    this.#plan({ advanced, kept: step.kept }, () => (this.#progress.outdated = step.rest));
    return true;
  }

  /**
   * Reads part of a sweep, and collects the messages that `isKept` accepts into backlogs. Returns null if the
   * sweep has to wait for the disk.
   */
  #sweep(
    sweep: Sweep,
    seek: (offset: number) => number,
    isKept: (records: Buffer, at: number, offset: number) => boolean,
  ): { readonly kept: FilterBacklog[]; readonly rest: Sweep } | null {
    const { minOffset, subscription } = this.#queue;
    const { from, end } = sweep;
    let { ranges, keys } = sweep;
    const openEnds = new Map(sweep.openEnds);
    const kept = new KeptMessages();
    // No range may reach across messages that were not read.
    const jump = (offset: number): number => {
      const next = seek(Math.max(offset, minOffset));
      if (next > offset) openEnds.clear();
      return next;
    };
    const to = this.#read(from, end, subscription.filter, jump, (records, at, offset) => {
      const selection = this.#selections.of(records, at);
      if (selection === null) return true;
      const waits = keys?.matches(records, at) === false;
      if (!isKept(records, at, offset)) {
        openEnds.delete(selection);
        const narrowed = waits ? keys?.narrowedFrom(selection) : undefined;
        if (narrowed !== undefined) openEnds.delete(narrowed);
        return true;
      }
      const own = (waits ? keys?.narrow(selection, this.#leased.backlogs.all) : undefined) ?? selection;
      if (!openEnds.has(own) && (ranges += 1) === RANGES_BEFORE_KEYS) keys ??= this.#waitingKeys();
      kept.add(own, openEnds.get(own) ?? offset, offset);
      openEnds.set(own, offset + 1);
      return true;
    });
    return to === from ? null : { kept: kept.toBacklogs(), rest: { from: to, end, openEnds, ranges, keys } };
  }

  /**
   * Visits messages until `visit` returns false or the step has done its work. Returns the first offset that it has not got past.
   *
   * @param seek the first offset worth reading from this one on
   */
  #read(
    from: number,
    end: number,
    filter: MessageFilter | null,
    seek: (offset: number) => number,
    visit: (records: Buffer, at: number, offset: number) => boolean,
  ): number {
    const queue = this.#queue;
    const { subscription } = queue;
    const work = (): number => this.#selections.work + subscription.work + (filter?.work ?? 0);
    const workMax = work() + STEP.messages * STEP.messageNs;
    const isSpent = (): boolean =>
      this.#messages >= STEP.messages || this.#bytes >= STEP.bytes || work() >= workMax;
    let next = from;
    while (next < end && !isSpent()) {
      next = Math.min(seek(next), end);
      const read = next < end ? queue.read(next, { ...READ, filter, end }) : null;
      if (read === null || read.nextOffset <= next) break;
      this.#messages += (read.nextOffset - next) / STEP.scannedPerMessage;
      this.#bytes += read.bytes.length;
      for (let at = 0; at < read.bytes.length; at += recordTotalSize(read.bytes, at)) {
        const offset = recordQueueOffset(read.bytes, at);
        if ((at > 0 && work() >= workMax) || !visit(read.bytes, at, offset)) return offset;
        this.#messages += 1;
        queue.round.budget.spend(1, 0);
      }
      next = read.nextOffset;
    }
    return next;
  }

  #plan(change: Partial<Move>, accepted: () => void, loss: PlannedMove['loss'] = null): void {
    const { round, groupQueue } = this.#queue;
    const command: Move = {
      type: 'moveBacklogs',
      ...groupQueue,
      topicIncarnation: round.inputs.replica.topics.incarnationOf(groupQueue.topic) ?? 0,
      backlogRevision: this.#leased.backlogs.revision,
      order: round.inputs.order,
      ...NO_CHANGE,
      ...change,
    };
    round.results.moves.push({ command, loss, accepted });
  }
}

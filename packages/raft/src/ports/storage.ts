import type { LogPosition } from '../wire/log-position.ts';
import type { Entry, LogIndex } from '../wire/entry.ts';

/**
 * The log as seen by the core and the driver. Reads and appends are synchronous. An appended entry is readable immediately
 * and becomes durable with a later `sync`.
 *
 * Frames are passed by reference. A frame passed to `append` must not change afterwards. A frame returned by `entries`
 * stays valid as long as it is referenced, even if the log is truncated or its prefix deleted.
 *
 * A failed write or sync is final: all further calls of `append` and `sync` fail too, because the state of the disk is
 * unknown (another fsync may report success for pages that were dropped).
 */
export interface LogStorage {
  /** Index of the first entry; 1 for a new log, and last + 1 for an empty one. */
  firstIndex(): LogIndex;

  /** Position after the last entry. */
  lastPosition(): LogPosition;

  /** Position after the entry `index`, for firstIndex - 1 <= index <= last; otherwise null. */
  positionAt(index: LogIndex): LogPosition | null;

  /** Term of the entry `index`, for firstIndex - 1 <= index <= last; otherwise null. */
  term(index: LogIndex): number | null;

  /**
   * The entries from `from` up to but not including `to`, in order, limited to `bytesMax` (whole frames). At least one if
   * the range is not empty, so that a large entry cannot block its reader. `to` may exceed the end. Throws `LOG_COMPACTED`
   * for `from` < firstIndex and `LOG_UNAVAILABLE` for `from` > last + 1.
   */
  entries(from: LogIndex, to: LogIndex, bytesMax: number): Entry[];

  /** Like `entries`, but returns only entries that need no file access: none if the entry `from` is not in memory. */
  entriesInMemory(from: LogIndex, to: LogIndex, bytesMax: number): Entry[];

  /**
   * Loads the entry `index`, and usually some that follow, into memory without blocking the event loop. Calls `done` once,
   * possibly before it returns. Afterwards `entriesInMemory` returns the entry, unless the log was truncated or deleted
   * there, or the memory was needed for others. `done` gets an error if the entry cannot be read.
   */
  fetchEntry(index: LogIndex, done: (error: Error | null) => void): void;

  /**
   * Writes entries to the page cache. If the first index is at or below the last entry, that entry and all after it are
   * truncated first. Throws `LOG_GAP` if the first index is above last + 1, `LOG_COMPACTED` if it is below firstIndex, and
   * `ENTRY_CHAIN_BROKEN` if an entry does not continue the previous one in index, address, previous hash or term (terms
   * must not decrease); nothing was changed in these cases. Throws `STORAGE_FAILED` if writing failed. An empty list has no
   * effect.
   */
  append(entries: readonly Entry[]): void;

  /**
   * How many of these entries, from the first on, `append` can write without closing a file. Closing one blocks the event loop unless
   * the log is synced, so a driver waits for that before it appends more. Without this method, a driver appends all entries at once.
   */
  appendableCount?(entries: readonly Entry[]): number;

  /**
   * Resolves when all appends and truncations before this call are durable. Only one call may run at a time. Rejects with
   * `STORAGE_FAILED`.
   */
  sync(): Promise<void>;

  /**
   * Deletes all entries; the log restarts at `position.index + 1`. Durable when resolved, and atomic: after a crash the log
   * is either the old or the new one. No `sync` may run meanwhile. Rejects with `STORAGE_FAILED`.
   */
  reset(position: LogPosition): Promise<void>;

  /**
   * Hint that entries up to `index` are committed, so they will never be truncated; they must already be synced. It may
   * become durable later. Recovery uses it to distinguish a torn tail from lost data. Decreasing indexes are ignored.
   */
  markCommitted(index: LogIndex): void;
}

/**
 * The last position of a log that has lost its end. Until its log reaches this position again, the member does not lead,
 * and does not vote for a candidate whose log is less up-to-date, in the sense of the election restriction (paper §5.4.1).
 */
export interface VoteFloor {
  readonly index: LogIndex;
  readonly term: number;
}

export const NO_VOTE_FLOOR: VoteFloor = Object.freeze({ index: 0, term: 0 });

/** Whether a log that ends at (`index`, `term`) is at least as up-to-date as `floor`. */
export function reachesFloor(floor: VoteFloor, index: LogIndex, term: number): boolean {
  return term > floor.term || (term === floor.term && index >= floor.index);
}

/**
 * Whether a member can trust its persistent state.
 *
 * - `blank`: the disk is empty. The member may be new or may have lost everything, so it votes only in the first election
 *   of a group, for which all voters must be empty.
 * - `repairing`: the member receives entries from a leader. It acknowledges them, but neither votes nor campaigns, because
 *   it may have forgotten votes and acknowledgements.
 * - `full`: it remembers all its votes and acknowledgements.
 */
export type MemberState = 'blank' | 'repairing' | 'full';

/**
 * State that a member must not forget (paper, Figure 2). `votedFor` belongs to `term`. `commit` is a hint that speeds up a
 * restart; it may be outdated.
 */
export interface HardState {
  readonly term: number;
  readonly votedFor: string | null;
  readonly commit: LogIndex;
  readonly memberState: MemberState;
}

export const INITIAL_HARD_STATE: HardState = Object.freeze({
  term: 0,
  votedFor: null,
  commit: 0,
  memberState: 'blank',
});

export interface HardStateStorage {
  /** The last saved state; `INITIAL_HARD_STATE` for a new member. Throws `STATE_INVALID` if it cannot be read. */
  load(): HardState;

  /** Durable when it returns. Throws `STORAGE_FAILED`, which is final. */
  save(state: HardState): void;

  /**
   * Saves without blocking the event loop; a driver prefers this to `save`. The state is durable, and `load` returns it, when the
   * promise resolves. Only one call may run at a time. Rejects with `STORAGE_FAILED`, which is final.
   */
  saveInBackground?(state: HardState): Promise<void>;
}

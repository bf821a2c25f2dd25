import type { ConfigurationState } from '../wire/configuration-state.ts';
import type { Entry, LogIndex } from '../wire/entry.ts';
import type { Message } from '../wire/message.ts';
import type { HardState } from '../ports/storage.ts';
import type { RoleChange } from './status.ts';

/**
 * One batch of work for the driver. Each batch is returned once and then belongs to the driver.
 *
 * Order: (1) save `hardState`, synchronously, unless `RaftNode.beginSave` has taken it; (2) append `entries` to the page cache; (3) send `messages`; (4) sync; (5)
 * after the sync, call `persisted(index, term)` for the last entry it covers, and send `afterSync`; (6) apply `committed`.
 * The driver may process further Readies between (3) and (5). A Ready without entries needs no sync: its `afterSync` may be
 * sent right after (1), without waiting for the sync of an earlier Ready.
 *
 * Append acknowledgements are not part of the Ready that contains the entries. The core creates them in `persisted`, when
 * it knows whether term and entries are still those of the leader that sent them. They are in `messages` of the next Ready.
 *
 * A message addressed to the member itself (the candidate's own vote, in `afterSync`) must be passed back to `step`, not to
 * the transport.
 */
export interface Ready {
  /** Set when term, vote or member state changed; a new commit index alone does not set it. */
  readonly hardState: HardState | null;
  /** Entries to append. The first index may be at or below the last one appended, which truncates the suffix. */
  readonly entries: readonly Entry[];
  /** May be sent as soon as `hardState` is durable. */
  readonly messages: readonly Message[];
  /** May be sent when `hardState` and `entries` of this Ready are durable. */
  readonly afterSync: readonly Message[];
  /** Committed entries to apply, in this order and each once. They are durable here, except after `applyUnsynced`. */
  readonly committed: readonly Entry[];
  /** Set when role, term or known leader changed since the last Ready. */
  readonly roleChange: RoleChange | null;
  /**
   * The new configuration, if a membership entry in `committed` or an installed snapshot changed it. It must be stored
   * together with the applied index, because the core does not read applied entries again.
   */
  readonly configuration: ConfigurationState | null;
  /** Confirmed reads: they are current once the state machine has applied everything up to `index`. */
  readonly reads: readonly ConfirmedRead[];
  /** Reads that were not confirmed because this member is no longer leader. */
  readonly readsLost: readonly number[];
  /** Followers that need entries which the log no longer contains. Each is listed once until its snapshot transfer ends. */
  readonly snapshotsDue: readonly string[];
  /**
   * Entries to load into memory in the background (LogStorage.fetchEntry). Call `entryFetched` afterwards to send them.
   * There is at most one per follower at a time, while this member leads and the follower is connected.
   */
  readonly fetches: readonly EntryFetch[];
}

/** An entry that a follower needs and that the core does not have in memory. */
export interface EntryFetch {
  readonly peer: string;
  readonly index: LogIndex;
}

export interface ConfirmedRead {
  /** The id returned by `readIndex`. */
  readonly id: number;
  /** At least the commit index at the time of the request. */
  readonly index: number;
}

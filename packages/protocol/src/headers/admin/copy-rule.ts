/** A replica that lacks more entries could not take over immediately. */
export const COPY_LAG_MAX = 1_000;
/** A replica that is behind and has stored nothing for this long is stalled. */
export const STALL_MS = 10_000;

/** What a replica says about its own progress. A broker of RocketMQ says none of it. */
export interface OwnProgress {
  /** For how long it has been behind without storing an entry durably. */
  readonly stalledMs?: number;
  /** For how long it has waited for one sync of its log. This counts towards `stalledMs`. */
  readonly diskStalledMs?: number;
  /** The duration of the last sync if the recent ones were all slow; otherwise 0. */
  readonly slowSyncMs?: number;
  /** Whether it is receiving or loading a snapshot. */
  readonly awaitsSnapshot?: boolean;
}

/** What is known of a replica. What is unknown does not count against it. */
export interface CopyEvidence {
  readonly memberState?: string | null;
  readonly diskState?: string | null;
  /** Entries that it lacks. */
  readonly lag?: number | null;
  readonly stalledMs?: number | null;
  readonly diskStalledMs?: number | null;
  readonly awaitsSnapshot?: boolean;
}

export type CopyFault = 'disk-full' | 'disk-hung' | 'recovering' | 'snapshot' | 'stalled' | 'behind';

export function isStalled(stalledMs: number | null | undefined): boolean {
  return (stalledMs ?? 0) >= STALL_MS;
}

/** Why a member is no copy of its group's messages; null if it is one. Nodes and tools all decide by this rule. */
export function copyFaultOf(replica: CopyEvidence): CopyFault | null {
  if (replica.diskState === 'full') return 'disk-full';
  if (isStalled(replica.diskStalledMs)) return 'disk-hung';
  if ((replica.memberState ?? 'full') !== 'full') return 'recovering';
  if (replica.awaitsSnapshot === true) return 'snapshot';
  if (isStalled(replica.stalledMs)) return 'stalled';
  return (replica.lag ?? 0) > COPY_LAG_MAX ? 'behind' : null;
}

import { BrokerError } from '../errors.ts';
import { FIRST_VERSION, SERVED_VERSION } from './earlier-rules.ts';

/**
 * The rules by which a broker group applies and writes its log. The version in force is part of the replicated state, so
 * all replicas change their rules at the same entry. See docs/decisions/0015-cluster-version.md.
 */
export const ClusterVersion: {
  /** The version of a group that was never raised. */
  readonly LOWEST: number;
  /** The version to which a leader raises its group before it serves. */
  readonly SERVED: number;
  /** The highest version that this release can apply. */
  readonly CURRENT: number;
} = { LOWEST: FIRST_VERSION, SERVED: SERVED_VERSION, CURRENT: 8 };

/** The cluster version from which a broker group has each capability that the previous release lacks. */
export const Since = {
  /** A full table of deduplication keys forgets none, and the master refuses new ones. */
  KEEPS_KEYS: 8,
  /** A filter backlog can list the keys that wait, and names the dialect of an SQL92 filter that was served. */
  EXACT_BACKLOGS: 8,
  /** A topic in several broker groups refuses priorities and deduplication keys, unless it accepts their weaker form. */
  SPREAD_REFUSES_JOBS: 8,
  /** A topic without a deduplication window refuses the key of a RocketMQ client. */
  STRAY_KEYS_REFUSED: 8,
  /** No master of the group takes a send for a retry because its response may have been lost. */
  RETRIES_ON_PROOF: 8,
  /** A consumer group remembers that it has changed to broadcasting. */
  MESSAGE_MODEL: 8,
  /** Retention keeps unfinished messages, and the master relocates them in runs. */
  KEEPS_UNFINISHED: 8,
  /** A consumer group remembers that its members have different filters. */
  FILTER_DIFFERENCES: 8,
  /** The rows of a retry topic have sharding keys, and its queues have cursors and backlogs. */
  ORDERED_COPIES: 8,
  /** A lease that ends in a dead letter leaves a receipt, so that a repeated settlement gets the first answer. */
  LETTER_RECEIPTS: 8,
  /** Copies are stored in bulk, and a resent dead letter has a mark. */
  RESENT_MARKS: 8,
} as const;

/**
 * Version of the entry that puts a cluster version in force, and of the machine's row from then on. Releases that know no
 * cluster version accept entries and rows up to version 4, so they stop at this entry, and refuse every later state.
 */
export function formatVersionOf(clusterVersion: number): number {
  return clusterVersion + 2;
}

/** The cluster version that an entry or a row of this version requires. */
export function clusterVersionOf(formatVersion: number): number {
  return Math.max(ClusterVersion.LOWEST, formatVersion - 2);
}

/** Throws a BrokerError with `code` if this release cannot apply the rules of a cluster version. */
export function requireSupported(clusterVersion: number, code: 'ENTRY_INVALID' | 'STORE_FAILED'): void {
  if (clusterVersion <= ClusterVersion.CURRENT) return;
  throw new BrokerError(
    code,
    `the group has cluster version ${clusterVersion}, and this release supports versions up to ` +
      `${ClusterVersion.CURRENT}; upgrade LedgerMQ on this machine`,
  );
}

import type { Needs, WrittenNeeds } from './request-needs.ts';

/**
 * What a request needs from the replica that executes it:
 *
 * - `proposals`: a replica that can propose. A former master rejects the proposal.
 * - `leases`: the same, for a long poll that proposes only when there are messages. It waits for a master like a read.
 * - `stored`: a replica that is master as far as it knows. Everything it reads is committed, but there may be more.
 * - `current`: a master that a quorum has confirmed after the request arrived, so that the response includes everything
 *   acknowledged before.
 * - `exclusive`: the same, for requests about state in the master's memory, which it may also store.
 *
 * A slave whose fixed master is unreachable serves `stored` and `current` from its own copy.
 */
export type MasterNeed = 'proposals' | 'leases' | 'stored' | 'current' | 'exclusive';

/** How brokers and gateways treat a request. */
export interface RequestRules {
  readonly place: MasterNeed | 'any-replica';
  /**
   * Whether a node or gateway sends the request again if the response of the master is lost.
   *
   * - `safe`: a second execution does no harm.
   * - `if-recognised`: the master executes it only if it would recognise the first attempt.
   * - `never`: the client gets an unknown outcome.
   */
  readonly repeat: 'safe' | 'if-recognised' | 'never';
  /** Our client repeats it although nodes and gateways do not, because it makes no later change before this one has ended. */
  readonly clientRepeats?: true;
  /** It reports on one lease or transaction, so it cannot undo a later change, however late it arrives. */
  readonly neverStale?: true;
  /** Who may send the request while access control is on. */
  readonly needs: WrittenNeeds;
  /**
   * Present if some clients must not get an error response, because they would misread it.
   *
   * - `silent-query`: none gets one; see `isOffsetAnswer` and `OffsetQueries`.
   * - `silent-for-go`: see `takesAnyResponseForSuccess`.
   */
  readonly refusal?: 'silent-query' | 'silent-for-go';
  /** A fixed master reports success only with `inSyncReplicas` copies, even while slaves are missing. */
  readonly allCopies?: true;
  /** The master may hold the request until a message arrives. */
  readonly longPoll?: true;
  /** Accepted only from another replica. For clients it does not exist. */
  readonly replicasOnly?: true;
}

export interface RequestDescriptor<Name extends string = string> extends Omit<RequestRules, 'needs'> {
  readonly code: number;
  /** As in `RequestCode`. */
  readonly name: Name;
  readonly needs: Needs;
}

/** Whether the request could undo a later one if it took effect after its client has abandoned it. */
export function canGoStale({ place, neverStale }: RequestDescriptor): boolean {
  return (place === 'proposals' || place === 'exclusive') && neverStale !== true;
}

import type { Buffer } from 'node:buffer';
import type { ReceiveResult } from '@ledgermq/protocol/internal';
import { Order } from '../../machine/tables/leases/lease-rows.ts';
import type { Caller } from '../common/caller.ts';
import type { Operation } from '../common/operation.ts';
import type { NotDone, Settle } from '../common/refusal.ts';
import type { FilterExpression } from '../filter/message-filters.ts';
import type { LetterFailure } from '../properties/retry-properties.ts';

/** Limits of one request. Times in ms. */
export const leaseRequestLimits = {
  /** Messages of a take; a larger count is lowered. */
  receivedMax: 1_024,
  /** Size of its messages; a larger `bytesMax` is lowered. */
  receivedBytesMax: 4_194_304,
  /** Messages of one key in a take; a larger `runMax` is lowered. */
  runMax: 256,
  settlementsMax: 4_096,
  /** Invisible times and delays. */
  durationMsMax: 2_147_483_647,
  /** A longer wait is shortened. */
  holdMsMax: 25_000,
  /** Characters of an owner or an attempt id. */
  idLengthMax: 255,
} as const;

/** Lease ids are from this number to 2^31 - 1, so they fit POP's `reviveQid` and are never its 999. */
export const LEASE_ID_MIN = 1_000;

/**
 * - `key`: a message is not handed out while an earlier one of its queue with the same sharding key is unacknowledged, except in
 *   the same run.
 * - `queue`: a queue hands out one batch at a time, and nothing while a message of it is invisible.
 */
export type LeaseOrder = 'none' | 'key' | 'queue';
export const ORDERS: Readonly<Record<LeaseOrder, number>> = {
  none: Order.NONE,
  key: Order.KEY,
  queue: Order.QUEUE,
};

/**
 * Where a group starts in a topic in which it has no offsets. `auto` is `first` in a young queue and otherwise `last`, as for
 * pulls. A number is a store time, ms.
 */
export type LeaseStart = 'first' | 'last' | 'auto' | number;

export interface WatchRequest {
  readonly group: string;
  readonly topic: string;
  /** Null for any queue. */
  readonly queueId: number | null;
  /** A stricter one may be in force. */
  readonly order: LeaseOrder;
  readonly start: LeaseStart;
  /** Whether to include the messages of this topic in the group's retry topic: retries from pulling, and resent dead letters. */
  readonly withRetryTopic: boolean;
  /** Messages that are in flight for this attempt of a take count as available. */
  readonly attemptId?: string | null;
  /** Maximum time to wait for a message, from the arrival of the request, ms. */
  readonly holdMs: number;
  /** Memory that the request uses while it waits. */
  readonly bytes: number;
}

export interface ReceiveRequest extends WatchRequest {
  /** Null accepts all messages. What it rejects is left to other members, or skipped if none wants it. */
  readonly expression: FilterExpression | null;
  /** 0 takes nothing. It ends a waiting take with the same attempt id, and stores where the group starts. */
  readonly countMax: number;
  /** Null for the size of the response to a pull. */
  readonly bytesMax: number | null;
  /** For "while the owner lives", name an owner and the longest time for which it may hold a message. */
  readonly invisibleMs: number;
  /**
   * The id of a client, as in its heartbeats. Its leases end when it has no connection left, or when a new master has not heard from it
   * within `channelExpiredTimeout`. Null for leases that end only by time.
   */
  readonly owner: string | null;
  /** Unique for each take. A repetition gets those messages of the first attempt that are still in flight, or replaces it if it waits. */
  readonly attemptId: string | null;
  /** For these five, see `ReceiveHeader`. */
  readonly clientId?: string | undefined;
  readonly repetition?: number | undefined;
  readonly confirms?: boolean | undefined;
  readonly runMax?: number | undefined;
  readonly standby?: boolean | undefined;
  /** Failures after which a message becomes a dead letter; null for the group's `retryMaxTimes` plus one. */
  readonly attemptsMax: number | null;
}

/** With the group and the topic of its take, this identifies one delivery of a message. It does not change when it is extended. */
export interface LeaseHandle {
  /** Whether the queue is one of the group's retry topic. */
  readonly retry: boolean;
  readonly queueId: number;
  readonly offset: number;
  /** The same for all messages of a take; see `LEASE_ID_MIN`. */
  readonly lease: number;
}

export interface LeasedMessage extends LeaseHandle {
  /** 1 for the first delivery. */
  readonly attempt: number;
  /** A copy of the stored record with its offsets filled in, which the receiver may change. Each use creates a view of `records`. */
  readonly record: Buffer;
  /** The records that were read together, and the place of this one among them. */
  readonly records: Buffer;
  readonly at: number;
  readonly size: number;
}

export interface Received extends ReceiveResult {
  readonly type: 'received';
  /** By queue, and by ascending offset in each. Empty if there was nothing in time. */
  readonly messages: readonly LeasedMessage[];
}

export interface Watched {
  readonly type: 'watched';
  /** Whether a take would probably get a message. */
  readonly available: boolean;
}

export type LeaseAction =
  | { readonly type: 'acknowledge' }
  /** The message stays with its owner, and is invisible for this time from now. Stale after a release. */
  | {
      readonly type: 'extend';
      readonly invisibleMs: number;
      /** From now on the attempt counts, even if it ends unsettled. */
      readonly starts?: boolean;
      /** It does not start if the lease lasts much longer than `invisibleMs`. */
      readonly unlessExtended?: boolean;
    }
  /** The message leaves its owner. Until it is handed out again, the handle can still acknowledge it or release it anew. */
  | {
      readonly type: 'release';
      /** Null for the group's retry policy. */
      readonly delayMs: number | null;
      /** False if this delivery does not count as an attempt. */
      readonly counted: boolean;
      /** It counts after all if the message keeps failing like this; see `GracePeriods`. */
      readonly hasGrace?: boolean;
      /** If this lengthens a lease without an owner, its consumer may only want to keep the message, so the attempt is no failure. */
      readonly mayRenew?: boolean;
      /**
       * If this was the last attempt, the message becomes a dead letter now. Null for the group's limit; Infinity leaves the
       * decision to the next take.
       */
      readonly attemptsMax: number | null;
      /** For the dead letter. */
      readonly error: string | null;
    }
  | { readonly type: 'dead-letter'; readonly failure: LetterFailure };

export interface Settlement extends LeaseHandle {
  readonly topic: string;
  readonly action: LeaseAction;
}

/**
 * A handle is valid until its message is handed out again, even after its time. If it has lapsed, it can still acknowledge. `stale`
 * has changed nothing. A message that is already acknowledged or a dead letter gives `done`, except for an extension, so a repeated
 * request succeeds. `dead-letter` is the success of the request that made the message one.
 */
export type SettlementResult = 'done' | 'dead-letter' | 'stale';

export interface Settled {
  readonly type: 'settled';
  /** In the order of the request. */
  readonly results: readonly SettlementResult[];
}

/** Consumption by leases, on the master. Every result rests on committed entries, and every request may be repeated. */
export interface LeaseOperations {
  receive(request: ReceiveRequest, caller: Caller, settle: Settle<Received | NotDone>): void;
  /** Waits like a take, but takes nothing. */
  watch(request: WatchRequest, caller: Caller, settle: Settle<Watched | NotDone>): void;
  /** After a failure, some of the settlements may have taken effect. */
  settle(group: string, settlements: readonly Settlement[], caller: Caller): Operation<Settled | NotDone>;
  /** Number of takes and watches that wait. */
  waiting(group: string, topic: string): number;
  /** Whether a take of this client waits, or has waited within the last `ms`. Only the last second is sure to be known. */
  hasWaited(group: string, topic: string, member: string, ms: number): boolean;
  /** Begins or ends the standby of a client's waiting takes in all topics; see `ReceiveHeader.standby`. */
  setStandby(group: string, clientId: string, isOn: boolean): void;
  /** A client has left the group, although its connection may stay open. Its messages become visible. */
  ownerLeft(group: string, owner: string): void;
}

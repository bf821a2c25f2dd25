import type { Buffer } from 'node:buffer';
import type { ReceiveResult } from '@ledgermq/protocol';
import { Order } from '../../machine/tables/leases/lease-rows.ts';
import type { Caller } from '../common/caller.ts';
import type { Operation } from '../common/operation.ts';
import type { NotDone, Settle } from '../common/refusal.ts';
import type { FilterExpression } from '../filter/message-filters.ts';
import type { LetterFailure } from '../properties/retry-properties.ts';
import type { Throttle } from './limits/throttles.ts';

/** Limits of one request. Times in ms. */
export const leaseRequestLimits = {
  /** The messages of one receive. A larger count is lowered. */
  receivedMax: 1_024,
  /** The size of the messages of one receive. A larger `bytesMax` is lowered. */
  receivedBytesMax: 4_194_304,
  /** Messages of one key in a receive; a larger `runMax` is lowered. */
  runMax: 256,
  settlementsMax: 4_096,
  /** The longest invisible time or delay. */
  durationMsMax: 2_147_483_647,
  /** The time for which a request waits for a message. A longer wait is shortened. */
  holdMsMax: 25_000,
  /** Characters of an owner or an attempt id. */
  idLengthMax: 255,
} as const;

/** The lowest lease id. Lease ids end at 2^31 - 1, so they fit POP's `reviveQid` and are never its 999. */
export const LEASE_ID_MIN = 1_000;

/**
 * The order in which a group gets the messages of a queue.
 * - `key`: a message is not dispatched while an earlier one with the same sharding key is unacknowledged,
 *   except in the same run.
 * - `queue`: a queue dispatches one batch at a time, and nothing while one of its messages is invisible.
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

/** A request to wait until a message is available, without leasing it. */
export interface WatchRequest {
  readonly group: string;
  readonly topic: string;
  /** The queue to read; null for any queue. */
  readonly queueId: number | null;
  /** The order that the member asks for. The topic, the group or another member may impose a stricter one. */
  readonly order: LeaseOrder;
  readonly start: LeaseStart;
  /** Whether to include the messages of this topic in the group's retry topic: retries from pulling, and resent dead letters. */
  readonly withRetryTopic: boolean;
  /** The attempt id of an earlier receive. Messages that are in flight for that attempt count as available. */
  readonly attemptId?: string | null;
  /** Maximum time to wait for a message, from the arrival of the request, ms. */
  readonly holdMs: number;
  /** Memory that the request uses while it waits. */
  readonly bytes: number;
}

/** A request to lease messages of one topic. */
export interface ReceiveRequest extends WatchRequest {
  /**
   * The member's filter; null accepts all messages. A message that it rejects is left to other members, or
   * skipped if none wants it.
   */
  readonly expression: FilterExpression | null;
  /**
   * The most messages to lease. With 0, the request only ends a waiting receive with the same attempt id, and
   * stores where the group starts.
   */
  readonly countMax: number;
  /** The most bytes to lease; null for the size of the response to a pull. */
  readonly bytesMax: number | null;
  /**
   * The time for which the messages are hidden from other members, ms. For a lease that lasts while its owner
   * lives, name an owner and the longest time for which it may hold a message.
   */
  readonly invisibleMs: number;
  /**
   * The id of a client, as in its heartbeats. Its leases end when it has no connection left, or when a new master has not heard from it
   * within `channelExpiredTimeout`. Null for leases that end only by time.
   */
  readonly owner: string | null;
  /**
   * An id that is unique for each receive. A repetition with the same id gets the messages of the first
   * attempt that are still in flight, or replaces that attempt if it waits.
   */
  readonly attemptId: string | null;
  /** The id of the member, also if its leases have no owner. `ReceiveHeader` describes this field and the next four. */
  readonly clientId?: string | undefined;
  readonly repetition?: number | undefined;
  readonly confirms?: boolean | undefined;
  readonly runMax?: number | undefined;
  readonly standby?: boolean | undefined;
  /** Failures after which a message becomes a dead letter; null for the group's `retryMaxTimes` plus one. */
  readonly attemptsMax: number | null;
}

/**
 * One delivery of a message, within the group and the topic of its receive. A handle does not change when its
 * lease is extended.
 */
export interface LeaseHandle {
  /** Whether the queue is one of the group's retry topic. */
  readonly retry: boolean;
  readonly queueId: number;
  readonly offset: number;
  /** The lease id, which all messages of one receive share; see `LEASE_ID_MIN`. */
  readonly lease: number;
}

export interface LeasedMessage extends LeaseHandle {
  /** The number of this delivery; 1 for the first. */
  readonly attempt: number;
  /** A copy of the stored record with its offsets filled in, which the receiver may change. Each use creates a view of `records`. */
  readonly record: Buffer;
  /** The records that were read together. This message's record begins at `at`, and has `size` bytes. */
  readonly records: Buffer;
  readonly at: number;
  readonly size: number;
}

export interface Received extends ReceiveResult {
  readonly type: 'received';
  /** The leased messages, by queue and by ascending offset. Empty if none was available in time. */
  readonly messages: readonly LeasedMessage[];
}

export interface Watched {
  readonly type: 'watched';
  /** Whether a receive would probably get a message. */
  readonly available: boolean;
}

/** What a consumer does with a leased message. */
export type LeaseAction =
  | { readonly type: 'acknowledge' }
  /** Keeps the message with its owner, and hides it for `invisibleMs` from now. After a release, an extension is stale. */
  | {
      readonly type: 'extend';
      readonly invisibleMs: number;
      /** Whether the attempt counts from now on, even if it ends unsettled. */
      readonly starts?: boolean;
      /** Whether `starts` is ignored if the lease lasts much longer than `invisibleMs`. */
      readonly unlessExtended?: boolean;
    }
  /**
   * Ends the owner's hold on the message. Until it is dispatched again, the handle can still acknowledge it
   * or release it anew.
   */
  | {
      readonly type: 'release';
      /** The time until the message is visible again, ms; null for the group's retry policy. */
      readonly delayMs: number | null;
      /** Whether this delivery counts as a failed attempt. */
      readonly counted: boolean;
      /** Whether an uncounted failure counts after all if the message keeps failing in this way; see `GracePeriods`. */
      readonly hasGrace?: boolean;
      /** Whether its handler has asked to pause the group for `delayMs`; see `Throttles`. */
      readonly throttled?: boolean;
      /**
       * Whether the consumer may only want to keep the message. If such a release lengthens a lease without
       * an owner, the attempt is no failure.
       */
      readonly mayRenew?: boolean;
      /**
       * The failures after which this release makes the message a dead letter. Null for the group's limit;
       * Infinity leaves the decision to the next receive.
       */
      readonly attemptsMax: number | null;
      /** The text of the failure, which is stored with the dead letter. */
      readonly error: string | null;
    }
  | { readonly type: 'dead-letter'; readonly failure: LetterFailure };

/** An action on one delivery. To settle a lease is to acknowledge, extend, release or dead-letter its message. */
export interface Settlement extends LeaseHandle {
  readonly topic: string;
  readonly action: LeaseAction;
}

/**
 * The result of one settlement. A handle is valid until its message is dispatched again, even after its time
 * is over. A lapsed handle can still acknowledge.
 * - `done`: the action has taken effect. A message that is already finished also gives `done`, except for an
 *   extension, so a repeated request succeeds.
 * - `dead-letter`: the action reports a failure, and its lease has ended in a dead letter, now or earlier.
 * - `stale`: the handle is not valid, and nothing has changed.
 */
export type SettlementResult = 'done' | 'dead-letter' | 'stale';

export interface Settled {
  readonly type: 'settled';
  /** The result of each settlement, in the order of the request. */
  readonly results: readonly SettlementResult[];
}

/** Consumption by leases, on the master. Every result rests on committed entries, and every request may be repeated. */
export interface LeaseOperations {
  /** Leases messages, and waits up to `holdMs` for the first one. */
  receive(request: ReceiveRequest, caller: Caller, settle: Settle<Received | NotDone>): void;
  /** Waits up to `holdMs` until a message is available, and leases nothing. */
  watch(request: WatchRequest, caller: Caller, settle: Settle<Watched | NotDone>): void;
  /** Applies settlements, after it has begun the pause of a `throttle`. If the request fails, some of them may still have taken effect. */
  settle(
    group: string,
    settlements: readonly Settlement[],
    caller: Caller,
    throttle?: Throttle,
  ): Operation<Settled | NotDone>;
  /** Number of receives and watches that wait. */
  waiting(group: string, topic: string): number;
  /** Whether a receive of this client waits, or has waited within the last `ms`. Only the last second is sure to be known. */
  hasWaited(group: string, topic: string, member: string, ms: number): boolean;
  /** Begins or ends the standby of a client's waiting receives in all topics; see `ReceiveHeader.standby`. */
  setStandby(group: string, clientId: string, isOn: boolean): void;
  /** Makes the messages of a client visible, because it has left the group. Its connection may stay open. */
  ownerLeft(group: string, owner: string): void;
}

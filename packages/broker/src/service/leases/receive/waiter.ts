import type { MessageFilter } from '../../../replica/group-port.ts';
import type { Caller } from '../../common/caller.ts';
import type { NotDone, Settle } from '../../common/refusal.ts';
import type { LongPoll } from '../../pull/long-polls.ts';
import type { Received, ReceiveRequest } from '../lease-requests.ts';

/** A receive or a watch that has no answer yet. */
export interface Waiter {
  readonly request: ReceiveRequest;
  /** The attempt id with the group and the topic; empty if the request has no attempt id. */
  readonly attemptKey: string;
  /** Whether the request leases nothing, and is answered with `AVAILABLE` instead of messages. */
  readonly watches: boolean;
  readonly filter: MessageFilter | null;
  /** The id of the client, if that is known. */
  readonly member: string | null;
  readonly caller: Caller;
  readonly settle: Settle<Received | NotDone>;
  /** The monotonic time until which the request waits for a message to arrive, ms. */
  readonly until: number;
  /** The request's entry among the long polls, which limit and end the wait. */
  readonly poll: LongPoll;
  /**
   * Whether the request may get no new messages. It is answered when its entry is applied, or when a round
   * has looked for the messages of an earlier attempt.
   */
  ended: boolean;
  /**
   * Whether the owner has left. A receive that was proposed now would follow the release of the owner's
   * messages, and keep its own.
   */
  orphaned: boolean;
  /** Whether the client has got messages of another topic since it asked, and so may have no room left. */
  yields: boolean;
  /** Whether the client has said that it has no room; see `ReceiveHeader.standby`. */
  standby: boolean;
  /** Whether the request waits until its connection can take more data. */
  paused: boolean;
}

/** Time for which any receive may wait for the disk or for its first round, ms. */
export const FIRST_ROUND_MS_MAX = 2_000;

/** The result of a receive without messages. */
export const NOTHING: Received = Object.freeze({
  type: 'received',
  messages: [],
  waitedMs: 0,
  suspect: false,
  ordered: false,
  follows: [],
});
/** The result of a watch that has found a message. Only its identity tells it from `NOTHING`. */
export const AVAILABLE: Received = Object.freeze({ ...NOTHING });
export const AVAILABLE_ON_STANDBY: Received = Object.freeze({ ...NOTHING, available: true });

import type { MessageFilter } from '../../../replica/group-port.ts';
import type { Caller } from '../../common/caller.ts';
import type { NotDone, Settle } from '../../common/refusal.ts';
import type { LongPoll } from '../../pull/long-polls.ts';
import type { Received, ReceiveRequest } from '../lease-requests.ts';

/** A take or a watch that has no answer yet. */
export interface Waiter {
  readonly request: ReceiveRequest;
  /** Its attempt id with its group and topic; empty if it has none. */
  readonly attemptKey: string;
  /** A watch is answered with `AVAILABLE` instead of messages. */
  readonly watches: boolean;
  readonly filter: MessageFilter | null;
  /** The id of its client, if that is known. */
  readonly member: string | null;
  readonly caller: Caller;
  readonly settle: Settle<Received | NotDone>;
  /** Monotonic time until which it waits for a message to arrive, ms. */
  readonly until: number;
  /** Its place among the long polls, which limit and end the wait. */
  readonly poll: LongPoll;
  /** It gets no new messages, but is answered only when its entry is applied, or a round has looked for those of an earlier attempt. */
  ended: boolean;
  /** Its owner has left, so a take that is proposed now would follow the release of the owner's messages. */
  orphaned: boolean;
  /** Its client has got messages of another topic since it asked, and may have no room left. */
  yields: boolean;
  /** Its client has said that it has no room; see `ReceiveHeader.standby`. */
  standby: boolean;
  /** It waits until its connection can take more. */
  paused: boolean;
}

/** Time for which any take may wait for the disk or for its first round, ms. */
export const FIRST_ROUND_MS_MAX = 2_000;

export const NOTHING: Received = Object.freeze({
  type: 'received',
  messages: [],
  waitedMs: 0,
  suspect: false,
  ordered: false,
  follows: [],
});
export const AVAILABLE: Received = Object.freeze({ ...NOTHING });
export const AVAILABLE_ON_STANDBY: Received = Object.freeze({ ...NOTHING, available: true });

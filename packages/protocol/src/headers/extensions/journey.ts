import type { Buffer } from 'node:buffer';
import { shape } from '../../json/shape.ts';
import type { DividedLimits } from '../../topic/group-limits.ts';
import { jsonDecoder } from './diagnostics.ts';
import { isKeyWait, type KeyWait } from './key-layout.ts';

// LEDGERMQ_GET_JOURNEY: what one broker knows of a message. It reports facts, from which `explain` of the client draws the
// conclusions. All times are by the wall clock of the master, ms since 1970.

/** The fields of the request. */
export interface JourneyQuery {
  /** The topic to which the message was sent. */
  readonly topic: string;
  /** The id that the producer assigned, or the id of one copy. */
  readonly msgId: string;
  /** The id of a copy that is reported even if there are many later ones. */
  readonly copyId?: string;
  /** Without it the journey ends in the topic. */
  readonly consumerGroup?: string;
}

export interface Journey {
  readonly time: number;
  /** The broker groups of the cluster, also those that name servers have forgotten because they are down. */
  readonly brokerNames: readonly string[];
  /** Messages before this log address have been deleted. */
  readonly logStart: number;
  /** False if copies may be missing, because the key index is incomplete or the message kept moving. */
  readonly complete: boolean;
  /** The id that the producer assigned; null without copies. */
  readonly msgId: string | null;
  /** The newest ones of each place, in the order of the log. */
  readonly copies: readonly MessageCopy[];
  /** The group had a dead letter of it in a topic that was deleted since. */
  readonly letterTopicDeleted: boolean;
  /** Null if none was asked for. */
  readonly group: JourneyGroup | null;
}

export const COPY_PLACES = [
  'half',
  'abandoned',
  'delayed',
  'topic',
  'delayed-retry',
  'retry',
  'dead-letter',
] as const;
export type CopyPlace = (typeof COPY_PLACES)[number];

/** A message is stored again at each step: commit, delivery when it is due, retry, dead letter. */
export interface MessageCopy {
  readonly place: CopyPlace;
  /** Its offsetMsgId. */
  readonly id: string;
  readonly address: number;
  readonly queueId: number;
  readonly queueOffset: number;
  readonly storedAt: number;
  /** Failed deliveries before this copy. */
  readonly failures: number;
  /** Of a retry or dead letter: the id of the copy in the topic; null if it does not say. */
  readonly originId: string | null;
  /** Whether it is a dead letter that was sent again. */
  readonly resent: boolean;
  /** Present if its body is that of a correction. */
  readonly corrected?: boolean;
  /** Present if a replay has stored it. */
  readonly replayed?: boolean;
  /** Of a dead letter. */
  readonly failure: { readonly reason: string; readonly error: string | null } | null;
  /** What a handler last said about a leased copy that waits for a retry, if this master has heard it. */
  readonly lastError?: string | undefined;
  /** Why readers no longer get it; null if they do. */
  readonly removed: 'expired' | 'deleted' | null;
  /** Present if a purge of its topic has removed it, which counts as `deleted`. */
  readonly purged?: boolean;
  /** Of a half or delayed message that is the named copy, or that no later copy has replaced. */
  readonly wait: CopyWait | null;
  /** Of a copy in the topic, and of the last retry, if a group was asked for. */
  readonly reading: QueueReading | null;
}

/** `ended`: it no longer waits here, and the broker does not remember why. */
export type CopyWait =
  /** `lateMs`: by how much `dueAt` is after the time that the sender asked for, if that is a minute or more. */
  | { readonly state: 'due'; readonly dueAt: number; readonly lateMs?: number }
  | { readonly state: 'undecided'; readonly producerGroup: string; readonly checks: number }
  | { readonly state: 'cancelled' | 'ended' };

export interface JourneyGroup {
  readonly exists: boolean;
  readonly paused: boolean;
  readonly broadcasting: boolean;
  readonly members: number;
  /** Whether a member subscribes to the topic, or a consumer asks for leases in it. */
  readonly subscribed: boolean;
  /** Absent if the group has none in the topic. */
  readonly limits?: LimitsInForce | undefined;
  /** The rest of the pause that a handler has asked for in the topic, ms; absent if there is none. */
  readonly throttledMs?: number | undefined;
}

/** The limits of a consumer group in one topic, at one broker group. */
export interface LimitsInForce extends DividedLimits {
  /** Leases that have not ended, including those of retries. */
  readonly held: number;
}

/** The messages of higher priority that a group has not received, at one broker group. */
export interface HigherPriorities {
  readonly count: number;
  /** The percentage of receives that begin at the highest level. */
  readonly factor: number;
}

/** How far a group has got in the queue of one copy. */
export interface QueueReading {
  /** The stored offset of the group; null if it has none. */
  readonly committed: number | null;
  /** Whether the configuration of the topic lets consumers read the queue. */
  readonly readable: boolean;
  /** The member that reads the queue or, with leases, holds its first message; null if the master knows of none. */
  readonly holder: string | null;
  /** Whether the holder has locked the queue to consume it in order. */
  readonly ordered: boolean;
  /** Earlier messages have been handed out or passed over: to the holder, or on lease. Null if none beyond `committed` is known. */
  readonly handedOutTo: number | null;
  /** Whether the group takes the messages of this queue on lease. */
  readonly leased: boolean;
  /** Null unless the copy is among the unacknowledged messages of the group. */
  readonly lease: CopyLease | null;
  /** The earlier message that the copy waits for: the first unfinished one of its sharding key, or else of the queue. */
  readonly ahead: { readonly queueOffset: number; readonly address: number } | null;
  /** See `HeldQueue`. */
  readonly stalledMs: number;
  /** Present if the message waits for older ones in other queues. */
  readonly keyWait?: KeyWait | undefined;
  /** Absent if there are none. */
  readonly higher?: HigherPriorities | undefined;
  /** Whether a pull of the group has got the copy; null if the master cannot tell. */
  readonly served: boolean | null;
  /** The last moves of the offset that need not have been consumption, oldest first. */
  readonly jumps: readonly OffsetJump[];
  /** Whether there were no others since the copy was stored. */
  readonly jumpsComplete: boolean;
  /** The filters that the group has used since the copy was stored, the current one last. Of several current ones, those that accept it are last. */
  readonly filters: readonly FilterVerdict[];
  readonly filtersComplete: boolean;
  /** Present if only filters that are set aside accept the copy. */
  readonly setAside?: boolean;
}

export interface CopyLease {
  /** Deliveries so far that count. */
  readonly attempts: number;
  /** `behind-key`: takes have passed over it. It waits for `ahead` or, without that, for a member whose filter accepts it. */
  readonly state: 'held' | 'released' | 'timed-out' | 'behind-key';
  /** Its last attempt is not settled, or it is a suspect. Absent behind a key. */
  readonly unsettled?: boolean;
  readonly visibleAt: number;
  readonly owner: string | null;
}

export const JUMP_KINDS = ['reset', 'start', 'first-commit', 'commits'] as const;

/** A move of a group's offset in one queue. */
export interface OffsetJump {
  /**
   * - `reset`: by an administrator, or backwards by a consumer.
   * - `start`: the group began at `to`.
   * - `first-commit`: `to` is the first offset of a consumer that had not said where it began.
   * - `commits`: forwards by a consumer that can seek, or by a tool.
   */
  readonly kind: (typeof JUMP_KINDS)[number];
  /** 0 if the group had no offset. */
  readonly from: number;
  readonly to: number;
  /** Messages from `from` up to here had been handed out on lease, and may have been acknowledged. */
  readonly leasedTo: number;
  readonly at: number;
  /** "User:NAME" or the address of the administrator; empty for a consumer. */
  readonly by: string;
}

export interface FilterVerdict {
  /** TAG or SQL92. */
  readonly type: string;
  readonly expression: string;
  readonly accepts: boolean;
  /** Present if the group takes leases, and had this accepting filter when it came to the copy. So no other filter has skipped it. */
  readonly keeps?: boolean;
}

const { text, flag, natural, orNull, oneOf, list, object, optional } = shape;
const either =
  (...shapes: readonly ((value: unknown) => boolean)[]) =>
  (value: unknown): boolean =>
    shapes.some((one) => one(value));

const reading = object({
  keyWait: shape.optional(isKeyWait),
  higher: shape.optional(object({ count: natural, factor: natural })),
  ...{ committed: orNull(natural), readable: flag, holder: orNull(text), ordered: flag },
  ...{ handedOutTo: orNull(natural), leased: flag, stalledMs: natural, served: orNull(flag) },
  lease: orNull(
    object({
      ...{ attempts: natural, visibleAt: natural, owner: orNull(text) },
      state: oneOf('held', 'released', 'timed-out', 'behind-key'),
    }),
  ),
  ahead: orNull(object({ queueOffset: natural, address: natural })),
  jumps: list(
    object({
      kind: oneOf(...JUMP_KINDS),
      ...{ from: natural, to: natural, leasedTo: natural, at: natural, by: text },
    }),
  ),
  filters: list(object({ type: text, expression: text, accepts: flag })),
  ...{ jumpsComplete: flag, filtersComplete: flag },
});

const copy = object({
  ...{ place: oneOf(...COPY_PLACES), id: text, address: natural, queueId: natural, queueOffset: natural },
  ...{ storedAt: natural, failures: natural, originId: orNull(text), resent: flag },
  failure: orNull(object({ reason: text, error: orNull(text) })),
  lastError: optional(text),
  removed: oneOf('expired', 'deleted', null),
  ...{ purged: optional(flag), corrected: optional(flag), replayed: optional(flag) },
  wait: orNull(
    either(
      object({ state: oneOf('due'), dueAt: natural, lateMs: optional(natural) }),
      object({ state: oneOf('undecided'), producerGroup: text, checks: natural }),
      object({ state: oneOf('cancelled', 'ended') }),
    ),
  ),
  reading: orNull(reading),
});

const limits = object({
  concurrency: shape.optional(natural),
  rate: shape.optional(object({ count: natural, period: natural })),
  ...{ part: natural, parts: natural, held: natural },
});

export const decodeJourney: (body: Buffer) => Journey = jsonDecoder('the journey of a message', {
  ...{ time: natural, logStart: natural, complete: flag, msgId: orNull(text), letterTopicDeleted: flag },
  brokerNames: list(text),
  copies: list(copy),
  group: orNull(
    object({
      exists: flag,
      paused: flag,
      broadcasting: flag,
      members: natural,
      subscribed: flag,
      limits: shape.optional(limits),
      throttledMs: shape.optional(natural),
    }),
  ),
});

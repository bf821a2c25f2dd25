import type { Explanation } from '../explain/explanation.ts';

/** Which part of the story of a key `Admin.timeline` returns. */
export interface TimelineOptions {
  /** Only messages that were sent to this topic, and the outputs that follow from them. Default: all topics. */
  readonly topic?: string | undefined;
  /** Only what was stored at this time or later, ms since 1970. Default: no limit. */
  readonly from?: number | undefined;
  /** Only what was stored before this time, ms since 1970. Default: no limit. */
  readonly to?: number | undefined;
  /** The messages with the key on one page, from 1 to 200. Outputs and pending timers are added to them. Default: 20. */
  readonly limit?: number | undefined;
  /** The `earlier` of a page, to get the page before it. Default: the newest page. */
  readonly cursor?: string | undefined;
}

/** One page of the story of a key, over all topics; see docs/reference/timeline.md. */
export interface Timeline {
  /** The key that was asked for. */
  readonly key: string;
  /** Oldest first. Pending timers come last, in the order in which they are due. */
  readonly messages: readonly TimelineMessage[];
  /** The `cursor` of the page with earlier messages; null if there are none. */
  readonly earlier: string | null;
  /** What could not be searched or asked, and why. If it is empty, nothing is left out. */
  readonly missing: readonly { readonly source: string; readonly reason: string }[];
}

/** A message that has the key, or that a step emitted from such a message, directly or through other outputs. */
export interface TimelineMessage {
  /** The topic to which it was sent. */
  readonly topic: string;
  /** The id that its producer assigned, which its retries and dead letters share. */
  readonly msgId: string;
  /** The offsetMsgId of its copy in the topic. Without one, that of the copy that waits, or of a retry or dead letter. */
  readonly id: string;
  /** The broker group that stores that copy. */
  readonly brokerName: string;
  /** When its first copy was stored, ms since 1970. */
  readonly time: number;
  /**
   * - `stored`: it has reached its topic.
   * - `not-due`: it is a pending timer.
   * - `recalled`: its timer was cancelled.
   * - `not-committed`, `rolled-back`: the state of its transaction.
   * - `unknown`: it has not reached its topic, and the brokers cannot tell why.
   */
  readonly state: 'stored' | 'not-due' | 'recalled' | 'not-committed' | 'rolled-back' | 'unknown';
  /** Of a pending timer: its id, and when it is due, ms since 1970. */
  readonly timer: { readonly id: string; readonly dueAt: number } | null;
  /** Its tag. */
  readonly tags: string | null;
  /** Its `keys`. */
  readonly keys: readonly string[];
  /** Its sharding key. */
  readonly shardingKey: string | null;
  /** Its deduplication key. */
  readonly deduplicationKey: string | null;
  /** False for an output that has the key in none of these three fields. */
  readonly hasKey: boolean;
  /** The `msgId` of the input from which a step emitted it; null if a producer sent it. */
  readonly emittedBy: string | null;
  /** The first 200 characters of its body as it was sent; null if the body is no text. */
  readonly preview: string | null;
  /** What each consumer group did with it, by name. Empty until it has reached its topic. */
  readonly groups: readonly TimelineGroup[];
}

/** What one consumer group did with a message. Its `journey` has the retries, dead letters, resends and replays. */
export interface TimelineGroup extends Explanation {
  /** The error of the last failure, if the brokers have recorded one. */
  readonly error: string | null;
  /** When the message is delivered again, ms since 1970; null unless the state is `waiting-for-retry`. */
  readonly nextRetryAt: number | null;
  /** The id of the dead letter; null unless the state is `dead-letter` and the letter is still stored. */
  readonly deadLetterId: string | null;
  /** Whether a dead letter of it was sent again. */
  readonly resent: boolean;
  /** If it was sent again with another body, the state is about that one: its id, and its first 200 characters. */
  readonly correction: { readonly id: string; readonly preview: string | null } | null;
  /** Whether a replay has delivered it to the group again. */
  readonly replayed: boolean;
}

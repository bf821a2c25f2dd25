/** Why a consumer group has, or has not, got a message; see docs/reference/explain.md. */
export type MessageState =
  | 'not-committed'
  | 'rolled-back'
  | 'not-due'
  | 'recalled'
  | 'not-reached'
  | 'filtered'
  | 'in-flight'
  | 'waiting-for-retry'
  | 'skipped'
  | 'before-start'
  | 'dead-letter'
  | 'expired'
  | 'handled'
  | 'unknown';

/** One time that a message was stored. */
export interface JourneyStep {
  /** Where it was stored. */
  readonly place: 'half' | 'abandoned' | 'delayed' | 'topic' | 'delayed-retry' | 'retry' | 'dead-letter';
  /** The offsetMsgId of this copy. */
  readonly id: string;
  /** The broker group that has it. */
  readonly brokerName: string;
  /** Milliseconds since 1970. */
  readonly time: number;
  /** The step in words. */
  readonly text: string;
}

/** What became of a message for one consumer group. */
export interface Explanation {
  /** The consumer group. */
  readonly group: string;
  /** Exactly one applies. */
  readonly state: MessageState;
  /** The state in words. */
  readonly answer: string;
  /** What the brokers cannot know, and what could make the answer wrong. Empty if it is certain. */
  readonly doubts: readonly string[];
  /** What would make the group get the message. */
  readonly remedy: string | null;
  /** The `ledgermq` command for the remedy. */
  readonly command: string | null;
  /** When it is due or delivered again, or was skipped or became a dead letter, ms since 1970. */
  readonly time: number | null;
  /** The delivery that is in flight, is awaited or has succeeded, from 1. */
  readonly attempt: number | null;
  /** The id of the consumer that has the message, or the one that blocks it. */
  readonly client: string | null;
  /** The filter that rejects it. */
  readonly expression: string | null;
  /** The offsetMsgId of an earlier message that the group has not finished. */
  readonly blockedBy: string | null;
  /** The offsetMsgId of the copy that the answer is about. */
  readonly copyId: string | null;
  /** Its copies, oldest first, with the retries and dead letters of this group. */
  readonly journey: readonly JourneyStep[];
}

import type { Period } from '@ledgermq/checker';

/** The topic that is purged, one whose retries share the retry topics with it, and one with a short retention. */
export const TOPICS = ['purged', 'kept', 'brief'] as const;
export type TopicName = (typeof TOPICS)[number];

/** What the body of a message tells its handler. */
export interface JobOrder {
  /** The first attempt fails, and asks for a retry after this time. */
  readonly retryMs?: number;
  /** The first attempt lasts until the next purge is over. */
  readonly isHeld?: boolean;
  readonly delayMs?: number;
  readonly key?: string;
}

/** An acknowledged message. */
export interface Job extends JobOrder {
  readonly id: number;
  readonly topic: TopicName;
  readonly sending: Period;
  /**
   * - `owed`: each group must finish it.
   * - `doubtful`: a purge may have removed it.
   */
  fate: 'owed' | 'doubtful';
}

/** What one consumer group has done with a job. */
export interface Attempts {
  readonly startedAt: number[];
  isFinished: boolean;
}

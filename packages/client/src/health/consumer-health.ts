/** Whether a consumer works. */
export type HealthState =
  /** `start` has not succeeded yet, or a broker group has yet to answer for the first time. */
  | 'starting'
  /** The consumer gets messages when there are any, and when it has room for them. */
  | 'running'
  /** Nothing is broken, but the consumer gets no messages of some or all topics until somebody acts or a pause ends. */
  | 'waiting'
  /** The consumer has a fault, and still gets some or all of its messages. */
  | 'degraded'
  /** The consumer has a fault, and gets no messages. It keeps trying. */
  | 'failing'
  /** `shutdown` was called. */
  | 'stopped';

/** Why a consumer is `waiting`, `degraded` or `failing`. Later releases may add causes. */
export type HealthCause =
  /** No replica of a broker group responds. */
  | 'unreachable'
  /** A broker group is down, has no master, or cannot serve. */
  | 'unavailable'
  /** Access control refuses the credentials, or a permission is missing. */
  | 'access-denied'
  /** A broker refuses the subscription or the requests of the consumer. */
  | 'refused'
  /** No name server responds, so the consumer learns of no new masters, queues or topics. */
  | 'no-name-server'
  /** An operator has paused the consumer group. */
  | 'paused'
  /** A handler has returned `{ throttleFor }` with 6 s or more, and that time is not over. */
  | 'throttled'
  /** A subscribed topic does not exist. */
  | 'no-topic'
  /** The application has called `suspend`. */
  | 'suspended'
  /** A consumer that pulls has no queue at the moment. */
  | 'no-queues';

/**
 * Whether a consumer works, and why not. Its method `health()` returns this, and its event `health` reports
 * changes.
 */
export interface ConsumerHealth {
  /** Whether the consumer works. */
  readonly state: HealthState;
  /** The most serious cause of the state; null while the consumer is `starting`, `running` or `stopped`. */
  readonly cause: HealthCause | null;
  /**
   * A text for people, with all causes and their addresses, topics and remedies. Empty while the consumer is
   * `running`.
   */
  readonly reason: string;
  /** When the state began, ms since 1970. */
  readonly since: number;
}

// What a test cluster and its nodes exchange over the IPC channel of a node. No network request leads here. See decision 88.

/** The argument with which a node obeys `TestOrder`s. */
export const TEST_CONTROL_FLAG = '--test-control';

/** What a test has asked for so far. Each order repeats it, because a node forgets it when it stops. */
export interface TestState {
  /** The time that all calls of `advance` have skipped, ms. */
  readonly skippedMs: number;
  /** The consumer groups that get every message twice. */
  readonly deliveredTwice: readonly string[];
}

/** Moves the clock of a broker group on by `ms`, unless it has reached `until`. So it may be repeated, also to another master. */
export interface TimeSkip {
  readonly brokerName: string;
  readonly ms: number;
  readonly until: number;
}

/** A topic that a connected consumer reads. */
export interface TestSubscription {
  readonly group: string;
  readonly topic: string;
  readonly leases: boolean;
}

export interface TestOrder {
  readonly type: 'test-order';
  readonly id: number;
  readonly state: TestState;
  readonly skips: readonly TimeSkip[];
  /** Those of all masters. A consumer that has not found a new topic yet may be connected to another broker group only. */
  readonly subscriptions: readonly TestSubscription[];
}

/** Something that a client is expected to finish soon, and which may cause further timed work. */
export interface ClientWork {
  /** Changes when the client makes progress. */
  readonly id: string;
  /** `discovery`: a consumer has yet to find a queue. `unreported`: the client may finish without telling the broker. */
  readonly kind: 'discovery' | 'handler' | 'unreported';
  /** Set if a consumer holds the lease of a message. */
  readonly heldBy?: { readonly group: string; readonly topic: string } | undefined;
}

/** What a master waits for. */
export interface GroupAgenda {
  readonly brokerName: string;
  /** By the group clock, ms. */
  readonly now: number;
  /** The time until the next event, ms: at most 0 if one is due and not stored yet, null if there is none. */
  readonly nextInMs: number | null;
  readonly clientWork: readonly ClientWork[];
  readonly subscriptions: readonly TestSubscription[];
}

export interface TestAnswer {
  readonly type: 'test-answer';
  readonly id: number;
  /** Of the groups whose master this node is, without those whose skip has failed. */
  readonly agendas: readonly GroupAgenda[];
}

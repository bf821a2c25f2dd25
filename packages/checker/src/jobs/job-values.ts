// The values that a history has for jobs. Times are milliseconds of the history, unless stated otherwise.
import type { Period } from '../history/period.ts';
import type { HistoryRecorder } from '../history/recorder.ts';

/** The invocation of `send-job`. Each call has an id of its own. */
export interface JobSend {
  readonly topic: string;
  readonly id: string;
  /** The deduplication key. */
  readonly key?: string | undefined;
  readonly priority?: number | undefined;
}

/** The result of `send-job`. */
export interface JobReceipt {
  readonly queue: string;
  /** -1 for a duplicate of a key that has moved from another broker group. */
  readonly offset: number;
  readonly duplicate?: boolean | undefined;
  /** The position in the CommitLog. */
  readonly position?: string | undefined;
}

/** A readable message. Those of one sharding key are recorded in the order in which they were stored. */
export interface StoredJob {
  readonly queue: string;
  readonly offset: number;
  /** Outputs and dead letters have the id of their input. */
  readonly id: string;
  readonly at: number;
  readonly key?: string | undefined;
  readonly shardingKey?: string | undefined;
  /** Tells the outputs of one input apart; see `EmittedJobs`. */
  readonly content?: string | undefined;
  /** `plannedAt` is in milliseconds since 1970. */
  readonly schedule?: { readonly name: string; readonly plannedAt: number } | undefined;
}

export interface JobOutput {
  readonly topic: string;
  readonly priority?: number | undefined;
  readonly delayMs?: number | undefined;
}

/** A handler has succeeded. Its acknowledgement may still fail. */
export interface HandledJob {
  readonly group: string;
  readonly id: string;
  readonly at: number;
  /** Needed only for outputs with a priority or a delay. */
  readonly outputs?: readonly JobOutput[] | undefined;
}

/** What one successful attempt with the input `id` has emitted to a topic. */
export interface EmittedJobs {
  readonly topic: string;
  readonly id: string;
  readonly at: number;
  readonly contents: readonly string[];
}

export interface JobLease {
  readonly group: string;
  readonly queue: string;
  readonly id: string;
  /** The master chose the message at some time in this period. */
  readonly chosen: Period;
  /** The lease was certainly valid throughout this period, which may be empty. */
  readonly held: Period;
  /** Since when the message was certainly available. Default: since it was stored for its first lease, and unknown for later ones. */
  readonly availableAt?: number | undefined;
  /** The message may have crashed a consumer, so priorities do not apply to it. */
  readonly suspect?: boolean | undefined;
}

export interface KeyPromise {
  readonly topic: string;
  readonly windowMs: number;
  /** How far the time of a broker group may be off. */
  readonly slackMs: number;
}

/** The handlers of `group` emit one message to each topic of `outputs` for each message of `topic`. */
export interface StepPromise {
  readonly group: string;
  readonly topic: string;
  readonly outputs: readonly string[];
  /** How much too early a delayed output may be. */
  readonly slackMs: number;
}

/** The topic gets only outputs, which may differ between the attempts of an input. */
export interface VariedPromise {
  readonly topic: string;
  /** Whether no output goes ahead, so that only those of one attempt may be stored. */
  readonly atomic: boolean;
  /** When keys of the topic have moved. The outputs of attempts around such a period are not recognised as equal. */
  readonly moves?: readonly Period[] | undefined;
}

/** A schedule whose planned times are the multiples of `everyMs` since 1970. */
export interface SchedulePromise {
  readonly topic: string;
  readonly name: string;
  readonly everyMs: number;
  readonly catchUpMs: number;
  readonly afterOutage: 'one' | 'none';
  /** The wall clock at time 0, in milliseconds since 1970. */
  readonly startedAt: number;
  /** The planned times in this period must be sent. */
  readonly due: Period;
  /** How far a wall clock may be off. */
  readonly skewMs: number;
  /** How late a message may be, apart from outages. */
  readonly lateMs: number;
  readonly pausedAt?: number | undefined;
  /** Until this time all nodes were down, for longer than `catchUpMs` and one interval. */
  readonly restartedAt?: number | undefined;
}

/** The limits of a consumer group in each broker group. */
export interface LimitPromise {
  readonly group: string;
  readonly topic: string;
  readonly concurrency?: number | undefined;
  readonly rate?: { readonly count: number; readonly period: number } | undefined;
  /** For how long new messages may wait without any delivery, apart from outages. */
  readonly stallMs?: number | undefined;
  /** Replaces the outages of the run, for example to add the times in which leases had to expire. */
  readonly outages?: readonly Period[] | undefined;
}

/** The number of a queue of the topic is its level. All leases of the group must be recorded. */
export interface PriorityPromise {
  readonly group: string;
  readonly topic: string;
}

/** The records of the process `jobs`, by function. They may be written at any time. */
export interface JobFacts {
  readonly stored: StoredJob;
  readonly handled: HandledJob;
  readonly emitted: EmittedJobs;
  /** The handlers of the group always fail with this message. */
  readonly doomed: { readonly group: string; readonly id: string };
  readonly leased: JobLease;
  readonly 'key-promise': KeyPromise;
  readonly 'step-promise': StepPromise;
  readonly 'varied-promise': VariedPromise;
  readonly 'schedule-promise': SchedulePromise;
  readonly 'limit-promise': LimitPromise;
  readonly 'priority-promise': PriorityPromise;
}

export const JOB_PROCESS = 'jobs';

export function markJob<F extends keyof JobFacts>(recorder: HistoryRecorder, f: F, value: JobFacts[F]): void {
  recorder.mark(JOB_PROCESS, f, value);
}

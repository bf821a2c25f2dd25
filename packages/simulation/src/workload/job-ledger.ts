import { checkFates, type HandlerCall, type MessageFate, type Period } from '@ledgermq/checker/internal';

/** A message for a group of workers, with what it does to a handler. */
export interface Job {
  readonly key: string | null;
  readonly tag: string;
  readonly workMs: number;
  /** The number of calls that fail before one succeeds. */
  readonly failures: number;
  readonly retryMs: number;
  /** Whether it fails by ending the process. */
  readonly crashes: boolean;
  /** Whether the event loop stands still during its work. */
  readonly blocks: boolean;
}

/** An acknowledgement is committed within this time. */
const SETTLE_MS = 1_000;

type Mutable<T> = { -readonly [K in keyof T]: T[K] };
export type OpenCall = Mutable<HandlerCall>;

export interface SentJob extends Job {
  readonly id: string;
  /** Whether an order was in force when it was sent. */
  readonly ordered: boolean;
  /** Null until the send is acknowledged. */
  stored: { readonly queueId: number; readonly queueOffset: number; readonly at: number } | null;
  readonly calls: OpenCall[];
  deadAt: number | null;
}

interface Reset extends Period {
  /** By queue id. */
  readonly offsets: ReadonlyMap<number, number>;
}

/** What one group of workers was sent, and what its handlers saw. All times are real times, ms. */
export class JobLedger {
  /** By id. */
  readonly jobs: Map<string, SentJob> = new Map();
  /** A group is reset at most once. */
  reset: Reset | null = null;

  /** Whether every job is consumed, dead or skipped. */
  get isFinished(): boolean {
    return [...this.jobs.values()].every(
      (job) => job.stored !== null && finishedAt(this.#lastFate(job)) < Infinity,
    );
  }

  /**
   * The rules of the checker, and:
   *
   * - `key-overtaken`: a handler got a job before an earlier one of its key was finished.
   * - `success-repeated`: a job that blocks its worker began again after it had succeeded.
   * - `lease-attempts`: a job failed more often than its attempts and the free deliveries allow.
   */
  *check(
    promise: Parameters<typeof checkFates>[1],
    failuresMax: number,
  ): Generator<{ readonly type: string; readonly text: string }> {
    const jobs = [...this.jobs.values()].filter(({ stored }) => stored !== null);
    jobs.sort((one, other) => (one.stored?.queueOffset ?? 0) - (other.stored?.queueOffset ?? 0));
    const kept = jobs.filter((job) => !this.#isRewound(job)).map((job) => this.#lastFate(job));
    const rewound = jobs.filter((job) => this.#isRewound(job));
    const resetAt = this.reset?.from ?? 0;
    const untilReset = rewound.map((job) => ({
      ...fateOf(job),
      calls: job.calls.filter(({ startedAt }) => startedAt < resetAt),
      deadAt: null,
      waivedAt: resetAt,
    }));
    yield* checkFates([...kept, ...untilReset, ...rewound.map((job) => this.#lastFate(job))], promise);
    const previous = new Map<string | null, MessageFate>();
    for (const job of jobs) {
      const failures = job.calls.filter(({ outcome }) => outcome === 'failed').length;
      if (failures > failuresMax)
        yield { type: 'lease-attempts', text: `${job.id} failed ${failures} times` };
      if (job.blocks && job.calls.some(({ startedAt }) => startedAt > finishedAt(fateOf(job)) + SETTLE_MS))
        yield { type: 'success-repeated', text: `${job.id} ran ${job.calls.length} times` };
      if (!job.ordered || job.key === null) continue;
      const fate = this.#isRewound(job) ? fateOf(job) : this.#lastFate(job);
      const before = previous.get(fate.series);
      const startedAt = job.calls[0]?.startedAt ?? Infinity;
      if (before !== undefined && startedAt < finishedAt(before))
        yield {
          type: 'key-overtaken',
          text: `${job.id} started at ${startedAt.toFixed(0)} ms, before ${before.id} was finished`,
        };
      previous.set(fate.series, fate);
    }
  }

  #isRewound({ stored }: SentJob): boolean {
    return stored !== null && stored.queueOffset >= (this.reset?.offsets.get(stored.queueId) ?? Infinity);
  }

  /** A reset repeats the jobs from its offset on. Of the earlier ones it keeps only the unordered ones that were handed out. */
  #lastFate(job: SentJob): MessageFate {
    const { reset } = this;
    const fate = fateOf(job);
    if (reset === null) return fate;
    const calls = job.calls.filter(({ startedAt }) => startedAt >= reset.from);
    if (this.#isRewound(job)) return { ...fate, dueAt: Math.max(fate.dueAt, reset.to), calls };
    return !job.ordered && calls.length < job.calls.length ? fate : { ...fate, waivedAt: reset.from };
  }
}

function fateOf({ id, key, stored, calls, deadAt }: SentJob): MessageFate {
  return {
    id,
    series: key === null ? null : `${stored?.queueId} ${key}`,
    dueAt: stored?.at ?? Infinity,
    calls,
    deadAt,
  };
}

function finishedAt({ calls, deadAt, waivedAt = Infinity }: MessageFate): number {
  return Math.min(
    calls.find(({ outcome }) => outcome === 'consumed')?.endedAt ?? Infinity,
    deadAt ?? Infinity,
    waivedAt,
  );
}

import {
  checkFates,
  checkRepeats,
  finishOf,
  overtakings,
  type HandlerCall,
  type MessageFate,
  type Period,
} from '@ledgermq/checker';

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
  /** Whether it emits to a topic that does not exist. */
  readonly misspells: boolean;
}

/** An acknowledgement is committed within this time. */
const SETTLE_MS = 1_000;

type Mutable<T> = { -readonly [K in keyof T]: T[K] };
export type OpenCall = Mutable<HandlerCall>;

export interface SentJob extends Job {
  readonly id: string;
  /** Whether an order was in force when it was sent. */
  readonly ordered: boolean;
  /** Whether it waits only for jobs with its own tag, because the filter for the others is set aside at times. */
  readonly isOrderedByTag: boolean;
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
      (job) => job.stored !== null && finishOf(this.#lastFate(job)) < Infinity,
    );
  }

  /** Applies the rules of the checker. */
  *check(
    promise: Parameters<typeof checkFates>[1],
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
    for (const job of jobs)
      yield* checkRepeats(fateOf(job), promise.attempts, job.blocks ? SETTLE_MS : Infinity);
    const turns = jobs
      .filter(({ ordered, key }) => ordered && key !== null)
      .map((job) => {
        const fate = this.#isRewound(job) ? fateOf(job) : this.#lastFate(job);
        return { ...fate, start: job.calls[0]?.startedAt ?? Infinity, end: finishOf(fate) };
      });
    for (const [earlier, { id, start }] of [
      ...Map.groupBy(turns, ({ series }) => series ?? '').values(),
    ].flatMap(overtakings))
      yield {
        type: 'key-overtaken',
        text: `${id} started at ${start.toFixed(0)} ms, before ${earlier.id} was finished`,
      };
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

function fateOf({ id, key, tag, isOrderedByTag, stored, calls, deadAt }: SentJob): MessageFate {
  return {
    id,
    series: key === null ? null : `${stored?.queueId} ${key} ${isOrderedByTag ? tag : ''}`,
    dueAt: stored?.at ?? Infinity,
    calls,
    deadAt,
  };
}

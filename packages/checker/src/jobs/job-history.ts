import { CheckerError } from '../errors.ts';
import type { History } from '../history/history.ts';
import type { Operation } from '../history/operation.ts';
import { timeOutside, type Period } from '../history/period.ts';
import { topicOf } from '../history/queue-name.ts';
import type { HistoryRecord } from '../history/record.ts';
import { workloadsCaughtUp } from '../history/workload.ts';
import type { AnomalyType } from '../log/anomaly.ts';
import { FACT_SHAPES, RECEIPT_SHAPE, SEND_SHAPE, type Shape } from './job-shapes.ts';
import { JOB_PROCESS, type JobFacts, type JobReceipt, type JobSend, type StoredJob } from './job-values.ts';

export interface SentJob extends JobSend {
  readonly operation: Operation;
  /** Null unless the send has succeeded. */
  readonly receipt: JobReceipt | null;
}

/** Receives the results of a rule. */
export interface JobReport {
  anomaly(type: AnomalyType, text: string, ...sends: readonly (SentJob | undefined)[]): void;
  /** Counts a correct case, which shows what a run has exercised. */
  count(name: string): void;
}

/** The validated records of a history that concern jobs. */
export class JobHistory {
  /** By topic. */
  readonly sends: ReadonlyMap<string, readonly SentJob[]>;
  /** Whether the workers had nothing left to do in the end. */
  readonly isCaughtUp: boolean;
  readonly #facts: ReadonlyMap<string, readonly HistoryRecord[]>;
  readonly #stored: ReadonlyMap<string, readonly StoredJob[]>;
  readonly #outages: readonly Period[];

  /** @throws CheckerError OPERATION_INVALID */
  constructor({ operations, marks }: History, outages: readonly Period[]) {
    const facts = marks.filter(({ process }) => process === JOB_PROCESS);
    const shapes = new Map(Object.entries(FACT_SHAPES));
    const unknown: Shape = () => `f must be one of ${[...shapes.keys()].join(', ')}`;
    for (const { f, value, index } of facts) requireShape(shapes.get(f) ?? unknown, value, f, index);
    this.#facts = Map.groupBy(facts, ({ f }) => f);
    this.#stored = Map.groupBy(this.facts('stored'), ({ queue }) => topicOf(queue));
    this.#outages = outages;
    this.sends = Map.groupBy(
      operations.filter(({ f }) => f === 'send-job').map(parseSend),
      ({ topic }) => topic,
    );
    this.isCaughtUp = workloadsCaughtUp(marks).has('jobs');
  }

  facts<F extends keyof JobFacts>(f: F): JobFacts[F][] {
    return (this.#facts.get(f) ?? []).map(({ value }) => value as JobFacts[F]);
  }

  storedIn(topic: string): readonly StoredJob[] {
    return this.#stored.get(topic) ?? [];
  }

  /** By id. */
  sentTo(topic: string): ReadonlyMap<string, SentJob> {
    return new Map(this.sends.get(topic)?.map((send) => [send.id, send]));
  }

  /** Whether more than `ms` of a period lie outside the outages. */
  exceeds(period: Period, ms: number, outages: readonly Period[] = this.#outages): boolean {
    if (period.to - period.from <= ms) return false;
    const sorted = outages.toSorted((one, other) => one.from - other.from);
    return timeOutside(period, sorted) > ms;
  }
}

/** The number of a queue, which is its level in a topic with priorities. */
export function levelOf(queue: string): number {
  return Number(queue.slice(queue.lastIndexOf('/') + 1));
}

function parseSend(operation: Operation): SentJob {
  const { f, input, output, outcome, invoked, returned } = operation;
  requireShape(SEND_SHAPE, input, f, invoked);
  if (outcome === 'ok') requireShape(RECEIPT_SHAPE, output, f, returned);
  return { ...(input as JobSend), operation, receipt: output as JobReceipt | null };
}

function requireShape(shape: Shape, value: unknown, f: string, at: number): void {
  const problem = shape(value, 'value');
  if (problem !== null) throw new CheckerError('OPERATION_INVALID', `record ${at}, ${f}: ${problem}`, { at });
}

import { timeOutside, type Period } from '../history/period.ts';

/** One call of a handler. All times in this file are milliseconds of one clock. */
export interface HandlerCall {
  readonly startedAt: number;
  /** Infinity while it runs. */
  readonly endedAt: number;
  /** `failed`: the message was rejected, or ended its consumer. `interrupted`: something else ended the call, or nothing has. */
  readonly outcome: 'consumed' | 'failed' | 'interrupted';
  /** For how long after its end the message may be withheld, such as the delay of its retry. */
  readonly restMs: number;
}

/** What one consumer group did with one message, as its handlers saw it. */
export interface MessageFate {
  readonly id: string;
  /** Messages with the same value wait for each other, in the order of the list; null if it waits for none. */
  readonly series: string | null;
  /** From this time on, it was certainly stored and wanted by a member. */
  readonly dueAt: number;
  /** In the order of their starts. */
  readonly calls: readonly HandlerCall[];
  /** For a message that ends its consumer: how often it was delivered, also to consumers that another one ended first. */
  readonly crashingDeliveries?: number;
  /** When it became a dead letter; null if it did not. */
  readonly deadAt: number | null;
  /** From this time on the group is no longer owed the message, as after a reset; default: never. */
  readonly waivedAt?: number;
}

export interface DeliveryPromise {
  /** The failures after which a message may become a dead letter: the retries plus one. */
  readonly attempts: number;
  /** The longest time outside `outages` for which a message may wait although nothing blocks it. */
  readonly boundMs: number;
  /** Periods in which the group or its brokers could not work. They may overlap. */
  readonly outages: readonly Period[];
  /** The end of the observation. */
  readonly endedAt: number;
}

export interface BrokenPromise {
  readonly type: 'unearned-dead-letter' | 'late-delivery';
  readonly id: string;
  readonly text: string;
}

/** Deliveries beyond its attempts that a message gets if they end unsettled. */
export const FREE_DELIVERIES = 2;

/** The messages of a series that have been examined. */
interface Predecessors {
  finishedAt: number;
  /** Calls for messages that were finished before, as after a lost acknowledgement. They block the series again. */
  readonly repeats: HandlerCall[];
}

/**
 * Checks that a message pays only for its own failures, and waits only for its own key:
 *
 * - `unearned-dead-letter`: handlers saw a dead letter fail less often than it had attempts. One that ends its consumer must have
 *   had all its deliveries.
 * - `late-delivery`: a message waited beyond the bound, while no handler had it, its retry was due, and its predecessors were finished.
 *
 * The group must have room for more messages than it gets.
 */
export function checkFates(fates: readonly MessageFate[], promise: DeliveryPromise): BrokenPromise[] {
  const { attempts, boundMs, endedAt } = promise;
  const outages = promise.outages.toSorted((one, other) => one.from - other.from);
  const bySeries = new Map<string | null, Predecessors>();
  const broken: BrokenPromise[] = [];
  for (const fate of fates) {
    const { id, series, calls, deadAt } = fate;
    const failures = calls.filter(({ outcome }) => outcome === 'failed').length;
    const isConvicted = failures > 0 && (fate.crashingDeliveries ?? 0) >= attempts + FREE_DELIVERIES;
    if (deadAt !== null && failures < attempts && !isConvicted) {
      const text = `${id} is a dead letter after ${failures} of ${attempts} failures, in ${calls.length} handler calls`;
      broken.push({ type: 'unearned-dead-letter', id, text });
    }
    const before = bySeries.get(series) ?? { finishedAt: -Infinity, repeats: [] };
    const finishedAt = finishOf(fate);
    const late = waitsOf(fate, before, Math.min(finishedAt, endedAt)).find(
      (wait) => timeOutside(wait, outages) > boundMs,
    );
    if (late !== undefined) {
      const [from, to, ms] = [late.from, late.to, timeOutside(late, outages)].map(Math.round);
      const text = `${id} waited from ${from} to ${to} ms, and nothing blocked it for ${ms} ms of that; the bound is ${boundMs} ms`;
      broken.push({ type: 'late-delivery', id, text });
    }
    if (series === null) continue;
    before.finishedAt = Math.max(before.finishedAt, finishedAt);
    before.repeats.push(...calls.filter(({ startedAt }) => startedAt > finishedAt));
    bySeries.set(series, before);
  }
  return broken;
}

/** When a message was first consumed, became a dead letter or was waived; Infinity if never. */
export function finishOf({ calls, deadAt, waivedAt = Infinity }: MessageFate): number {
  const consumedAt = calls.find(({ outcome }) => outcome === 'consumed')?.endedAt ?? Infinity;
  return Math.min(consumedAt, deadAt ?? Infinity, waivedAt);
}

/**
 * Checks that a message does not reach handlers too often.
 *
 * @param settleMs the time within which the acknowledgement of a success is committed; Infinity if it may be lost
 */
export function* checkRepeats(
  fate: MessageFate,
  attempts: number,
  settleMs: number,
): Generator<{ readonly type: 'miscounted-delivery' | 'acknowledged-redelivered'; readonly text: string }> {
  const { id, calls } = fate;
  const failures = calls.filter(({ outcome }) => outcome === 'failed').length;
  if (failures > attempts + FREE_DELIVERIES)
    yield { type: 'miscounted-delivery', text: `${id} failed ${failures} times` };
  if (calls.some(({ startedAt }) => startedAt > finishOf(fate) + settleMs))
    yield { type: 'acknowledged-redelivered', text: `${id} ran again after it was finished` };
}

/** The periods before `until` in which a handler could have got the message. */
function waitsOf({ dueAt, calls }: MessageFate, before: Predecessors, until: number): Period[] {
  const ends = [...calls.map(({ startedAt }) => startedAt).filter((at) => at < until), until];
  return ends.map((to, at) => {
    let from = Math.max(dueAt, before.finishedAt);
    for (const { startedAt, endedAt, restMs } of [...calls.slice(0, at), ...before.repeats])
      if (startedAt <= to) from = Math.max(from, endedAt + restMs);
    return { from, to };
  });
}

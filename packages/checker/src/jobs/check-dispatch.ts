// The rules for which messages a master leases, and when. Each holds within one broker group.
import { countBefore } from '../history/count-before.ts';
import type { Period } from '../history/period.ts';
import { brokerOf, topicOf } from '../history/queue-name.ts';
import { NS_PER_MS } from '../history/time-units.ts';
import { levelOf, type JobHistory, type JobReport } from './job-history.ts';
import type { JobLease, LimitPromise, PriorityPromise } from './job-values.ts';

/** A message was certainly available from `from` until `lease` was chosen, or for ever. */
interface Wait {
  readonly id: string;
  readonly level: number;
  readonly from: number;
  readonly lease: JobLease | undefined;
}

/** What a consumer group got from one broker group. */
interface Dispatch {
  readonly broker: string;
  /** By the earliest time at which they may have been chosen. */
  readonly leases: readonly JobLease[];
  /** The waits for first deliveries. */
  readonly waits: readonly Wait[];
}

/** A rate counts as reached if its deliveries take at most this many periods. */
const RATE_REACHED = 1.1;

/** Checks that no lease was chosen while a message of a higher level was available. */
export function checkPriorities(history: JobHistory, promise: PriorityPromise, report: JobReport): void {
  const sends = history.sentTo(promise.topic);
  for (const { leases, waits } of dispatchesOf(history, promise)) {
    const ranked = leases.filter(({ suspect }) => suspect !== true);
    const firsts = new Set(waits.map(({ lease }) => lease));
    const retries = ranked
      .filter((lease) => !firsts.has(lease))
      .map((lease): Wait => ({
        id: lease.id,
        level: levelOf(lease.queue),
        from: lease.availableAt ?? Infinity,
        lease,
      }));
    for (const { id, level, from, lease } of [...waits, ...retries]) {
      const to = lease?.chosen.from ?? Infinity;
      const meanwhile = ranked
        .slice(
          countBefore(ranked, ({ chosen }) => chosen.from <= from),
          countBefore(ranked, ({ chosen }) => chosen.from < to),
        )
        .filter(({ chosen }) => chosen.to < to);
      const lower = meanwhile.find(({ queue }) => levelOf(queue) < level);
      if (lower !== undefined) {
        const text = `${lower.id} of ${lower.queue} was leased at ${Math.round(lower.chosen.to)} ms, while ${id} of level ${level} was available`;
        report.anomaly('priority-passed', text, sends.get(id), sends.get(lower.id));
      } else if (meanwhile.some(({ queue }) => levelOf(queue) > level))
        report.count('higher level went first');
    }
  }
}

/** Checks that a consumer group keeps its limits, and that they do not block it. */
export function checkLimits(history: JobHistory, promise: LimitPromise, report: JobReport): void {
  const { concurrency, rate, stallMs, outages } = promise;
  for (const dispatch of dispatchesOf(history, promise)) {
    if (concurrency !== undefined) checkConcurrency(dispatch, concurrency, report);
    if (rate !== undefined) checkRate(dispatch, rate.count, rate.period, report);
    for (const pause of pausesOf(dispatch)) {
      if (history.exceeds(pause, stallMs ?? Infinity, outages))
        report.anomaly('limit-stalled', `${dispatch.broker} delivered nothing ${during(pause)}`);
    }
  }
}

function checkConcurrency({ broker, leases }: Dispatch, limit: number, report: JobReport): void {
  let open: JobLease[] = [];
  for (const lease of leases.toSorted((one, other) => one.held.from - other.held.from)) {
    const { from, to } = lease.held;
    if (to <= from) continue;
    open = [...open.filter(({ held }) => held.to > from), lease];
    if (open.length === limit) report.count('concurrency reached');
    if (open.length > limit)
      report.anomaly(
        'limit-concurrency',
        `${broker} has ${open.length} leases at ${Math.round(from)} ms, the last for ${lease.id}`,
      );
  }
}

function checkRate({ broker, leases }: Dispatch, count: number, period: number, report: JobReport): void {
  for (const [
    at,
    {
      chosen: { from },
    },
  ] of leases.entries()) {
    const end = countBefore(leases, ({ chosen }) => chosen.from < from + RATE_REACHED * period);
    const times = leases.slice(at, end).map(({ chosen }) => chosen.to);
    const to = times.sort((one, other) => one - other)[count] ?? Infinity;
    if (to - from < period)
      report.anomaly('limit-rate', `${broker} made ${count + 1} deliveries ${during({ from, to })}`);
    else if (to - from < RATE_REACHED * period) report.count('rate reached');
  }
}

/** The periods before each delivery in which a new message waited and none was delivered. */
function pausesOf({ leases, waits }: Dispatch): Period[] {
  const waiting = waits.toSorted((one, other) => other.from - one.from);
  const times = leases.map(({ held }) => held.from).sort((one, other) => one - other);
  return times.map((to, at) => {
    while ((waiting.at(-1)?.lease?.held.from ?? Infinity) < to) waiting.pop();
    return { from: Math.max(times[at - 1] ?? -Infinity, waiting.at(-1)?.from ?? to), to };
  });
}

function dispatchesOf(history: JobHistory, { group, topic }: PriorityPromise): Dispatch[] {
  const sends = history.sentTo(topic);
  const all = history
    .facts('leased')
    .filter((lease) => lease.group === group && topicOf(lease.queue) === topic)
    .sort((one, other) => one.chosen.from - other.chosen.from);
  return [...Map.groupBy(all, ({ queue }) => brokerOf(queue))].map(([broker, leases]) => {
    const byId = Map.groupBy(leases, ({ id }) => id);
    const stored = history.storedIn(topic).filter(({ queue }) => brokerOf(queue) === broker);
    const waits = stored.map(({ id, queue, at }): Wait => {
      const send = sends.get(id);
      const lease = byId.get(id)?.[0];
      // A store timestamp precedes the commit, which only the acknowledgement proves.
      const storedAt = send === undefined ? at : send.operation.returnedAt / NS_PER_MS;
      return { id, level: send?.priority ?? levelOf(queue), from: lease?.availableAt ?? storedAt, lease };
    });
    return { broker, leases, waits: waits.filter(({ lease }) => lease !== undefined || history.isCaughtUp) };
  });
}

function during({ from, to }: Period): string {
  return `from ${Math.round(from)} to ${Math.round(to)} ms`;
}

import type { Workload } from '../history/workload.ts';
import { isFilledByBrokers, topicOf } from '../history/queue-name.ts';
import { describeLinearizable, type LinearizableResult } from '../linearizability/check-linearizable.ts';
import type { Anomaly, AnomalyType, AnomalyVerdict } from '../log/anomaly.ts';
import type { HistoryVerdict } from './check-history.ts';

/** The result of one check for one object: a queue, a consumer group, a model. */
export interface Finding {
  readonly workload: Workload;
  /** What was checked. */
  readonly object: string;
  /** A one-line summary of the result. */
  readonly summary: string;
  readonly counts: ReadonlyMap<AnomalyType, number>;
  readonly anomalies: readonly Anomaly[];
  /** Number of final logs of a queue; null for everything else, and for queues that have none. */
  readonly replicas: number | null;
  /** Why the check was inconclusive; null if it had a result. */
  readonly undecided: string | null;
}

const DECIDED = { replicas: null, undecided: null } as const;

/** The results of all checks in the same form, by workload. */
export function findingsOf(verdict: HistoryVerdict): Finding[] {
  const { workloads } = verdict;
  const of = (queue: string): Workload => {
    const workload = workloads.get(topicOf(queue)) ?? 'log';
    return isFilledByBrokers(queue) && workload !== 'leases' ? 'push' : workload;
  };
  const findings: Finding[] = [];
  const add = (
    workload: Workload,
    object: string,
    summary: string,
    { counts, anomalies }: AnomalyVerdict,
    replicas: number | null = null,
  ): void => {
    findings.push({ workload, object, summary, counts, anomalies, replicas, undecided: null });
  };
  for (const result of verdict.log.queues) {
    const { queue, acknowledged, failed, unknown, settled, reads, replicas, finalLength } = result;
    const summary =
      `${acknowledged} sends acknowledged, ${failed} failed, ${unknown} unknown (${settled} of them stored); ` +
      `${reads} reads; ${finalLength} messages on ${replicas} replicas`;
    add(of(queue), queue, summary, result, replicas);
  }
  for (const result of verdict.order.queues) {
    const { group, queue, calls, members } = result;
    add('ordered', `${queue}, ${group}`, `${calls} calls of ${members} members in order`, result);
  }
  for (const result of verdict.deliveries) {
    const { group, topic, messages, deliveries, members } = result;
    const summary = `${messages} messages, ${deliveries} deliveries to ${members} members`;
    add(workloads.get(topic) ?? 'push', `${topic}, ${group}`, summary, result);
  }
  const { leases, transactions, timers } = verdict;
  if (leases.messages > 0 || leases.counts.size > 0)
    add('leases', 'leases', `${leases.messages} acknowledgements, retries and extensions`, leases);
  // The workload `leases` has transactions and delays too.
  const used = new Set(workloads.values());
  const orLeases = (own: Workload): Workload => (used.has('leases') && !used.has(own) ? 'leases' : own);
  if (transactions.messages > 0)
    add(orLeases('transactions'), 'transactions', `${transactions.messages} transactions`, transactions);
  if (timers.messages > 0) {
    const { lateMs } = timers;
    const late = (share: number): number => Math.round(lateMs[Math.floor((lateMs.length - 1) * share)] ?? 0);
    const summary = `${timers.messages} delayed messages, late by ${late(0.5)} ms (median) to ${late(1)} ms`;
    add(orLeases('delay'), 'delivery times', summary, timers);
  }
  for (const result of verdict.jobs) {
    const cases = [...result.cases].map(([name, count]) => `${name}: ${count}`);
    const without = result.anomalies.length > 0 ? 'a promise was broken' : 'no case occurred';
    add('jobs', result.object, cases.join('; ') || without, result);
  }
  for (const { model, result } of verdict.models) findings.push(modelFinding(model, result));
  return findings;
}

/** Number of operations from the longest valid order that are shown with an anomaly. */
const SHOWN_OF_LONGEST = 5;

function modelFinding(model: string, result: LinearizableResult): Finding {
  const workload = model === 'queue lock' ? 'ordered' : 'registers';
  const [summary = ''] = describeLinearizable(result).split('\n');
  const base = { workload, object: model, summary, counts: new Map(), anomalies: [], ...DECIDED } as const;
  switch (result.type) {
    case 'linearizable':
      return base;
    case 'unknown':
      return { ...base, undecided: `${model}: not decided (${result.reason})` };
    case 'violation': {
      const { partition, longest, states, due, candidates } = result;
      const anomaly: Anomaly = {
        type: 'not-linearizable',
        queue: `${model}, ${partition}`,
        text: `after ${longest.length} operations the state is ${states.join(' or ')}, and operation ${due.invoked} cannot follow`,
        operations: [...longest.slice(-SHOWN_OF_LONGEST), ...candidates],
        nodes: [],
        offset: null,
      };
      return { ...base, counts: new Map([[anomaly.type, 1]]), anomalies: [anomaly] };
    }
  }
}

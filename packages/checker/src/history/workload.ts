import type { Operation } from './operation.ts';
import { deadLetterTopicOf, isFilledByBrokers, topicOf } from './queue-name.ts';
import type { HistoryRecord } from './record.ts';

/** What clients do in a history, as groups of operations that are judged together. */
export const WORKLOADS = [
  'log',
  'push',
  'ordered',
  'transactions',
  'delay',
  'leases',
  'registers',
  'jobs',
] as const;

export type Workload = (typeof WORKLOADS)[number];

/** The workload that a function belongs to. If a topic has operations of several workloads, the last one applies. */
const BY_FUNCTION: ReadonlyMap<string, Workload> = new Map([
  ['send', 'log'],
  ['pull', 'log'],
  ['poll', 'log'],
  ['max-offset', 'log'],
  ['deliver', 'push'],
  ['consume', 'ordered'],
  ['lock-queue', 'ordered'],
  ['unlock-queue', 'ordered'],
  ['transaction', 'transactions'],
  ['send-delayed', 'delay'],
  ['settle', 'leases'],
  ['send-job', 'jobs'],
  ['commit-offset', 'registers'],
  ['query-offset', 'registers'],
  ['put-topic', 'registers'],
  ['create-topic', 'registers'],
  ['delete-topic', 'registers'],
  ['get-topic', 'registers'],
  ['put-group', 'registers'],
  ['delete-group', 'registers'],
  ['get-group', 'registers'],
]);

export function workloadOf({ f }: Operation): Workload | null {
  return BY_FUNCTION.get(f) ?? null;
}

/** The workload of each topic with messages. */
export function workloadsByTopic(
  operations: readonly Operation[],
  marks: readonly HistoryRecord[] = [],
): ReadonlyMap<string, Workload> {
  const topics = new Map<string, Workload>();
  for (const operation of operations) {
    const workload = workloadOf(operation);
    const topic = workload === null || workload === 'registers' ? null : topicOfOperation(operation);
    if (workload === null || topic === null) continue;
    const known = topics.get(topic);
    if (known === undefined || WORKLOADS.indexOf(workload) > WORKLOADS.indexOf(known))
      topics.set(topic, workload);
  }
  // A worker settles its messages itself, so its operations look like those of a push consumer.
  for (const { f, value } of marks) {
    if (f !== 'delivery-promise') continue;
    const { group, topic } = (value ?? {}) as Record<string, unknown>;
    topics.set(String(topic), 'leases').set(deadLetterTopicOf(String(group)), 'leases');
  }
  return topics;
}

function topicOfOperation({ input, output }: Operation): string | null {
  const place: unknown = Array.isArray(input)
    ? (input[0] ?? (Array.isArray(output) ? output[0] : null))
    : null;
  if (typeof place === 'string') return topicOf(place);
  const { topic, queue } = (input ?? {}) as Record<string, unknown>;
  if (typeof topic === 'string') return topic;
  return typeof queue === 'string' && !isFilledByBrokers(queue) ? topicOf(queue) : null;
}

/** The workloads for which a `caught-up` mark shows that nothing was left to receive. */
export function workloadsCaughtUp(marks: readonly HistoryRecord[]): ReadonlySet<unknown> {
  const done = marks.filter(({ f }) => f === 'caught-up');
  return new Set(done.map(({ value }) => (value as { readonly workload?: unknown } | null)?.workload));
}

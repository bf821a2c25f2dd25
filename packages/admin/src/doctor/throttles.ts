import { ledgermq, operand } from '@ledgermq/client/internal';
import { countOf, roughly } from '@ledgermq/platform';
import { isRetryTopic } from '@ledgermq/protocol';
import type { GroupFacts } from './facts.ts';
import type { Finding } from './finding.ts';

/** Longer than the windows of most rate limits. */
const THROTTLED_MS = 300_000;

/** The topics in which a group only throttles, or always throttles the same message. By topic. */
export function checkThrottles({ group, queues }: GroupFacts): Map<string, Finding> {
  const findings = new Map<string, Finding>();
  for (const [topic, own] of Map.groupBy(queues, (queue) => queue.topic)) {
    const states = own.flatMap(({ leases }) => leases?.throttle ?? []);
    if (states.length === 0) continue;
    // A pause reaches all broker groups, also those that have no messages to succeed.
    const byBroker = Map.groupBy(own, ({ brokerName }) => brokerName).values();
    const isBusy = [...byBroker].some((some) => some.every(({ leases }) => leases?.throttle === undefined));
    const fruitlessMs = isBusy ? 0 : states.reduce((ms, one) => Math.min(ms, one.fruitlessMs), Infinity);
    const repeatedMs = states.reduce((ms, one) => Math.max(ms, one.repeatedMs), 0);
    const lag = queues.reduce(
      (sum, one) => sum + (one.topic === topic || isRetryTopic(one.topic) ? one.lag : 0),
      0,
    );
    const command = ledgermq('groups', 'show', operand(group));
    const about = { severity: 'warning', check: 'throttled', subject: group, command } as const;
    if (lag > 0 && fruitlessMs >= THROTTLED_MS) {
      findings.set(topic, {
        ...about,
        cause: `in ${topic} its handlers have done nothing but throttle for ${roughly(fruitlessMs)}, with ${countOf(lag, 'message')} waiting`,
        remedy:
          'find out why the service that they call keeps refusing, such as a used-up quota. No retry is spent meanwhile',
      });
    } else if (repeatedMs >= THROTTLED_MS) {
      findings.set(topic, {
        ...about,
        cause: `in ${topic} one message has been throttled at every delivery for ${roughly(repeatedMs)}, and pauses the group each time`,
        remedy:
          'for a refusal that concerns only one message or customer, return retryAfter instead of throttleFor',
      });
    }
  }
  return findings;
}

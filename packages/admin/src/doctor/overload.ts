import { countOf, durationText } from '@ledgermq/platform';
import type { BrokerFacts } from './facts.ts';
import type { Finding } from './finding.ts';

/** Whether a broker group gets more sends than it can store. */
export function checkOverload({ state, reports }: BrokerFacts): Finding[] {
  const [worst] = reports.flatMap(({ overload }) => overload ?? []).sort((a, b) => b.waitMs - a.waitMs);
  if (worst === undefined) return [];
  const { lastedMs, waitMs, refused } = worst;
  const effects = [
    ...(waitMs > 0 ? [`sends wait up to ${(waitMs / 1_000).toFixed(1)} s for the log`] : []),
    ...(refused > 0 ? [`it has refused ${countOf(refused, 'send')}`] : []),
  ];
  return [
    {
      severity: refused > 0 ? 'critical' : 'warning',
      check: 'overload',
      subject: state.brokerName,
      cause: `it has been overloaded for ${durationText(lastedMs)}: ${effects.join(', and ')}`,
      remedy: 'send less, give its nodes faster disks or more CPU, or add nodes and broker groups',
      command: null,
    },
  ];
}

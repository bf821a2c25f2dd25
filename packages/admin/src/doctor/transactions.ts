import { ledgermq, type TransactionSummary } from '@ledgermq/client/internal';
import { countOf, roughly } from '@ledgermq/platform';
import { type Finding } from './finding.ts';

/** By default, the producer has been asked ten times by then. */
const OLD_MS = 300_000;

export function checkTransactions(brokerName: string, summary: TransactionSummary): Finding[] {
  const about = { severity: 'warning', check: 'transactions', subject: brokerName } as const;
  const findings = summary.producerGroups
    .filter(({ oldestAgeMs }) => oldestAgeMs >= OLD_MS)
    .map(({ producerGroup, count, oldestAgeMs, producers }): Finding => {
      const cause = `producer group ${producerGroup} has ${countOf(count, 'open transaction')}, the oldest for ${roughly(oldestAgeMs)}`;
      const first =
        producers === 0
          ? 'start a producer of that group'
          : 'find out why its producers do not know the result';
      const remedy = `${first}, or commit or roll back the transactions yourself`;
      return { ...about, cause, remedy, command: ledgermq('transactions', 'list', '--open') };
    });
  if (summary.abandonedCount === 0) return findings;
  const cause = `it has given up asking producers about ${countOf(summary.abandonedCount, 'transaction')}`;
  const remedy = 'commit them or roll them back before retention deletes them';
  return [...findings, { ...about, cause, remedy, command: ledgermq('transactions', 'list') }];
}

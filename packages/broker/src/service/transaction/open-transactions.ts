import type { ListedTransaction, OpenTransactions } from '@ledgermq/protocol';
import type { ClientRegistry } from '../clients/client-registry.ts';
import type { ServiceContext } from '../common/service-context.ts';

/** A page of the open transactions. */
export interface TransactionPage {
  /** The lowest log address of a half message. */
  readonly from: number;
  readonly count: number;
  /** Lists the abandoned ones instead. */
  readonly abandoned: boolean;
}

const PAGE_MAX = 2_000;
const PRODUCER_GROUPS_MAX = 100;
const TRANSACTIONS_PER_TURN = 10_000;

/** The transactions that wait for their producers: a summary of all, and one page. */
export function* openTransactions(
  { replica: { transactions }, clock }: ServiceContext,
  clients: Pick<ClientRegistry, 'producerGroup'>,
  page: TransactionPage,
): Generator<void, OpenTransactions> {
  const { full, parkedCount: abandonedCount } = transactions;
  const open = Array.from(transactions.open());
  const now = Math.floor(clock.now());
  const groups = new Map<string, { count: number; oldestAgeMs: number }>();
  const listed: ListedTransaction[] = [];
  for (const { storedAt, address, queueOffset, checks } of page.abandoned ? transactions.parked() : open) {
    if (listed.length >= Math.min(page.count, PAGE_MAX)) break;
    if (storedAt >= page.from)
      listed.push({ storedAt, commitLogOffset: address, tranStateTableOffset: queueOffset, checks });
  }
  for (const [at, { producerGroup, storeTimestamp }] of open.entries()) {
    if (at > 0 && at % TRANSACTIONS_PER_TURN === 0) yield;
    const group = groups.get(producerGroup) ?? { count: 0, oldestAgeMs: 0 };
    group.count += 1;
    group.oldestAgeMs = Math.max(group.oldestAgeMs, now - storeTimestamp);
    groups.set(producerGroup, group);
  }
  const producerGroups = [...groups]
    .sort(([, a], [, b]) => b.oldestAgeMs - a.oldestAgeMs)
    .slice(0, PRODUCER_GROUPS_MAX)
    .map(([producerGroup, figures]) => {
      return { producerGroup, ...figures, producers: clients.producerGroup(producerGroup)?.size ?? 0 };
    });
  return { count: open.length, abandonedCount, full, producerGroups, transactions: listed };
}

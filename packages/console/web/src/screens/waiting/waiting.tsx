import type { VNode } from 'preact';
import { Heading } from '../../parts/layout.tsx';
import { TimersCard } from './timers.tsx';
import { TransactionsCard } from './transactions.tsx';

export function WaitingScreen(): VNode {
  return (
    <>
      <Heading title="Waiting" about="Messages that are stored, but that no consumer can see yet." />
      <TimersCard />
      <TransactionsCard />
    </>
  );
}

import Type, { type Static } from 'typebox';
import { answer, CHANGE, count, input, nullable, text, time, TopicName } from './common.ts';
import { CURSOR, next, SUMMARY } from './messages.ts';

export const TimersQuery = input(CURSOR);

export const Timer = Type.Object(
  {
    ...SUMMARY,
    dueAt: time('When it is delivered.'),
    retryOf: nullable(text('The group whose retry it is; null for a message that its producer has delayed.')),
  },
  { title: 'Timer' },
);
export type Timer = Static<typeof Timer>;

export const Timers = answer('Timers', {
  items: Type.Array(Timer, { description: 'The earliest first. Pages end after 10,000.' }),
  next,
  total: count('All delayed messages and retries. Retries under a lease are not among them.'),
  buckets: Type.Array(
    Type.Object({
      withinMs: nullable(count('Due within this time, and in no earlier bucket. 0: overdue. Null: later.')),
      count: count('Number of messages.'),
    }),
  ),
});
export type Timers = Static<typeof Timers>;

const State = Type.Enum(['open', 'abandoned'], {
  description: '`abandoned`: its producer is no longer asked, so it waits for an operator.',
});

export const TransactionsQuery = input({ state: State, ...CURSOR });

export const Transaction = Type.Object(
  {
    ...SUMMARY,
    state: State,
    producerGroup: Type.String(),
    bornAt: time('When it was sent, by the clock of the producer.'),
    checks: count('How often its producer has been asked since it entered this state.'),
  },
  { title: 'Transaction' },
);
export type Transaction = Static<typeof Transaction>;

export const Transactions = answer('Transactions', {
  items: Type.Array(Transaction, { description: 'By broker group, the oldest first.' }),
  next,
  open: count('All open transactions.'),
  abandoned: count('All abandoned ones.'),
});
export type Transactions = Static<typeof Transactions>;

export const WaitEnded = answer('WaitEnded', { ...CHANGE, msgId: Type.String(), topic: Type.String() });
export type WaitEnded = Static<typeof WaitEnded>;

export const TimerKey = input({
  topic: TopicName,
  deduplicationKey: Type.String({ description: 'With which it was sent.', minLength: 1, maxLength: 1_024 }),
});

export const KeyCancelled = answer('KeyCancelled', {
  ...CHANGE,
  topic: Type.String(),
  outcome: nullable(
    Type.Enum(['recalled', 'delivered', 'not-found'], {
      description: 'What became of the latest message with the key; null in a dry run.',
    }),
  ),
});
export type KeyCancelled = Static<typeof KeyCancelled>;

import type { Mutant } from './mutant.ts';

const broker = (file: string): string => `packages/broker/dist/src/${file}.js`;

/** Bugs of transactions. */
export const transactionMutants: readonly Mutant[] = [
  {
    name: 'half-messages-visible',
    breaks: 'a half message is stored in its own topic at once',
    module: broker('service/send/send-operation'),
    find: 'half ? HALF_PLACE : (delay ?? target)',
    replace: 'delay ?? target',
    expectedCheckers: ['precommitted-read'],
  },
  {
    name: 'commit-does-not-end-the-transaction',
    breaks: 'the committed message is stored, but the transaction stays open',
    module: broker('machine/tables/transactions'),
    find: 'this.end(ends, false, Ending.COMMITTED);',
    replace: 'void parked;',
    expectedCheckers: ['duplicate', 'convergence'],
  },
  {
    name: 'transactions-not-restored',
    breaks: 'a restarted replica has forgotten which half messages are open',
    module: broker('machine/tables/transactions'),
    find: 'addRow({ withdrawn, began, due = 0, ...row }) {',
    replace: 'addRow({ withdrawn, began, due = 0, ...row }) { return;',
    expectedCheckers: ['equal-state', 'index-intact', 'lost-transaction'],
  },
  {
    name: 'producers-are-never-asked',
    breaks: 'a half message waits forever if its producer died',
    module: broker('service/transaction/transaction-checks'),
    find: 'yield* this.#round(run, ages, this.#roundAt);',
    replace: '',
    expectedCheckers: ['convergence'],
  },
  {
    name: 'open-half-messages-deleted',
    breaks: 'log retention deletes half messages that are still open',
    module: broker('replica/retention/waiting-log'),
    find: 'this.#firstHalf(from), appliedEnd()',
    replace: 'Infinity, appliedEnd()',
    masters: 'any',
    expectedCheckers: ['lost-transaction', 'waiting-unreadable'],
  },
  {
    name: 'retried-half-message-is-another-one',
    breaks: 'a half message that its producer repeats after a failure begins a second transaction',
    module: broker('machine/retries/deduplicated-topics'),
    find: 'SystemTopic.HALF,',
    replace: '',
    expectedCheckers: ['duplicate'],
  },
];

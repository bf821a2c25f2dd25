import type { Mutant } from './mutant.ts';

const storage = (name: string): string => `packages/broker/dist/src/replica/storage/${name}.js`;

/** Bugs where retention, snapshots and promotions meet the messages that wait. */
export const retentionMutants: readonly Mutant[] = [
  {
    name: 'retention-trusts-discarded-history',
    breaks: 'a member deletes its log up to the highest address at which any member ever saw nothing waiting',
    module: storage('group-retention'),
    find: 'return Math.max(own, told ?? 0);',
    replace: 'return Math.max(own, this.highest ?? 0);',
    also: [
      {
        module: storage('group-retention'),
        find: 'heard(from, report) {',
        replace: 'heard(from, report) { this.highest = Math.max(this.highest ?? 0, report.logNeededFrom);',
      },
    ],
    masters: 'any',
    expectedCheckers: ['waiting-unreadable', 'delay-lost', 'transaction-lost'],
  },
  {
    name: 'snapshot-leaves-waiting-messages-behind',
    breaks: 'a member that got a snapshot does not notice the waiting messages before it',
    module: storage('group-retention'),
    find: 'const missing = this.#first < this.#keptFrom;',
    replace: 'const missing = false;',
    masters: 'any',
    expectedCheckers: ['waiting-unreadable'],
  },
  {
    name: 'relocation-never-rests',
    breaks: 'waiting messages count towards the size of the log, and are relocated whatever that frees',
    module: storage('log-retention'),
    find: 'waiting: census };',
    replace: 'waiting: { between: () => 0 } };',
    masters: 'any',
    expectedCheckers: ['idle-writes'],
  },
];

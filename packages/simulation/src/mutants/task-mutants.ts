import type { Mutant } from './mutant.ts';

const BUGS: readonly Omit<Mutant, 'masters'>[] = [
  {
    name: 'empty-node-founds-again',
    breaks: 'the first node of a grown cluster founds its groups again after the loss of its disk',
    module: 'packages/broker/dist/src/cluster/founding-guard.js',
    find: 'return mark?.exists() === true ?',
    replace: 'return false ?',
    expectedCheckers: ['log-matching', 'state-machine-safety'],
  },
  {
    name: 'replacement-forgets-the-recovery',
    breaks: 'a new node does not get the places of one that a recovery has removed',
    module: 'packages/admin/dist/src/nodes/membership-plan.js',
    find: 'const isVacant = lostByRecovery(group, old);',
    replace: 'const isVacant = false;',
    expectedCheckers: ['task-untrue', 'task-failed'],
  },
  {
    name: 'scaling-takes-no-locks',
    breaks: 'two retirements run at once, and each relies on the group that the other removes',
    module: 'packages/admin/dist/src/brokers/scaling.js',
    find: 'locks: [',
    replace: 'locks: [], untaken: [',
    expectedCheckers: ['task-untrue', 'task-failed', 'send-failed'],
  },
  {
    name: 'moved-keys-do-not-wait',
    breaks: 'a consumer gets the messages in the new queue of a key before those in the old one',
    module: 'packages/broker/dist/src/service/keys/key-holds.js',
    find: 'return endOfEpoch(this.#row, queueId, this.keys.get(key) ?? this.reached);',
    replace: 'return Infinity;',
    expectedCheckers: ['key-overtaken'],
  },
  {
    name: 'partial-backup-is-restored',
    breaks: 'a backup that was killed before its last group is restored like a complete one',
    module: 'packages/broker/dist/src/backup/restore-plan.js',
    find: 'if (gaps.length > 0 && wish.partial !== true)',
    replace: 'if (false)',
    expectedCheckers: ['restore-incomplete'],
  },
  {
    name: 'commands-have-no-time',
    breaks: 'a restore to a time keeps later deletions and acknowledgements',
    module: 'packages/broker/dist/src/replica/propose/proposer.js',
    find: 'batch.addCommand(encodeTime(this.#ports.time()));',
    replace: ';',
    also: [
      {
        module: 'packages/broker/dist/src/backup/log-cut.js',
        find: 'estimates.next(commands, time)',
        replace: 'null',
      },
      {
        module: 'packages/broker/dist/src/backup/log-cut.js',
        find: 'if ((time ?? estimate) !== null)',
        replace: 'if (true)',
      },
    ],
    expectedCheckers: ['restore-incomplete', 'restore-too-new'],
  },
  {
    name: 'copy-keeps-its-surroundings',
    breaks: 'a restored cluster registers at the further name servers of its original',
    module: 'packages/broker/dist/src/machine/machine-settings.js',
    find: '!OF_SURROUNDINGS.includes(name)',
    replace: 'true',
    expectedCheckers: ['restore-reaches-out'],
  },
  {
    name: 'new-group-inherits-nothing',
    breaks: 'a paused consumer group consumes at a broker group that was added in the files',
    module: 'packages/broker/dist/src/service/groups/inheritance.js',
    find: 'return [...chosen.values()];',
    replace: 'return [];',
    expectedCheckers: ['paused-consumes'],
  },
  {
    name: 'moved-letters-come-again',
    breaks: 'a group gets the dead letters that it has consumed again when they have moved',
    module: 'packages/broker/dist/src/service/filter/consumed-letters.js',
    find: 'if (record.topic === topic && wasConsumed(replica, group, record))',
    replace: 'if (false)',
    also: [
      {
        module: 'packages/broker/dist/src/service/retirement/accept-moved.js',
        find: 'if (commits.length > 0)',
        replace: 'if (false)',
      },
    ],
    expectedCheckers: ['letter-repeated'],
  },
];

/** Bugs that show only in the tasks of operators. */
export const taskMutants: readonly Mutant[] = BUGS.map((bug) => ({ ...bug, masters: 'administered' }));

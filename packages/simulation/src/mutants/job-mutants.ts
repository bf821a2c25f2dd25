import type { Mutant } from './mutant.ts';

const machine = (file: string): string => `packages/broker/dist/src/machine/${file}.js`;
const service = (file: string): string => `packages/broker/dist/src/service/${file}.js`;
const keyTable = machine('tables/deduplication/key-table');

const bugs: readonly Omit<Mutant, 'masters'>[] = [
  {
    name: 'levels-take-turns',
    breaks: 'a take begins at any level of a topic with priorities',
    module: service('leases/receive/receive-planner'),
    find: 'byLevel ? null : othersSoFar',
    replace: 'this.#served',
    expectedCheckers: ['priority-passed'],
  },
  {
    name: 'outputs-lose-their-level',
    breaks: 'the priority of an output is ignored',
    module: service('send/conditional-sends'),
    find: 'withLevel(found, message, properties)',
    replace: 'found',
    expectedCheckers: ['output-level'],
  },
  {
    name: 'restored-keys-not-found',
    breaks: 'a restarted replica does not recognise the deduplication keys of its checkpoint',
    module: keyTable,
    find: 'this.#index.add(block, slot);',
    replace: ';',
    expectedCheckers: ['key-stored-twice', 'equal-state'],
  },
  {
    name: 'keys-not-checkpointed',
    breaks: 'a checkpoint lacks the newest deduplication keys',
    module: keyTable,
    find: 'this.willChange(keys.lastRow);',
    replace: 'if (block.count === 0) this.willChange(keys.lastRow);',
    expectedCheckers: ['equal-state'],
  },
  {
    name: 'keys-outlast-their-window',
    breaks: 'a deduplication key counts until its block is dropped',
    module: keyTable,
    find: 'now >= found.block.expiryOf(found.slot)',
    replace: 'false',
    expectedCheckers: ['key-kept'],
  },
  {
    name: 'duplicate-hears-its-own-queue',
    breaks: 'the sender of a duplicate hears the offset of the first message with another queue',
    module: machine('machine'),
    find: 'RecordFate.KEY_KNOWN, first.queueId,',
    replace: 'RecordFate.KEY_KNOWN, recordQueueId(frame, at),',
    expectedCheckers: ['key-wrong-place'],
  },
  {
    name: 'stale-steps-emit',
    breaks: 'a step stores its outputs although another worker has acknowledged its input',
    module: machine('machine'),
    find: '? null : RecordFate.CONDITION_FAILED',
    replace: '? null : null',
    also: [
      {
        module: service('leases/settle/steps'),
        find: '!replica.tables.leases.has({ group, topic, queueId, offset, lease })',
        replace: 'false',
      },
    ],
    expectedCheckers: ['output-twice'],
  },
  {
    name: 'failed-handlers-emit',
    breaks: 'what a handler has emitted before its failure is stored',
    module: 'packages/client/dist/src/leases/worker.js',
    find: 'failure !== null || lease.outputs === null',
    replace: 'lease.outputs === null',
    expectedCheckers: ['output-unearned'],
  },
  {
    name: 'outputs-known-by-position',
    breaks: 'an output that goes ahead is taken for the one that an earlier attempt had at its position',
    module: 'packages/client/dist/src/leases/output-ids.js',
    find: 'const content = digestOf(output);',
    replace: 'const content = output.topic;',
    expectedCheckers: ['output-lost', 'output-twice'],
  },
  {
    name: 'equal-outputs-not-counted',
    breaks: 'equal outputs of one attempt that go ahead are stored as one',
    module: 'packages/client/dist/src/leases/output-ids.js',
    find: 'this.#counts.set(content, count + 1);',
    replace: ';',
    expectedCheckers: ['output-lost'],
  },
  {
    name: 'advances-not-checkpointed',
    breaks: 'a restarted replica sends planned times again',
    module: machine('tables/schedules'),
    find: 'this.willChange(scheduleKey(old));',
    replace: ';',
    expectedCheckers: ['schedule-twice', 'equal-state'],
  },
  {
    name: 'schedules-by-one-clock',
    breaks: 'a master with a wrong wall clock sends planned times early or late',
    module: service('schedules/schedule-runs'),
    find: 'timers.now() - timers.fromWall(0)',
    replace: 'this.#context.clock.now()',
    expectedCheckers: ['schedule-early', 'schedule-late', 'schedule-missed'],
  },
  {
    name: 'failover-is-an-outage',
    breaks: 'planned times are left out although they are within the catch-up time',
    module: service('schedules/schedule-runs'),
    find: 'now - from > schedule.catchUpMs',
    replace: 'now - from > 1_000',
    expectedCheckers: ['schedule-missed'],
  },
  {
    name: 'concurrency-of-one-queue',
    breaks: 'only the leases of one queue count for the concurrency',
    module: machine('tables/leases/held-rows'),
    find: 'count += rows.heldCount',
    replace: 'count = rows.heldCount',
    expectedCheckers: ['limit-concurrency'],
  },
  {
    name: 'rate-for-each-take',
    breaks: 'each take of a round gets the whole allowance',
    module: service('leases/receive/receive-planner'),
    find: 'round.budget.allowed -= plan.count;',
    replace: ';',
    expectedCheckers: ['limit-rate'],
  },
  {
    name: 'expired-leases-keep-their-places',
    breaks: 'the leases of a worker that has vanished count for the concurrency after their time',
    module: service('leases/receive/receive-queue'),
    find: 'allowance.expired.length > 0',
    replace: 'false',
    expectedCheckers: ['limit-stalled', 'job-unfinished'],
  },
];

/** Bugs in priorities, deduplication, steps, schedules and limits. */
export const jobMutants: readonly Mutant[] = bugs.map((bug) => ({ ...bug, masters: 'jobs' }));

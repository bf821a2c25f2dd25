import type { Mutant } from './mutant.ts';

const bugs: readonly Omit<Mutant, 'masters'>[] = [
  {
    name: 'consumed-queues-deleted',
    breaks: 'the old queues of a topic are deleted as soon as the present consumer groups have read them',
    module: 'packages/broker/dist/src/service/retirement/topic-remains.js',
    find: 'minOffset < maxOffset && isYoung()',
    replace: 'false',
    expectedCheckers: ['skipped'],
  },
  {
    name: 'broadcast-skips-new-queues',
    breaks: 'a broadcasting consumer begins at the end of a queue that appears while it runs',
    module: 'packages/client/dist/src/consumer/rebalance.js',
    find: 'new LaterQueues(ports.clock)',
    replace: 'null',
    expectedCheckers: ['skipped'],
  },
  {
    name: 'undo-ignores-limits',
    breaks: 'a move is called off without dividing the limits of its consumer groups',
    module: 'packages/broker/dist/src/service/retirement/limit-parts.js',
    find: 'limitsOfTopic(replica, topic).size === 0',
    replace: 'true',
    expectedCheckers: ['doctor-warns', 'skipped'],
  },
];

/** Bugs that show while a topic moves or gets priorities. */
export const moveMutants: readonly Mutant[] = bugs.map((bug) => ({ ...bug, masters: 'moves' }));

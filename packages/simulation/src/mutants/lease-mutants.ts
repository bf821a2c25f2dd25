import type { Mutant } from './mutant.ts';

const broker = (file: string): string => `packages/broker/dist/src/${file}.js`;
const table = broker('machine/tables/leases/lease-table');
const offer = broker('service/leases/receive/queue-dispatcher');
const rowOffer = broker('service/leases/receive/row-dispatcher');
const owners = broker('service/leases/settle/owner-watch');
const settle = broker('service/leases/settle/settle-leases');

const bugs: readonly Omit<Mutant, 'masters'>[] = [
  {
    name: 'leases-not-restored',
    breaks: 'a restarted replica has forgotten which messages are in flight',
    module: table,
    find: 'addRow(row) {',
    replace: 'addRow(row) { return;',
    expectedCheckers: ['equal-state', 'leased-early', 'acknowledged-redelivered'],
  },
  {
    name: 'settled-leases-not-checkpointed',
    breaks: 'a checkpoint misses acknowledgements and extensions',
    module: table,
    find: 'changed = true;\n            this.#willChange(queue, offset);',
    replace: 'changed = true;',
    expectedCheckers: ['equal-state', 'acknowledged-redelivered'],
  },
  {
    name: 'offset-passes-leases',
    breaks: 'the offset of a group moves past messages that are in flight',
    module: table,
    find: 'const { group, topic, queueId, floor } = queue;',
    replace: 'const { group, topic, queueId, next: floor } = queue;',
    expectedCheckers: ['lease-lost'],
  },
  {
    name: 'extension-has-no-effect',
    breaks: 'an extended message becomes visible at its first time',
    module: table,
    find: 'rows.schedule(slot, visibleAt);\n            else',
    replace: ';\n            else',
    expectedCheckers: ['leased-early'],
  },
  {
    name: 'retry-does-not-wait',
    breaks: 'a released message is visible at once',
    module: table,
    find: 'this.#release(queue, slot, visibleAt, ending',
    replace: 'this.#release(queue, slot, now, ending',
    expectedCheckers: ['leased-early'],
  },
  {
    name: 'attempt-ids-forgotten',
    breaks: 'a repeated take gets other messages',
    module: table,
    find: "if (take.attemptKey !== '')",
    replace: 'if (false)',
    expectedCheckers: ['lease-repeated'],
  },
  {
    name: 'leases-outlive-their-topic',
    breaks: 'a topic that is created again inherits the leases of the deleted one',
    module: broker('machine/tables/topics'),
    find: 'leases.deleteTopic(topicName);',
    replace: '',
    expectedCheckers: ['lease-orphaned'],
  },
  {
    name: 'keys-do-not-wait',
    breaks: 'a message is handed out while an earlier one of its key waits for its retry',
    module: offer,
    find: 'if (this.#queue.rowsOf(key) !== undefined)',
    replace: 'if (false)',
    expectedCheckers: ['key-overtaken'],
  },
  {
    name: 'redelivery-not-counted',
    breaks: 'every delivery is called the first',
    module: rowOffer,
    find: '(attempts || queue.earlierAttempts(record, 0)) + 1',
    replace: '1',
    expectedCheckers: ['miscounted-delivery'],
  },
  {
    name: 'full-take-skips-messages',
    breaks: 'messages that were read and did not fit into a take are never handed out',
    module: offer,
    find: 'stoppedAt ?? read.nextOffset',
    replace: 'read.nextOffset',
    expectedCheckers: ['lease-lost'],
  },
  {
    name: 'stale-handles-succeed',
    breaks: 'a consumer is told that it still holds a message that another one has',
    module: settle,
    find: 'queue.rows.lease(slot) === lease && ',
    replace: '',
    expectedCheckers: ['leased-early'],
  },
  {
    name: 'leases-by-the-wall-clock',
    breaks: 'a master whose wall clock is ahead hands out invisible messages',
    module: broker('service/leases/receive/receive-planner'),
    find: 'const { replica } = this.#context;',
    replace:
      'const replica = new Proxy(this.#context.replica, { get: (replica, name) => name === "timers" ? { now: () => this.#context.clock.now() } : replica[name] });',
    also: [
      {
        module: broker('machine/tables/leases/taken-queue'),
        find: 'rows.visibleAt(slot) <= now || ',
        replace: 'true || ',
      },
    ],
    expectedCheckers: ['leased-early'],
  },
  {
    name: 'owner-never-gone',
    breaks: 'a client that has closed its connection keeps its messages',
    module: owners,
    find: 'now - presence.closedAt >= GRACE_MS',
    replace: 'false',
    expectedCheckers: ['lease-owner-kept'],
  },
  {
    name: 'connected-owner-gone',
    breaks: 'a client loses its messages although it is connected',
    module: owners,
    find: 'now - presence.seenAt >= limits.channelExpiredTimeoutMs',
    replace: 'true',
    expectedCheckers: ['leased-early'],
  },
  {
    name: 'cursors-not-checkpointed',
    breaks: 'a restarted replica has forgotten the messages behind a busy key',
    module: table,
    find: 'this.willChange(rowKey(queue, blockOfKey(key)));',
    replace: '',
    expectedCheckers: ['equal-state'],
  },
];

/** Bugs of leases. */
export const leaseMutants: readonly Mutant[] = bugs.map((bug) => ({ ...bug, masters: 'leases' }));

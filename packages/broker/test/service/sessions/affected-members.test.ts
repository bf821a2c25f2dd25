import test from 'ava';
import * as fc from 'fast-check';
import {
  allocateQueuesAveragely,
  allocateQueuesByCircle,
  MOVING_TO,
  tagSubscription,
} from '@ledgermq/protocol';
import { ClientRegistry } from '../../../src/service/clients/client-registry.ts';
import { AffectedMembers } from '../../../src/service/sessions/affected-members.ts';
import { MemoryGroup } from '../../memory-group.ts';
import { RecordingConnection } from '../../recording-connection.ts';

/** The members that are notified after `changed` have joined or left. All of them say `sharedQueues`. */
function affected(
  ids: readonly string[],
  changed: readonly string[],
  sharedQueues: number | undefined,
  attributes: Readonly<Record<string, string>> = {},
): string[] {
  const limits = { channelExpiredTimeoutMs: 120_000, clientsMax: 1_000, subscriptionsPerGroupMax: 1 };
  const clients = new ClientRegistry({ ...limits, onGroupChanged: () => undefined });
  const consumer = {
    groupName: 'g',
    consumeType: 'CONSUME_PASSIVELY',
    messageModel: 'CLUSTERING',
    consumeFromWhere: 'CONSUME_FROM_LAST_OFFSET',
    subscriptionDataSet: [tagSubscription('T', '*', 1)],
    unitMode: false,
  } as const;
  const beat = {
    producerDataSet: [],
    consumerDataSet: [consumer],
    heartbeatFingerprint: 0,
    withoutSub: false,
  };
  const sender = { connection, owner: '', language: 'JAVA', version: 479, sharedQueues };
  for (const clientID of ids) clients.heartbeat({ ...beat, clientID }, sender, 0);
  const topics = Object.assign(Object.create(replica.topics) as typeof replica.topics, {
    get: () => ({ attributes }),
  });
  const group = clients.consumerGroup('g');
  if (group === undefined) return [];
  const members = new AffectedMembers(clients, { groups: replica.groups, topics }).of(
    group,
    new Set(changed),
  );
  return members.map(({ clientId }) => clientId).sort();
}

const connection = new RecordingConnection();
const replica = new MemoryGroup();
const letters = 'abcdefghijklmnopqrst'.split('');

test('a member is notified if its share differs from that in any list that it may have seen', async (t) => {
  const roles = fc.array(fc.record({ now: fc.boolean(), seen: fc.boolean(), changed: fc.nat(4) }), {
    minLength: letters.length,
    maxLength: letters.length,
  });
  const strategies = fc.constantFrom(allocateQueuesAveragely, allocateQueuesByCircle);
  await fc.assert(
    fc.property(
      roles,
      fc.integer({ min: 1, max: 14 }),
      fc.nat(3),
      strategies,
      (all, most, fewer, allocate) => {
        const cases = all.map((role, i) => ({ ...role, id: letters[i] ?? '', changed: role.changed === 0 }));
        const ids = (holds: (one: (typeof cases)[number]) => boolean): string[] =>
          cases.filter(holds).map(({ id }) => id);
        const now = ids((one) => one.now);
        const seen = ids((one) => (one.changed ? one.seen : one.now));
        const queues = Array.from({ length: Math.max(1, most - fewer) }, (_, i) => i);
        const told = affected(
          now,
          ids((one) => one.changed),
          most,
        );
        const moved = now.filter(
          (id) => allocate(queues, now, id).join() !== allocate(queues, seen, id).join(),
        );
        return moved.every((id) => told.includes(id));
      },
    ),
    { numRuns: 500 },
  );
  t.pass();
});

test('of more members than queues, only those are notified whose position moves among the owners', (t) => {
  t.deepEqual(affected(letters, ['e'], 8), ['e', 'f', 'g', 'h', 'i']);
  t.deepEqual(affected(letters, ['i'], 8), ['i']);
  t.deepEqual(affected(letters.slice(1), ['a'], 2), ['b', 'c']);
  t.deepEqual(affected(letters.slice(0, -1), ['t'], 8), []);
});

test('all are notified if their strategy is unknown, or while a topic moves', (t) => {
  t.deepEqual(affected(letters, ['t'], undefined), letters);
  t.deepEqual(affected(letters, ['t'], Infinity), letters);
  t.deepEqual(affected(letters, ['t'], 8, { [MOVING_TO]: 'broker-b' }), letters);
});

import {
  brokersLock,
  BusyError,
  createGroup,
  createTopic,
  deleteTopic,
  resetGroup,
  updateTopic,
  execute,
  IncompleteError,
  membersLock,
  topicLock,
  type Lock,
  type Task,
} from '@ledgermq/admin';
import { createProducer } from '@ledgermq/client/ports';
import { sleep } from '@ledgermq/platform';
import { TASK_LOCK_MS } from '@ledgermq/protocol';
import test from 'ava';
import type { Session } from '../../src/world/terminal.ts';
import { AdminCluster } from './admin-cluster.ts';
import { createOrders, retire } from './scaling.ts';

type LockOf = (session: Session) => Lock;

const LOCKS = {
  brokers: ({ admin, ports }) => brokersLock(admin.cluster, ports),
  members: ({ admin, ports }) => membersLock(admin.cluster, ports),
  topic: ({ admin }) => topicLock(admin.cluster, ['orders']),
} satisfies Record<string, LockOf>;

/** A task that works for `ms`, and adds its name to `turns` whenever another task has worked before it. */
function task(lockOf: LockOf | null, name: string, ms: number, turns: string[] = [], unmet: string[] = []) {
  return (session: Session): Promise<Task> => {
    const { clock } = session.ports;
    const run = async (progress: (text: string) => void): Promise<void> => {
      for (let left = ms; left > 0; left -= 100) {
        progress('');
        if (turns.at(-1) !== name) turns.push(name);
        await sleep(clock, 100);
      }
    };
    const planned = {
      title: name,
      steps: [{ description: name, run }],
      unmet: () => Promise.resolve(unmet),
      result: () => ({ fields: {}, sentence: '' }),
    };
    return execute({
      name: 'brokers add',
      clock,
      locks: lockOf === null ? [] : [lockOf(session)],
      plan: () => Promise.resolve(planned),
    });
  };
}

async function turnsOfThree(cluster: AdminCluster, lockOf: LockOf | null): Promise<number> {
  const turns: string[] = [];
  for (const command of ['a', 'b', 'c'].map((name) => cluster.begin(task(lockOf, name, 1_000, turns))))
    await cluster.finish(command);
  return turns.length;
}

for (const [kind, lockOf] of Object.entries(LOCKS)) {
  test.serial(`the ${kind} lock has one holder, outlasts restarts, and ends soon after a kill`, (t) =>
    AdminCluster.run(
      async (cluster) => {
        t.true((await turnsOfThree(cluster, null)) > 3, 'without the lock they overlap');
        t.is(await turnsOfThree(cluster, lockOf), 3);

        const first = cluster.begin(task(lockOf, 'first', Infinity));
        for (const id of ['n1', 'n2', 'n3']) {
          await cluster.pass(8_000);
          cluster.world.node(id).kill('lose');
          await cluster.start(id);
        }
        await cluster.pass(3_000);
        await t.throwsAsync(cluster.command(task(lockOf, 'second', 100)), {
          instanceOf: BusyError,
          message: /`brokers add` .* is running/,
        });
        t.is(first.outcome.type, 'running');

        first.kill();
        const killedAt = cluster.world.now;
        await cluster.command(task(lockOf, 'third', 100));
        t.true(cluster.world.now - killedAt < TASK_LOCK_MS + 2_000);
      },
      { groups: 2 },
    ),
  );

  test.serial(`a task that is cut off stops before another gets its ${kind} lock`, (t) =>
    AdminCluster.run(async (cluster) => {
      const turns: string[] = [];
      const first = cluster.begin(task(lockOf, 'first', Infinity, turns));
      await cluster.pass(4_000);
      for (const id of ['n1', 'n2', 'n3', 'gateway']) cluster.world.network.block('terminal-1', id);
      await cluster.command(task(lockOf, 'second', 1_000, turns));
      await t.throwsAsync(cluster.finish(first), { instanceOf: IncompleteError });
      t.deepEqual(turns, ['first', 'second']);
    }),
  );
}

test.serial('a task outwaits the lock of a killed one that an election has prolonged', (t) =>
  AdminCluster.run(async (cluster) => {
    const turns: string[] = [];
    const first = cluster.begin(task(LOCKS.brokers, 'first', Infinity, turns));
    await cluster.pass(4_000);
    first.kill();
    const second = cluster.begin(task(LOCKS.brokers, 'second', 100, turns));
    for (const id of ['n1', 'n2', 'n3']) {
      await cluster.pass(3_000);
      cluster.world.node(id).kill('lose');
      await cluster.start(id);
    }
    await cluster.finish(second);
    t.deepEqual(turns, ['first', 'second']);
  }),
);

test.serial('the members lock needs no quorum', (t) =>
  AdminCluster.run(async (cluster) => {
    for (const id of ['n1', 'n2']) cluster.world.node(id).kill('lose');
    t.is(await turnsOfThree(cluster, LOCKS.members), 3);
  }),
);

test.serial('a task whose steps succeed fails if its end state is not reached', (t) =>
  AdminCluster.run(async (cluster) => {
    await t.throwsAsync(cluster.command(task(null, 'add n4', 100, [], ['n4 has no replica'])), {
      instanceOf: IncompleteError,
      message: '"add n4" is not complete: n4 has no replica',
    });
  }),
);

test.serial('topics can be changed while a retirement waits for a stopped consumer', (t) =>
  AdminCluster.run(
    async (cluster) => {
      const toEnd = { group: 'billing', topic: 'orders', to: 'end' } as const;
      await cluster.command(createOrders('broker-a', 'broker-b'));
      await cluster.command(async ({ admin, options, client }) => {
        for (const topic of ['mail', 'old']) await execute(createTopic(admin, topic, { queues: 2 }));
        await execute(createGroup(admin, 'billing', {}));
        await execute(resetGroup(admin, toEnd));
        const producer = createProducer('shop', options, client);
        for (const body of ['a', 'b']) await producer.send({ topic: 'orders', body });
      });
      const retiring = cluster.begin(retire('broker-b'));
      await cluster.pass(10_000);
      const startedAt = cluster.world.now;
      await cluster.command(async ({ admin }) => {
        await execute(updateTopic(admin, 'mail', { queues: 4 }));
        await execute(deleteTopic(admin, 'old'));
      });
      t.true(cluster.world.now - startedAt < 3_000);
      t.is(retiring.outcome.type, 'running');
      await cluster.command(({ admin }) => execute(resetGroup(admin, toEnd)));
      await cluster.finish(retiring);
    },
    { founders: 1, groups: 2 },
  ),
);

import test, { type ExecutionContext } from 'ava';
import type { ProgramHost } from '../../src/machines/program-host.ts';
import { add, retire } from '../admin/scaling.ts';
import { ALL, ASKING, Fleet, stateOf, TOPIC } from './fleet.ts';

/** Nobody has logged a warning, and no probe would have failed. */
function wasQuiet(t: ExecutionContext, { members, producerWarnings }: Fleet): void {
  t.deepEqual(producerWarnings, []);
  for (const { kind, warnings, changes, startError } of members) {
    t.deepEqual([warnings, startError], [[], null], kind);
    const odd = changes.filter((change) => !['running', 'waiting no-queues', 'stopped'].includes(change));
    t.deepEqual(odd, [], kind);
  }
}

function masterOf({ cluster: { world } }: Fleet): ProgramHost {
  const master = world
    .members()
    .find(({ group, replica }) => group === 'broker-a' && replica?.status().role === 'leader');
  return world.node(master?.id ?? '');
}

/** Each fails a node, and returns how it comes back. */
const LOSSES: Record<string, (node: ProgramHost, fleet: Fleet) => () => void> = {
  killed: (node) => (node.kill('kill'), () => node.start()),
  'without power': (node) => (node.kill('lose'), () => node.start()),
  frozen: (node) => (node.pause(), () => node.resume()),
  'cut off from the other nodes': (node, { cluster: { world } }) => {
    world.network.separate(
      [node.id],
      ['n1', 'n2', 'n3'].filter((id) => id !== node.id),
    );
    return () => world.network.heal();
  },
};

for (const isIdle of [true, false]) {
  const load = isIdle ? 'idle' : 'with messages';
  for (const [name, lose] of Object.entries(LOSSES)) {
    test.serial(`no warning when masters are ${name}, even while consumers start (${load})`, (t) =>
      Fleet.run(async (fleet) => {
        const { cluster } = fleet;
        fleet.add(ALL);
        if (!isIdle) fleet.produce();
        await cluster.pass(10_000);
        for (const awayMs of [25_300, 3_400, 12_100]) {
          const restore = lose(masterOf(fleet), fleet);
          if (awayMs < 5_000) fleet.add(['worker', 'push', 'orderly']);
          await cluster.pass(awayMs);
          restore();
          await cluster.pass(8_000);
        }
        wasQuiet(t, fleet);
        for (const member of fleet.members) t.is(stateOf(member), 'running', member.kind);
      }),
    );
  }

  test.serial(`no warning in a rolling restart of the cluster (${load})`, (t) =>
    Fleet.run(async (fleet) => {
      const { cluster } = fleet;
      fleet.add(ALL);
      if (!isIdle) fleet.produce();
      await cluster.pass(5_000);
      for (const host of [...cluster.world.nameServers, ...cluster.world.usedNodes]) {
        host.stop();
        await cluster.until('it has stopped', () => host.state === 'down');
        await cluster.pass(3_000);
        host.start();
        await cluster.pass(4_000);
      }
      await cluster.pass(20_000);
      wasQuiet(t, fleet);
    }),
  );
}

test.serial('no warning in a deploy of consumers, or with more members than queues', (t) =>
  Fleet.run(async (fleet) => {
    const { cluster } = fleet;
    fleet.produce();
    let old = fleet.add(ASKING);
    for (let i = 0; i < 3; i += 1) {
      await cluster.pass(4_000);
      const next = fleet.add(ASKING);
      await cluster.pass(700 * i);
      await fleet.stop(old);
      for (const member of old) t.is(member.changes.at(-1), 'stopped');
      old = next;
    }
    const crowd = [
      ...old.filter(({ kind }) => kind === 'push'),
      ...fleet.add(Array.from({ length: 5 }, () => 'push')),
    ];
    await cluster.pass(40_000);
    t.is(crowd.filter((member) => stateOf(member) === 'waiting no-queues').length, 2);
    wasQuiet(t, fleet);
  }),
);

test.serial('no warning when the event loop is blocked for seconds, again and again', (t) =>
  Fleet.run(async (fleet) => {
    const { cluster } = fleet;
    const members = fleet.add(ALL);
    fleet.produce();
    await cluster.pass(3_000);
    for (const blockedMs of [8_000, 1_200, 4_000, 4_000, 4_000, 4_000, 12_000, 2_000, 2_000, 2_000]) {
      for (const { terminal } of members) terminal.host.pause();
      await cluster.pass(blockedMs);
      for (const { terminal } of members) terminal.host.resume();
      await cluster.pass(5);
    }
    await cluster.pass(10_000);
    wasQuiet(t, fleet);
  }),
);

test.serial('no warning when a broker group is added and another is retired', (t) =>
  Fleet.run(async (fleet) => {
    const { cluster } = fleet;
    fleet.add(ASKING);
    fleet.produce();
    await cluster.pass(3_000);
    await cluster.command(add('broker-c', [TOPIC]));
    await cluster.pass(10_000);
    await cluster.command(retire('broker-b'));
    await cluster.pass(40_000);
    wasQuiet(t, fleet);
  }),
);

test.serial('no warning for new consumer groups while a broker group is new', (t) =>
  Fleet.run(async (fleet) => {
    const { cluster } = fleet;
    const adding = cluster.begin(add('broker-c', [TOPIC]));
    for (const kind of ALL) {
      fleet.add([kind]);
      await cluster.pass(300);
    }
    await cluster.finish(adding);
    await cluster.pass(20_000);
    wasQuiet(t, fleet);
  }),
);

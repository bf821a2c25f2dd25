import test from 'ava';
import { defaultSubscriptionGroup, SysFlag, SystemTopic } from '@ledgermq/protocol';
import type { Command } from '../../src/machine/command.ts';
import { RecordFate } from '../../src/machine/record-outcomes.ts';
import { EntryChain, type TestMessage } from './entry-chain.ts';
import { checkpoint, MachineWorld, putTopic } from './machine-world.ts';

const RAISE: Command = { type: 'raiseClusterVersion', version: 3 };
const DELETE: Command = { type: 'deleteTopic', topicName: 'T', timestamp: 0 };
const HALF: TestMessage = {
  topic: SystemTopic.HALF,
  sysFlag: SysFlag.TRANSACTION_PREPARED,
  properties: { REAL_TOPIC: 'T' },
};

function putGroup(name: string): Command {
  return {
    type: 'putSubscriptionGroup',
    group: defaultSubscriptionGroup(name),
    autoCreate: false,
    timestamp: 0,
  };
}

test('an incarnation is the address of the creation, from cluster version 3 on, and outlasts changes and restarts', async (t) => {
  const world = new MachineWorld();
  const life = await world.open();
  const chain = new EntryChain();
  life.machine.apply(chain.noOp());
  life.machine.apply(chain.data([], [putTopic('old'), putGroup('old'), RAISE]));
  const created = chain.end;
  life.machine.apply(chain.data([], [putTopic('new'), putGroup('new')]));
  life.machine.apply(
    chain.data([], [putTopic('old', 8), putTopic('new', 8), putGroup('old'), putGroup('new')]),
  );
  await checkpoint(life, chain.entries.length);
  await life.derived.close();
  const { topics, groups } = (await world.open()).machine;
  for (const table of [life.machine.topics, life.machine.groups, topics, groups]) {
    const found = ['old', 'new', 'none'].map((name) => table.incarnationOf(name));
    t.deepEqual(found, [0, created, undefined]);
  }
});

for (const [version, raise, fate] of [
  [2, [], RecordFate.STORED],
  [3, [RAISE], RecordFate.TOPIC_MISSING],
] as const) {
  test(`half messages and commits for a deleted topic at cluster version ${version}`, async (t) => {
    const { machine } = await new MachineWorld().open();
    const chain = new EntryChain();
    machine.apply(chain.data([HALF], [putTopic(SystemTopic.HALF), putTopic('T')]));
    const preparedTransactionOffset = machine.outcomes.physicalOffset(0);
    machine.apply(chain.data([HALF], [...raise, DELETE]));
    t.is(machine.outcomes.fate(0), fate);
    const commit = { topic: 'T', sysFlag: SysFlag.TRANSACTION_COMMIT, preparedTransactionOffset };
    machine.apply(chain.data([commit], [putTopic('T')]));
    t.is(machine.outcomes.fate(0), fate);
    t.is(machine.transactions.get(preparedTransactionOffset), undefined);
  });
}

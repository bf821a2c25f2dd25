import { ManualClock } from '@ledgermq/harness';
import { silentLogger } from '@ledgermq/platform';
import { configurationOf } from '@ledgermq/raft';
import { fittedToDisk } from '@ledgermq/settings';
import { MemoryDisk } from '@ledgermq/store/testing';
import test from 'ava';
import * as fc from 'fast-check';
import { ClusterFiles, STATE_FILE } from '../../src/cluster/cluster-files.ts';
import { ClusterState } from '../../src/cluster/cluster-state.ts';
import { FactTable } from '../../src/cluster/fact-table.ts';
import { factsIn, type Fact } from '../../src/cluster/fact.ts';
import { membersStatements } from '../../src/cluster/own-facts.ts';
import { Topology } from '../../src/cluster/topology.ts';
import { shareOfReplica } from '../../src/config/replica-room.ts';
import { sharedSettings } from '../../src/config/shared-settings.ts';
import { brokerConfig } from '../broker-config.ts';

const small = fc.nat(2);
const ofGroup = { name: fc.constantFrom('a', 'b'), stamp: small, incarnation: small };
const anyFact: fc.Arbitrary<Fact> = fc.oneof(
  fc.record({
    kind: fc.constant('state' as const),
    ...ofGroup,
    state: fc.constantFrom('active' as const, 'removed' as const),
  }),
  fc.record({
    kind: fc.constant('members' as const),
    ...{ ...ofGroup, term: small, index: small, confirmed: fc.boolean() },
    ...{ voters: fc.subarray(['n1', 'n2']), learners: fc.subarray(['n3']) },
  }),
);

function tableOf(facts: readonly Fact[]): FactTable {
  const table = new FactTable();
  table.merge(facts);
  return table;
}

test('facts merge to the same table in any order, and none is news twice', async (t) => {
  const contents = (table: FactTable): string[] =>
    table
      .all()
      .map((fact) => JSON.stringify(fact))
      .sort();
  const lists = fc
    .array(anyFact)
    .chain((facts) => fc.tuple(fc.constant(facts), fc.shuffledSubarray(facts, { minLength: facts.length })));
  await fc.assert(
    fc.property(lists, ([facts, shuffled]) => {
      const table = tableOf(facts);
      t.deepEqual(contents(tableOf(shuffled)), contents(table));
      t.deepEqual(table.merge(shuffled), []);
    }),
    { seed: 1 },
  );
});

test('members are ordered by the log, not by the time of the report', (t) => {
  const report = {
    kind: 'members',
    name: 'broker-a',
    incarnation: 0,
    learners: [],
    confirmed: true,
  } as const;
  const table = tableOf([
    { ...report, term: 3, index: 5, stamp: 1, voters: ['n2'] },
    { ...report, term: 2, index: 900, stamp: 2, voters: ['n1'] },
  ]);
  const topology = new Topology(brokerConfig({}), table);
  const reports = topology.groups.flatMap((group) =>
    membersStatements(topology, group, { term: 3, index: 4, configuration: configurationOf(['n1']) }),
  );
  t.deepEqual(topology.group('broker-a')?.voters, ['n2']);
  t.false(reports.some(({ kind }) => kind === 'members'));
});

test('a recovery overrules a removal that only the lost nodes know, and an election does not', (t) => {
  const hostedAfter = (term: number): string[] => {
    const clock = new ManualClock();
    const ports = { clock, random: { nextInt: () => 0 }, logger: silentLogger };
    const state = new ClusterState(brokerConfig({}), { ...ports, files: null, onNews: () => undefined });
    state.load();
    const report = (term: number, voters: string[]): void => {
      const applied = { term, index: 9, configuration: configurationOf(voters) };
      state.state(
        state.topology.groups.flatMap((group) => membersStatements(state.topology, group, applied)),
      );
    };
    report(1, ['n1', 'n2', 'n3']);
    const stamp = clock.now() + 1_000;
    clock.advance(2_000);
    report(term, ['n1']);
    const members = { kind: 'members', name: 'broker-a', incarnation: 0, term: 2, index: 20 } as const;
    state.learn(
      [
        { ...members, voters: ['n2', 'n3'], learners: [], confirmed: true, stamp },
        { kind: 'standing', name: 'n1', standing: 'removed', barred: state.identity, stamp },
      ],
      'n2',
    );
    return state.hosted.map(({ brokerName }) => brokerName);
  };
  t.deepEqual(hostedAfter(2 ** 28), ['broker-a']);
  t.deepEqual(hostedAfter(3), []);
});

test('facts of unknown kinds, with bad fields or with a path as the name of a group are skipped', (t) => {
  const good = { kind: 'state', name: 'a', stamp: 1, incarnation: 0, state: 'active', later: true };
  const changes = [
    { kind: 'constructor' },
    { name: '../a' },
    { name: '..' },
    { stamp: 2 ** 53 - 1 },
    { later: 'x'.repeat(20_000) },
  ];
  t.deepEqual<unknown, unknown>(
    factsIn([null, 1, ...changes.map((change) => ({ ...good, ...change })), good]),
    [good],
  );
});

test('a changed byte of the state file is found', async (t) => {
  const disk = new MemoryDisk().process();
  disk.mkdir('/data');
  const files = new ClusterFiles(disk, '/data');
  const state = { identity: 'abc', admitted: true, service: {}, file: {}, facts: [] };
  await files.save(state);
  t.deepEqual(files.load(), state);
  const file = disk.open(`/data/${STATE_FILE}`, 'read-write');
  const bytes = Buffer.alloc(file.size());
  file.read(bytes, 0);
  for (let at = 0; at < bytes.length; at += 1) {
    file.write(Buffer.from([bytes.readUInt8(at) ^ 1]), at);
    t.is(files.load(), 'damaged', `byte ${at}`);
    file.write(bytes, 0);
  }
});

test('replicas that open later share a reserve of memory', (t) => {
  const shares: number[] = [];
  for (let count = 1; count <= 64; count += 1) shares.push(shareOfReplica(shares, Math.max(3, count)));
  t.deepEqual(shares.slice(0, 3), [1 / 3, 1 / 3, 1 / 3]);
  t.true(shares.reduce((sum, share) => sum + share) < 1.201);
});

test('nodes whose disks give them other defaults report the same shared settings', (t) => {
  const onDisk = (bytes: number): object => sharedSettings(fittedToDisk(brokerConfig(), {}, bytes));
  t.deepEqual(onDisk(2 ** 28), onDisk(2 ** 42));
});

import test from 'ava';
import * as fc from 'fast-check';
import { plainTopic } from '@ledgermq/protocol';
import { RouteTable } from '../src/routes/route-table.ts';
import type { BrokerRegistration, RegisterResult } from '../src/routes/broker-registration.ts';

function registration(overrides: Partial<BrokerRegistration> = {}): BrokerRegistration {
  return {
    clusterName: 'C',
    brokerName: 'broker-a',
    brokerAddr: '10.0.0.1:10911',
    advertised: new Map(),
    brokerId: 0,
    haServerAddr: '10.0.0.1:10912',
    nodeId: 'n1',
    activeGroups: 'broker-a=true',
    dataVersion: { counter: 1, stateVersion: 0, timestamp: 1 },
    tableChecksum: 1,
    topics: [plainTopic('T', 4, 6)],
    changes: null,
    raftTerm: null,
    ofGroup: false,
    masterAway: false,
    expiryMs: 120_000,
    connectionId: 1,
    ...overrides,
  };
}

function register(table: RouteTable, told: BrokerRegistration, now: number): RegisterResult {
  const steps = table.register(told, now);
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

function addressesOf(table: RouteTable, topic: string): [number, string][] {
  return [...(table.lookup(topic)?.brokers[0]?.brokerAddrs ?? [])].sort(([a], [b]) => a - b);
}

test('a registration creates routes for its topics, and a slave gets the address of its master', (t) => {
  const table = new RouteTable();
  t.deepEqual(register(table, registration(), 0), { type: 'registered', master: null });
  const slave = registration({ brokerAddr: '10.0.0.2:10911', brokerId: 1, connectionId: 2, topics: [] });
  t.deepEqual(register(table, slave, 0), {
    type: 'registered',
    master: { masterAddr: '10.0.0.1:10911', haServerAddr: '10.0.0.1:10912', nodeId: 'n1' },
  });
  t.deepEqual(addressesOf(table, 'T'), [
    [0, '10.0.0.1:10911'],
    [1, '10.0.0.2:10911'],
  ]);
  t.is(table.lookup('unknown'), null);
});

test('a closed connection removes its broker at once, and the last broker its topics', (t) => {
  const table = new RouteTable();
  register(table, registration(), 0);
  register(table, registration({ brokerAddr: '10.0.0.2:10911', brokerId: 1, connectionId: 2 }), 0);
  t.deepEqual(table.connectionClosed(1), ['broker-a']);
  t.deepEqual(addressesOf(table, 'T'), [[1, '10.0.0.2:10911']]);
  t.deepEqual(table.connectionClosed(2), ['broker-a']);
  t.is(table.lookup('T'), null);
  t.deepEqual([...table.topics()], []);
});

test('a broker without messages expires; a data version query counts as a message', (t) => {
  const table = new RouteTable();
  register(table, registration(), 0);
  t.deepEqual(table.expire(119_999), []);
  t.deepEqual(table.touch('broker-a', '10.0.0.1:10911', 100_000), {
    counter: 1,
    stateVersion: 0,
    timestamp: 1,
  });
  t.deepEqual(table.expire(219_999), []);
  t.deepEqual(table.expire(220_000), ['broker-a']);
  t.is(table.touch('broker-a', '10.0.0.1:10911', 220_000), null);
});

test('a replica that becomes master gives up its old id, and the old master becomes a slave', (t) => {
  const table = new RouteTable();
  register(table, registration({ raftTerm: 1 }), 0);
  register(table, registration({ brokerAddr: '10.0.0.2:10911', brokerId: 2, connectionId: 2 }), 0);
  register(
    table,
    registration({ brokerAddr: '10.0.0.2:10911', brokerId: 0, connectionId: 2, raftTerm: 2 }),
    0,
  );
  t.deepEqual(addressesOf(table, 'T'), [[0, '10.0.0.2:10911']]);
  register(table, registration({ brokerId: 1 }), 0);
  t.deepEqual(addressesOf(table, 'T'), [
    [0, '10.0.0.2:10911'],
    [1, '10.0.0.1:10911'],
  ]);
});

test('an address that lost its id to another one is forgotten, so that old addresses do not accumulate', (t) => {
  const table = new RouteTable();
  const addresses = Array.from({ length: 10 }, (_, i) => `10.0.0.${i}:10911`);
  for (const brokerAddr of addresses) register(table, registration({ brokerAddr }), 0);
  const known = addresses.filter((address) => table.touch('broker-a', address, 1) !== null);
  t.deepEqual(known, ['10.0.0.9:10911']);
  t.deepEqual(addressesOf(table, 'T'), [[0, '10.0.0.9:10911']]);
});

test('a late registration of a former master does not replace a newer master', (t) => {
  const table = new RouteTable();
  register(table, registration({ brokerAddr: '10.0.0.2:10911', connectionId: 2, raftTerm: 5 }), 0);
  const late = register(table, registration({ raftTerm: 4 }), 0);
  t.is(late.type, 'refused');
  t.deepEqual(addressesOf(table, 'T'), [[0, '10.0.0.2:10911']]);
});

test('a term is forgotten with the master that registered it', (t) => {
  const enormous = 999_999_999_999_999;
  const other = { brokerAddr: '10.0.0.9:1', connectionId: 9, raftTerm: enormous };
  const ends: [string, (table: RouteTable) => void][] = [
    ['its connection closed', (table) => table.connectionClosed(9)],
    ['it expired', (table) => table.expire(200_000)],
    ['it took its leave', (table) => table.unregister('broker-a', '10.0.0.9:1')],
    ['it is master no more', (table) => register(table, registration({ ...other, brokerId: 5 }), 0)],
  ];
  for (const [why, end] of ends) {
    const table = new RouteTable();
    // A slave keeps the broker name registered.
    register(
      table,
      registration({ brokerAddr: '10.0.0.2:1', brokerId: 1, connectionId: 2, expiryMs: 1e9 }),
      0,
    );
    register(table, registration(other), 0);
    t.is(register(table, registration({ raftTerm: 7 }), 0).type, 'refused');
    end(table);
    t.is(register(table, registration({ raftTerm: 7 }), 0).type, 'registered', why);
    t.is(table.lookup('T')?.brokers[0]?.brokerAddrs.get(0), '10.0.0.1:10911');
  }
});

test('a master without a term does not replace an elected one', (t) => {
  const table = new RouteTable();
  register(table, registration({ raftTerm: 7 }), 0);
  t.is(register(table, registration({ brokerAddr: '10.0.0.9:1', connectionId: 9 }), 0).type, 'refused');
  const unelected = new RouteTable();
  register(unelected, registration(), 0);
  t.is(
    register(unelected, registration({ brokerAddr: '10.0.0.9:1', connectionId: 9 }), 0).type,
    'registered',
  );
});

test('topics are counted by broker and deleted by cluster', (t) => {
  const table = new RouteTable();
  register(table, registration(), 0);
  t.is(table.topicCount('broker-a'), 1);
  t.is(table.topicCount('broker-b'), 0);
  table.deleteTopic('T', 'another cluster');
  t.not(table.lookup('T'), null);
  t.deepEqual([...table.topics('C')], ['T']);
  table.deleteTopic('T', null);
  t.is(table.lookup('T'), null);
});

test('several clusters share a name server', (t) => {
  const table = new RouteTable();
  const of = (
    clusterName: string,
    brokerName: string,
    address: string,
    ...topics: string[]
  ): RegisterResult => {
    const own = topics.map((topic) => plainTopic(topic, 4, 6));
    return register(table, registration({ clusterName, brokerName, brokerAddr: address, topics: own }), 0);
  };
  of('A', 'a-1', '10.0.0.1:10911', 'OnlyA', 'Both', '%RETRY%g');
  of('B', 'b-1', '10.0.0.2:10911', 'OnlyB', 'Both', '%RETRY%g');
  const brokersOf = (topic: string): unknown =>
    table.lookup(topic)?.brokers.map(({ cluster, brokerName }) => `${cluster}/${brokerName}`);
  t.deepEqual(brokersOf('OnlyA'), ['A/a-1']);
  t.deepEqual(brokersOf('OnlyB'), ['B/b-1']);
  t.deepEqual(brokersOf('Both'), ['A/a-1', 'B/b-1']);
  t.deepEqual([...table.topics('B')].sort(), ['%RETRY%g', 'Both', 'OnlyB']);
  table.deleteTopic('Both', 'A');
  t.deepEqual(brokersOf('Both'), ['B/b-1']);
  const intruder = of('B', 'a-1', '10.0.0.3:10911', 'OnlyA');
  t.like(intruder, { type: 'refused' });
  t.deepEqual(addressesOf(table, 'OnlyA'), [[0, '10.0.0.1:10911']]);
  table.unregister('a-1', '10.0.0.1:10911');
  t.is(of('B', 'a-1', '10.0.0.3:10911', 'OnlyA').type, 'registered', 'the name is free');
});

test('a topic that the elected master no longer registers loses its route there, but not to other brokers', (t) => {
  const table = new RouteTable();
  const elected = (names: readonly string[], brokerName = 'broker-a'): void => {
    const topics = names.map((topic) => plainTopic(topic, 1, 6));
    register(table, registration({ brokerName, raftTerm: 3, topics, tableChecksum: names.length }), 0);
  };
  elected(['kept', 'deleted', 'shared']);
  elected(['shared'], 'broker-b');
  elected(['kept']);
  t.deepEqual([...table.topics()].sort(), ['kept', 'shared']);
  t.deepEqual(
    table.lookup('shared')?.queues.map(({ brokerName }) => brokerName),
    ['broker-b'],
  );
  const classic = registration({ brokerName: 'broker-c' });
  register(table, classic, 0);
  register(table, { ...classic, topics: [] }, 0);
  t.truthy(table.lookup('T'), 'other brokers may tell only what is new');
});

test('changes apply only to the registration that they name', (t) => {
  const table = new RouteTable();
  const topics = (...names: string[]): BrokerRegistration['topics'] =>
    names.map((name) => plainTopic(name, 4, 6));
  const version = (counter: number): BrokerRegistration['dataVersion'] => ({
    ...{ counter, stateVersion: 0, timestamp: 1 },
  });
  const first = registration({ raftTerm: 1, tableChecksum: 11, topics: topics('A', 'B', 'C') });
  const next = registration({
    ...{ raftTerm: 1, dataVersion: version(2), tableChecksum: 12, topics: topics('D') },
    changes: { since: 11, removed: ['B'] },
  });
  t.deepEqual(register(table, next, 0), { type: 'needs-all-topics' });
  register(table, first, 0);
  t.is(register(table, next, 0).type, 'registered');
  t.deepEqual([...table.topics()].sort(), ['A', 'C', 'D']);
  const late = registration({ ...next, dataVersion: version(3), tableChecksum: 13 });
  t.deepEqual(register(table, late, 0), { type: 'needs-all-topics' });
  table.deleteTopic('A', null);
  const after = registration({ ...next, dataVersion: version(3), changes: { since: 12, removed: [] } });
  t.deepEqual(register(table, after, 0), { type: 'needs-all-topics' }, 'a deletion changed the table');
});

test('topics are required only from masters, and after any kind of change', (t) => {
  const table = new RouteTable();
  const { dataVersion } = registration();
  const needed = (change: Partial<BrokerRegistration> = {}): boolean =>
    table.needsTopics(registration({ raftTerm: 1, ...change }));
  t.true(needed());
  t.false(needed({ brokerId: 1 }));
  register(table, registration({ raftTerm: 1 }), 0);
  t.false(needed());
  t.true(needed({ dataVersion: { ...dataVersion, counter: 2 } }));
  t.true(needed({ tableChecksum: 2 }), 'permissions may change without a new version');
  t.false(needed({ brokerAddr: '10.0.0.2:10911', raftTerm: 2 }), 'another replica became the master');
  register(table, registration({ raftTerm: 1, topics: null }), 0);
  t.not(table.lookup('T'), null);
  table.deleteTopic('T', null);
  t.true(needed(), 'the broker still has it');
  register(table, registration({ raftTerm: 1 }), 0);
  table.connectionClosed(1);
  t.true(needed(), 'nothing is left of a broker that is gone');
});

test('topics of a disconnected broker are removed in steps, and those of its successor stay', (t) => {
  const table = new RouteTable();
  const topics = ['a', 'b', 'c'].map((topic) => plainTopic(topic, 1, 6));
  register(table, registration({ topics }), 0);
  const version = table.topicsVersion;
  table.connectionClosed(1);
  t.deepEqual([...table.topics()], []);
  t.not(table.topicsVersion, version);
  t.true(table.tidy(1));
  register(table, registration({ topics: topics.slice(0, 2) }), 0);
  t.false(table.tidy(10));
  t.deepEqual([...table.topics()].sort(), ['a', 'b']);
  t.is(table.lookup('a')?.queues.length, 1);
  t.is(table.topicCount('broker-a'), 2);
});

test('of two simultaneous registrations the later one is effective', (t) => {
  const table = new RouteTable();
  const topicsOf = (prefix: string) =>
    Array.from({ length: 3_000 }, (_, i) => plainTopic(`${prefix}${i}`, 1, 6));
  const first = table.register(registration({ raftTerm: 1, topics: topicsOf('old') }), 0);
  t.false(first.next().done);
  const second = table.register(
    registration({ raftTerm: 2, brokerAddr: '10.0.0.2:1', topics: topicsOf('new'), tableChecksum: 2 }),
    0,
  );
  t.false(second.next().done);
  t.true(first.next().done);
  while (second.next().done !== true);
  t.deepEqual(
    [...table.topics()],
    topicsOf('new').map(({ topicName }) => topicName),
  );
});

const noLimits = { brokerNamesMax: 9, replicasPerBrokerMax: 9, topicsMax: 9, routesMax: 9, nameCharsMax: 99 };

test('limits reject everything that could grow without bound', (t) => {
  const table = new RouteTable({ ...noLimits, brokerNamesMax: 1, replicasPerBrokerMax: 2, topicsMax: 1 });
  t.is(register(table, registration(), 0).type, 'registered');
  t.is(register(table, registration({ brokerName: 'broker-b' }), 0).type, 'refused');
  t.is(register(table, registration({ brokerAddr: 'a:1', brokerId: 1 }), 0).type, 'registered');
  t.is(register(table, registration({ brokerAddr: 'b:1', brokerId: 2 }), 0).type, 'refused');
  const two = ['T', 'U'].map((topic) => plainTopic(topic, 1, 6));
  t.is(register(table, registration({ topics: two }), 0).type, 'refused');
  const routes = new RouteTable({ ...noLimits, routesMax: 3 });
  t.is(register(routes, registration({ topics: two }), 0).type, 'registered');
  const again = registration({ topics: two, tableChecksum: 2 });
  t.is(register(routes, again, 0).type, 'registered', 'they do not count twice');
  t.is(register(routes, registration({ brokerName: 'broker-b', topics: two }), 0).type, 'refused');
  t.is(register(routes, registration({ brokerAddr: 'x'.repeat(100) }), 0).type, 'refused');
});

test('retry topics that fill the table leave a tenth for other topics, and no more', (t) => {
  const named = (prefix: string) => Array.from({ length: 20 }, (_, i) => plainTopic(`${prefix}${i}`, 1, 6));
  for (const [first, routed] of [
    ['%RETRY%g', 2],
    ['U', 0],
  ] as const) {
    const table = new RouteTable({ ...noLimits, topicsMax: 20, routesMax: 100 });
    register(table, registration({ topics: named(first) }), 0);
    for (const [brokerName, prefix] of [
      ['broker-b', '%RETRY%h'],
      ['broker-c', 'T'],
    ] as const)
      register(table, registration({ brokerName, brokerAddr: `${brokerName}:1`, topics: named(prefix) }), 0);
    t.is(named('T').filter(({ topicName }) => table.lookup(topicName) !== null).length, routed);
    t.is(table.lookup('%RETRY%h0'), null);
  }
});

test('after any events an address has one id and every route leads to a connected broker', async (t) => {
  const step = fc.record({
    brokerName: fc.constantFrom('broker-a', 'broker-b'),
    address: fc.constantFrom('1:1', '2:1', '3:1'),
    brokerId: fc.integer({ min: 0, max: 3 }),
    raftTerm: fc.option(fc.integer({ min: 0, max: 3 })),
    connectionId: fc.integer({ min: 1, max: 4 }),
    act: fc.constantFrom('register', 'register', 'close', 'expire', 'unregister', 'tidy'),
    counter: fc.integer({ min: 0, max: 2 }),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
      const table = new RouteTable();
      let now = 0;
      for (const { act, brokerName, address, brokerId, raftTerm, connectionId, counter } of steps) {
        now += 50_000;
        if (act === 'close') table.connectionClosed(connectionId);
        else if (act === 'expire') table.expire(now);
        else if (act === 'tidy') table.tidy(1);
        else if (act === 'unregister') table.unregister(brokerName, address);
        else {
          const dataVersion = { counter, stateVersion: 0, timestamp: 0 };
          const brokerAddr = address;
          register(
            table,
            registration({ brokerName, brokerAddr, brokerId, raftTerm, connectionId, dataVersion }),
            now,
          );
        }
        for (const broker of table.brokers()) {
          const addresses = [...broker.brokerAddrs.values()];
          if (addresses.length === 0 || new Set(addresses).size !== addresses.length) return false;
        }
        for (const topic of table.topics()) if (table.lookup(topic) === null) return false;
      }
      return true;
    }),
  );
  t.pass();
});

test('the address of a group stays while it elects a master, and goes with its last replica', (t) => {
  const table = new RouteTable();
  const group = registration({ brokerAddr: 'broker-a.example:10911', ofGroup: true, raftTerm: 1 });
  register(table, group, 0);
  const follower = { brokerAddr: '10.0.0.2:10911', brokerId: 2, connectionId: 2, topics: [] };
  register(table, registration(follower), 100_000);
  t.deepEqual(table.connectionClosed(1), []);
  t.deepEqual(table.expire(200_000), []);
  t.deepEqual(addressesOf(table, 'T'), [
    [0, 'broker-a.example:10911'],
    [2, '10.0.0.2:10911'],
  ]);
  t.deepEqual(table.connectionClosed(2), ['broker-a']);
  t.is(table.lookup('T'), null);
});

test('a former master cannot register the address of its group again', (t) => {
  const table = new RouteTable();
  const group = registration({ brokerAddr: 'broker-a.example:10911', ofGroup: true });
  t.is(register(table, { ...group, raftTerm: 2, connectionId: 2 }, 0).type, 'registered');
  t.is(register(table, { ...group, raftTerm: 1 }, 0).type, 'refused');
  t.is(register(table, { ...group, raftTerm: 3 }, 0).type, 'registered');
});

/** A slave with one topic, whose fixed master is down. */
function loneSlave(brokerId: number, counter: number, topic: string): BrokerRegistration {
  return registration({
    brokerId,
    brokerAddr: `10.0.1.${brokerId}:10911`,
    connectionId: 10 + brokerId,
    masterAway: true,
    raftTerm: 1,
    dataVersion: { counter, stateVersion: 0, timestamp: 1 },
    topics: [plainTopic(topic, 4, 6)],
  });
}

test('without a master, the slave with the newest topics supplies the routes, which name no master', (t) => {
  const table = new RouteTable();
  register(table, { ...loneSlave(1, 2, 'A'), masterAway: false }, 0);
  t.deepEqual([...table.topics()], [], 'a follower of an elected group supplies none');
  register(table, loneSlave(1, 2, 'A'), 0);
  t.deepEqual(addressesOf(table, 'A'), [[1, '10.0.1.1:10911']]);
  t.false(table.needsTopics(loneSlave(1, 2, 'A')), 'a repetition is not parsed');
  register(table, loneSlave(2, 1, 'older'), 0);
  t.deepEqual([...table.topics()], ['A']);
  register(table, loneSlave(3, 3, 'newer'), 0);
  t.deepEqual([...table.topics()], ['newer']);
});

test('the topics of a master replace those of a slave, and stay when the master is gone', (t) => {
  const table = new RouteTable();
  register(table, loneSlave(1, 1, 'A'), 0);
  const master = registration({ raftTerm: 1 });
  const changes = { since: master.tableChecksum, removed: [] };
  t.deepEqual(register(table, { ...master, changes }, 0), { type: 'needs-all-topics' });
  register(table, master, 0);
  register(table, loneSlave(1, 9, 'A'), 0);
  t.deepEqual([...table.topics()], ['T']);
  table.connectionClosed(master.connectionId);
  register(table, loneSlave(1, 9, 'A'), 0);
  t.deepEqual([...table.topics()], ['T']);
});

test('a restored cluster and its original get no place in the routes of the other, also during an election', (t) => {
  for (const [first, second] of [
    [undefined, 'a'],
    ['a', undefined],
    ['a', 'b'],
  ]) {
    const table = new RouteTable();
    const replica = (host: number, brokerId: number, restoreId: string | undefined, raftTerm = 3) =>
      register(table, registration({ brokerAddr: `10.0.0.${host}:1`, brokerId, restoreId, raftTerm }), 0)
        .type;
    t.is(replica(9, 3, undefined, 0), 'registered', 'an empty node takes no side');
    t.is(replica(1, 1, first), 'registered');
    t.deepEqual([replica(2, 0, second), replica(2, 1, second)], ['refused', 'refused']);
    t.is(replica(3, 0, first), 'registered');
    t.is(replica(2, 1, second), 'refused');
    for (const host of [1, 3]) table.unregister('broker-a', `10.0.0.${host}:1`);
    t.is(replica(2, 0, second), 'registered');
  }
});

test('the writable queues of a stopped group are remembered until its master has registered its topics again', (t) => {
  const table = new RouteTable();
  const absent = (): unknown[] =>
    ['T', 'U', 'read-only'].map((topic) => table.absent.queuesOf(topic, []).get('broker-a'));
  register(
    table,
    registration({ topics: [plainTopic('T', 4, 6), plainTopic('U', 2, 6), plainTopic('read-only', 4, 4)] }),
    0,
  );
  table.connectionClosed(1);
  table.tidy(100);
  t.deepEqual(absent(), [4, 2, 0]);
  register(table, registration({ brokerId: 1, topics: null }), 0);
  table.connectionClosed(1);
  table.deleteTopic('U', null);
  t.deepEqual(absent(), [4, undefined, 0]);
  register(table, registration({ topics: [] }), 0);
  t.deepEqual(absent(), [undefined, undefined, undefined]);
});

test('a broker of RocketMQ is forgotten, and a missing group does not concern the topics of another cluster', (t) => {
  const table = new RouteTable();
  register(table, registration({ brokerName: 'rocket', activeGroups: '' }), 0);
  table.connectionClosed(1);
  register(table, registration({ activeGroups: 'broker-a=true&broker-b=true&broker-c=false' }), 0);
  t.deepEqual([...table.absent.queuesOf('T', table.brokers())], [['broker-b', null]]);
  t.is(table.absent.queuesOf('V', [{ brokerName: 'x', cluster: 'other' }]).size, 0);
});

import test from 'ava';
import {
  decodeGroupSummaries,
  decodeNodeReport,
  defaultSubscriptionGroup,
  RequestCode,
} from '@ledgermq/protocol';
import type { Command } from '../../src/machine/command.ts';
import { Subject } from '../machine/machine-subject.ts';
import { putTopic, topicConfig } from '../machine/machine-world.ts';
import { ServerFixture } from '../server-fixture.ts';
import { ServedCluster } from './served-cluster.ts';

const MIB = 2 ** 20;
const CREATION = { autoCreate: false, timestamp: 1 };
const SMALL = { memoryBudgetBytes: 256 * MIB };
/** Room for 65,536 topics. */
const LARGE = { memoryBudgetBytes: 1_280 * MIB };

function resize(topicsMax: number, subscriptionGroupsMax: number): Command {
  return { type: 'resizeTables', topicsMax, subscriptionGroupsMax };
}

function limitsOf({ cluster }: ServedCluster): number[] {
  return cluster.members.map(({ live }) => live.tables.limits.current.topicsMax);
}

/** The last creation is a client's, at which the master looks at the limits. */
async function createTopics(served: ServedCluster, from: number, to: number): Promise<void> {
  const { cluster } = served;
  const { proposer, memberId } = (await cluster.leader()).live;
  for (let i = from; i < to - 1; i += 1) proposer.propose(putTopic(`t${i}`, 1));
  await cluster.pass(1_000);
  await served.send(served.connect(memberId), { topic: `t${to - 1}` });
  await cluster.pass(1_000);
}

test("all replicas have the limits of the master's budget, and a master with less memory keeps them", async (t) => {
  const served = await ServedCluster.start(SMALL, 0, 'elected', { nodeSettings: { n1: LARGE } });
  await createTopics(served, 0, 10_000);
  t.deepEqual(limitsOf(served), [65_536, 65_536, 65_536]);
  await served.loseMaster();
  await createTopics(served, 10_000, 20_001);
  await served.cluster.finish(served.open('n1'));
  await served.cluster.pass(5_000);
  t.deepEqual(limitsOf(served), [65_536, 65_536, 65_536]);
  for (const { live } of served.cluster.members) t.truthy(live.topics.get('t20000'));
});

test('a setting overrides the budget', async (t) => {
  const settings = { ...LARGE, limits: { topicsMax: 30_000 } };
  const served = await ServedCluster.start(settings);
  const master = served.cluster.member('n1').live;
  await createTopics(served, 0, 10_001);
  t.deepEqual(limitsOf(served), [30_000, 30_000, 30_000]);
  master.proposer.propose(resize(90_000, 90_000));
  await createTopics(served, 10_001, 10_002);
  t.deepEqual(limitsOf(served), [30_000, 30_000, 30_000]);
  t.is(master.tables.limits.current.subscriptionGroupsMax, 90_000);
});

test('the tables end at the limits in the log, also after a restart, and none gets lower than before', async (t) => {
  const subject = await Subject.start({ type: 'raiseClusterVersion', version: 7 });
  t.deepEqual(
    subject.run(
      resize(19_999, 50_000),
      resize(20_000, 49_999),
      resize(20_000, 50_000),
      resize(20_001, 50_001),
    ),
    ['invalid', 'invalid', 'unchanged', 'changed'],
  );
  await subject.restart();
  const { topics, groups, queueLocks, limits } = subject.machine;
  for (let i = 0; i < 50_002; i += 1) {
    topics.put(topicConfig(`t${i}`), CREATION);
    groups.put(defaultSubscriptionGroup(`g${i}`), CREATION);
    const queues = [{ topic: 'T', queueIds: [0, 1] }];
    queueLocks.apply({ type: 'lockQueues', group: `g${i}`, clientId: 'c', queues });
  }
  t.deepEqual([topics.size, groups.size, queueLocks.count], [20_001, 50_001, 100_002]);
  t.like(limits.current, { offsetRowsMax: 500_010, leasedQueuesMax: 100_002, leaseOwnersMax: 50_001 });
});

test('a master reports a table from 80 % of the limit that its budget allows', (t) => {
  const reported = (settings: typeof SMALL, count: number): unknown => {
    const fixture = new ServerFixture(settings);
    const { topics } = fixture.group.tables;
    while (topics.size < count) topics.put(topicConfig(`t${topics.size}`), CREATION);
    return decodeNodeReport(fixture.ask(RequestCode.LEDGERMQ_GET_NODE_REPORT, {}).body).capacities;
  };
  t.deepEqual(reported(SMALL, 15_999), []);
  t.deepEqual(reported(SMALL, 16_000), [{ kind: 'topics', used: 16_000, max: 20_000 }]);
  t.deepEqual(reported(LARGE, 16_000), []);
});

test('a master raises the limits without a creation, once a table is half full', (t) => {
  const fixture = new ServerFixture(LARGE);
  const { queueLocks, limits } = fixture.group.tables;
  const queues = [{ topic: 'T', queueIds: Array.from({ length: 1_000 }, (_, id) => id) }];
  fixture.server.start();
  for (let i = 0; i < 50; i += 1) {
    t.is(limits.current.lockedQueuesMax, 100_000);
    queueLocks.apply({ type: 'lockQueues', group: `g${i}`, clientId: 'c', queues });
    if (i >= 48) fixture.clock.advance(10_000);
  }
  t.is(limits.current.lockedQueuesMax, 131_072);
});

test('the pages of summaries have each of many groups once, in order', (t) => {
  const fixture = new ServerFixture();
  const names = Array.from({ length: 4_500 }, (_, i) => `g${(i * 7_919) % 4_500}`);
  for (const name of names) fixture.group.tables.groups.put(defaultSubscriptionGroup(name), CREATION);
  const listed: string[] = [];
  for (let more = true; more;) {
    const opaque = fixture.request(RequestCode.LEDGERMQ_LIST_GROUPS, { after: listed.at(-1) ?? '' });
    fixture.clock.advance(1);
    const page = decodeGroupSummaries(fixture.connection.answer(opaque)?.body ?? Buffer.alloc(0));
    listed.push(...page.groups.map(({ group }) => group));
    more = page.more;
  }
  t.deepEqual(
    listed.filter((name) => /^g\d+$/.test(name)),
    names.toSorted(),
  );
});

import test from 'ava';
import {
  defaultSubscriptionGroup,
  encodeLimits,
  plainTopic,
  shareOf,
  type BrokerGroupView,
  type ClusterView,
  type DividedLimits,
  type SubscriptionGroupConfig,
} from '@ledgermq/protocol';
import { partsOf } from '../../src/survey/limit-parts.ts';
import { dependsOn, groupToCopy, newGroup, settingsToCopy, topicToCopy } from '../../src/brokers/plans.ts';
import { requireEmpty } from '../../src/brokers/retire.ts';

function view(advertised: readonly (string | null)[], drained = ''): ClusterView {
  const members = ['n1', 'n2', 'n3'].map((id) => ({ id, listenAddress: null, role: 'voter' as const }));
  const groups = advertised.map((advertisedAddress, i): BrokerGroupView => ({
    brokerName: `b${i}`,
    advertisedAddress,
    preferredLeader: 'n1',
    state: 'active',
    members,
  }));
  const nodes = ['n1', 'n2', 'n3', 'n4', 'n5'].map((id) => ({
    id,
    peerAddress: '',
    adminAddress: null,
    drained: id === drained,
  }));
  return { version: 1, nodes, groups };
}

const topicOn = (brokerName: string, perm: number) => ({ brokerName, config: plainTopic('T', 4, perm) });
const groupOn = (brokerName: string, change: Partial<SubscriptionGroupConfig> = {}) => ({
  brokerName,
  config: { ...defaultSubscriptionGroup('g'), ...change },
});

test('a new group goes to the nodes with the fewest replicas that are not drained', (t) => {
  t.deepEqual(newGroup(view([null]), 'new', {}), {
    brokerName: 'new',
    members: ['n1', 'n4', 'n5'],
    preferredLeader: 'n4',
  });
  t.deepEqual(newGroup(view([null], 'n4'), 'new', {}).members, ['n1', 'n2', 'n5']);
  t.throws(() => newGroup(view([null]), 'new', { nodes: ['n9'] }), { message: /no node n9/ });
  t.throws(() => newGroup(view([null]), 'new', { preferredLeader: 'n2' }), { message: /one of n1, n4, n5/ });
});

test('a new group is advertised like the others', (t) => {
  const behindGateway = view(['mq:11011', 'mq:10911']);
  t.is(newGroup(behindGateway, 'new', {}).advertisedAddress, 'mq:11111');
  t.is(
    newGroup({ ...behindGateway, formerAddresses: ['mq:11111'] }, 'new', {}).advertisedAddress,
    'mq:11211',
  );
  t.is(newGroup(behindGateway, 'new', { advertisedAddress: 'none' }).advertisedAddress, undefined);
  t.throws(() => newGroup(view(['a:1', 'b:1']), 'new', {}), { message: /--advertised-address/ });
});

test('only settings that can change and that concern every group are copied', (t) => {
  const from = { fileReservedTime: '168', deleteWhen: '04', brokerPermission: '4', listenPort: '1' };
  const to = { fileReservedTime: '72', deleteWhen: '04', brokerPermission: '6', listenPort: '2' };
  const changes = settingsToCopy(new Map(Object.entries(from)), new Map(Object.entries(to)));
  t.deepEqual([...changes], [['fileReservedTime', '168']]);
});

test('a consumer group keeps its own settings, and otherwise gets those of the others', (t) => {
  const [patient, paused] = [groupOn('a', { retryMaxTimes: 99 }), groupOn('b', { consumeEnable: false })];
  t.is(groupToCopy([patient, paused], 'new', false), paused.config);
  t.is(groupToCopy([patient, groupOn('new')], 'new', false), patient.config);
  t.is(groupToCopy([patient, groupOn('new', { retryMaxTimes: 1 })], 'new', false), null);
  t.is(groupToCopy([groupOn('a')], 'new', false), null);
  t.not(groupToCopy([groupOn('a')], 'new', true), null);
});

test('a topic that was prepared but not opened is spread again', (t) => {
  t.is(topicToCopy([topicOn('a', 4), topicOn('b', 6)], 'new')?.perm, 6);
  t.is(topicToCopy([topicOn('a', 6), topicOn('new', 0)], 'new')?.perm, 6);
  t.is(topicToCopy([topicOn('a', 6), topicOn('new', 6)], 'new'), null);
});

test('a copy of a topic gets no queue type, which its broker group could refuse', (t) => {
  const having = (brokerName: string, attributes: Record<string, string>) => ({
    brokerName,
    config: { ...plainTopic('T', 4, 6), attributes },
  });
  const model = having('a', { 'queue.type': 'BatchCQ', 'reserve.time': '5' });
  t.deepEqual(topicToCopy([model], 'new')?.attributes, { 'reserve.time': '5' });
  t.deepEqual(topicToCopy([model, having('new', { draining: 'true' })], 'new')?.attributes, {
    'reserve.time': '5',
    draining: 'false',
  });
});

test('a topic depends on the only broker at which it can be written', (t) => {
  t.true(dependsOn([topicOn('a', 6)], 'a'));
  t.true(dependsOn([topicOn('a', 6), topicOn('b', 4)], 'a'));
  t.false(dependsOn([topicOn('a', 6), topicOn('b', 6)], 'a'));
  t.false(dependsOn([topicOn('b', 6)], 'a'));
});

test('a retiring group is not removed while it has a delayed message or a dead letter', (t) => {
  t.notThrows(() => requireEmpty('b', { timers: 0, schedules: 0 }, { deadLetters: 0 }));
  t.throws(() => requireEmpty('b', { timers: 1, schedules: 0 }, { deadLetters: 0 }), {
    message: /has 1 delayed message/,
  });
  t.throws(() => requireEmpty('b', { timers: 0, schedules: 0 }, { deadLetters: 2 }), {
    message: /2 dead letters/,
  });
});

test('a retiring group is not removed while it has a schedule', (t) => {
  t.throws(() => requireEmpty('b', { timers: 0, schedules: 1 }, { deadLetters: 0 }), {
    message: /1 schedule/,
  });
});

test('while limits are divided again, no share is above its old or its next value', (t) => {
  const orders = [['a', 'b'], ['c', 'b', 'a'], ['b', 'c', 'a', 'd'], ['c']];
  for (let concurrency = 1; concurrency <= 12; concurrency += 1) {
    for (const [before, after] of orders.flatMap((one) => orders.map((other) => [one, other] as const))) {
      const places = before.map((name, at) =>
        groupOn(name, {
          attributes: { 'limits.T': encodeLimits({ concurrency, part: at + 1, parts: before.length }) },
        }),
      );
      const parts = partsOf({ group: 'g', topic: 'T', places }, after);
      const share = (limits: DividedLimits | null): number =>
        limits === null ? Infinity : shareOf(concurrency, limits);
      t.true(
        parts.every(({ old, meanwhile, next }) => share(meanwhile) <= Math.min(share(old), share(next))),
      );
      if (parts.length > 0)
        t.is(
          parts.reduce((sum, { next }) => sum + share(next), 0),
          concurrency,
        );
    }
  }
});

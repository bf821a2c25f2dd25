import { scratchFolder } from '@ledgermq/harness';
import {
  defaultSubscriptionGroup,
  plainTopic,
  type ClusterInfo,
  type MessageRecord,
  type TopicConfig,
} from '@ledgermq/protocol';
import test from 'ava';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { lettersToCopy, remaindersOf, withCopy } from '../../src/migration/account.ts';
import { wholeRange } from '../../src/migration/copy-letters.ts';
import { findingsOf } from '../../src/migration/findings.ts';
import { brokerNames } from '../../src/migration/migration.ts';
import {
  isHeldAtSource,
  missingAccess,
  missingGroups,
  missingMembers,
  movesOf,
  phaseOf,
  prepareStages,
  releaseStages,
  remember,
  seedsOf,
  switchStages,
  type ConfigChange,
  type Move,
  type Stages,
} from '../../src/migration/moves.ts';
import { newState, StateFile, turned } from '../../src/migration/state.ts';
import type { Direction, MigrationState } from '../../src/migration/state.ts';
import type { BrokerSurvey, ClusterSurvey, Members, Survey } from '../../src/migration/survey.ts';

const START = newState(['rocketmq:9876'], 'Old');
const BILLING = new Map([['billing', defaultSubscriptionGroup('billing')]]);

function broker(name: string, parts: Partial<BrokerSurvey> = {}): BrokerSurvey {
  const maps = {
    settings: new Map(),
    topics: new Map(),
    queues: new Map(),
    offsets: new Map(),
    members: new Map(),
  };
  const counts = { timers: 0, openTransactions: 0, parkedTransactions: 0 };
  return {
    name,
    isRocketMQ: !name.startsWith('new'),
    staticTopics: [],
    groups: BILLING,
    users: null,
    acls: [],
    ...maps,
    ...counts,
    ...parts,
  };
}

function orders(changes: Partial<TopicConfig> = {}): Pick<BrokerSurvey, 'topics'> {
  return { topics: new Map([['orders', { ...plainTopic('orders', 3, 6), ...changes }]]) };
}

function stored(topic: string, minOffset: number, maxOffset: number): Pick<BrokerSurvey, 'queues'> {
  return { queues: new Map([[topic, [{ queueId: 0, minOffset, maxOffset }]]]) };
}

function consumed(topic: string, offset: number, group = 'billing'): Pick<BrokerSurvey, 'offsets'> {
  return { offsets: new Map([[topic, new Map([[group, new Map([[0, offset]])]])]]) };
}

function online(changes: Partial<Members> = {}): Pick<BrokerSurvey, 'members'> {
  const flags = { broadcasting: false, pop: false, orderly: false };
  return {
    members: new Map([
      ['billing', { clientIds: ['c1'], topics: ['orders'], offsets: new Map(), ...flags, ...changes }],
    ]),
  };
}

function surveyOf(
  old: readonly BrokerSurvey[],
  next: readonly BrokerSurvey[] = [broker('new-a'), broker('new-b')],
  orderConfs: Survey['orderConfs'] = null,
): Survey {
  return {
    rocketmq: { name: 'RocketMQ', brokers: old },
    ledgermq: { name: 'LedgerMQ', brokers: next },
    orderConfs,
  };
}

function moveIn(
  survey: Survey,
  state = remember(START, survey),
  direction: Direction = state.direction,
): Move {
  const [move] = movesOf(state, survey, direction);
  if (move === undefined) throw new Error('no topic moves');
  return move;
}

function changed(survey: Survey, change: ConfigChange): Survey {
  if (change.type === 'orderConf')
    return { ...survey, orderConfs: new Map(change.value === null ? [] : [[change.topic, change.value]]) };
  const side = ({ name, brokers }: ClusterSurvey): ClusterSurvey => ({
    name,
    brokers: brokers.map((one) => (one.name === change.broker ? { ...one, ...orders(change.config) } : one)),
  });
  return { ...survey, rocketmq: side(survey.rocketmq), ledgermq: side(survey.ledgermq) };
}

/** The clusters after each single change of a move, beginning with `survey`. */
function course(
  state: MigrationState,
  survey: Survey,
  switches: (move: Move) => Stages = switchStages,
): Survey[] {
  const seen = [survey];
  const apply = (stagesOf: (move: Move) => Stages, direction = state.direction): void => {
    const now = (): Survey => seen.at(-1) ?? survey;
    for (const change of stagesOf(moveIn(now(), state, direction)).flat()) seen.push(changed(now(), change));
  };
  apply((move) => prepareStages(move, true));
  if (isHeldAtSource(moveIn(survey, state))) {
    for (const stagesOf of [switches, releaseStages])
      apply(stagesOf, state.direction === 'in' ? 'back' : 'in');
  }
  for (const stagesOf of [switches, releaseStages]) apply(stagesOf);
  return seen;
}

function permsIn({ rocketmq, ledgermq }: Survey): Record<string, number | undefined> {
  const brokers = [...rocketmq.brokers, ...ledgermq.brokers];
  return Object.fromEntries(brokers.map(({ name, topics }) => [name, topics.get('orders')?.perm]));
}

/** The queues that a producer gets with its route. */
function publishList(survey: Survey): string {
  const writable = Object.entries(permsIn(survey)).filter(([, perm = 0]) => (perm & 2) !== 0);
  return survey.orderConfs?.get('orders') ?? writable.map(([name]) => `${name}:3`).join(';');
}

const twoBrokers = (changes: Partial<TopicConfig>, confs: Survey['orderConfs'] = null): Survey =>
  surveyOf([broker('old-a', orders(changes)), broker('old-b', orders(changes))], undefined, confs);

test('producers of a plain topic have writable queues at every moment', (t) => {
  const survey = twoBrokers({});
  const state = remember(START, survey);
  const seen = course(state, survey);
  t.false(seen.map(publishList).includes(''));
  t.deepEqual(permsIn(seen.at(-1) ?? survey), { 'old-a': 4, 'old-b': 4, 'new-a': 6, 'new-b': 6 });
  const closingFirst = course(state, survey, (move) => switchStages(move).toReversed());
  t.true(closingFirst.map(publishList).includes(''));
});

test('with ORDER_TOPIC_CONFIG, producers of an ordered topic see all old queues or all new ones', (t) => {
  const survey = twoBrokers({ order: true }, new Map());
  const state = remember(START, survey);
  const lists = (switches?: (move: Move) => Stages): string[] => [
    ...new Set(course(state, survey, switches).map(publishList)),
  ];
  t.deepEqual(lists(), ['old-a:3;old-b:3', 'new-a:3;new-b:3']);
  t.true(lists((move) => switchStages({ ...move, orderConf: null })).length > 2);
});

test('an ordered topic is never writable in both clusters, and its new queues stay unreadable until the release', (t) => {
  const survey = twoBrokers({ order: true });
  const state = remember(START, survey);
  const seen = course(state, survey);
  t.false(seen.some((one) => /old.*new/.test(publishList(one))));
  const held = seen.find((one) => phaseOf(moveIn(one, state)) === 'held') ?? survey;
  t.deepEqual(permsIn(held), { 'old-a': 4, 'old-b': 4, 'new-a': 2, 'new-b': 2 });
  t.false(seen.slice(0, seen.indexOf(held)).some((one) => ((permsIn(one)['new-a'] ?? 0) & 4) !== 0));
});

test('a move that stops after any change can be completed, or rolled back to the original permissions', (t) => {
  for (const order of [false, true]) {
    for (const confs of [null, new Map<string, string>(), new Map([['orders', 'old-a:2']])]) {
      const survey = surveyOf(
        [broker('old-a', orders({ order })), broker('old-b', orders({ order, perm: 4 }))],
        undefined,
        confs,
      );
      const state = remember(START, survey);
      for (const stopped of course(state, survey)) {
        const again = remember(state, stopped);
        const moved = course(again, stopped).at(-1) ?? survey;
        t.deepEqual(permsIn(moved), { 'old-a': 4, 'old-b': 4, 'new-a': 6, 'new-b': 6 });
        t.is(moved.orderConfs?.get('orders'), undefined);
        const back = remember(turned(again, 'back'), stopped);
        const restored = course(back, stopped).at(-1) ?? survey;
        t.like(permsIn(restored), { 'old-a': 6, 'old-b': 4 });
        t.deepEqual(restored.orderConfs, confs);
        t.notRegex(publishList(restored), /new/);
        t.is(phaseOf(moveIn(restored, back)), 'moved');
      }
    }
  }
});

test('a rollback opens held queues to consumers before it reopens the old ones to producers', (t) => {
  const survey = twoBrokers({ order: true });
  const state = remember(START, survey);
  const held = course(state, survey).find((one) => phaseOf(moveIn(one, state)) === 'held') ?? survey;
  const steps = course(turned(state, 'back'), held).map((one) => Object.values(permsIn(one)).join(''));
  t.deepEqual(steps, ['4422', '4462', '4466', '4446', '4444', '2444', '2244', '6244', '6644']);
});

test('order is recognised by the topic, the name servers or its consumers, and the operator has the last word', (t) => {
  const ordered = (
    parts: Partial<BrokerSurvey>,
    state = START,
    confs: Survey['orderConfs'] = null,
  ): boolean =>
    remember(
      state,
      surveyOf([broker('old-a', { ...orders(), ...parts })], undefined, confs),
    ).ordered.includes('orders');
  const orderlyGroup = new Map([
    ['billing', { ...defaultSubscriptionGroup('billing'), consumeMessageOrderly: true }],
  ]);
  t.false(ordered(online()));
  t.true(ordered(online({ orderly: true })));
  t.true(ordered({ groups: orderlyGroup, ...consumed('orders', 0) }));
  t.true(ordered(orders({ attributes: { 'message.type': 'FIFO' } })));
  t.true(ordered({}, START, new Map([['orders', 'old-a:3']])));
  t.true(ordered({}, { ...START, ordered: ['orders'] }));
  t.false(ordered(orders({ order: true }), { ...START, unordered: ['orders'] }));
});

test('new queues are at least as many, and groups that are offline get offsets at their start', (t) => {
  const move = moveIn(surveyOf([broker('old-a', { ...orders(), ...consumed('orders', 7) })]));
  t.deepEqual(
    seedsOf(move).map(({ broker: name, queueId, offset }) => `${name}/${queueId}=${offset}`),
    ['new-a/0=0', 'new-a/1=0', 'new-b/0=0', 'new-b/1=0'],
  );
  const begun = broker('new-a', { ...orders({ readQueueNums: 1 }), ...consumed('orders', 5) });
  t.deepEqual(seedsOf(moveIn(surveyOf([broker('old-a', { ...orders(), ...online() })], [begun]))), []);
});

test('a topic that only LedgerMQ has is created in RocketMQ by a rollback', (t) => {
  const survey = surveyOf([broker('old-a')], [broker('new-a', orders())]);
  const seen = course(remember(turned(START, 'back'), survey), survey);
  t.deepEqual(permsIn(seen.at(-1) ?? survey), { 'old-a': 6, 'new-a': 4 });
});

test('producers do not move while a consumer has not reached every new broker', (t) => {
  const old = [broker('old-a', { ...orders(), ...online() })];
  t.deepEqual(missingMembers(moveIn(surveyOf(old, [broker('new-a', online()), broker('new-b')]))), [
    'c1 of billing',
  ]);
  t.deepEqual(missingMembers(moveIn(surveyOf(old, [broker('new-a', online())]))), []);
});

function left(parts: Partial<BrokerSurvey>, state: MigrationState = START): string[] {
  return remaindersOf(state, surveyOf([broker('old-a', parts)])).map(({ kind, count }) => `${kind} ${count}`);
}

test('everything that the old cluster has not delivered is counted', (t) => {
  const backlog = { ...stored('orders', 2, 10), ...consumed('orders', 7) };
  t.deepEqual(left(backlog), ['unconsumed 3']);
  t.deepEqual(left({ ...backlog, ...consumed('orders', 10) }), []);
  t.deepEqual(left({ ...stored('orders', 2, 10), ...online() }), ['unconsumed 8']);
  t.deepEqual(left(stored('orders', 2, 10)), ['unread 8']);
  t.deepEqual(left({ ...backlog, ...consumed('orders', 10, 'deleted') }), ['unread 8']);
  t.deepEqual(left(stored('%RETRY%billing', 0, 2)), ['unconsumed 2']);
  t.deepEqual(left(stored('%DLQ%billing', 1, 5)), ['dead-letters 4']);
  t.deepEqual(left({ ...stored('%DLQ%x', 1, 5), ...consumed('%DLQ%x', 4) }), ['unconsumed 1']);
  t.deepEqual(left({ timers: 1, openTransactions: 2, parkedTransactions: 3 }), [
    'timers 1',
    'open-transactions 2',
    'parked-transactions 3',
  ]);
  const offsets = new Map([['orders', [new Map([[0, 10]]), new Map([[0, 6]])]]]);
  t.deepEqual(left({ ...backlog, ...online({ broadcasting: true, offsets }) }), ['unconsumed 4']);
  t.deepEqual(left({ groups: new Map([['late', defaultSubscriptionGroup('late')]]) }), ['not-moved 1']);
});

test('only what the operator names is abandoned, and only in that direction', (t) => {
  const backlog = { ...stored('orders', 2, 10), ...consumed('orders', 7) };
  t.deepEqual(left(backlog, { ...START, abandonedGroups: ['billing@other'] }), ['unconsumed 3']);
  t.deepEqual(left(backlog, { ...START, abandonedGroups: ['billing@orders'] }), []);
  const state = { ...START, abandonedTopics: ['orders'] };
  t.deepEqual(left(backlog, state), []);
  t.deepEqual(turned(state, 'back').abandonedTopics, []);
});

test('dead letters are copied once, and copies do not go back', (t) => {
  const queue = { topic: '%DLQ%billing', queueId: 0 };
  const state = [2, 3, 5].reduce<MigrationState>(
    (before, offset, at) =>
      withCopy(before, { ...queue, broker: 'old-a', offset: at }, { ...queue, broker: 'new-a', offset }),
    START,
  );
  const survey = surveyOf(
    [broker('old-a', stored(queue.topic, 0, 4))],
    [broker('new-a', stored(queue.topic, 1, 8))],
  );
  const ranges = (side: ClusterSurvey): string[] =>
    lettersToCopy(state, side).map(({ from, to }) => `${from}-${to}`);
  t.deepEqual(ranges(survey.rocketmq), ['3-4']);
  t.deepEqual(ranges(survey.ledgermq), ['1-2', '4-5', '6-8']);
});

test('a range of dead letters is read to its end despite deleted ones, and not taken for read at a slave that lags', async (t) => {
  const range = { broker: 'new-a', topic: '%DLQ%billing', queueId: 0, from: 2, to: 7 };
  const read = async (offsets: readonly number[], maxOffset: number): Promise<number[]> => {
    const letters = wholeRange(range, (from) => {
      const nextOffset = Math.min(from + 2, maxOffset);
      const found = offsets.filter((offset) => offset >= from && offset < nextOffset);
      return Promise.resolve({
        nextOffset,
        records: found.map((queueOffset) => ({ queueOffset }) as MessageRecord),
      });
    });
    const copied: number[] = [];
    for await (const { queueOffset } of letters) copied.push(queueOffset);
    return copied;
  };
  t.deepEqual(await read([1, 2, 3, 6, 7], 8), [2, 3, 6]);
  t.deepEqual(await read([2], 7), [2]);
  for (const maxOffset of [0, 2, 5, 6])
    await t.throwsAsync(read([1, 2, 3, 4, 5], maxOffset), { message: /new-a returned too few letters/ });
});

test('the longest reserve.time is copied to LedgerMQ if it keeps messages that long, and none to RocketMQ', (t) => {
  const kept = (time: string): Pick<BrokerSurvey, 'topics'> =>
    orders({ attributes: { 'reserve.time': time } });
  const settings = new Map([['fileReservedTime', '72']]);
  const plan = (times: readonly string[], next: Partial<BrokerSurvey> = {}, start = START): string[] => {
    const old = times.map((time, at) => broker(`old-${at}`, time === '' ? {} : kept(time)));
    const survey = surveyOf(old, [broker('new-a', { settings, ...next })]);
    const state = remember(start, survey);
    const { problems, warnings } = findingsOf(state, survey);
    const time = moveIn(survey, state).to[0]?.config.attributes['reserve.time'] ?? 'none';
    return [time, problems.join(), warnings.join()];
  };
  t.deepEqual(plan(['6', '72']).slice(0, 2), ['72', '']);
  t.regex(plan(['6']).join('|'), /^6\|\|orders: .* expire/);
  t.deepEqual(plan(['6', '-1']), ['none', '', '']);
  t.regex(plan(['73'])[1] ?? '', /^orders: .*--retention 73h/);
  t.regex(plan(['73'], kept('6')).join('|'), /^6\|\|orders: .* keeps their reserve.time/);
  t.regex(
    plan([''], kept('6'), turned(START, 'back')).join('|'),
    /^none\|\|orders: .* not copied to RocketMQ/,
  );
});

test('users are copied with their policies, also after an interruption between the two', (t) => {
  const users = [{ username: 'shop', password: 'secret' }];
  const acls = [{ subject: 'User:shop', policies: [{ entries: [] }] }];
  const old = [broker('old-a', { users, acls }), broker('old-b', { users, acls })];
  const missing = (parts: Partial<BrokerSurvey>): unknown =>
    missingAccess(surveyOf(old, [broker('new-a', parts)]));
  t.deepEqual(missing({ users: [] }), { users, acls });
  t.deepEqual(missing({ users }), { users: [], acls });
  t.deepEqual(missing({ users, acls }), { users: [], acls: [] });
});

test('what would break applications is a problem', (t) => {
  const problems = (old: Partial<BrokerSurvey>, next: Partial<BrokerSurvey> = {}): string => {
    const survey = surveyOf([broker('old-a', { ...orders(), ...old })], [broker('new-a', next)]);
    return findingsOf(remember(START, survey), survey).problems.join('\n');
  };
  const setting = (name: string, value: string): Partial<BrokerSurvey> => ({
    settings: new Map([[name, value]]),
  });
  t.is(problems(online()), '');
  t.regex(problems(orders({ attributes: { 'cleanup.policy': 'COMPACTION' } })), /^orders: .* no compacted/);
  t.regex(problems({ staticTopics: ['orders'] }), /no static topics/);
  t.regex(
    problems(online({ pop: true })),
    /^billing: .* of POP and gRPC consumers.*setConsumeMode -m PULL.*stop the producers/,
  );
  t.regex(problems({ ...orders({ order: true }), ...online({ broadcasting: true }) }), /would skip/);
  t.regex(problems({}, { ...orders(), ...stored('orders', 0, 1) }), /in use in both/);
  t.regex(problems({}, { isRocketMQ: true }), /runs RocketMQ/);
  t.regex(problems(setting('namesrvAddr', 'a:1;b:1')), /give all of them/);
  t.regex(
    problems(setting('messageDelayLevel', '1s'), setting('messageDelayLevel', '2s')),
    /delays would change/,
  );
  t.regex(problems(setting('maxMessageSize', '10'), setting('maxMessageSize', '9')), /sends would fail/);
  t.is(problems(setting('maxMessageSize', '9'), setting('maxMessageSize', '10')), '');
});

test('brokers are told apart; a common name, a missing broker and a second cluster are errors', (t) => {
  const info = (...brokers: string[]): ClusterInfo => ({
    clusterAddrTable: new Map(),
    brokerAddrTable: new Map(
      brokers.map((text) => {
        const [cluster = '', brokerName = '', address = ''] = text.split(' ');
        const brokerAddrs = new Map([[0, address]]);
        return [brokerName, { cluster, brokerName, brokerAddrs, enableActingMaster: false, zoneName: null }];
      }),
    ),
  });
  const [ours, open] = [info('New b h:2'), newState(['n:1'], '')];
  t.deepEqual(brokerNames(open, info('Old a h:1', 'New b h:2'), ours), {
    cluster: 'Old',
    rocketmq: ['a'],
    ledgermq: ['b'],
  });
  t.throws(() => brokerNames(open, info('Old b h:1'), ours), {
    message: /both clusters have a broker named b/,
  });
  t.throws(() => brokerNames(open, info('Old a h:1', 'Other c h:3'), ours), {
    message: /--from-cluster: Old, Other/,
  });
  t.throws(() => brokerNames(open, ours, ours), { message: /lists no broker apart from/ });
  const known = { ...START, brokers: { rocketmq: ['a', 'down'], ledgermq: ['b'] } };
  t.throws(() => brokerNames(known, info('Old a h:1'), ours), { message: /^down: not registered/ });
});

test('the state survives its file, and a command stops when another one has written it', (t) => {
  const folder = scratchFolder(t);
  const path = join(folder, 'state.json');
  const first = new StateFile(path);
  t.is(first.read(), null);
  const state = remember(START, twoBrokers({ order: true }));
  first.write(state);
  const second = new StateFile(path);
  t.deepEqual(second.read(), state);
  second.write(turned(state, 'back'));
  t.throws(() => first.write(state), { message: /another command has changed/ });
  writeFileSync(path, '{"format":"ledgermq-migration-1"}');
  t.throws(() => new StateFile(path).read(), { message: /is not the state of a migration/ });
});

const PRIORITIES = { attributes: { 'message.type': 'PRIORITY' } };
const billingWith = (attributes: Record<string, string>): Pick<BrokerSurvey, 'groups'> => ({
  groups: new Map([['billing', { ...defaultSubscriptionGroup('billing'), attributes }]]),
});

test('a topic with priorities gets all its levels in each broker group, and a group its factor', (t) => {
  const old = broker('old-a', {
    ...orders(PRIORITIES),
    ...billingWith({ 'priority.factor': '80', other: 'x' }),
  });
  const survey = surveyOf(
    [old],
    ['new-a', 'new-b'].map((name) => broker(name, { groups: new Map() })),
  );
  const config = { readQueueNums: 3, writeQueueNums: 3, ...PRIORITIES };
  t.like(moveIn(survey).to, [{ config }, { config }]);
  t.deepEqual(
    missingGroups(survey.rocketmq, survey.ledgermq).map((group) => group.config.attributes),
    [{ 'priority.factor': '80' }, { 'priority.factor': '80' }],
  );
  t.deepEqual(findingsOf(remember(START, survey), survey), { problems: [], warnings: [] });
});

test('the plan names lite topics, and priorities that would be reversed', (t) => {
  const findings = (survey: Survey): string => JSON.stringify(findingsOf(remember(START, survey), survey));
  t.regex(
    findings(twoBrokers({ attributes: { 'message.type': 'LITE' } })),
    /"problems":\["orders: LedgerMQ has no lite topics/,
  );
  const old = broker('old-a', { ...orders(PRIORITIES), settings: new Map([['priorityOrderAsc', 'false']]) });
  t.regex(
    findings(surveyOf([old], [broker('new-a', orders())])),
    /fewer priority levels.*priorityOrderAsc=false/,
  );
});

test('a rollback says what it leaves behind, and gives an older RocketMQ no attribute that it would refuse', (t) => {
  const attributes = { ...PRIORITIES.attributes, 'deduplication.window': '1h' };
  const ours = {
    ...orders({ attributes }),
    ...billingWith({ 'limits.orders': 'concurrency:5', 'priority.factor': '80' }),
  };
  const survey = surveyOf(
    [broker('old-a', { groups: new Map() })],
    [broker('new-a', { ...ours, schedules: 2 })],
  );
  const state = remember({ ...START, direction: 'back' }, survey);
  t.regex(
    findingsOf(state, survey).warnings.join('\n'),
    /^orders: .*levels.*\n2 schedules: .*\nbilling: .*\norders: .*deduplication/,
  );
  t.deepEqual(moveIn(survey, state).to[0]?.config.attributes, {});
  t.deepEqual(missingGroups(survey.ledgermq, survey.rocketmq)[0]?.config.attributes, {});
});

test('a rollback is refused while a group takes leases, and names what RocketMQ lacks', (t) => {
  const back = (ours: Partial<BrokerSurvey>, theirs: Partial<BrokerSurvey> = {}) => {
    const survey = surveyOf([broker('old-a', theirs)], [broker('new-a', { ...orders(), ...ours })]);
    return findingsOf(remember({ ...START, direction: 'back' }, survey), survey);
  };
  t.deepEqual(back({ ...online(), ...consumed('orders', 1) }), { problems: [], warnings: [] });
  for (const ours of [online({ pop: true }), { leasing: ['billing'] }])
    t.regex(back(ours).problems.join(), /^billing: these groups take leases/);
  t.regex(back(consumed('orders', 1)).warnings.join(), /^billing: .*If they take leases/);
  const settings = (size: string, sql: string) => ({
    settings: new Map(Object.entries({ maxMessageSize: size, enablePropertyFilter: sql })),
  });
  t.regex(
    back({ ...settings('2000', 'true'), timers: 1 }, settings('1000', 'false')).warnings.join('\n'),
    /^maxMessageSize .*\nenablePropertyFilter .*\nold-a: .*only delay levels/,
  );
});

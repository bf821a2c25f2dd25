import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import { Admin, DefaultMQProducer } from '@ledgermq/client';
import { until } from '@ledgermq/harness';
import { clientOptions } from '@ledgermq/harness/cluster';
import { decodeProperties } from '@ledgermq/protocol';
import { storedPayloads, storedRecords } from '../interop/stored-payloads.ts';
import { LackingError, type Application, type Arrival } from './application.ts';
import type { Arrangement } from './arrangement.ts';
import type { Sdk } from './sdks.ts';

export interface Stage {
  readonly sdk: Sdk;
  readonly arrangement: Arrangement;
  /** Shared by the features of one SDK, which run one after the other. */
  readonly application: Application;
  /** Unique, for the topics and groups of this feature. */
  readonly name: string;
}

/** Throws if it does not work. */
export type Feature = (stage: Stage) => Promise<void>;

const TWO_QUICK_RETRIES = { retryMaxTimes: 2, retryPolicy: { type: 'CUSTOMIZED', next: [1_000] } } as const;
const RECEIVES_MAX = 6;

export const bodiesOf = (arrivals: readonly Arrival[]): string[] => arrivals.map(({ body }) => body);

export async function receive(
  application: Application,
  count: number,
  invisibleSeconds = 30,
): Promise<Arrival[]> {
  const all: Arrival[] = [];
  for (let i = 0; i < RECEIVES_MAX + count && all.length < count; i += 1)
    all.push(...(await application.receive(invisibleSeconds)));
  return all;
}

export async function pushed(application: Application, topic: string, count: number): Promise<Arrival[]> {
  await until(() => application.of('pushed', topic).length >= count, `${count} messages are pushed`);
  return application.of('pushed', topic);
}

export async function deadLetters(
  { cluster, admin }: Arrangement,
  group: string,
): Promise<readonly string[]> {
  const topic = `%DLQ%${group}`;
  await until(async () => (await admin.topics.find(topic)).length > 0, 'there is a dead letter');
  return storedPayloads(cluster, topic);
}

/** What each SDK must be able to do. */
export const FEATURES: Readonly<Record<string, Feature>> = {
  async 'quick start: send to a new topic, then receive and acknowledge'({ application, name }) {
    await application.run('producer', name);
    const [messageId] = await application.run('send', name, 'hello', 'greeting', '', '');
    await application.run('simple', name, name, 'TAG', '*');
    const [arrival] = await application.receive(30);
    const sent = { topic: name, body: 'hello', tag: 'greeting', keys: 'key', colour: 'grün', messageId };
    assert.deepEqual(arrival, { by: 'received', attempt: 1, ...sent, atMs: arrival?.atMs });
    await application.run('ack', 'hello');
  },

  async 'change of the invisible time'({ application, arrangement, name }) {
    await application.run('send', await arrangement.topic(name, 'NORMAL'), 'again', 'tag', '', '');
    await application.run('simple', name, name, 'TAG', '*');
    await receive(application, 1);
    const changedAt = Date.now();
    await application.run('change', 'again', 1);
    const [second] = await receive(application, 1);
    assert.equal(second?.attempt, 2);
    assert.ok(second.atMs - changedAt >= 1_000, 'it came back early');
    await application.run('ack', 'again');
  },

  async 'tag and SQL filters'({ application, arrangement, name }) {
    await arrangement.topic(name, 'NORMAL');
    for (const tag of ['a', 'b', 'c']) await application.run('send', name, tag, tag, '', '');
    await application.run('simple', `${name}-tags`, name, 'TAG', 'a||c');
    assert.deepEqual(bodiesOf(await receive(application, 2)).sort(), ['a', 'c']);
    await application.run('simple', `${name}-sql`, name, 'SQL', "TAGS = 'b' AND colour IS NOT NULL");
    assert.deepEqual(bodiesOf(await receive(application, 1)), ['b']);
  },

  async 'push consumer: retries by the policy, dead letter, membership'({
    sdk,
    application,
    arrangement,
    name,
  }) {
    await arrangement.topic(name, 'NORMAL');
    await application.run('push', await arrangement.group(name, TWO_QUICK_RETRIES), name, 'TAG', '*');
    for (const body of ['good', 'fail']) await application.run('send', name, body, 'tag', '', '');
    const failures = (await pushed(application, name, 4)).filter(({ body }) => body === 'fail');
    assert.deepEqual(
      failures.map(({ attempt }) => attempt),
      [1, 2, 3],
    );
    assert.ok((failures[2]?.atMs ?? 0) - (failures[0]?.atMs ?? 0) >= 1_900, 'the retries did not wait');
    assert.deepEqual(await deadLetters(arrangement, name), ['fail']);
    const { connections, subscriptions } = await arrangement.admin.groups.members(name);
    assert.deepEqual(
      connections.map(({ language }) => language),
      [sdk.language],
    );
    assert.deepEqual(
      subscriptions.map(({ topic }) => topic),
      [name],
    );
  },

  async 'a dead letter that is resent arrives again'({ application, arrangement, name }) {
    await arrangement.topic(name, 'NORMAL');
    await arrangement.group(name, { retryMaxTimes: 0 });
    const [messageId] = await application.run('send', name, 'letter', 'tag', '', '');
    await application.run('simple', name, name, 'TAG', 'tag');
    assert.equal((await receive(application, 1, 2)).length, 1);
    for (const end = performance.now() + 3_000; performance.now() < end;)
      assert.deepEqual(await application.receive(30), []);
    assert.deepEqual(await deadLetters(arrangement, name), ['letter']);
    await arrangement.ledgermq('dlq', 'resend', name, '--all', '--yes');
    const [again] = await receive(application, 1);
    assert.deepEqual([again?.topic, again?.body, again?.messageId], [name, 'letter', messageId]);
    await application.run('ack', 'letter');
    assert.deepEqual(await storedPayloads(arrangement.cluster, name), ['letter']);
  },

  async 'FIFO: order in each message group, also after a dead letter'({ application, arrangement, name }) {
    await arrangement.topic(name, 'FIFO');
    await arrangement.group(name, { ...TWO_QUICK_RETRIES, consumeMessageOrderly: true });
    const sent = { x: ['x1', 'fail-x', 'x2', 'x3'], y: ['y1', 'y2', 'y3'] };
    for (const [key, bodies] of Object.entries(sent))
      for (const body of bodies) await application.run('send', name, body, key, key, '');
    await application.run('push', name, name, 'TAG', '*');
    const arrivals = await pushed(application, name, 9);
    const of = (key: string): string[] => bodiesOf(arrivals.filter(({ tag }) => tag === key));
    assert.deepEqual([of('x'), of('y')], [['x1', 'fail-x', 'fail-x', 'fail-x', 'x2', 'x3'], sent.y]);
    const [first, second] = arrivals.filter(({ body }) => body === 'fail-x') as [Arrival, Arrival];
    assert.ok(second.atMs - first.atMs >= TWO_QUICK_RETRIES.retryPolicy.next[0] / 2, 'a retry did not wait');
    assert.deepEqual(await deadLetters(arrangement, name), ['fail-x']);
  },

  async 'delay, and recall if the SDK has it'({ application, arrangement, name }) {
    await arrangement.topic(name, 'DELAY');
    const dueMs = Math.ceil(Date.now() / 1_000) * 1_000 + 3_000;
    await application.run('send', name, 'delayed', 'tag', '', dueMs);
    if (application.has('recall')) {
      const [, handle = ''] = await application.run('send', name, 'recalled', 'tag', '', dueMs);
      await application.run('recall', name, handle);
    }
    await application.run('simple', name, name, 'TAG', '*');
    const [arrival] = await receive(application, 1);
    assert.equal(arrival?.body, 'delayed');
    assert.ok(arrival.atMs >= dueMs, 'it came early');
    await delay(300);
    assert.deepEqual(await storedPayloads(arrangement.cluster, name), ['delayed']);
  },

  async 'transactions: commit, rollback, check'({ application, arrangement, name }) {
    await application.run('producer', await arrangement.topic(name, 'TRANSACTION'));
    for (const end of ['commit', 'rollback', 'open'] as const)
      await application.run('transaction', name, end, end);
    await application.run('simple', name, name, 'TAG', '*');
    assert.deepEqual(bodiesOf(await receive(application, 2)).sort(), ['commit', 'open']);
    assert.ok(bodiesOf(application.of('checked', name)).includes('open'));
    assert.deepEqual([...(await storedPayloads(arrangement.cluster, name))].sort(), ['commit', 'open']);
  },

  async 'messages pass to and from remoting clients'({ application, arrangement, name }) {
    const { cluster } = arrangement;
    await arrangement.topic(name, 'MIXED');
    const [messageId] = await application.run('send', name, 'from gRPC', 'out', 'order-7', '');
    const [record] = await storedRecords(cluster, name);
    const stored = decodeProperties(record?.properties ?? '');
    const names = ['UNIQ_KEY', 'TAGS', 'KEYS', '__SHARDINGKEY', 'colour'];
    assert.deepEqual(
      names.map((one) => stored.get(one)),
      [messageId, 'out', 'key', 'order-7', 'grün'],
    );
    // Large enough to be compressed.
    const body = 'from remoting '.repeat(1_000);
    await using producer = new DefaultMQProducer(name, clientOptions(cluster));
    await producer.send({ topic: name, body, tags: 'in', keys: ['k1', 'k2'], properties: { colour: 'rot' } });
    await application.run('simple', name, name, 'TAG', 'in');
    const [arrival] = await receive(application, 1);
    assert.deepEqual(
      [arrival?.body, arrival?.keys.split(' ').sort(), arrival?.colour],
      [body, ['k1', 'k2'], 'rot'],
    );
  },

  async 'a wrong message type is refused, and a priority in a topic without levels'({
    application,
    arrangement,
    name,
  }) {
    await arrangement.topic(name, 'FIFO');
    await assert.rejects(application.run('send', name, 'normal', 'tag', '', ''), /type/i);
    if (application.has('priority'))
      await assert.rejects(application.run('priority', name, 'priority', 1), /type|priorit/i);
    assert.deepEqual(await storedPayloads(arrangement.cluster, name), []);
  },

  async 'priorities: the highest first'({ sdk, application, arrangement, name }) {
    if (!['java', 'node'].includes(sdk.name)) throw new LackingError('its program cannot choose a priority');
    await using admin = new Admin(clientOptions(arrangement.cluster));
    await admin.ensureTopic(name, { priorityLevels: 4 });
    await application.run('producer', name);
    await application.run('send', name, 'unmarked', 'tag', '', '');
    for (const priority of [0, 2, 9, 1])
      await application.run('priority', name, `priority ${priority}`, priority);
    await application.run('simple', name, name, 'TAG', '*');
    const expected = ['priority 9', 'priority 2', 'priority 1', 'unmarked', 'priority 0'];
    assert.deepEqual(bodiesOf(await receive(application, expected.length)), expected);
    for (const body of expected) await application.run('ack', body);
  },

  async 'deduplication: a key is stored once, whichever client sends it'({ application, arrangement, name }) {
    const { cluster } = arrangement;
    await using admin = new Admin(clientOptions(cluster));
    // In a spread topic, the gateway and the client must agree on the broker group of each key.
    await admin.ensureTopic(name, { deduplicationWindow: 3_600_000, oneBrokerGroup: false });
    await application.run('producer', name);
    const keys = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'grün'];
    for (const key of keys)
      for (const body of [key, 'again']) await application.run('keyed', name, body, key);
    await using producer = new DefaultMQProducer(name, clientOptions(cluster));
    const results = await producer.send(
      keys.map((key) => ({ topic: name, body: 'again', deduplicationKey: key })),
    );
    assert.ok(results.every(({ duplicate }) => duplicate));
    assert.deepEqual((await storedPayloads(cluster, name)).toSorted(), keys);
  },

  async 'users and policies'({ sdk, arrangement, name }) {
    const { users } = arrangement.admin;
    const keys = { accessKey: name, secretKey: `secret of ${name}` };
    const other = await arrangement.topic(`${name}-other`, 'NORMAL');
    await arrangement.topic(name, 'NORMAL');
    await users.create(name, { username: name, password: keys.secretKey });
    await users.putEntries(name, {
      entries: [{ resource: `Topic:${name}`, actions: ['Pub'], decision: 'Allow' }],
    });
    await using user = arrangement.start(sdk, keys);
    await user.run('producer', name);
    await user.run('send', name, 'allowed', 'tag', '', '');
    // The Python SDK only logs why it has no route.
    await assert.rejects(
      user.run('send', other, 'forbidden', 'tag', '', ''),
      /no permission|failed to fetch topic/,
    );
    assert.deepEqual(await storedPayloads(arrangement.cluster, other), []);
    await users.update(name, { username: name, password: 'another secret' });
    const isRefused = (): Promise<boolean> =>
      user.run('send', name, 'stale keys', 'tag', '', '').then(
        () => false,
        (error: Error) => /authentication failed/.test(error.message),
      );
    await until(isRefused, 'the old secret is refused');
    // The Rust SDK reports that its farewell is refused too.
    await user.run('close').catch((error: Error) => assert.match(error.message, /authentication failed/));
  },

  async 'the messages of a killed push consumer go to another'({ sdk, application, arrangement, name }) {
    await arrangement.topic(name, 'FIFO');
    await arrangement.group(name, { consumeMessageOrderly: true });
    await application.run('send', name, 'wait 600000 ms', 'tag', 'key', '');
    await application.run('simple', name, name, 'TAG', '*');
    {
      await using doomed = arrangement.start(sdk);
      await doomed.run('push', name, name, 'TAG', '*');
      await pushed(doomed, name, 1);
    }
    // A gateway at which the consumer had no open call notices only its silence.
    const arrivals = await (arrangement.proxy === null ? application.receive(30) : receive(application, 1));
    assert.deepEqual(bodiesOf(arrivals), ['wait 600000 ms']);
  },
};

import { Administration, Cluster } from '@ledgermq/client/internal';
import type { LocalCluster } from '@ledgermq/cluster';
import test from 'ava';
import { randomBytes } from 'node:crypto';
import type * as Api from '../src/api/types.ts';
import { startCluster, TestConsole, until } from './test-console.ts';

const ROOT = { accessKey: 'root', secretKey: 'a secret of the first user' };
const SENDER = { accessKey: 'sender', secretKey: 'a secret of the sender' };
const OTHER = { accessKey: 'other', secretKey: 'a secret of the other user' };

let cluster: LocalCluster;
let api: TestConsole;

const sendTo = (topic: string): string => `POST /topics/${topic}/messages`;
const countIn = async (topic: string): Promise<number> =>
  (await api.ok<Api.Topic>(`GET /topics/${topic}`)).messages;

test.before(async () => {
  ({ cluster } = await startCluster({ nodes: 1, groups: 3 }, { accessControl: ROOT }));
  api = (await TestConsole.start(cluster)).as(ROOT);
  using connection = new Cluster(cluster.layout.namesrvAddresses, undefined, ROOT);
  const { users } = new Administration(connection);
  for (const [{ accessKey, secretKey }, resource] of [
    [SENDER, 'Topic:plain'],
    [OTHER, 'Topic:*'],
  ] as const) {
    await users.create(accessKey, { password: secretKey });
    const entries = [{ resource, actions: ['Pub'], sourceIps: [], decision: 'Allow' }];
    await users.putEntries(accessKey, { policyType: 'Custom', entries });
  }
  await api.ok('POST /topics', { topic: 'plain', queues: 1 });
  await api.ok('POST /topics', { topic: 'jobs', priorityLevels: 3, deduplicationWindowMs: 3_600_000 });
});
test.after.always(async () => {
  await api.close();
  await cluster.stop();
});

test.serial('a dry run and its send have the same outcome', async (t) => {
  const sender = api.as(SENDER);
  for (const [user, topic, fields, outcome] of [
    [api, 'plain', { delayMs: 40 * 86_400_000 }, 'ok'],
    [api, 'plain', { delayMs: 40 * 86_400_000 + 1 }, 'refused'],
    [
      api,
      'plain',
      { body: randomBytes(4 * 1024 * 1024 + 1).toString('base64'), encoding: 'base64' },
      'invalid-request',
    ],
    [api, 'plain', { properties: { note: 'x'.repeat(32_000) } }, 'refused'],
    [api, 'plain', { properties: { RETRY_TOPIC: 'x' } }, 'invalid-request'],
    [api, 'plain', { keys: ['a b'] }, 'invalid-request'],
    [api, 'plain', { brokerName: 'broker-z' }, 'refused'],
    [api, 'jobs', { deduplicationKey: 'ä'.repeat(1_000) }, 'invalid-request'],
    [api, 'jobs', { priority: 9, deduplicationKey: 'k', delayMs: 1_000 }, 'ok'],
    [sender, 'plain', {}, 'ok'],
    [sender, 'plain', { priority: 1 }, 'refused'],
    [sender, 'jobs', {}, 'forbidden'],
  ] as const) {
    const message = { body: 'x', ...fields };
    const about = `${topic} ${JSON.stringify(fields).slice(0, 80)}`;
    t.is(await user.outcome(`${sendTo(topic)}?dryRun=true`, message), outcome, `dry run: ${about}`);
    t.is(await user.outcome(sendTo(topic), message), outcome, about);
  }
});

test.serial('a dry run refuses a priority in a topic that is spread by accident', async (t) => {
  await api.ok('POST /topics', { topic: 'spread', queues: 3 });
  {
    using connection = new Cluster(cluster.layout.namesrvAddresses, undefined, ROOT);
    const { topics } = new Administration(connection);
    const attributes = { 'message.type': 'PRIORITY' };
    const places = (await topics.require('spread')).map((one) => ({
      ...one,
      config: { ...one.config, attributes },
    }));
    await topics.put(places, ['message.type']);
  }
  const message = { body: 'x', priority: 1 };
  await until(async () => (await api.outcome(sendTo('spread'), message)) === 'refused');
  await until(async () => (await api.outcome(`${sendTo('spread')}?dryRun=true`, message)) === 'refused');
  t.regex((await api.ask(`${sendTo('spread')}?dryRun=true`, message)).json.detail, /several broker groups/);
});

test.serial('sends with one sendId store one message, and those with two store two', async (t) => {
  // The console has no result for another user, as after its restart. Then the broker group recognises the message.
  const other = api.as(OTHER);
  for (const [topic, fields] of [
    ['plain', {}],
    ['plain', { shardingKey: 'k' }],
    ['plain', { brokerName: 'broker-b' }],
    ['plain', { delayMs: 3_600_000 }],
    ['jobs', {}],
    ['new', {}],
  ] as const) {
    const message = { body: 'pay', ...fields };
    const stored = new Set<string | undefined>();
    for (let form = 1; form <= 2; form += 1) {
      const { sendId } = await api.ok<Api.SentMessage>(`${sendTo(topic)}?dryRun=true`, message);
      const send = `${sendTo(topic)}?sendId=${sendId}`;
      for (const user of [api, api, other]) {
        const { offsetMsgId, queueId } = await user.ok<Api.SentMessage>(send, message);
        stored.add(offsetMsgId);
        if (topic === 'jobs') t.is(queueId, 0, 'the lowest priority');
      }
      t.is(stored.size, form, `${topic} ${JSON.stringify(fields)}`);
      t.is(await api.outcome(send, { ...message, body: 'another' }), 'invalid-request');
    }
  }
  t.is(await countIn('new'), 2);
});

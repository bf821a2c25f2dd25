import test from 'ava';
import { Buffer } from 'node:buffer';
import type { Quota } from '@ledgermq/access';
import {
  encodeBatch,
  encodeSendHeaderV2,
  readRecords,
  RequestCode,
  STORE_COPIES,
  type RemotingCommand,
} from '@ledgermq/protocol';
import type { TestClient } from '../conformance/served-cluster.ts';
import { TransactionClient } from '../conformance/transaction-client.ts';
import { pullFields, sendHeader } from '../server-fixture.ts';
import { heartbeatBody, json } from './request-samples.ts';
import { World, type Settings } from './world.ts';

const BUSY = 2;
const STEP_MS = 50;
const PLAIN = { properties: '' };
let bodies = 10_000;

/** Alice has the quota, Bob has none. */
async function worldWith(quota: Quota, settings: Settings = {}): Promise<World> {
  const world = await World.start(settings);
  for (const user of ['alice', 'bob']) await world.addUser(user, ['All Topic:*', 'All Group:*']);
  await world.administer(3002, 'alice', { quota });
  return world;
}

/** Repeats a request as soon as it is answered, `inFlight` times in parallel. */
class Load {
  readonly responses: RemotingCommand[] = [];
  readonly #client: TestClient;
  readonly #start: (slot: number, last: RemotingCommand | null) => number;
  readonly #open: number[];

  constructor(
    client: TestClient,
    inFlight: number,
    start: (slot: number, last: RemotingCommand | null) => number,
  ) {
    this.#client = client;
    this.#start = start;
    this.#open = Array.from({ length: inFlight }, (_, slot) => start(slot, null));
  }

  static async run({ served }: World, ms: number, ...loads: readonly Load[]): Promise<void> {
    for (let passed = 0; passed < ms; passed += STEP_MS) {
      await served.cluster.pass(STEP_MS);
      for (const load of loads) load.#step();
    }
  }

  count(code: number): number {
    return this.responses.filter((response) => response.code === code).length;
  }

  #step(): void {
    for (const [slot, opaque] of this.#open.entries()) {
      const response = this.#client.connection.answer(opaque);
      if (response === undefined) continue;
      this.responses.push(response);
      this.#open[slot] = this.#start(slot, response);
    }
  }
}

/** Each body has 5 bytes. They differ, so that no send is taken for a retry. */
function sender({ served }: World, client: TestClient, inFlight: number): Load {
  return new Load(client, inFlight, () => served.post(client, PLAIN, String((bodies += 1))));
}

function postBatch({ served }: World, client: TestClient, messages: number, queueId = 0): number {
  const item = { flag: 0, body: Buffer.alloc(100), properties: '' };
  const header = encodeSendHeaderV2(sendHeader({ ...PLAIN, queueId, batch: true }));
  return served.request(client, 320, header, encodeBatch(Array.from({ length: messages }, () => item)));
}

/** One long poll for each queue. */
function puller({ served }: World, client: TestClient, queues: number): Load {
  return new Load(client, queues, (queueId, last) => {
    const queueOffset = last?.extFields['nextBeginOffset'] ?? '0';
    const fields = pullFields({ sysFlag: '6', subscription: '*', queueId: String(queueId), queueOffset });
    return served.request(client, 11, fields);
  });
}

async function fill(world: World, queues: number, messages: number): Promise<void> {
  const client = world.connect('bob');
  for (let queueId = 0; queueId < queues; queueId += 1)
    await world.served.answer(client, postBatch(world, client, messages, queueId));
}

function isWithin(value: number, least: number, most: number): true | string {
  return (value >= least && value <= most) || `${value} is not from ${least} to ${most}`;
}

for (const [quota, name] of [
  [{ messagesInPerSecond: 10 }, 'messagesInPerSecond'],
  [{ bytesInPerSecond: 50 }, 'bytesInPerSecond'],
] as const) {
  test(`${name} slows a user down over all replicas together, and nobody who shares its links`, async (t) => {
    const world = await worldWith(quota);
    const alice = ['n1', 'n2', 'n3'].map((node) => sender(world, world.connect('alice', node), 2));
    const bob = sender(world, world.connect('bob', 'n2'), 4);
    await Load.run(world, 3_000, ...alice, bob);
    const codes = alice.flatMap(({ responses }) => responses.map(({ code }) => code));
    t.deepEqual(new Set(codes), new Set([0]));
    // Three seconds, a burst of one second, and one request.
    t.is(isWithin(codes.length, 37, 41), true);
    t.true(bob.count(0) > 60);
    t.deepEqual([...world.served.overQuota], [`n1 ${name} delayed`]);
  });
}

test('sends that would wait for more than a second are refused and not stored, and the others keep their order', async (t) => {
  const world = await worldWith({ messagesInPerSecond: 5 });
  const { served } = world;
  const client = world.connect('alice');
  const sends = Array.from({ length: 14 }, (_, i) => served.post(client, PLAIN, String(i)));
  client.credentials = world.connect('bob').credentials;
  const before = served.cluster.clock.monotonic();
  t.is((await served.answer(client, served.post(client, { ...PLAIN, queueId: 1 }))).code, 0);
  t.true(served.cluster.clock.monotonic() - before < 200, 'another key on the same connection does not wait');
  await served.cluster.pass(1_500);
  const responses = sends.map((opaque) => client.connection.answer(opaque));
  t.deepEqual(
    responses.map((response) => response?.code),
    sends.map((_, i) => (i < 11 ? 0 : BUSY)),
  );
  t.regex(
    responses[11]?.remark ?? '',
    /^\[QUOTA]user alice is over its quota on \S+ \(messagesInPerSecond = 5\)$/,
  );
  t.deepEqual(
    responses.slice(0, 11).map((response) => Number(response?.extFields['queueOffset'])),
    [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10],
  );
  t.is(await served.send(client, PLAIN), 11);
});

test('a batch counts by message, and gets through although it exceeds the quota of a second', async (t) => {
  const world = await worldWith({ messagesInPerSecond: 10 });
  const { served } = world;
  const client = world.connect('alice');
  await Load.run(world, 500, sender(world, world.connect('alice'), 3));
  t.is((await served.answer(client, postBatch(world, client, 40))).code, 0);
  await served.cluster.pass(2_000);
  t.is(await world.send(client), `code ${BUSY}`);
  await served.cluster.pass(1_500);
  t.is(await world.send(client), 'code 0');
});

test('copies count as sends, unless they go to a retry topic', async (t) => {
  const world = await worldWith({ messagesInPerSecond: 10 });
  const { served } = world;
  await fill(world, 1, 30);
  const client = world.connect('alice', 'n2');
  const pull = pullFields({ sysFlag: '4', subscription: '*', queueOffset: '0' });
  const { body } = await served.answer(client, served.request(client, 11, pull));
  const places = readRecords(body).map(({ queueOffset, physicalOffset }) => ({
    queueOffset,
    physicalOffset,
  }));
  for (const [topic, code] of [
    ['%RETRY%g', 0],
    ['T', BUSY],
  ] as const) {
    const copies = STORE_COPIES.encode({ attempt: topic, letters: { queueId: 0, places, again: false } });
    const fields = { topic, letterTopic: '%DLQ%g', ...copies };
    await served.answer(client, served.request(client, RequestCode.LEDGERMQ_STORE_COPIES, fields, body));
    t.is(await world.send(client), `code ${code}`);
  }
});

test('a change of the quota applies at once, also to the sends that wait', async (t) => {
  const world = await worldWith({ messagesInPerSecond: 1 });
  const { served } = world;
  const client = world.connect('alice');
  await served.answer(client, postBatch(world, client, 1_000));
  served.post(client, PLAIN, 'waits', true);
  await served.cluster.pass(200);
  await world.administer(3002, 'alice', { quota: { messagesInPerSecond: 0 } });
  await served.cluster.pass(50);
  t.is(await served.send(client, PLAIN), 1_001);
  await world.administer(3002, 'alice', { quota: { messagesInPerSecond: 1 } });
  await served.answer(client, postBatch(world, client, 10));
  t.is(await world.send(client), `code ${BUSY}`);
});

for (const node of ['n1', 'n2']) {
  test(`one-way sends to ${node} pause their connection, count once, and are all stored`, async (t) => {
    const world = await worldWith({ messagesInPerSecond: 10 });
    const { served } = world;
    const client = world.connect('alice', node);
    const stored = async (): Promise<number> => {
      const response = await world.ask(world.connect('bob'), 30, { topic: 'T', queueId: '0' });
      return Number(response.extFields['offset']);
    };
    const pass = async (ms: number): Promise<void> => {
      for (let passed = 0; passed < ms; passed += STEP_MS) {
        await served.cluster.pass(STEP_MS);
        served.redeliver(client);
      }
    };
    for (let i = 0; i < 40; i += 1) served.post(client, PLAIN, 'hello', true);
    await pass(1_000);
    t.is(isWithin(await stored(), 18, 22), true);
    await pass(2_300);
    t.is(await stored(), 40);
    t.deepEqual([...served.overQuota], [`${node} messagesInPerSecond delayed`]);
  });
}

test('one-way sends do not pause a connection that another user shares', async (t) => {
  const world = await worldWith({ messagesInPerSecond: 2 });
  const client = world.connect('bob');
  t.is(await world.send(client), 'code 0');
  client.credentials = world.connect('alice').credentials;
  for (let i = 0; i < 10; i += 1) world.served.post(client, PLAIN, 'hello', true);
  t.deepEqual(client.connection.postponed, []);
  t.true(world.served.overQuota.has('n1 messagesInPerSecond dropped'));
});

test('what finishes a message is never refused for a quota', async (t) => {
  const world = await worldWith({ messagesInPerSecond: 1 });
  const producer = new TransactionClient(world.served);
  const { client } = producer;
  client.credentials = world.connect('alice').credentials;
  const sent = await world.served.answer(client, world.served.post(client, PLAIN));
  const half = await producer.send('half');
  await world.served.answer(client, postBatch(world, client, 100));
  t.is(await world.send(client), `code ${BUSY}`);
  t.is((await world.ask(client, 34, {}, heartbeatBody('alice', ['T']))).code, 0);
  await world.served.cluster.level();
  t.is(await world.send(client, { b: '%RETRY%g' }), 'code 0');

  await world.administer(3002, 'alice', { quota: { connections: 1 } });
  await world.ask(world.connect('alice'), 34, {}, heartbeatBody('other'));
  t.is((await world.ask(client, 34, {}, heartbeatBody('alice', ['T']))).code, BUSY);
  t.is((await producer.end(half, 'commit')).code, 0);
  const offset = String(Number.parseInt((sent.extFields['msgId'] ?? '').slice(-16), 16));
  t.is((await world.ask(client, 36, { group: 'g', offset, delayLevel: '3' })).code, 0);
  const commit = { consumerGroup: 'g', topic: 'T', queueId: '0', commitOffset: '1' };
  t.is((await world.ask(client, 15, commit)).code, 0);
});

test('messagesOutPerSecond holds over all replicas, serves every queue, and leaves other users alone', async (t) => {
  const world = await worldWith({ messagesOutPerSecond: 20 });
  await fill(world, 4, 200);
  const alice = ['n1', 'n2'].map((node) => puller(world, world.connect('alice', node), 4));
  const bob = puller(world, world.connect('bob', 'n2'), 4);
  await Load.run(world, 5_000, ...alice, bob);
  const recordsOf = ({ responses }: Load) => responses.flatMap(({ body }) => [...readRecords(body)]);
  // Five seconds, a burst of one second, and one response.
  t.is(isWithin(alice.flatMap(recordsOf).length, 110, 140), true);
  for (const load of alice) {
    t.is(load.count(0), load.responses.length);
    t.is(new Set(recordsOf(load).map(({ queueId }) => queueId)).size, 4);
  }
  t.is(recordsOf(bob).length, 800);
});

test('a pull that gets no turn never looks like the end of its queue', async (t) => {
  const world = await worldWith({ bytesOutPerSecond: 5 });
  await fill(world, 1, 3);
  const client = world.connect('alice');
  const pull = (sysFlag: string, queueOffset: string): Promise<RemotingCommand> =>
    world.ask(
      client,
      11,
      pullFields({ sysFlag, queueOffset, subscription: '*', suspendTimeoutMillis: '3000' }),
    );
  t.is([...readRecords((await pull('4', '0')).body)].length, 1, 'a message larger than the quota');
  const [once, longPoll] = await Promise.all([pull('4', '1'), pull('6', '1')]);
  t.is(once.code, BUSY);
  t.regex(once.remark ?? '', /bytesOutPerSecond = 5/);
  t.deepEqual([longPoll.code, longPoll.extFields['nextBeginOffset']], [20, '1']);
});

test('a replica serves as many connections of a user as its quota allows', async (t) => {
  const world = await worldWith({ connections: 2 });
  const beat = async (client: TestClient): Promise<number> =>
    (await world.ask(client, 34, {}, heartbeatBody(`c${client.connection.id}`, ['T']))).code;
  const [first, second, third] = [world.connect('alice'), world.connect('alice'), world.connect('alice')];
  t.deepEqual([await beat(first), await beat(second), await beat(third), await beat(first)], [0, 0, BUSY, 0]);
  t.is(await world.send(world.connect('alice', 'n2')), 'code 0', 'a forwarding link takes no place');
  t.is(await world.send(world.connect('bob')), 'code 0');
  world.served.disconnect(first);
  t.is(await beat(third), 0);

  await world.administer(3002, 'alice', { quota: { connections: 1 } });
  t.deepEqual([await beat(third), await beat(second)], [BUSY, 0]);
  const members = await world.ask(second, 38, { consumerGroup: 'g' });
  t.deepEqual(JSON.parse(members.body.toString()), { consumerIdList: [`c${second.connection.id}`] });
});

test('a connection takes the place of a closed one whose end is not reported yet', async (t) => {
  const world = await worldWith({ connections: 1 });
  const abandoned = world.connect('alice');
  t.is(await world.send(abandoned), 'code 0');
  abandoned.connection.closed = true;
  t.is(await world.send(world.connect('alice')), 'code 0');
  t.is(await world.send(world.connect('alice')), `code ${BUSY}`);
});

test('creations are charged to the user, whatever its address, and only Super users are administrators', async (t) => {
  const world = await worldWith({}, { addressQuotas: { groupsMax: 1 } });
  const create = (user: string, node: string, host: string, groupName: string): Promise<RemotingCommand> =>
    world.ask(world.connect(user, node, host), 200, {}, json({ groupName }));
  t.is((await create('alice', 'n1', '10.0.0.1', 'a')).code, 0);
  const { remark } = await create('alice', 'n2', '127.0.0.1', 'b');
  t.regex(remark ?? '', /User:alice has reached its limit of 1 consumer groups/);
  t.is((await create('bob', 'n1', '10.0.0.1', 'c')).code, 0);
  for (const name of ['d', 'e']) t.is((await create('root', 'n1', '10.0.0.1', name)).code, 0);
});

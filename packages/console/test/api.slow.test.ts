import { AdminPorts, probesWith, type AdminTransport } from '@ledgermq/admin';
import { DefaultMQProducer } from '@ledgermq/client';
import { portsWithTls } from '@ledgermq/client/internal';
import { adminRequest, type LocalCluster } from '@ledgermq/cluster';
import test from 'ava';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import type { Call } from '../src/api/route.ts';
import { messagingRoutes } from '../src/api/routes/messaging.ts';
import type * as Api from '../src/api/types.ts';
import { Caller } from '../src/callers/caller.ts';
import { displayOf } from '../src/display/display.ts';
import { startCluster, TestConsole, until } from './test-console.ts';

let cluster: LocalCluster;
let api: TestConsole;

test.before(async () => {
  ({ cluster } = await startCluster({ nodes: 3, groups: 2 }));
  api = await TestConsole.start(cluster);
});
test.after.always(async () => {
  await api.close();
  await cluster.stop();
});

async function fill(topic: string, count: number): Promise<void> {
  await api.ok('POST /topics', { topic, queues: 2 });
  for (let i = 0; i < count; i += 1) await api.ok(`POST /topics/${topic}/messages`, { body: `${i}` });
}

async function receive(group: string, topic: string, wish: Api.Receive): Promise<Api.ReceivedMessage[]> {
  return (await api.ok<Api.ReceivedMessages>(`POST /groups/${group}/topics/${topic}/receive`, wish)).items;
}

async function settle(
  group: string,
  topic: string,
  items: Api.ReceivedMessage[],
  more = {},
): Promise<string[]> {
  const body = { receipts: items.map(({ receipt }) => receipt), ...more };
  return (await api.ok<Api.Settled>(`POST /groups/${group}/topics/${topic}/settle`, body)).results;
}

test.serial('a message is sent, received on lease, retried and acknowledged', async (t) => {
  await fill('mail', 0);
  const message = { body: '/wAB', encoding: 'base64', tag: 'a', keys: ['k'], properties: { p: '<b>' } };
  const { msgId } = await api.ok<Api.SentMessage>('POST /topics/mail/messages', {
    ...message,
    brokerName: 'broker-b',
  });
  const first = await receive('post', 'mail', { max: 5 });
  t.like(first, [{ ...message, msgId, attempt: 1, brokerName: 'broker-b' }]);
  t.deepEqual(await receive('post', 'mail', { waitMs: 50 }), [], 'it is on lease');
  const receipts = first.map(({ receipt }) => receipt);
  t.like(await api.ok('POST /groups/post/topics/mail/settle?dryRun=true', { receipts }), {
    effect: 'acknowledges 1 message of post',
  });
  t.like(await api.ok('GET /groups/post'), { lag: 1, inFlight: 1 });
  t.deepEqual(await settle('post', 'mail', first, { action: 'retry', ms: 100 }), ['done']);
  const second = await receive('post', 'mail', { waitMs: 10_000 });
  t.like(second, [{ msgId, attempt: 2 }]);
  t.deepEqual(await settle('post', 'mail', first, { action: 'extend' }), ['stale']);
  for (let i = 0; i < 2; i += 1) t.deepEqual(await settle('post', 'mail', second), ['done']);
  t.like(await api.ok('GET /groups/post'), { lag: 0, inFlight: 0 });
});

test.serial('a new group begins in all broker groups, even if one has enough messages', async (t) => {
  await fill('spread', 0);
  for (const brokerName of ['broker-a', 'broker-b'])
    await api.ok('POST /topics/spread/messages', { body: 'x', brokerName });
  await receive('spread', 'spread', { max: 1 });
  t.like(await api.ok('GET /messages?topic=spread&key=%03'), { command: null }, 'no control characters');
  await until(async () => (await api.ok<Api.Group>('GET /groups/spread')).lag === 2);
  for (const path of ['/groups/spread', '/topics/spread']) t.is(await api.outcome(`DELETE ${path}`), 'ok');
});

test.serial('a change tells its effect first, and a dry run changes nothing', async (t) => {
  await fill('orders', 5);
  const taken = await receive('billing', 'orders', { max: 3 });
  t.is(taken.length, 3, 'not more than asked for, from two broker groups');
  await settle('billing', 'orders', taken);
  const toStart = { topic: 'orders', to: 'start' };
  t.like(await api.ok('POST /groups/billing/reset?dryRun=true', toStart), {
    dryRun: true,
    repeated: 3,
    skipped: 0,
  });
  t.like(await api.ok('POST /groups/billing/reset?dryRun=true', { ...toStart, to: 'end' }), { skipped: 2 });
  const preview = 'POST /groups/billing/reset?dryRun=true';
  for (const to of ['begin', 0, '2020-01-01T00:00Z', '1h'])
    t.like(await api.ok(preview, { ...toStart, to }), { repeated: 3, skipped: 0 });
  for (const to of ['first', 1_800_000_000])
    t.is(await api.outcome(preview, { ...toStart, to }), 'invalid-request');
  t.like(await api.ok('DELETE /topics/orders?dryRun=true'), { messages: 5, groups: ['billing'] });
  await api.ok('PATCH /topics/orders?dryRun=true', { queues: 1 });
  await api.ok('PATCH /groups/billing?dryRun=true', { paused: true });
  await api.ok('DELETE /groups/billing?dryRun=true');
  await api.ok('POST /topics?dryRun=true', { topic: 'never' });
  t.like(await api.ok('POST /topics/never/messages?dryRun=true', { body: 'x' }), {
    effect: 'creates the topic never, and stores a new message of 1 byte in it',
    warnings: ['there is no topic never; the send creates it'],
  });
  t.is(await api.outcome('GET /topics/never'), 'not-found');
  t.like(await api.ok('POST /topics/orders/messages?dryRun=true', { body: 'abc' }), {
    effect: 'stores a new message of 3 bytes in orders, for billing',
    msgId: undefined,
  });
  for (const group of ['billing', 'newcomer']) {
    const path = `POST /groups/${group}/topics/orders/receive?dryRun=true`;
    const { items, warnings } = await api.ok<Api.ReceivedMessages>(path, { max: 9 });
    t.deepEqual([items, /has not consumed/.test(warnings.join())], [[], group === 'newcomer']);
  }
  t.is(await api.outcome('GET /groups/newcomer'), 'not-found');
  t.like(await api.ok('POST /topics?dryRun=true', { topic: '-torders' }), {
    command: 'ledgermq topics create --queues 8 -- -torders',
  });
  const orders = await api.ok<Api.Topic>('GET /topics/orders');
  t.like({ ...orders, queues: orders.queues.length }, { queues: 4, groups: [{ group: 'billing', lag: 2 }] });
  t.like(await api.ok('GET /groups/billing'), { paused: false, lag: 2, inFlight: 0 });

  t.like(await api.ok('POST /groups/billing/reset', toStart), {
    effect: 'billing consumes 3 messages again',
    command: 'ledgermq groups reset billing -t orders --to-start',
  });
  await api.ok('PATCH /groups/billing', { paused: true });
  t.is(await api.outcome('POST /groups/billing/topics/orders/receive', {}), 'refused');
  t.like(await api.ok('GET /groups'), {
    total: 2,
    items: [{ group: 'billing', lag: 5, paused: true, topics: ['orders'] }],
  });
  t.like(await api.ok('GET /overview'), {
    lag: 5,
    groups: 2,
    nodesUp: 3,
    mostBehind: [{ group: 'billing' }],
  });
  const { items } = await api.ok<Api.Findings>('GET /findings');
  t.regex(
    items.find(({ link }) => link?.name === 'billing')?.cause ?? '',
    /switched off, with 5 messages waiting/,
  );
  await api.ok('PATCH /groups/billing', { paused: false });
  t.is((await receive('billing', 'orders', { max: 9 })).length, 5);
  await api.ok('PATCH /topics/orders', { queues: 3 });
  t.like(await api.ok('GET /topics?search=ORD'), {
    total: 1,
    items: [{ topic: 'orders', queues: 6, messages: 5 }],
  });
  t.like(await api.ok('GET /topics?offset=1&limit=1'), { total: 2, items: [{ topic: 'orders' }] });
  t.like(await api.ok('POST /topics/orders/purge?dryRun=true'), { dryRun: true, messages: 5, destroys: 5 });
  t.is(await api.outcome('DELETE /topics/orders?confirmed=2'), 'grown');
  t.like(await api.ok('POST /topics/orders/purge?confirmed=3'), {
    messages: 5,
    command: 'ledgermq topics purge orders',
  });
  t.like(await api.ok('GET /topics/orders'), { messages: 0 });
  t.like(await api.ok('GET /groups/billing'), { missed: 0 });
  for (const path of ['/groups/billing', '/topics/orders']) {
    await api.ok(`DELETE ${path}`);
    t.is(await api.outcome(`GET ${path}`), 'not-found');
  }
  const actionsOn = async (name: string): Promise<string[]> => {
    const changes = await api.ok<Api.Changes>(`GET /changes?limit=200&search=${name}`);
    return [...new Set(changes.items.map(({ action }) => action))].sort();
  };
  t.deepEqual(
    [await actionsOn('topic:orders'), await actionsOn('group:billing'), await actionsOn('topic:never')],
    [
      ['change topic', 'create topic', 'delete topic', 'keep the order of keys', 'purge topic'],
      ['change group', 'delete group', 'reset offsets'],
      [],
    ],
  );
});

test.serial(
  'a topic tells its size, its senders and fields of its messages, and a group its attempts',
  async (t) => {
    await fill('parcels', 0);
    await using producer = new DefaultMQProducer('depot', {
      namesrvAddr: cluster.namesrvAddr,
      logger: false,
    });
    const body = `{"pad":"${'x'.repeat(1_000)}","to":{"zip":9007199254740993}}`;
    for (let i = 0; i < 3; i += 1) await producer.send({ topic: 'parcels', body });
    const { size, oldestMessageAt } = await api.ok<Api.Topic>('GET /topics/parcels');
    const overhead = (size?.bytes ?? 0) / 3 - body.length;
    t.true(overhead > 0 && overhead < 400, `${overhead} bytes beside the body`);
    const { items } = await api.ok<Api.MessageFields>('GET /topics/parcels/fields?paths=to.zip,none');
    t.deepEqual(items[0]?.fields, ['9007199254740993', null]);
    t.is(items[2]?.storedAt, oldestMessageAt ?? NaN);
    t.like(await api.ok('GET /topics?search=parcels'), {
      items: [{ size: { ...size, estimated: false }, oldestMessageAt, type: 'unspecified' }],
    });
    // A producer is known by name after its first heartbeat.
    const senders = await until(async () => {
      const found = await api.ok<Api.Senders>('GET /topics/parcels/senders');
      return found.items.every(({ clientId }) => clientId !== null) && found;
    });
    t.like(senders, { sampled: 3, items: [{ producerGroups: ['depot'], messages: 3 }], missing: [] });

    const taken = await receive('vans', 'parcels', { max: 3 });
    await settle('vans', 'parcels', taken.slice(0, 1), { action: 'retry', ms: 0 });
    await receive('vans', 'parcels', { max: 1, waitMs: 10_000 });
    await settle('vans', 'parcels', taken.slice(1, 2), { action: 'retry', ms: 600_000 });
    t.like(await api.ok('GET /groups/vans/deliveries'), {
      attempts: [
        { attempt: 1, inFlight: 1, waitingForRetry: 1 },
        { attempt: 2, inFlight: 1, waitingForRetry: 0 },
      ],
      missing: [],
    });
    await settle('vans', 'parcels', taken.slice(2));
    t.like(await api.ok('GET /groups/vans'), { lag: 2, passed: 1 });
    const { brokers } = await api.ok<Api.ClusterState>('GET /cluster');
    for (const { logBytes, syncs, operations } of brokers.flatMap(({ replicas }) => replicas))
      t.deepEqual([(logBytes ?? 0) > 0, syncs !== null, operations], [true, true, []]);
    for (const path of ['/groups/vans', '/topics/parcels']) await api.ok(`DELETE ${path}`);
  },
);

test.serial('a console that does not run the nodes tells how to start a new one', async (t) => {
  const [n1, n2, n3] = cluster.layout.nodes;
  const transport: AdminTransport = (address, ...rest) =>
    address === n2?.adminAddress ? Promise.reject(new Error('down')) : adminRequest(address, ...rest);
  const alone = await TestConsole.start(cluster, { local: undefined, adminPorts: { transport } });
  t.teardown(() => alone.close());
  const { steps } = await alone.ok<Api.Joining>('GET /new-nodes/n4?host=10.0.0.4');
  t.deepEqual(JSON.parse(steps[1]?.code ?? ''), {
    nodeId: 'n4',
    brokerIP1: '10.0.0.4',
    join: `${n1?.peerAddress};${n3?.peerAddress}`,
  });
  t.like(await alone.ok('GET /new-nodes/n3'), { joined: true });
  t.is(await alone.outcome('POST /nodes/n4/start'), 'refused');
});

test.serial('a change of members waits for a task that runs elsewhere', async (t) => {
  const address = cluster.layout.nodes[0]?.adminAddress ?? '';
  const ports = new AdminPorts([address]);
  await ports.lockMembers(address, 'a command', false);
  let refusals = 0;
  const transport: AdminTransport = async (...request) => {
    const response = await adminRequest(...request);
    if (response.statusCode === 409) refusals += 1;
    return response;
  };
  const other = await TestConsole.start(cluster, { adminPorts: { transport } });
  t.teardown(() => other.close());
  const change = other.ok('POST /members', { node: 'n3' });
  t.true(await Promise.race([change, until(() => Promise.resolve(refusals > 1))]));
  await ports.lockMembers(address, 'a command', true);
  t.like(await change, { effect: 'nothing to do' });
});

test.serial('bad requests get problem details', async (t) => {
  const cases: readonly (readonly [string, unknown, number, RegExp])[] = [
    ['GET /topics?limit=0', undefined, 400, /^The parameter limit must be at least 1\.$/],
    ['GET /topics?limt=1', undefined, 400, /parameter limt is unknown \(valid here: .*limit/],
    ['DELETE /topics/mail?dryRun=1', undefined, 400, /parameter dryRun must be true or false/],
    ['POST /topics/mail/messages?dry=true', { body: 'x' }, 400, /parameter dry is unknown/],
    ['GET /topics/%E0', undefined, 400, /url/],
    ['POST /topics', { topic: 'a b' }, 400, /field topic has the wrong form. Letters .* Example: "orders"$/],
    [
      'POST /topics',
      { topic: 'a', queue: 1 },
      400,
      /field queue is unknown \(valid here: topic, queues, .*, colocateWith\)\.$/,
    ],
    ['POST /topics/mail/messages', { body: { order: 7 } }, 400, /field body must be a string. Send JSON as/],
    ['POST /groups/post/topics/mail/settle', { receipts: ['x'] }, 400, /form. The `receipt` of a received/],
    ['POST /topics', { topic: 'mail' }, 409, /exists already/],
    ['POST /topics', { topic: 'a'.repeat(70_000) }, 413, /too large/],
    ['POST /topics/mail/messages', { body: 'x', properties: { KEYS: '1' } }, 400, /KEYS/],
    ['POST /topics/mail/messages', { body: 'x', brokerName: 'z' }, 409, /no writable queue in z/],
    ['POST /groups/post/topics/none/receive', {}, 404, /no topic none/],
    ['POST /groups/post/topics/mail/settle', { receipts: ['0.0.1.eg'] }, 404, /unknown broker group/],
    ['POST /nodes/n9/kill', undefined, 404, /no node n9/],
    ['POST /nodes/logs/start', undefined, 404, /a name such as n4/],
    ['PUT /topics', undefined, 405, /GET, POST/],
    ['GET /none', undefined, 404, /openapi.json/],
  ];
  for (const [line, body, status, detail] of cases) {
    const response = await api.ask(line, body);
    t.is(response.status, status, line);
    t.regex(response.json.detail, detail);
    t.regex(response.headers['content-type'] ?? '', /^application\/problem\+json/);
  }
  const form = api.with({ 'content-type': 'application/x-www-form-urlencoded' });
  t.regex((await form.ask('POST /topics', { topic: 'a' })).json.detail, /content-type: application\/json/);
});

test.serial('sends and schedules take the longest topic name that their description allows', async (t) => {
  type Operation = { parameters: { name: string; schema: { maxLength: number } }[] };
  const { json } = await api.raw<{ paths: Record<string, Record<string, Operation>> }>(
    'GET',
    '/api/openapi.json',
  );
  for (const [method, path, body] of [
    ['post', '/topics/{topic}/messages', { body: 'x' }],
    ['put', '/topics/{topic}/schedules/{name}', { message: { body: 'x' }, cron: '0 3 29 2 *' }],
  ] as const) {
    const topic = json.paths[`/v1${path}`]?.[method]?.parameters.find(({ name }) => name === 'topic');
    const maxLength = topic?.schema.maxLength ?? 0;
    const outcomeWith = (length: number) =>
      api.outcome(
        `${method.toUpperCase()} ${path.replace('{topic}', 'a'.repeat(length)).replace('{name}', 'rare')}`,
        body,
      );
    t.is(await outcomeWith(maxLength), 'ok', path);
    t.is(await outcomeWith(maxLength + 1), 'invalid-request', path);
  }
  await api.ok(`DELETE /topics/${'a'.repeat(127)}`);
});

test.serial('a send that creates its topic says so', async (t) => {
  const send = (): Promise<Api.SentMessage> => api.ok('POST /topics/ordrs/messages', { body: 'x' });
  t.like(await send(), {
    effect: 'creates the topic ordrs, and stores a new message of 1 byte in it',
    warnings: ['there was no topic ordrs; check the name, because the send has created it'],
  });
  const { effect, warnings } = await send();
  t.deepEqual([effect, warnings], ['stores a new message of 1 byte in ordrs', []]);
  await api.ok('DELETE /topics/ordrs');
});

test.serial('pages of other sites, other names and other machines are refused', async (t) => {
  const foreign: readonly Readonly<Record<string, string>>[] = [
    { host: 'rebound.example' },
    { origin: 'http://other.example' },
    { origin: 'null' },
    { 'sec-fetch-site': 'same-site' },
    { 'x-forwarded-for': '192.0.2.1' },
  ];
  for (const headers of foreign) {
    for (const line of ['GET /topics', 'DELETE /topics/mail', 'GET /session'])
      t.is(await api.with(headers).outcome(line), 'foreign-request', JSON.stringify(headers));
  }
  t.is(
    await api.with({ origin: api.url, 'sec-fetch-site': 'same-origin' }).outcome('GET /topics/mail'),
    'ok',
  );
  t.is(
    await api.with({ 'content-type': 'text/plain' }).outcome('POST /topics', {}),
    'unsupported-media-type',
  );
  const keys = { accessKey: 'any', secretKey: 'thing' };
  t.is(await api.outcome('POST /session', keys), 'refused');
  t.is(
    await api.as(keys).with({ via: 'proxy' }).outcome('GET /topics'),
    'foreign-request',
    'unchecked keys open nothing',
  );
  const { headers } = await api.raw('GET', '/api/openapi.json');
  t.regex(String(headers['content-security-policy']), /^default-src 'none'; script-src 'self';/);
});

test.serial('a read-only console refuses every change, and shows its effect', async (t) => {
  const url = new URL('https://mq.example');
  const started = await TestConsole.start(cluster, { readOnly: true, allowAnonymous: true, url });
  t.teardown(() => started.close());
  const readOnly = started.with({ host: url.host, origin: url.origin, via: 'proxy' });
  t.like(await readOnly.ok('GET /session'), { readOnly: true, signInRequired: false, user: null });
  t.is(await readOnly.with({ host: 'rebound.example' }).outcome('GET /topics'), 'foreign-request');
  for (const [line, body] of [
    ['DELETE /topics/mail'],
    ['DELETE /topics/mail?dryRun=false'],
    ['POST /nodes/n1/kill'],
    ['POST /topics/mail/messages', { body: 'x' }],
    ['POST /groups/post/topics/mail/receive', {}],
  ] as const)
    t.is(await readOnly.outcome(line, body), 'read-only', line);
  t.like(await readOnly.ok('DELETE /topics/mail?dryRun=true'), { messages: 1 });
});

test.serial(
  'a receive accepts the longest tag expression, and names the limit for a longer one',
  async (t) => {
    await fill('tagged', 0);
    await api.ok('POST /topics/tagged/messages', { body: 'x', tag: 'paid' });
    for (const [group, letter] of Object.entries({ latin: 'a', chinese: '付' })) {
      const tags = 'paid'.padEnd(65_536, `||${letter.repeat(30)}`);
      t.is((await receive(group, 'tagged', { tags, waitMs: 20_000 })).length, 1);
      const longer = await api.ask(`POST /groups/${group}/topics/tagged/receive`, { tags: tags + letter });
      t.is(longer.status, 400);
      t.regex(longer.json.detail, /field tags .*65,?536/);
    }
    for (const tags of ['😀'.repeat(65_000), '\u0001'.repeat(43_000)]) {
      const { status, json } = await api.ask('POST /groups/latin/topics/tagged/receive', { tags });
      t.is(status, 400);
      t.regex(json.detail, /tags exceeds 65536/);
    }
    await api.ok('DELETE /topics/tagged');
  },
);

test.serial('slow and idle clients lock nobody out', async (t) => {
  await fill('quiet', 0);
  const waiting = receive('patient', 'quiet', { waitMs: 20_000 });
  await until(async () => (await api.outcome('GET /groups/patient')) === 'ok');
  const { host, hostname, port } = new URL(api.url);
  const slow = `POST /api/v1/session HTTP/1.1\r\nhost: ${host}\r\ncontent-type: application/json\r\ncontent-length: 99\r\n\r\n{`;
  const sockets: Socket[] = [];
  t.teardown(() => sockets.forEach((socket) => socket.destroy()));
  for (const text of [slow, '']) {
    for (let i = 0; i < 520; i += 1) {
      const socket = connect(Number(port), hostname).on('error', () => undefined);
      sockets.push(socket.resume());
      await once(socket, 'connect');
      socket.write(text);
    }
    await until(async () => sockets.filter(({ closed }) => !closed).length <= (text === slow ? 256 : 512));
    t.is(await api.with({ connection: 'close' }).outcome('GET /topics/quiet'), 'ok');
  }
  await api.ok('POST /topics/quiet/messages', { body: 'x' });
  t.is((await waiting).length, 1, 'a request that is executed keeps its place');
});

test.serial('while nodes hang or are down, the rest is shown, and a message is stored once', async (t) => {
  await fill('steady', 0);
  const state = (): Promise<Api.ClusterState> => api.ok('GET /cluster');
  const master = (await state()).brokers[0]?.master;
  t.regex(
    (await api.ok<Api.ClusterChange>(`POST /nodes/${master}/pause`)).effect,
    /elect a new master of broker-a/,
  );
  const sending = api.ok('POST /topics/steady/messages', { body: 'once', brokerName: 'broker-a' });
  const [during, findings] = await Promise.all([state(), api.ok<Api.Findings>('GET /findings')]);
  const checks = findings.items.map(({ check }) => check);
  t.true(checks.length > 0 && !checks.includes('gateway'), `the gateway is not at fault: ${checks.join()}`);
  t.like(
    during.nodes.find(({ nodeId }) => nodeId === master),
    { reachable: false, process: 'paused' },
  );
  t.true(during.missing.some(({ source }) => source === master));
  await sending;
  const [elected] = await until(async () => {
    const { brokers } = await state();
    return brokers.every((one) => one.master !== null && one.master !== master) && brokers;
  });
  t.is(elected?.elections.at(-1)?.master, elected?.master ?? '');
  await api.ok(`POST /nodes/${master}/kill`);
  const received = await receive('watch', 'steady', { max: 9, waitMs: 10_000 });
  t.deepEqual(
    received.map(({ body }) => body),
    ['once'],
  );

  const last = await api.ok<Api.ClusterChange>(`POST /nodes/${elected?.master}/kill?dryRun=true`);
  t.regex(last.warnings[0] ?? '', /broker-a accepts no messages without/);
  await api.ok(`POST /nodes/${elected?.master}/kill`);
  const [topics, overview, deletion] = await Promise.all([
    api.ok<Api.Topics>('GET /topics'),
    api.ok<Api.Overview>('GET /overview'),
    api.outcome('DELETE /topics/steady'),
  ]);
  t.like(topics, { items: [{ topic: 'mail', messages: null }] });
  t.deepEqual(topics.missing.map(({ source }) => source).sort(), ['broker-a', 'broker-b']);
  t.like(overview, { lag: null, nodes: 3, nodesUp: 1 });
  t.is(deletion, 'unavailable');
  t.like(await api.ok('GET /findings'), { items: [{ severity: 'critical' }] });
  await api.ok(`POST /nodes/${master}/start`);
  await until(async () => (await api.outcome('GET /topics/steady')) === 'ok');
});

test.serial(
  'removing queues that are not consumed is a conflict, and no failure of the servers',
  async (t) => {
    await fill('shrinking', 8);
    await api.ok('POST /groups/idle/topics/shrinking/receive', {});
    t.is(await api.outcome('PATCH /topics/shrinking', { queues: 1 }), 'unconsumed');
  },
);

test.serial('a receive whose client leaves between two messages gives all of them back', async (t) => {
  await fill('deserted', 4);
  const namesrvs = cluster.layout.namesrvAddresses;
  const address = { namesrvs, ports: portsWithTls(undefined), probes: probesWith(undefined) };
  const caller = new Caller(address, null, () => Promise.resolve());
  t.teardown(() => caller.close());
  const client = new AbortController();
  let bodies = 0;
  const bodyOf: Call['memory']['bodyOf'] = ({ body }) => {
    if ((bodies += 1) === 4) client.abort();
    return Promise.resolve(body);
  };
  const call = {
    ...{ params: { group: 'leaver', topic: 'deserted' }, query: {}, body: { max: 4, leaseMs: 600_000 } },
    ...{ caller, gaps: caller.newGaps(), display: displayOf({}), signal: client.signal },
    memory: { begin: () => Promise.resolve(), add: () => true, bodyOf },
  };
  await messagingRoutes.find(({ id }) => id === 'receiveMessages')?.handle(call as unknown as Call);
  const again: Api.ReceivedMessage[] = [];
  await until(async () => again.push(...(await receive('leaver', 'deserted', { max: 4 }))) === 4);
  t.true(again.every(({ attempt }) => attempt === 1));
});

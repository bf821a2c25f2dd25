import test from 'ava';
import { encodeSendHeaderV2, SysFlag } from '@ledgermq/protocol';
import { brokerConfig } from '../broker-config.ts';
import type { TestClient } from '../conformance/served-cluster.ts';
import { TransactionClient } from '../conformance/transaction-client.ts';
import { pullFields, sendHeader } from '../server-fixture.ts';
import { heartbeatBody, json } from './request-samples.ts';
import { outcomeOf, SECRET, World, type Settings } from './world.ts';

const OFF = { authenticationEnabled: false, authorizationEnabled: false };
const AUDIT = { accessAuditOnly: true };
const WAITING_PULL = pullFields({ sysFlag: '6', subscription: '*' });
const CONSUMER = ['Sub Group:g', 'Sub Topic:T'];

const ENDINGS: readonly (readonly [
  name: string,
  change: (world: World) => Promise<void>,
  outcome: string,
])[] = [
  [
    'a revocation',
    (world) => world.administer(3008, 'alice', {}, { resource: 'Topic:T' }),
    'alice lacks Sub Topic:T',
  ],
  ['a deletion', (world) => world.administer(3003, 'alice'), 'identity'],
  ['disabling', (world) => world.administer(3002, 'alice', { userStatus: 'disable' }), 'identity'],
  ['a new password', (world) => world.administer(3002, 'alice', { password: 'another-secret' }), 'identity'],
];

for (const [name, change, outcome] of ENDINGS) {
  test(`${name} ends the waiting pulls and memberships of that user at once, and no others`, async (t) => {
    const world = await World.start();
    const { served } = world;
    for (const user of ['alice', 'bob']) await world.addUser(user, CONSUMER);
    const consumers: { client: TestClient; opaque: number }[] = [];
    for (const node of ['n1', 'n2']) {
      for (const user of ['alice', 'bob']) {
        const client = world.connect(user, node);
        t.is((await world.ask(client, 34, {}, heartbeatBody(user, ['T']))).code, 0);
        consumers.push({ client, opaque: served.request(client, 11, WAITING_PULL) });
      }
    }
    await served.cluster.pass(100);
    await change(world);
    await served.cluster.pass(100);
    const pulls = (): string[] =>
      consumers.map(({ client, opaque }) => outcomeOf(client.connection.answer(opaque)));
    t.deepEqual(pulls(), [outcome, 'none', outcome, 'none']);
    // Only the follower knows which secret has signed the pull that it has forwarded.
    t.is(served.statusOf('n1')?.longPolls, name === 'a new password' ? 3 : 2);
    for (const node of ['n1', 'n2']) {
      const members = await world.ask(world.connect('root', node), 38, { consumerGroup: 'g' });
      t.is(members.body.toString(), '{"consumerIdList":["bob"]}');
    }
    await world.send(world.connect('root'));
    await served.cluster.pass(100);
    t.deepEqual(pulls(), [outcome, 'code 0', outcome, 'code 0']);
  });
}

test('both secrets sign during a rotation, and a further grant ends nothing', async (t) => {
  const world = await World.start();
  await world.addUser('alice', ['Sub Group:g', 'All Topic:T']);
  const [former, next] = [world.connect('alice'), world.connect('alice')];
  next.credentials = { accessKey: 'alice', secretKey: 'next-secret' };
  const opaque = world.served.request(former, 11, WAITING_PULL);
  await world.administer(3002, 'alice', { password: 'next-secret', keepPreviousPassword: true });
  await world.administer(3006, 'alice', {
    policies: [{ entries: [{ resource: 'Topic:U', actions: ['Get'], decision: 'Allow' }] }],
  });
  t.deepEqual([await world.send(former), await world.send(next)], ['code 0', 'code 0']);
  t.is(outcomeOf(former.connection.answer(opaque)), 'code 0');
  await world.administer(3002, 'alice', { dropPreviousPassword: true });
  t.deepEqual([await world.send(former), await world.send(next)], ['identity', 'code 0']);
});

test('a send gets the decision of the one before only for the same user, topic and address', async (t) => {
  const world = await World.start();
  for (const user of ['alice', 'bob']) await world.addUser(user, ['Sub Group:g']);
  const entry = { resource: 'Topic:T', actions: ['Pub'], decision: 'Allow', sourceIps: ['10.1.1.1'] };
  await world.administer(3006, 'alice', { policies: [{ entries: [entry] }] });
  const alice = world.connect('alice', 'n1', '10.1.1.1');
  const forger = world.connect('alice', 'n1', '10.1.1.1');
  forger.credentials = { accessKey: 'alice', secretKey: 'another-secret' };
  for (const [client, fields, outcome] of [
    [alice, { b: 'U' }, 'alice lacks Pub Topic:U'],
    [world.connect('alice', 'n1', '10.1.1.2'), {}, 'alice lacks Pub Topic:T'],
    [world.connect('bob', 'n1', '10.1.1.1'), {}, 'bob lacks Pub Topic:T'],
    [forger, {}, 'identity'],
  ] as const) {
    t.deepEqual([await world.send(alice), await world.send(client, fields)], ['code 0', outcome]);
  }
  t.is(await world.send(alice), 'code 0');
  await world.administer(3008, 'alice', {}, { resource: 'Topic:T' });
  t.is(await world.send(alice), 'alice lacks Pub Topic:T');
});

test('a client cannot name a user or an address, directly or through a node with or without access control', async (t) => {
  const world = await World.start({}, { n2: OFF, n3: AUDIT });
  await world.addUser('alice', ['Pub Topic:T 10.0.0.0/8']);
  const forged = { forwardedUser: 'User:root', forwardedFor: '10.0.0.1:1' };
  const outcomes = (user: string | null, host?: string): Promise<string[]> =>
    Promise.all(['n1', 'n2', 'n3'].map((node) => world.send(world.connect(user, node, host), forged)));
  t.deepEqual(await outcomes(null), ['identity', 'code 14', 'identity']);
  t.deepEqual(await outcomes('alice'), ['alice lacks Pub Topic:T', 'code 14', 'alice lacks Pub Topic:T']);
  // The general parser sees the fields, and rejects them.
  t.is((await world.ask(world.connect(null), 215, { topic: 'T', ...forged })).code, 16);
  t.is(
    (await world.ask(world.connect(null, 'n2'), 215, { topic: 'T', forwardedUser: 'User:root' })).code,
    14,
  );
  t.is(world.served.cluster.member('n1').live.queues.bounds('T', 0)?.maxOffset ?? 0, 0);
  t.deepEqual(await outcomes('alice', '10.0.0.2'), ['code 0', 'code 14', 'code 0']);
});

test('a client cannot pass off its request as one-way, which the master neither limits nor rejects for overload', async (t) => {
  const world = await World.start({}, { n3: AUDIT });
  await world.send(world.connect(null, 'n3'), { forwardedOneway: 'true' });
  t.deepEqual(world.refusals('n1'), ['310 anonymous refused']);
});

test('a master in audit-only mode executes everything, and reports what it would refuse', async (t) => {
  const world = await World.start(AUDIT, { n2: { ...OFF, accessAuditOnly: false } });
  await world.addUser('alice', ['Pub Topic:T']);
  await world.addUser('bob', CONSUMER);
  const pull = world.connect('bob');
  const opaque = world.served.request(pull, 11, WAITING_PULL);
  await world.administer(3008, 'bob');
  for (const [user, node] of [
    ['alice', 'n1'],
    ['alice', 'n3'],
    [null, 'n1'],
    ['bob', 'n1'],
    ['alice', 'n2'],
  ] as const)
    t.is(await world.send(world.connect(user, node)), 'code 0');
  const { body } = await world.served.answer(pull, opaque);
  const offset = String(body.readBigInt64BE(28));
  t.is((await world.ask(world.connect('alice'), 33, { offset })).code, 0);
  t.deepEqual(world.refusals('n1'), [
    '310 anonymous audited',
    '310 permission audited',
    '310 unchecked audited',
    '33 permission audited',
  ]);
  t.deepEqual(world.refusals('n3'), []);
});

test('refusals that a client would take for an answer are not sent, and all are reported', async (t) => {
  const world = await World.start();
  const { served } = world;
  await world.addUser('alice', ['Sub Topic:T']);
  const client = world.connect('alice', 'n2');
  const sendBack = { group: 'g', offset: '0', delayLevel: '0' };
  const opaques = [
    served.request(client, 14, { consumerGroup: 'g', topic: 'T', queueId: '0' }),
    served.request(client, 36, sendBack, undefined, 0, 'GO'),
    served.request(client, 38, { consumerGroup: 'g' }, undefined, 0, 'GO'),
    served.post(client, {}, 'hello', true),
    served.request(client, 36, sendBack),
  ];
  await served.cluster.pass(5_000);
  t.deepEqual(
    opaques.map((opaque) => outcomeOf(client.connection.answer(opaque))),
    ['none', 'none', 'none', 'none', 'alice lacks Sub Group:g'],
  );
  t.deepEqual(world.refusals('n2'), [
    '14 permission refused',
    '36 permission refused',
    '38 permission refused',
    '310 permission refused-oneway',
    '36 permission refused',
  ]);
  // A client that takes the timeout for "no offset" must not learn where the queue ends.
  t.is((await world.ask(client, 30, { topic: 'T', queueId: '0' })).code, 1);
});

test('a send-back of an address without a message creates no group, because a message could arrive there meanwhile', async (t) => {
  const world = await World.start();
  await world.addUser('alice', ['Sub Group:g']);
  const { live } = world.served.cluster.member('n1');
  const fields = { group: 'g', offset: String(live.logRange().end + 100), delayLevel: '0' };
  t.is((await world.ask(world.connect('alice'), 36, fields)).code, 1);
  t.is(live.groups.get('g'), undefined);
});

for (const node of ['n1', 'n2']) {
  test(`only producers that may publish to its topic are asked about a transaction, at ${node}`, async (t) => {
    const checks = { transactionTimeOut: 0, transactionCheckInterval: 200, transactionCheckMax: 3 };
    const world = await World.start(checks, { n3: OFF });
    const { served } = world;
    await world.addUser('alice', ['Pub Topic:T']);
    await world.addUser('mallory', ['Pub Topic:U']);
    const producerOf = (accessKey: string, at: string): TransactionClient => {
      const producer = new TransactionClient(served, at);
      producer.client.credentials = { accessKey, secretKey: SECRET };
      return producer;
    };
    const others = ['n1', 'n2', 'n3'].map((at) => producerOf('mallory', at));
    for (const other of others) await other.heartbeat();
    const alice = producerOf('alice', node);
    await alice.send('m');
    await served.cluster.pass(2_000);
    const [open] = served.cluster.member('n1').live.transactions.open();
    t.is(open?.checks, 0);
    await alice.heartbeat();
    await served.cluster.pass(2_000);
    t.deepEqual(
      [alice, ...others].map((one) => one.checks().length),
      [3, 0, 0, 0],
    );
  });
}

const WAITING = {
  'a half message': 'TRAN_MSG\u0001true\u0002',
  'a timer': 'TIMER_DELAY_MS\u00011000\u0002',
  'a delay level': 'DELAY\u00011\u0002',
};

for (const [kind, property] of Object.entries(WAITING)) {
  test(`${kind} for one topic neither suppresses nor replaces one with its id for another`, async (t) => {
    const world = await World.start();
    const { served } = world;
    await world.addUser('alice', ['Pub Topic:T']);
    await world.addUser('mallory', ['Pub Topic:U']);
    await served.send(world.connect('mallory'), { topic: 'U' });
    for (const [order, users] of [
      ['1', ['alice', 'alice', 'mallory']],
      ['2', ['mallory', 'alice', 'alice']],
    ] as const) {
      const properties = `UNIQ_KEY\u0001${order.repeat(32)}\u0002${property}`;
      const producer = new TransactionClient(served, 'n1', 'p');
      producer.client.credentials = { accessKey: 'alice', secretKey: SECRET };
      let half;
      for (const user of users) {
        const client = user === 'alice' ? producer.client : world.connect(user);
        const header = {
          topic: user === 'alice' ? 'T' : 'U',
          sysFlag: SysFlag.UNIQ_KEY_PER_SEND,
          properties,
        };
        const opaque = served.post(client, header, `${user} ${order}`);
        await served.answer(client, opaque);
        if (user === 'alice') half ??= await producer.sent(opaque);
      }
      if (half !== undefined && property.startsWith('TRAN_MSG'))
        t.is(outcomeOf(await producer.end(half, 'commit')), 'code 0');
    }
    await served.cluster.pass(2_000);
    const { queues } = served.cluster.member('n1').live;
    t.is(queues.bounds('T', 0)?.maxOffset, 2, 'each of her messages is delivered once');
  });
}

test("a user who takes the id of another's producer neither removes it nor gets its replies", async (t) => {
  const world = await World.start();
  const { served } = world;
  await world.addUser('alice', ['Pub Topic:T']);
  await world.addUser('mallory', ['Pub Topic:U']);
  const [alice, mallory, root] = [world.connect('alice'), world.connect('mallory'), world.connect('root')];
  const producers = async (): Promise<string[]> => {
    const { body } = await world.ask(root, 204, { producerGroup: 'shop' });
    const { connectionSet = [] } = JSON.parse(body.toString() || '{}') as {
      connectionSet?: { clientAddr: string }[];
    };
    return connectionSet.map(({ clientAddr }) => clientAddr);
  };
  const leave = { clientID: 'id', producerGroup: 'shop' };
  for (const client of [alice, mallory, alice, mallory, alice]) {
    await world.ask(client, 34, {}, heartbeatBody('id'));
    const reply = sendHeader({ properties: 'REPLY_TO_CLIENT\u0001id\u0002' });
    served.request(root, 325, encodeSendHeaderV2(reply), json('private'));
    await served.cluster.pass(10);
  }
  const replies = ({ connection }: TestClient): number =>
    connection.requests.filter(({ code }) => code === 326).length;
  t.deepEqual([replies(alice), replies(mallory)], [5, 0]);
  for (let i = 0; i < 2; i += 1) await world.ask(mallory, 35, leave);
  t.deepEqual(await producers(), [alice.connection.remoteAddress]);
  await world.ask(alice, 35, leave);
  t.deepEqual(await producers(), []);
});

test('whitelists exempt a request from the signature only if no permission is needed either', async (t) => {
  const world = await World.start({
    authenticationWhitelist: '30, 31,3001',
    authorizationWhitelist: '31,32,3001',
  });
  await world.addUser('alice', ['Pub Topic:U']);
  const outcomes = (user: string | null): Promise<string[]> =>
    Promise.all(
      [30, 31, 32, 3001].map(async (code) =>
        outcomeOf(await world.ask(world.connect(user, 'n2'), code, { topic: 'T', queueId: '0' })),
      ),
    );
  t.deepEqual(await outcomes(null), ['identity', 'code 0', 'identity', 'identity']);
  t.deepEqual(await outcomes('alice'), [
    'alice lacks Sub/Get Topic:T',
    'code 0',
    'code 0',
    'alice lacks Super Cluster:DefaultCluster',
  ]);
});

test('without authorization every user may do everything except change users', async (t) => {
  const world = await World.start({ authorizationEnabled: false });
  await world.addUser('alice', ['Pub Topic:U']);
  const alice = world.connect('alice');
  t.deepEqual([await world.send(alice), await world.send(world.connect(null))], ['code 0', 'identity']);
  t.is(
    outcomeOf(await world.ask(alice, 3003, { username: 'root' })),
    'alice lacks Super Cluster:DefaultCluster',
  );
});

test('no request changes a security setting', async (t) => {
  const world = await World.start();
  const changes = [
    ...['authenticationEnabled', 'authorizationEnabled', 'aclEnable', 'clusterSecretRequired'].map(
      (name) => `${name}=false`,
    ),
    ...[
      'accessAuditOnly=true',
      'authenticationWhitelist=310',
      'authorizationWhitelist=310',
      'proxyProtocolFrom=0.0.0.0/0',
    ],
    ...['clusterSecret', 'adminToken', 'clusterSecretFile'].map((name) => `${name}=a-secret-of-the-intruder`),
  ];
  for (const change of changes)
    t.is((await world.ask(world.connect('root'), 25, {}, Buffer.from(change))).code, 29, change);
  t.is(await world.send(world.connect(null)), 'identity');
});

test('access control does not start half configured', (t) => {
  const clusterSecret = 'the-secret-of-the-cluster';
  const cases: readonly (readonly [Settings, RegExp])[] = [
    [{ authenticationEnabled: true }, /authenticationEnabled must be false unless clusterSecretFile/],
    [
      { authenticationEnabled: true, clusterSecret, clusterSecretRequired: false },
      /while clusterSecretRequired is false/,
    ],
    [
      { authorizationEnabled: true, clusterSecret },
      /authorizationEnabled must be false unless authenticationEnabled/,
    ],
    [{ accessAuditOnly: true, clusterSecret }, /accessAuditOnly must be false unless authenticationEnabled/],
    [{ authenticationWhitelist: '10;11' }, /request codes/],
  ];
  for (const [settings, message] of cases) t.throws(() => brokerConfig(settings), { message });
});

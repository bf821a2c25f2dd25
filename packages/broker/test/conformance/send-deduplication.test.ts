import test from 'ava';
import { crc32 } from 'node:zlib';
import { RequestCode, SysFlag } from '@ledgermq/protocol';
import { testRoles } from './master-roles.ts';
import { ServedCluster } from './served-cluster.ts';

const KEY = 'AC110001000118B4AAC27C1E2B3C0000';
const properties = `UNIQ_KEY\u0001${KEY}\u0002WAIT\u0001true\u0002`;

/** A message object of its own for each body. */
function object(body: string): [{ properties: string }, string] {
  return [{ properties: properties.replace(KEY, body) }, body];
}

/** Consecutive numbers from 0, as strings. */
function texts(count: number, prefix = ''): string[] {
  return Array.from({ length: count }, (_, i) => `${prefix}${i}`);
}

testRoles('no message is lost if producers create equal ids', async (t, start) => {
  const served = await start();
  // Containers behind one address, all with process id 1.
  const [one, other] = [served.connect('n1'), served.connect('n1')];
  const opaques = texts(20).flatMap((text) => {
    const keyed = { properties: properties.replace('0000\u0002', `${text.padStart(4, '0')}\u0002`) };
    return [
      [one, served.post(one, keyed, `one ${text}`)] as const,
      [other, served.post(other, keyed, `other ${text}`)] as const,
      [one, served.post(one, keyed, 'equal')] as const,
      [other, served.post(other, keyed, 'equal')] as const,
    ];
  });
  for (const [client, opaque] of opaques) t.is((await served.answer(client, opaque)).code, 0);
  const stored = await served.stored();
  t.is(stored.length, 80);
  t.is(stored.filter((body) => body === 'equal').length, 40);
});

testRoles('a message object that is sent again is stored again, changed or not', async (t, start) => {
  const served = await start();
  const client = served.connect('n1');
  for (const body of texts(12, 'changed ')) await served.send(client, { properties }, body);
  for (let i = 0; i < 5; i += 1) await served.send(client, { properties }, 'unchanged');
  // Without waiting for the responses.
  const opaques = texts(5).map(() => served.post(client, { properties }, 'at once'));
  for (const opaque of opaques) t.is((await served.answer(client, opaque)).code, 0);
  const stored = await served.stored();
  t.is(stored.length, 22);
  // Much later, after the client has opened and closed other connections.
  served.disconnect(served.connect('n1'));
  await served.cluster.pass(30_000);
  await served.send(client, { properties }, 'unchanged');
  t.is((await served.stored()).length, 23);
});

testRoles('short-lived programs that each send one equal message lose none', async (t, start) => {
  const served = await start();
  for (const node of ['n1', 'n2', 'n1', 'n3', 'n2']) {
    for (const given of [{ properties }, { properties: '' }]) {
      const client = served.connect(node);
      await served.send(client, given, 'tick');
      served.end(client);
      await served.cluster.pass(10);
    }
  }
  t.is((await served.stored()).length, 10);
});

testRoles(
  "equal messages without ids are all stored, however different their clients' clocks are",
  async (t, start) => {
    const served = await start();
    const clients = [served.connect('n1'), served.connect('n1'), served.connect('n2')];
    for (let i = 0; i < 9; i += 1) {
      const bornTimestamp = served.cluster.clock.now() + (i % 3) * 2_000;
      await served.send(clients[i % 3] as (typeof clients)[0], { properties: '', bornTimestamp }, 'tick');
    }
    t.is((await served.stored()).length, 9);
  },
);

testRoles('a client that disconnects without a response may retry', async (t, start) => {
  const served = await start();
  for (const node of ['n1', 'n2']) {
    const client = served.connect(node);
    served.post(client, ...object(`by ${node}`));
    served.end(client);
    await served.cluster.pass(50);
    await served.send(served.connect(node), ...object(`by ${node}`));
  }
  t.deepEqual(await served.stored(), ['by n1', 'by n2']);
});

testRoles(
  'a client that closes its connection while it waits for a response may retry all its last sends',
  async (t, start) => {
    for (const node of ['n1', 'n2']) {
      const served = await start();
      const client = served.connect(node);
      await served.send(client, ...object('answered'));
      served.post(client, ...object('not answered'));
      served.end(client);
      await served.cluster.pass(50);
      const again = served.connect(node);
      for (const body of ['answered', 'not answered']) await served.send(again, ...object(body));
      t.deepEqual(await served.stored(), ['answered', 'not answered'], node);
    }
  },
);

testRoles('a retry that arrives after the delivery time of its message is recognised', async (t, start) => {
  const served = await start();
  for (const name of ['TIMER_DELIVER_MS', '__STARTDELIVERTIME']) {
    const timed = `${object(name)[0].properties}${name}\u0001${served.cluster.clock.now() + 200}\u0002`;
    const client = served.connect('n1');
    served.post(client, { properties: timed }, name);
    served.disconnect(client);
    await served.cluster.pass(400);
    await served.send(served.connect('n1'), { properties: timed }, name);
    await served.cluster.pass(400);
  }
  t.deepEqual(await served.stored(), ['TIMER_DELIVER_MS', '__STARTDELIVERTIME']);
});

testRoles('a received message that is forwarded with its old id is stored', async (t, start) => {
  const served = await start();
  const producer = served.connect('n1');
  for (const body of texts(10)) await served.send(producer, { properties }, body);
  const consumer = served.connect('n1');
  // With the properties that the broker and the client have added.
  const received = `${properties}CLUSTER\u0001DefaultCluster\u0002MSG_REGION\u0001DefaultRegion\u0002MIN_OFFSET\u00010\u0002`;
  for (const body of texts(10)) await served.send(consumer, { properties: received }, body);
  t.is((await served.stored()).length, 20);
});

testRoles('a send whose connection broke before the response is stored once', async (t, start) => {
  const served = await start();
  const first = served.connect('n1');
  served.post(first, { properties });
  served.disconnect(first);
  const second = served.connect('n1');
  // The Go client writes the properties in a different order each time.
  const reordered = { properties: `WAIT\u0001true\u0002UNIQ_KEY\u0001${KEY}\u0002` };
  t.is(await served.send(second, reordered), 0);
  // With this, the connection would report a close that crosses the response as a break.
  t.is(second.connection.lastAnsweredCode, RequestCode.SEND_MESSAGE_V2);
  t.deepEqual(await served.stored(), ['hello']);
  // The previous send was answered, so this one is new.
  t.is(await served.send(second, { properties }), 1);
  t.is((await served.stored()).length, 2);
});

// An ASYNC_MASTER does not wait for its slaves, so its response is not late.
testRoles(
  'a late response proves nothing, so an equal send on the same connection is stored again',
  async (t, start) => {
    const served = await start();
    const client = served.connect('n1');
    for (const id of ['n2', 'n3']) served.cluster.cut(id);
    const first = served.post(client, { properties });
    await served.cluster.pass(600);
    const second = served.post(client, ...object('another message'));
    await served.cluster.pass(600);
    const retry = served.post(client, { properties });
    for (const id of ['n2', 'n3']) served.cluster.heal(id);
    for (const opaque of [first, second, retry]) t.is((await served.answer(client, opaque)).code, 0);
    t.deepEqual((await served.stored()).sort(), ['another message', 'hello', 'hello']);
  },
  ['SYNC_MASTER'],
);

testRoles(
  'after the loss of the master retries are stored once, and sends answered before are not mistaken for retries',
  async (t, start) => {
    const served = await start();
    const client = served.connect('n1');
    t.is(await served.send(client, ...object('answered')), 0);
    await served.cluster.pass(300);
    served.post(client, ...object('in flight'));
    served.cluster.clock.endTurn();
    await served.cluster.pass(20);
    await served.loseMaster();
    const { id } = await served.cluster.leader();
    const again = served.connect(id);
    await served.send(again, ...object('in flight'));
    t.deepEqual(await served.stored(), ['answered', 'in flight']);
    await served.send(again, ...object('answered'));
    await served.send(again, ...object('in flight'));
    t.deepEqual(await served.stored(), ['answered', 'in flight', 'answered', 'in flight']);
  },
);

test('after a transfer of the master role no new message is taken for a retry, but retries are recognised', async (t) => {
  const served = await ServedCluster.start();
  const [steady, unlucky] = [served.connect('n1'), served.connect('n1')];
  await served.send(steady, { properties }, 'tick');
  await served.send(steady, { properties: '' }, 'batch of a Go client');
  served.post(unlucky, ...object('unanswered'));
  const { live } = served.cluster.member('n1');
  t.is(live.administration.transferLeadership('n2'), null);
  served.disconnect(unlucky);
  await served.cluster.until(
    'n2 is master',
    () => served.cluster.member('n2').live.leadership.current().leading,
  );
  const later = served.connect('n2');
  await served.send(later, { properties }, 'tick');
  await served.send(later, { properties: '' }, 'batch of a Go client');
  await served.send(later, ...object('unanswered'));
  const stored = await served.stored();
  for (const [body, times] of [
    ['tick', 2],
    ['batch of a Go client', 2],
    ['unanswered', 1],
  ] as const) {
    t.is(stored.filter((one) => one === body).length, times, body);
  }
});

testRoles(
  'a new master still expects retries of earlier sends after it has answered other clients',
  async (t, start) => {
    const served = await start();
    const client = served.connect('n1');
    t.is(await served.send(client, ...object('answered')), 0);
    await served.cluster.pass(300);
    served.post(client, ...object('in flight'));
    served.cluster.clock.endTurn();
    await served.cluster.pass(20);
    await served.loseMaster();
    const again = served.connect((await served.cluster.leader()).id);
    for (const body of texts(3)) {
      await served.send(again, ...object(body));
      await served.cluster.pass(300);
    }
    await served.send(again, ...object('in flight'));
    t.deepEqual(await served.stored(), ['answered', 'in flight', ...texts(3)]);
  },
);

testRoles('messages with equal checksums are distinguished', async (t, start) => {
  const served = await start();
  const [first, second] = ['order 17tlc78 1', 'order 1bxi9lr 2'];
  t.is(crc32(first), crc32(second));
  const client = served.connect('n1');
  served.post(client, { properties }, first);
  served.cluster.clock.endTurn();
  await served.cluster.pass(20);
  await served.loseMaster();
  const again = served.connect((await served.cluster.leader()).id);
  await served.send(again, { properties }, second);
  // The same body with a different property.
  await served.send(again, { properties: `${properties}TAGS\u0001a\u0002` }, first);
  t.deepEqual(await served.stored(), [first, second, first]);
});

testRoles('one minute after the loss of the master no send is considered a retry', async (t, start) => {
  const served = await start();
  const client = served.connect('n1');
  served.post(client, ...object('in flight'));
  served.cluster.clock.endTurn();
  await served.cluster.pass(20);
  await served.loseMaster();
  const { id } = await served.cluster.leader();
  await served.cluster.pass(61_000);
  await served.send(served.connect(id), ...object('in flight'));
  t.is((await served.stored()).length, 2);
});

testRoles('for forwarded sends it matters what the client received', async (t, start) => {
  const served = await start();
  const client = served.connect('n2');
  for (let i = 0; i < 3; i += 1) await served.send(client, { properties }, 'on purpose');
  t.is((await served.stored()).length, 3);
  const lost = served.connect('n2');
  served.post(lost, ...object('lost'));
  // The notification arrives while the master processes the retry, which takes another path.
  served.cluster.clock.endTurn();
  const retry = served.connect('n1');
  const repeated = served.post(retry, ...object('lost'));
  served.disconnect(lost);
  t.is((await served.answer(retry, repeated)).code, 0);
  t.is((await served.stored()).length, 4);
  for (const node of ['n2', 'n3', 'n1']) await served.send(served.connect(node), ...object('lost'));
  t.is((await served.stored()).length, 7);
});

for (const [name, node, sameTime] of [
  ['', 'n1', false],
  [' through another replica', 'n3', false],
  [' that has the same timestamp', 'n1', true],
] as const) {
  testRoles(
    `a send${name} that its own retry overtakes on the way to the master is stored once`,
    async (t, start) => {
      const served = await start();
      // Java clients keep the timestamp when they retry an asynchronous send.
      const given = sameTime ? { properties, bornTimestamp: served.cluster.clock.now() } : { properties };
      served.forwardingMs = 300;
      const client = served.connect('n2');
      served.post(client, given);
      await served.cluster.pass(100);
      served.disconnect(client);
      served.forwardingMs = 0;
      const again = served.connect(node);
      await served.send(again, given);
      await served.cluster.pass(500);
      t.deepEqual(await served.stored(), ['hello']);
      // The first send got no response, the retry did.
      await served.send(again, { properties });
      t.deepEqual(await served.stored(), ['hello', 'hello']);
    },
  );
}

testRoles(
  'a retry right after its first attempt waits for a notification as long as that attempt took to arrive',
  async (t, start) => {
    const served = await start();
    served.forwardingMs = 300;
    const client = served.connect('n2');
    served.post(client, { properties });
    await served.cluster.pass(250);
    served.disconnect(client);
    await served.cluster.pass(60);
    t.is(await served.send(served.connect('n1'), { properties }), 0);
    t.deepEqual(await served.stored(), ['hello']);
  },
);

testRoles(
  'equal messages sent at the same time are all stored, although one is delayed on the way to the master',
  async (t, start) => {
    const served = await start();
    served.forwardingMs = 300;
    const [one, other] = [served.connect('n2'), served.connect('n1')];
    const first = served.post(one, { properties });
    await served.cluster.pass(10);
    await served.send(other, { properties });
    t.is((await served.answer(one, first)).code, 0);
    t.is((await served.stored()).length, 2);
  },
);

testRoles(
  'if a client guarantees unique ids, the id alone identifies a retry over the whole window',
  async (t, start) => {
    const served = await start();
    const client = served.connect('n1');
    const vouched = { properties, sysFlag: SysFlag.UNIQ_KEY_PER_SEND };
    t.is(await served.send(client, vouched), 0);
    await served.cluster.pass(30_000);
    t.is(await served.send(served.connect('n2', '10.0.0.9'), vouched), 0);
    // Forwarded by a consumer, whose client computes the flags again.
    t.is(await served.send(client, { properties }), 1);
  },
);

for (const node of ['n1', 'n2']) {
  testRoles(`${node} never considers a one-way send a retry`, async (t, start) => {
    const served = await start();
    const client = served.connect(node);
    served.post(client, { properties });
    await served.cluster.pass(50);
    served.disconnect(client);
    await served.cluster.pass(50);
    for (let i = 0; i < 2; i += 1) {
      const sender = served.connect(node);
      served.post(sender, { properties }, 'hello', true);
      await served.cluster.pass(50);
      served.disconnect(sender);
      await served.cluster.pass(50);
    }
    t.is((await served.stored()).length, 3);
  });
}

testRoles('a client that disconnects while its send is delayed may retry', async (t, start) => {
  const served = await start();
  await served.send(served.connect('n2'), { properties }, 'equal');
  const held = served.connect('n3');
  served.post(held, { properties }, 'equal');
  await served.cluster.pass(50);
  served.disconnect(held);
  await served.cluster.pass(100);
  await served.send(served.connect('n1'), { properties }, 'equal');
  t.is((await served.stored()).length, 2);
});

test('the count of retries goes with its topic', async (t) => {
  const served = await ServedCluster.start();
  const client = served.connect('n1');
  const vouched = { properties, sysFlag: SysFlag.UNIQ_KEY_PER_SEND };
  await served.send(client, vouched);
  await served.send(client, vouched);
  t.deepEqual(served.repeatedSends('n1'), { T: 1 });
  await served.answer(client, served.request(client, RequestCode.DELETE_TOPIC_IN_BROKER, { topic: 'T' }));
  t.deepEqual(served.repeatedSends('n1'), {});
});

import {
  addUser,
  changeCluster,
  createGroup,
  createTopic,
  deleteGroup,
  deleteLetters,
  deleteTopic,
  deleteUser,
  endWait,
  execute,
  IncompleteError,
  purgeTopic,
  resendLetters,
  resetGroup,
  updateGroup,
  updateTopic,
  updateUser,
  type Change,
} from '@ledgermq/admin';
import { Gaps, type Administration } from '@ledgermq/client/internal';
import { createProducer } from '@ledgermq/client/ports';
import {
  createRequest,
  createResponse,
  plainTopic,
  RequestCode,
  ResponseCode,
  TopicPerm,
} from '@ledgermq/protocol';
import test from 'ava';
import { AdminCluster } from './admin-cluster.ts';

type ChangeOf = (admin: Administration) => Change;

const TWO_GROUPS = { founders: 1, groups: 2 };
const TO_END = { group: 'billing', topic: 'orders', to: 'end' } as const;

function make(cluster: AdminCluster, changeOf: ChangeOf): Promise<string> {
  return cluster.command(async ({ admin }) => (await (await execute(changeOf(admin))).result()).sentence);
}

/** broker-b answers one kind of request with this code, and does not execute it. */
function answering(requestCode: number, responseCode: number, changeOf: ChangeOf): ChangeOf {
  return (admin) => {
    const ask = admin.cluster.askBroker.bind(admin.cluster);
    admin.cluster.askBroker = (name, code, ...rest) =>
      name === 'broker-b' && code === requestCode
        ? Promise.resolve(createResponse(createRequest(code, {}), responseCode))
        : ask(name, code, ...rest);
    return changeOf(admin);
  };
}

function withoutSteps(changeOf: ChangeOf): ChangeOf {
  return (admin) => {
    const change = changeOf(admin);
    return { ...change, plan: async () => ({ ...(await change.plan()), steps: [] }) };
  };
}

/** Gives each broker group a message of `orders`, and a dead letter of `billing`. */
async function fill(cluster: AdminCluster): Promise<void> {
  await make(cluster, (admin) => createTopic(admin, 'orders', { queues: 1 }));
  await make(cluster, (admin) => createGroup(admin, 'billing', {}));
  await cluster.command(async ({ admin, options, client }) => {
    const producer = createProducer('shop', options, client);
    for (const body of ['a', 'b']) await producer.send({ topic: 'orders', body });
    for await (const { brokerName, record } of admin.messages.read(await admin.messages.ranges('orders'))) {
      const header = { group: 'billing', offset: String(record.physicalOffset), delayLevel: '-1' };
      await admin.cluster.call(brokerName, RequestCode.CONSUMER_SEND_MSG_BACK, header);
    }
  });
}

/** Each with the request that makes it. */
const CHANGES: Readonly<Record<string, readonly [number, ChangeOf]>> = {
  'topics create': [RequestCode.UPDATE_AND_CREATE_TOPIC, (admin) => createTopic(admin, 'mail', {})],
  'topics update': [
    RequestCode.UPDATE_AND_CREATE_TOPIC,
    (admin) => updateTopic(admin, 'orders', { queues: 3 }),
  ],
  'topics purge': [RequestCode.LEDGERMQ_PURGE_TOPIC, (admin) => purgeTopic(admin, 'orders')],
  'topics delete': [RequestCode.DELETE_TOPIC_IN_BROKER, (admin) => deleteTopic(admin, 'orders')],
  'groups create': [
    RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP,
    (admin) => createGroup(admin, 'post', { retryMaxTimes: 1 }),
  ],
  'groups update': [
    RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP,
    (admin) => updateGroup(admin, 'billing', { consumeEnable: false }),
  ],
  'groups delete': [RequestCode.DELETE_SUBSCRIPTIONGROUP, (admin) => deleteGroup(admin, 'billing')],
  'groups reset': [RequestCode.INVOKE_BROKER_TO_RESET_OFFSET, (admin) => resetGroup(admin, TO_END)],
  'dlq delete': [RequestCode.DELETE_TOPIC_IN_BROKER, (admin) => deleteLetters(admin, 'billing', 'all')],
  'dlq delete by a filter': [
    RequestCode.LEDGERMQ_DELETE_LETTERS,
    (admin) => deleteLetters(admin, 'billing', { since: 0 }),
  ],
  'dlq resend': [
    RequestCode.LEDGERMQ_STORE_COPIES,
    (admin) => resendLetters(admin, 'billing', {}, { toTopic: false, force: false }),
  ],
};

for (const [name, [code, changeOf]] of Object.entries(CHANGES)) {
  test.serial(`${name} fails if it is done in part, and is finished by a second run`, (t) =>
    AdminCluster.run(async (cluster) => {
      await fill(cluster);
      await t.throwsAsync(make(cluster, answering(code, ResponseCode.SYSTEM_ERROR, changeOf)), {
        instanceOf: IncompleteError,
        message: /broker-b/,
      });
      await t.throwsAsync(make(cluster, withoutSteps(changeOf)), { instanceOf: IncompleteError });
      await t.notThrowsAsync(make(cluster, changeOf));
    }, TWO_GROUPS),
  );
}

test.serial('changes of users and timers check their end state', (t) =>
  AdminCluster.run(
    async (cluster) => {
      await fill(cluster);
      const { offsetMsgId } = await cluster.command(({ options, client }) =>
        createProducer('shop', options, client).send({ topic: 'orders', body: 'later', delayTimeLevel: 18 }),
      );
      const changes: readonly ChangeOf[] = [
        (admin) => endWait(admin, 'timers cancel', offsetMsgId),
        (admin) => addUser(admin, 'shop', { password: 'a secret of the shop' }),
        (admin) => updateUser(admin, 'shop', { quota: { connections: 3 } }),
        (admin) => deleteUser(admin, 'shop'),
      ];
      for (const changeOf of changes) {
        await t.throwsAsync(make(cluster, withoutSteps(changeOf)), { instanceOf: IncompleteError });
        await t.notThrowsAsync(make(cluster, changeOf));
      }
    },
    { ...TWO_GROUPS, settings: { messageDelayLevel: '1h', adminFrom: ['10.0.0.0/8'] } },
  ),
);

test.serial('no change leaves out a broker group that is down and has its topic', (t) =>
  AdminCluster.run(
    async (cluster) => {
      await cluster.start('n2');
      await cluster.command(({ ports }) =>
        changeCluster(ports, 'POST', '/groups', { brokerName: 'broker-b', members: ['n2'] }),
      );
      await cluster.pass(5_000);
      await fill(cluster);
      await make(cluster, (admin) => resetGroup(admin, TO_END));
      cluster.world.node('n2').kill('kill');
      await cluster.pass(5_000);
      for (const [name, [, changeOf]] of Object.entries(CHANGES).filter(([one]) => !one.endsWith('create')))
        await t.throwsAsync(
          make(cluster, changeOf),
          { message: /no replica of broker-b is registered/ },
          name,
        );
      await t.notThrowsAsync(
        make(cluster, (admin) => updateTopic(admin, 'orders', { type: 'FIFO' }, { broker: 'broker-a' })),
      );
    },
    { founders: 1 },
  ),
);

test.serial('a deletion in one cluster leaves the routes of another at the same name servers', (t) =>
  AdminCluster.run(
    async (cluster) => {
      const { layout } = cluster.world;
      layout.edit('n2', { ...layout.listing(['n2'], ['broker-b']), brokerClusterName: 'other' });
      await cluster.start('n2');
      await cluster.pass(12_000);
      for (const topic of ['orders', '%RETRY%billing', '%DLQ%billing'])
        await cluster.command(({ admin }) =>
          admin.topics.put(
            ['broker-a', 'broker-b'].map((brokerName) => ({
              brokerName,
              config: plainTopic(topic, 1, TopicPerm.read | TopicPerm.write),
            })),
            [],
          ),
        );
      await cluster.pass(1_000);
      const routed = (topic: string): Promise<string[]> =>
        cluster.command(({ admin }) => admin.topics.routedBrokers(topic));
      await make(cluster, (admin) => deleteTopic(admin, 'orders', { cluster: 'other' }));
      t.deepEqual(await routed('orders'), ['broker-a']);
      await make(cluster, (admin) => deleteGroup(admin, 'billing', { cluster: 'other', deadLetters: true }));
      t.deepEqual(await routed('%RETRY%billing'), ['broker-a']);
      t.deepEqual(await routed('%DLQ%billing'), ['broker-a']);
    },
    { founders: 1 },
  ),
);

test.serial('a change says what is so, and which command helps', (t) =>
  AdminCluster.run(async (cluster) => {
    await make(cluster, (admin) => createTopic(admin, 'orders', { queues: 4 }, { broker: 'broker-a' }));
    t.is(
      await make(cluster, (admin) => updateTopic(admin, 'orders', { queues: 4 })),
      'orders already has (4 queues, rw) on broker-a',
    );
    await cluster.command(({ options, client }) =>
      createProducer('shop', options, client).send({ topic: 'orders', body: 'a' }),
    );
    const message = /but not on broker-b; `ledgermq brokers spread broker-b --topics orders`/;
    await t.throwsAsync(
      make(cluster, (admin) => updateTopic(admin, 'orders', { queues: 2 }, { broker: 'broker-b' })),
      { message },
    );
    await t.throwsAsync(
      make(cluster, (admin) => createTopic(admin, 'orders', { queues: 4 })),
      { message },
    );
  }, TWO_GROUPS),
);

test.serial('a broker group that lacks a consumer group gets all its settings with a change', (t) =>
  AdminCluster.run(async (cluster) => {
    await make(cluster, (admin) =>
      createGroup(admin, 'billing', { retryMaxTimes: 2 }, { broker: 'broker-a' }),
    );
    await make(cluster, (admin) => updateGroup(admin, 'billing', { consumeEnable: false }));
    t.like(await cluster.command(({ admin }) => admin.groups.find('billing', ['broker-b'])), [
      { config: { retryMaxTimes: 2, consumeEnable: false } },
    ]);
  }, TWO_GROUPS),
);

test.serial("a producer's id is found without its topic, also while the message waits", (t) =>
  AdminCluster.run(async (cluster) => {
    await fill(cluster);
    await cluster.command(async ({ admin, options, client }) => {
      const producer = createProducer('shop', options, client);
      for (const delay of [{}, { delayTimeLevel: 18 }]) {
        const { msgId } = await producer.send({ topic: 'orders', body: 'a', ...delay });
        t.like(await admin.explainer.locate(msgId, undefined, new Gaps(admin.cluster)), {
          topic: 'orders',
          msgId,
        });
      }
    });
  }, TWO_GROUPS),
);

test.serial('a resend by id succeeds although the message becomes a dead letter again at once', (t) =>
  AdminCluster.run(async (cluster) => {
    await fill(cluster);
    await cluster.command(async ({ admin }) => {
      const { messages, deadLetters } = admin;
      for await (const letter of messages.read(await messages.ranges('%DLQ%billing'))) {
        const task = await resendLetters(
          admin,
          'billing',
          { ids: [letter.msgId] },
          { toTopic: false, force: false },
        ).plan();
        for (const step of task.steps) await step.run(() => undefined);
        const query = { topic: '%RETRY%billing', key: letter.msgId, uniqueKey: true };
        const copy = (await messages.findByKey(query, [letter.brokerName])).at(-1);
        const header = { group: 'billing', offset: String(copy?.record.physicalOffset), delayLevel: '-1' };
        await admin.cluster.call(letter.brokerName, RequestCode.CONSUMER_SEND_MSG_BACK, header);
        t.not((await deadLetters.require(letter.msgId, 'billing')).offsetMsgId, letter.offsetMsgId);
        t.deepEqual(await task.unmet?.(), []);
      }
    });
  }, TWO_GROUPS),
);

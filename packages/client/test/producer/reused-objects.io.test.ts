import test from 'ava';
import { Producer, TransactionMQProducer } from '../../src/index.ts';
import { Inbox, newConsumer } from '../consumer-fixture.ts';
import { startFakeCluster } from '../fake-cluster.ts';

type Reused = { topic: string; body: Buffer; properties: { n: string }; shardingKey?: string };

const RECORDS: string[] = Array.from({ length: 20 }, (_, n) => String(n).padStart(2, '0'));

/** Sends all records through one message object, without waiting in between. */
function sendAll<T>(send: (message: Reused) => Promise<T>): Promise<T[]> {
  const message: Reused = { topic: 'Orders', body: Buffer.alloc(2), properties: { n: '' } };
  const sends = RECORDS.map((record) => {
    message.body.write(record);
    message.properties.n = record;
    return send(message);
  });
  return Promise.all(sends);
}

const WAYS: Record<string, (producer: Producer, message: Reused) => Promise<unknown>> = {
  send: (producer, message) => producer.send(message),
  list: (producer, message) => producer.send([message]),
  sendOneway: (producer, message) => producer.sendOneway(message),
  request: async (producer, message) => void producer.request(message).catch(() => null),
};

for (const [name, send] of Object.entries(WAYS)) {
  test(`${name}: records that are sent through one buffer and one object all arrive`, async (t) => {
    const cluster = await startFakeCluster(t, { topics: { Orders: 1 } });
    const inbox = new Inbox();
    await newConsumer(t, cluster).subscribe('Orders', inbox.take).start();
    await using producer = new Producer('shop', { namesrvAddr: cluster.namesrvAddr, logger: false });
    await sendAll((message) => send(producer, message));
    t.deepEqual((await inbox.first(20)).toSorted(), RECORDS);
    t.deepEqual(
      inbox.messages.map(({ properties }) => properties.get('n')),
      inbox.bodies,
    );
  });
}

test('a send that waits for its route keeps its sharding key, and its selector sees its own record', async (t) => {
  const { namesrvAddr } = await startFakeCluster(t, { topics: { Orders: 4 } });
  await using producer = new Producer('shop', { namesrvAddr, logger: false });
  const queues = async (): Promise<number[]> => {
    const results = await sendAll((message) =>
      producer.send(Object.assign(message, { shardingKey: message.properties.n })),
    );
    return results.map(({ messageQueue }) => messageQueue.queueId);
  };
  t.deepEqual(await queues(), await queues());
  await using selecting = new Producer('shop', { namesrvAddr, logger: false });
  const seen: string[] = [];
  await sendAll((message) =>
    selecting.send(message, {
      messageQueueSelector: ([first], { body }) => {
        seen.push(String(body));
        return first as never;
      },
    }),
  );
  t.deepEqual(seen.toSorted(), RECORDS);
});

test('a local transaction gets the record that was sent', async (t) => {
  const { namesrvAddr } = await startFakeCluster(t, { topics: { Orders: 1 } });
  const seen: string[] = [];
  await using producer = new TransactionMQProducer(
    'shop',
    {
      executeLocalTransaction({ body, properties }): 'UNKNOW' {
        seen.push(`${String(body)} ${properties?.['n']}`);
        return 'UNKNOW';
      },
      checkLocalTransaction: (): 'UNKNOW' => 'UNKNOW',
    },
    { namesrvAddr, logger: false },
  );
  await sendAll((message) => producer.sendMessageInTransaction(message));
  t.deepEqual(
    seen.toSorted(),
    RECORDS.map((record) => `${record} ${record}`),
  );
});

test('what a handler changes in its message does not reach the retry', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 1 } });
  const retried = Promise.withResolvers<string>();
  await newConsumer(t, cluster, { suspendCurrentQueueTimeMillis: 10 })
    .subscribe('Orders', { order: 'queue' }, ({ body, properties, reconsumeTimes }) => {
      if (reconsumeTimes > 0) return retried.resolve(`${body.toString()} ${properties.get('n')}`);
      body.fill('x');
      (properties as Map<string, string>).clear();
      throw new Error('failed');
    })
    .start();
  await using producer = new Producer('shop', { namesrvAddr: cluster.namesrvAddr, logger: false });
  await producer.send({ topic: 'Orders', body: 'order', properties: { n: '7' } });
  t.is(await retried.promise, 'order 7');
});

import test from 'ava';
import { GroupConsumer, sendSome } from './group-consumer.ts';
import { ServedCluster } from './served-cluster.ts';

/** The group has committed 10 of 100 messages, and the only node that runs has no master. */
async function withoutMaster(): Promise<{ served: ServedCluster; consumer: GroupConsumer }> {
  const served = await ServedCluster.start();
  await sendSome(served, 100);
  await new GroupConsumer(served).commit(10);
  served.kill('n1');
  served.kill('n3');
  return { served, consumer: new GroupConsumer(served, 'n2') };
}

test('an offset query waits for a master as long as its client does', async (t) => {
  const { served, consumer } = await withoutMaster();
  const query = consumer.post(14);
  await served.cluster.pass(4_000);
  await served.open('n3');
  t.like(await consumer.answer(query), { code: 0, extFields: { offset: '10' } });
});

test('an offset query that finds no master gets no response, and no error', async (t) => {
  const { served, consumer } = await withoutMaster();
  const query = consumer.post(14);
  await served.cluster.pass(11_000);
  await served.open('n3');
  t.is(await consumer.query(), 10);
  t.is(consumer.client.connection.answer(query), undefined);
});

test('a node that stops rejects the requests that wait for a master, except offset queries', async (t) => {
  const { served, consumer } = await withoutMaster();
  const query = consumer.post(14);
  const first = consumer.post(31);
  await served.cluster.pass(100);
  served.kill('n2');
  t.is(consumer.client.connection.answer(first)?.code, 14);
  t.is(consumer.client.connection.answer(query), undefined);
});

for (const [code, fields] of [
  [30, {}],
  [29, { timestamp: '0' }],
] as const) {
  test(`a client that gives up its offset query does not get a start from request ${code} instead`, async (t) => {
    const { served, consumer } = await withoutMaster();
    consumer.post(14);
    await served.cluster.pass(5_000);
    const start = consumer.post(code, fields);
    await served.open('n3');
    t.like(await consumer.answer(start), { code: 1 });
    t.is(await consumer.query(), 10);
    t.like(await consumer.ask(code, fields), { code: 0 });
  });
}

test('an offset query that was answered in time does not affect later requests', async (t) => {
  const served = await ServedCluster.start();
  const consumer = new GroupConsumer(served, 'n2');
  t.is(await consumer.query(), null);
  await served.cluster.pass(5_000);
  t.like(await consumer.ask(30), { code: 0 });
});

import { setTimeout as delay } from 'node:timers/promises';
import type { PGlite } from '@electric-sql/pglite';
import test from 'ava';
import { Consumer, Producer } from '@ledgermq/client';
import { startTestCluster } from '@ledgermq/testing';
import { orders, type Order } from '../src/orders.ts';
import { openDatabase } from '../src/outbox/database.ts';
import { Outbox } from '../src/outbox/outbox.ts';
import { orderService } from '../src/outbox/service.ts';

let database: PGlite;
test.before(async () => {
  database = await openDatabase();
});
test.after.always(() => database.close());

test.serial('an order is announced once it is stored, also after a failure of the broker', async (t) => {
  await using mq = await startTestCluster();
  await using producer = new Producer('shop', { namesrvAddr: mq.namesrvAddr, retryDeadline: 1000 });
  await using outbox = new Outbox(database, producer, (error) => t.log(String(error)));
  const service = orderService(database, outbox);
  t.teardown(() => service.close());

  const rejected = await service.inject({
    method: 'POST',
    url: '/orders',
    payload: { item: '', cents: 100 },
  });
  t.is(rejected.statusCode, 400);

  // The service accepts orders while the broker is down.
  const broker = await mq.kill('broker-a');
  const accepted = await service.inject({
    method: 'POST',
    url: '/orders',
    payload: { item: 'tea', cents: 450 },
  });
  t.is(accepted.statusCode, 201);
  await mq.restart(broker);

  await using consumer = new Consumer('test', {
    namesrvAddr: mq.namesrvAddr,
    consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET',
  });
  const announced = new Promise<Order>((resolve) => {
    consumer.subscribe(orders, ({ value }) => resolve(value));
  });
  await consumer.start();
  t.deepEqual(await announced, accepted.json<Order>());
  while ((await database.query('SELECT number FROM outbox')).rows.length > 0) await delay(20);
});

test.serial('during an outage failures are reported, and the outbox closes without waiting', async (t) => {
  const away = { namesrvAddr: '127.0.0.1:1', logger: false } as const;
  await database.exec("INSERT INTO outbox (topic, keys, body) VALUES ('orders', '7', '{}')");

  await using impatient = new Producer('shop', { ...away, retryDeadline: 1 });
  const errors: unknown[] = [];
  const failing = new Outbox(database, impatient, (error) => errors.push(error));
  for (let i = 0; i < 100; i += 1) failing.send();
  while (errors.length === 0) await delay(5);
  await failing[Symbol.asyncDispose]();
  t.like(errors, [{ outcome: 'unavailable' }]);
  t.is(errors.length, 1, 'calls share a run');

  await using patient = new Producer('shop', { ...away, retryDeadline: Number.POSITIVE_INFINITY });
  const waiting = new Outbox(database, patient, (error) => t.fail(String(error)));
  waiting.send();
  // Queries run in order, so the send has started when this query returns.
  await database.query('SELECT 1');
  await waiting[Symbol.asyncDispose]();
  t.is((await database.query('SELECT number FROM outbox')).rows.length, 1);
});

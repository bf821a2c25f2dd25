import 'reflect-metadata';
import { setTimeout as delay } from 'node:timers/promises';
import { NestFactory } from '@nestjs/core';
import test from 'ava';
import { startTestCluster } from '@ledgermq/testing';
import { ShippingModule, ShippingService } from '../src/nestjs/shipping.ts';

test('a NestJS service sends orders and receives them', async (t) => {
  await using mq = await startTestCluster();
  const module = ShippingModule.forRoot({ namesrvAddr: mq.namesrvAddr });
  const application = await NestFactory.createApplicationContext(module, { logger: false });
  const shipping = application.get(ShippingService);
  const order = { id: 'order 7', item: 'tea', cents: 450 };
  await shipping.place(order);
  while (!shipping.shipped.has(order.id)) await delay(20);
  t.deepEqual(shipping.shipped.get(order.id), order);
  await application.close();
});

import { decodeHeartbeat, encodeProperties, RequestCode, ResponseCode } from '@ledgermq/protocol';
import test from 'ava';
import { once } from 'node:events';
import {
  DefaultMQProducer,
  json,
  MQClientException,
  MQError,
  topic,
  UnrecoverableError,
  type MessageExt,
} from '../../src/index.ts';
import { nodeClientPorts } from '../../src/options/node-ports.ts';
import { withPorts } from '../../src/options/ports-option.ts';
import { append, Inbox, newConsumer, offsetOf } from '../consumer-fixture.ts';
import { onlyGroup, startFakeCluster } from '../fake-cluster.ts';
import { turns, Watch } from '../signals.ts';
import { RecordingLogger } from '../recording-logger.ts';

test('messages stored before and after the start are consumed from several queues', async (t) => {
  const cluster = await startFakeCluster(t, { groups: 2, replicas: 2, topics: { Orders: 2 } });
  const [a, b] = cluster.groups;
  append(a!, 'Orders', 0, 'a0');
  append(b!, 'Orders', 1, 'b1');
  const inbox = new Inbox();
  await newConsumer(t, cluster).subscribe('Orders', inbox.take).start();
  await inbox.first(2);
  append(a!, 'Orders', 1, 'a1');
  append(b!, 'Orders', 1, 'b1 again');
  await inbox.first(4);
  t.deepEqual([...inbox.bodies].sort(), ['a0', 'a1', 'b1', 'b1 again']);
  const last = inbox.messages.find(({ body }) => body.toString() === 'b1 again');
  t.is(`${last?.topic} ${last?.brokerName} ${last?.queueId} ${last?.queueOffset}`, 'Orders broker-b 1 1');
});

test('the heartbeat with the subscriptions goes to all replicas, and pulls contain no expression', async (t) => {
  const cluster = await startFakeCluster(t, { replicas: 3, topics: { Orders: 1 } });
  const group = onlyGroup(cluster);
  await newConsumer(t, cluster)
    .subscribe('Orders', 'a || b', () => undefined)
    .start();
  const beats = group.received.filter(({ command }) => command.code === RequestCode.HEART_BEAT);
  t.deepEqual([...new Set(beats.map(({ replica }) => replica))].sort(), [0, 1, 2]);
  const [consumer] = decodeHeartbeat(beats[0]!.command.body).consumerDataSet;
  t.is(consumer?.consumeType, 'CONSUME_PASSIVELY');
  t.deepEqual(
    consumer?.subscriptionDataSet.map(({ topic, tagsSet }) => [topic, tagsSet]),
    [
      ['Orders', ['a', 'b']],
      ['%RETRY%billing', []],
    ],
  );
  await group.watch.until(() => group.heldQueues.includes('Orders@0'));
  const [pull] = group.of(RequestCode.PULL_MESSAGE);
  t.is(pull?.extFields['sysFlag'], '2');
  t.is(pull?.extFields['subscription'], undefined);
  t.is(pull?.extFields['suspendTimeoutMillis'], '15000');
});

test('tags are compared exactly, although the broker may compare only their hashes', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 1 } });
  const group = onlyGroup(cluster);
  const inbox = new Inbox();
  await using consumer = newConsumer(t, cluster).subscribe('Orders', 'Aa || paid', inbox.take);
  await consumer.start();
  // "Aa" and "BB" have the same hash.
  for (const tag of ['BB', 'Aa', undefined, 'paid', 'BB']) append(group, 'Orders', 0, String(tag), tag);
  t.deepEqual(await inbox.first(2), ['Aa', 'paid']);
  await consumer.shutdown();
  t.is(offsetOf(group, 'Orders', 0), 5, 'what is filtered out is done with');
});

test('a listener gets batches, and only messages of its own topic', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 1 } });
  const group = onlyGroup(cluster);
  for (let i = 0; i < 10; i += 1) append(group, 'Orders', 0, `m${i}`);
  const sizes: number[] = [];
  const watch = new Watch();
  await newConsumer(t, cluster, { consumeMessageBatchMaxSize: 4 })
    .subscribe('Orders')
    .registerMessageListener((messages, context) => {
      sizes.push(messages.length);
      t.is(context.messageQueue.queueId, 0);
      watch.notice();
    })
    .start();
  await watch.until(() => sizes.reduce((sum, size) => sum + size, 0) === 10);
  t.deepEqual(sizes, [4, 4, 2]);
});

test('messages for which a handler throws are delivered again through the retry topic', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 1 } });
  const group = onlyGroup(cluster);
  const seen: { body: string; topic: string; times: number; msgId: string; queue: string }[] = [];
  const watch = new Watch();
  const consumer = newConsumer(t, cluster, { maxReconsumeTimes: 7 }).subscribe(
    'Orders',
    (message, context) => {
      const { body, topic, reconsumeTimes, msgId } = message;
      const queue = context.messageQueue.topic;
      seen.push({ body: body.toString(), topic, times: reconsumeTimes, msgId, queue });
      watch.notice();
      if (reconsumeTimes === 0) throw new Error('not now');
      return reconsumeTimes === 1 ? 'RECONSUME_LATER' : 'CONSUME_SUCCESS';
    },
  );
  await consumer.start();
  append(group, 'Orders', 0, 'odd');
  await watch.until(() => seen.length === 3);
  t.deepEqual(
    seen.map(({ times, topic, queue }) => [times, topic, queue]),
    [
      [0, 'Orders', 'Orders'],
      [1, 'Orders', '%RETRY%billing'],
      [2, 'Orders', '%RETRY%billing'],
    ],
  );
  t.is(new Set(seen.map(({ msgId }) => msgId)).size, 1);
  const [back] = group.of(RequestCode.CONSUMER_SEND_MSG_BACK);
  t.deepEqual(
    { ...back?.extFields },
    {
      offset: '1000',
      group: 'billing',
      delayLevel: '0',
      originMsgId: seen[0]?.msgId,
      originTopic: 'Orders',
      unitMode: 'false',
      useRetryPolicy: 'true',
      error: 'Error: not now',
      maxReconsumeTimes: '7',
      bname: 'broker-a',
    },
  );
  await consumer.shutdown();
  t.deepEqual([offsetOf(group, 'Orders', 0), offsetOf(group, '%RETRY%billing', 0)], [1, 2]);
});

test('a suspended consumer delivers nothing until it is resumed', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 1 } });
  const group = onlyGroup(cluster);
  const inbox = new Inbox();
  const consumer = newConsumer(t, cluster).subscribe('Orders', inbox.take);
  await consumer.start();
  append(group, 'Orders', 0, 'one');
  await inbox.first(1);
  await group.watch.until(() => group.heldQueues.includes('Orders@0'));
  consumer.suspend();
  append(group, 'Orders', 0, 'two');
  append(group, 'Orders', 0, 'three');
  await turns();
  t.deepEqual(inbox.bodies, ['one']);
  t.deepEqual(
    group.heldQueues.filter((key) => key === 'Orders@0'),
    [],
  );
  consumer.resume();
  t.deepEqual(await inbox.first(3), ['one', 'two', 'three']);
});

test('a queue is pulled only up to its limits while a handler is blocked', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 1 } });
  const group = onlyGroup(cluster);
  for (let i = 0; i < 100; i += 1) append(group, 'Orders', 0, `m${i}`);
  const releases: (() => void)[] = [];
  const inbox = new Inbox();
  await newConsumer(t, cluster, { concurrency: 1, pullBatchSize: 8, pullThresholdForQueue: 10 })
    .subscribe('Orders', async (message) => {
      inbox.take(message);
      if (inbox.messages.length === 1) await new Promise<void>((resolve) => releases.push(resolve));
    })
    .start();
  await inbox.first(1);
  await turns();
  const pullsOf = (): number =>
    group.of(RequestCode.PULL_MESSAGE).filter(({ extFields }) => extFields['topic'] === 'Orders').length;
  t.is(pullsOf(), 2, 'two pulls of 8 exceed the limit of 10');
  releases[0]?.();
  const bodies = await inbox.first(100);
  t.is(bodies.length, 100);
});

test('pulls grow for fast handlers, within the limits that the application has set', async (t) => {
  // Handlers take no time by this clock, unless they advance it.
  const largestPull = async (options: object, handlerMs = 0): Promise<number> => {
    const cluster = await startFakeCluster(t, { topics: { Orders: 1 } });
    const group = onlyGroup(cluster);
    for (let i = 0; i < 500; i += 1) append(group, 'Orders', 0, `m${i}`);
    let now = 0;
    const ports = { ...nodeClientPorts, clock: { ...nodeClientPorts.clock, monotonic: () => now } };
    await newConsumer(t, cluster, withPorts(options, ports))
      .subscribe('Orders', () => void (now += handlerMs))
      .start();
    const pulls = () =>
      group.of(RequestCode.PULL_MESSAGE).filter(({ extFields }) => extFields['topic'] === 'Orders');
    await group.watch.until(() => pulls().length >= 4);
    return Math.max(
      ...pulls()
        .slice(0, 4)
        .map(({ extFields }) => Number(extFields['maxMsgNums'])),
    );
  };
  t.is(await largestPull({}), 256);
  t.is(await largestPull({}, 1), 32);
  t.is(await largestPull({ pullBatchSize: 32 }), 32);
  t.is(await largestPull({ pullThresholdForQueue: 100 }), 100);
  t.is(await largestPull({ consumeConcurrentlyMaxSpan: 10 }), 32);
});

test('sent, consumed and acknowledged ids are equal', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 3 } });
  const producer = new DefaultMQProducer('producers', { namesrvAddr: cluster.namesrvAddr, logger: false });
  t.teardown(() => producer.shutdown());
  const inbox = new Inbox();
  await newConsumer(t, cluster).subscribe('Orders', inbox.take).start();
  const body = 'long '.repeat(2000);
  const sent = await producer.send([
    { topic: 'Orders', body, tags: 'x', keys: ['k1', 'k2'], properties: { a: 'b' } },
  ]);
  await inbox.first(1);
  const [message] = inbox.messages;
  t.is(message?.msgId, sent[0]?.msgId);
  t.is(message?.queueOffset, sent[0]?.queueOffset);
  t.is(message?.body.toString(), body, 'it was compressed on the way');
  t.is(message?.keys, 'k1 k2');
  t.is(message?.properties.get('a'), 'b');
});

test('a consumer with unusable settings does not start', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 1 } });
  const bad = { instanceOf: MQClientException, code: 'ERR_MQ_BAD_OPTIONS' };
  await t.throwsAsync(newConsumer(t, cluster).start(), bad);
  await t.throwsAsync(newConsumer(t, cluster).subscribe('Orders').start(), bad);
  t.throws(() => newConsumer(t, cluster).subscribe('no spaces'), bad);
  t.throws(() => newConsumer(t, cluster).subscribe('Orders', '||'), bad);
  const error = t.throws(
    () => newConsumer(t, cluster, { concurrency: 0, pullBatchSize: 2.5, consumeTimestamp: '20260230000000' }),
    bad,
  );
  for (const fault of ['concurrency', 'pullBatchSize', 'consumeTimestamp'])
    t.true(error?.message.includes(fault));
  await cluster.nameServer.stop();
  await t.throwsAsync(
    newConsumer(t, cluster)
      .subscribe('Orders', () => undefined)
      .start({ timeout: 50 }),
    { instanceOf: MQError },
  );
});

test('the signal in the options shuts down the consumer', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 1 } });
  const group = onlyGroup(cluster);
  const abort = new AbortController();
  const consumer = newConsumer(t, cluster, { signal: abort.signal }).subscribe('Orders', () => undefined);
  await consumer.start();
  abort.abort();
  await group.watch.until(() => group.count(RequestCode.UNREGISTER_CLIENT) === 1);
  await consumer.shutdown();
  await t.throwsAsync(
    newConsumer(t, cluster, { signal: abort.signal })
      .subscribe('Orders', () => undefined)
      .start(),
    { code: 'ERR_MQ_SHUT_DOWN' },
  );
});

test('a message that no attempt can process is reported as a dead letter', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 1 } });
  const group = onlyGroup(cluster);
  const errors: [object, string][] = [];
  const silent = (): void => undefined;
  const logger = {
    debug: silent,
    info: silent,
    warn: silent,
    error: (details: object, text: string): void => void errors.push([details, text]),
  };
  const consumer = newConsumer(t, cluster, { logger }).subscribe('Orders', ({ reconsumeTimes }) => {
    throw reconsumeTimes === 0 ? new Error('not now') : new UnrecoverableError('never');
  });
  const dead = once(consumer, 'dead-letter') as Promise<[MessageExt, unknown]>;
  await consumer.start();
  append(group, 'Orders', 0, 'odd');
  const [message, error] = await dead;
  t.is(message.topic, 'Orders', 'not the retry topic');
  t.is((error as Error).message, 'never');
  const [details, text] = errors[0] ?? [{}, ''];
  t.is(text, 'a message was moved to the dead letters');
  t.like(details, { topic: 'Orders', msgId: message.msgId, attempt: 2, deadLetterTopic: '%DLQ%billing' });
  const levels = group.of(RequestCode.CONSUMER_SEND_MSG_BACK).map(({ extFields }) => extFields['delayLevel']);
  t.deepEqual(levels, ['0', '-1']);
});

test('pulls that fail for a moment are repeated without a warning', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 1 } });
  const group = onlyGroup(cluster);
  let refusals = 0;
  group.intervene = ({ code, extFields }) => {
    const isPull = code === RequestCode.PULL_MESSAGE && extFields['topic'] === 'Orders';
    if (!isPull || refusals === 4) return null;
    refusals += 1;
    return { type: 'answer', code: ResponseCode.TOPIC_NOT_EXIST, remark: 'no such topic' };
  };
  const warnings: string[] = [];
  const silent = (): void => undefined;
  const warn = (_details: object, text: string): void => void warnings.push(text);
  const inbox = new Inbox();
  const consumer = newConsumer(t, cluster, { logger: { debug: silent, info: silent, error: silent, warn } });
  await consumer.subscribe('Orders', inbox.take).start();
  append(group, 'Orders', 0, 'late');
  t.deepEqual(await inbox.first(1), ['late']);
  t.is(refusals, 4);
  t.deepEqual(warnings, []);
});

test('a heartbeat that a new broker group rejects for a moment is no warning', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 1 } });
  const group = onlyGroup(cluster);
  group.intervene = ({ code }) =>
    code === RequestCode.HEART_BEAT
      ? { type: 'answer', code: ResponseCode.SYSTEM_BUSY, remark: 'this broker group is new' }
      : null;
  const logger = new RecordingLogger();
  const consumer = await newConsumer(t, cluster, { logger })
    .subscribe('Orders', () => undefined)
    .start();
  t.is(consumer.health().state, 'starting');
  group.intervene = () => null;
  t.like(await once(consumer, 'health'), [{ state: 'running' }]);
  t.deepEqual(logger.lines, []);
});

test('a broker that moves a message to the dead letters tells so', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 1 } });
  const group = onlyGroup(cluster);
  group.intervene = ({ code }) =>
    code === RequestCode.CONSUMER_SEND_MSG_BACK
      ? { type: 'answer', code: 0, extFields: { deadLetter: 'true' } }
      : null;
  const consumer = newConsumer(t, cluster).subscribe('Orders', () => ({ retryAfter: 7000 }));
  const dead = once(consumer, 'dead-letter');
  await consumer.start();
  append(group, 'Orders', 0, 'last attempt');
  await dead;
  const [back] = group.of(RequestCode.CONSUMER_SEND_MSG_BACK);
  t.like(back?.extFields, { delayLevel: '3', delayTimeMs: '7000' }, 'the next level for other brokers');
});

test('dead letters are consumed with their original topic', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { '%DLQ%billing': 1 } });
  const group = onlyGroup(cluster);
  const inbox = new Inbox();
  await newConsumer(t, cluster, {}, 'inspectors').subscribe('%DLQ%billing', inbox.take).start();
  const properties = encodeProperties(new Map([['RETRY_TOPIC', 'Orders']]));
  group.storage.append({ topic: '%DLQ%billing', queueId: 0, body: Buffer.from('odd'), properties });
  group.wake();
  await inbox.first(1);
  t.is(inbox.messages[0]?.topic, 'Orders');
});

test('a resent dead letter with a tag that the consumer does not subscribe to fails, and reaches no listener', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 1, '%RETRY%billing': 1 } });
  const group = onlyGroup(cluster);
  const inbox = new Inbox();
  for (const tag of ['refund', 'mail']) {
    const properties = encodeProperties(
      new Map(Object.entries({ RETRY_TOPIC: 'Orders', DLQ_RESENT_ID: 'letter', TAGS: tag })),
    );
    group.storage.append({ topic: '%RETRY%billing', queueId: 0, body: Buffer.from(tag), properties });
  }
  await newConsumer(t, cluster).subscribe('Orders', 'mail', inbox.take).start();
  t.deepEqual(await inbox.first(1), ['mail']);
  await group.watch.until(() => group.of(RequestCode.CONSUMER_SEND_MSG_BACK).length > 0);
  const [back] = group.of(RequestCode.CONSUMER_SEND_MSG_BACK);
  t.regex(back?.extFields['error'] ?? '', /does not subscribe to the tag refund in Orders/);
});

test('events tell which queues a member has', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 2 } });
  const events: string[] = [];
  const consumer = newConsumer(t, cluster).subscribe('Orders', () => undefined);
  for (const name of ['assigned', 'revoked'] as const) {
    consumer.on(name, (queues) => {
      const own = queues.filter(({ topic }) => topic === 'Orders');
      if (own.length > 0) events.push(`${name} ${own.map(({ queueId }) => queueId).join()}`);
      throw new Error('a listener must not affect the consumer');
    });
  }
  await consumer.start();
  await consumer.shutdown();
  t.deepEqual(events, ['assigned 0,1', 'revoked 0,1']);
});

test('a typed subscription decodes values, and what cannot be decoded becomes a dead letter', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 1 } });
  const group = onlyGroup(cluster);
  const orders = topic('Orders', json<{ id: number }>());
  const ids: number[] = [];
  const consumer = newConsumer(t, cluster).subscribe(orders, ({ value }) => ids.push(value.id));
  const dead = once(consumer, 'dead-letter') as Promise<[MessageExt, unknown]>;
  await consumer.start();
  for (const body of ['{"id":7}', '{', '{"id":8}']) append(group, 'Orders', 0, body);
  t.is((await dead)[0].body.toString(), '{');
  await consumer.shutdown();
  t.deepEqual(ids, [7, 8]);
});

test('allocateMessageQueueStrategy determines the queues of a member', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 3 } });
  const consumer = newConsumer(t, cluster, { allocateMessageQueueStrategy: (queues) => queues.slice(2) });
  const assigned: string[] = [];
  consumer.on('assigned', (queues) =>
    assigned.push(...queues.map(({ topic, queueId }) => `${topic} ${queueId}`)),
  );
  await consumer.subscribe('Orders', () => undefined).start();
  t.deepEqual(assigned, ['Orders 2']);
});

import {
  createRequest,
  encodeResetOffsetBody,
  encodeResetOffsetHeader,
  RequestCode,
  ResponseCode,
} from '@ledgermq/protocol';
import test from 'ava';
import { type PushConsumerOptions } from '../src/index.ts';
import { append, Inbox, newConsumer, offsetOf } from './consumer-fixture.ts';
import { onlyGroup, startFakeCluster } from './fake-cluster.ts';
import { turns, Watch } from './signals.ts';

test('changed offsets are committed at intervals', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 2 } });
  const group = onlyGroup(cluster);
  group.storage.offsets.set('billing@Orders@1', 0);
  const inbox = new Inbox();
  await newConsumer(t, cluster, { persistConsumerOffsetInterval: 20 })
    .subscribe('Orders', inbox.take)
    .start();
  for (let i = 0; i < 5; i += 1) append(group, 'Orders', 0, `m${i}`);
  await inbox.first(5);
  await group.watch.until(() => offsetOf(group, 'Orders', 0) === 5);
  append(group, 'Orders', 0, 'one more');
  await group.watch.until(() => offsetOf(group, 'Orders', 0) === 6);
  const commits = group.of(RequestCode.UPDATE_CONSUMER_OFFSET).map(({ extFields }) => extFields);
  t.deepEqual(
    commits.filter(({ topic, queueId }) => topic === 'Orders' && queueId === '1'),
    [],
  );
  const offsets = commits.flatMap(({ queueId, topic, commitOffset }) =>
    queueId === '0' && topic === 'Orders' ? [Number(commitOffset)] : [],
  );
  t.is(new Set(offsets).size, offsets.length, 'no offset is committed twice');
});

test('shutdown waits for handlers, commits their offsets, and leaves the group', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 1 } });
  const group = onlyGroup(cluster);
  for (let i = 0; i < 3; i += 1) append(group, 'Orders', 0, `m${i}`);
  const watch = new Watch();
  const releases: (() => void)[] = [];
  const consumer = newConsumer(t, cluster, { concurrency: 2 }).subscribe('Orders', async () => {
    await new Promise<void>((resolve) => {
      releases.push(resolve);
      watch.notice();
    });
  });
  await consumer.start();
  await watch.until(() => releases.length === 2);
  const stopping = consumer.shutdown();
  await turns();
  t.is(offsetOf(group, 'Orders', 0), undefined);
  t.is(group.count(RequestCode.UNREGISTER_CLIENT), 0);
  for (const release of releases) release();
  await stopping;
  t.is(offsetOf(group, 'Orders', 0), 2);
  t.is(releases.length, 2, 'the third message is left to others');
  t.is(group.count(RequestCode.UNREGISTER_CLIENT), 1);
  t.is(group.members.get('billing')?.size, 0);
  await t.throwsAsync(
    consumer.start().then(() => newConsumer(t, cluster).start()),
    { code: 'ERR_MQ_BAD_OPTIONS' },
  );
});

test('the next member continues where the last one stopped', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 1 } });
  const group = onlyGroup(cluster);
  for (let i = 0; i < 3; i += 1) append(group, 'Orders', 0, `m${i}`);
  const first = new Inbox();
  const consumer = newConsumer(t, cluster).subscribe('Orders', first.take);
  await consumer.start();
  await first.first(3);
  await consumer.shutdown();
  append(group, 'Orders', 0, 'm3');
  const second = new Inbox();
  await newConsumer(t, cluster).subscribe('Orders', second.take).start();
  t.deepEqual(await second.first(1), ['m3']);
});

test('an offset that the queue does not have is corrected', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 2 } });
  const group = onlyGroup(cluster);
  for (let i = 0; i < 10; i += 1) append(group, 'Orders', 0, `m${i}`);
  group.storage.trim('Orders', 0, 8);
  group.storage.offsets.set('billing@Orders@1', 500);
  const inbox = new Inbox();
  const consumer = newConsumer(t, cluster).subscribe('Orders', inbox.take);
  await consumer.start();
  t.deepEqual(await inbox.first(2), ['m8', 'm9']);
  await group.watch.until(() => group.heldQueues.includes('Orders@1'));
  append(group, 'Orders', 1, 'from the end');
  await inbox.first(3);
  await consumer.shutdown();
  t.deepEqual([offsetOf(group, 'Orders', 0), offsetOf(group, 'Orders', 1)], [10, 1]);
});

test('a new group starts at the configured position', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 1 } });
  const group = onlyGroup(cluster);
  const noon = new Date(2026, 0, 2, 12, 0, 0).getTime();
  const properties = '';
  const topic = 'Orders';
  for (const [i, time] of [noon - 2000, noon - 1000, noon, noon + 1000].entries()) {
    group.storage.append({ topic, queueId: 0, body: Buffer.from(`m${i}`), properties }, time);
  }
  const starts: [PushConsumerOptions, string[]][] = [
    [{ consumeFromWhere: 'CONSUME_FROM_LAST_OFFSET' }, ['end']],
    [{ consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET' }, ['m0', 'm1', 'm2', 'm3', 'end']],
    [{ consumeFromWhere: 'CONSUME_FROM_TIMESTAMP', consumeTimestamp: '20260102120000' }, ['m2', 'm3', 'end']],
    [{ consumeFromWhere: undefined }, ['m0', 'm1', 'm2', 'm3', 'end']],
    [{ consumeFromWhere: undefined, messageModel: 'BROADCASTING' }, ['end']],
    [{ consumeFromWhere: undefined, consumeTimestamp: '20260102120000' }, ['m2', 'm3', 'end']],
    [{ consumeFromWhere: undefined, consumeTimestamp: new Date(noon + 1) }, ['m3', 'end']],
  ];
  const inboxes = await Promise.all(
    starts.map(async ([options], i) => {
      const inbox = new Inbox();
      await newConsumer(t, cluster, options, `group${i}`).subscribe(topic, inbox.take).start();
      return inbox;
    }),
  );
  t.is(offsetOf(group, topic, 0, 'group0'), 4, 'the choice is committed before anything is consumed');
  group.storage.append({ topic, queueId: 0, body: Buffer.from('end'), properties });
  group.wake();
  for (const [i, [, expected]] of starts.entries()) {
    t.deepEqual(await inboxes[i]?.first(expected.length), expected);
  }
  for (const { extFields } of group.of(RequestCode.QUERY_CONSUMER_OFFSET)) {
    t.is(extFields['setZeroIfNotFound'], 'false');
  }
});

test('a start time that is invalid, or beside another start, is refused', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 1 } });
  for (const [options, message] of [
    [{ consumeFromWhere: 'CONSUME_FROM_LAST_OFFSET', consumeTimestamp: new Date() }, /contradicts/],
    [{ consumeFromWhere: undefined, consumeTimestamp: new Date('no time') }, /a valid Date/],
  ] as const)
    t.throws(() => newConsumer(t, cluster, options), { message });
});

test('a topic created later is consumed from its first message', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 1 } });
  const group = onlyGroup(cluster);
  const inbox = new Inbox();
  await newConsumer(t, cluster, { consumeFromWhere: 'CONSUME_FROM_LAST_OFFSET' })
    .subscribe('Young', inbox.take)
    .start();
  append(group, 'Young', 0, 'first');
  append(group, 'Young', 1, 'second');
  cluster.nameServer.setTopic('Young', 'broker-a', 2);
  t.deepEqual([...(await inbox.first(2))].sort(), ['first', 'second']);
});

test('a queue added later is consumed from its first message', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 1 } });
  const group = onlyGroup(cluster);
  append(group, 'Orders', 0, 'old');
  const inbox = new Inbox();
  await newConsumer(t, cluster, { consumeFromWhere: 'CONSUME_FROM_LAST_OFFSET' })
    .subscribe('Orders', inbox.take)
    .start();
  append(group, 'Orders', 1, 'first of the new queue');
  cluster.nameServer.setTopic('Orders', 'broker-a', 2);
  group.notifyMembers('billing');
  t.deepEqual(await inbox.first(1), ['first of the new queue']);
});

test('messages stored while a broker cannot return the end of a queue are not skipped', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 1 } });
  const group = onlyGroup(cluster);
  const message = { topic: 'Orders', queueId: 0, properties: '' };
  group.storage.append({ ...message, body: Buffer.from('old') }, Date.now() - 60_000);
  group.intervene = ({ code }) =>
    code === RequestCode.GET_MAX_OFFSET ? { type: 'answer', code: ResponseCode.SYSTEM_BUSY } : null;
  const inbox = new Inbox();
  await newConsumer(t, cluster, { consumeFromWhere: 'CONSUME_FROM_LAST_OFFSET' })
    .subscribe('Orders', inbox.take)
    .start();
  append(group, 'Orders', 0, 'after the start');
  group.intervene = () => null;
  t.deepEqual(await inbox.first(1), ['after the start']);
});

test("a consumer follows an administrator's reset and commits the new offset", async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 1 } });
  const group = onlyGroup(cluster);
  const inbox = new Inbox();
  await newConsumer(t, cluster, { persistConsumerOffsetInterval: 20 })
    .subscribe('Orders', inbox.take)
    .start();
  for (let i = 0; i < 4; i += 1) append(group, 'Orders', 0, `m${i}`);
  await inbox.first(4);
  await group.watch.until(() => offsetOf(group, 'Orders', 0) === 4 && group.heldQueues.includes('Orders@0'));
  const header = { topic: 'Orders', timestamp: -1, force: true, queueId: null, offset: null };
  const sendTo = (consumerGroup: string, offset: number): void => {
    const queue = { topic: 'Orders', brokerName: 'broker-a', queueId: 0 };
    const request = createRequest(
      RequestCode.RESET_CONSUMER_CLIENT_OFFSET,
      encodeResetOffsetHeader({ ...header, group: consumerGroup }),
      encodeResetOffsetBody([[queue, offset]]),
    );
    group.tellMembers('billing', request);
  };
  sendTo('another group', 0);
  const commitsOfEnd = (): number =>
    group.of(RequestCode.UPDATE_CONSUMER_OFFSET).filter(({ extFields }) => extFields['commitOffset'] === '4')
      .length;
  sendTo('billing', 2);
  t.deepEqual(await inbox.first(6), ['m0', 'm1', 'm2', 'm3', 'm2', 'm3']);
  // The reset has replaced the stored offset, so the same one is committed again.
  await group.watch.until(() => commitsOfEnd() === 2);
  sendTo('billing', 0);
  append(group, 'Orders', 0, 'm4');
  t.deepEqual((await inbox.first(11)).slice(-5), ['m0', 'm1', 'm2', 'm3', 'm4']);
  await group.watch.until(() => offsetOf(group, 'Orders', 0) === 5);
  const commits = group.of(RequestCode.UPDATE_CONSUMER_OFFSET);
  t.true(
    commits.every(({ extFields }) => extFields['clientID'] !== undefined),
    'a consumer names itself',
  );
});

test("members of a broadcasting group get all messages and do not change the broker's offsets", async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 2 } });
  const group = onlyGroup(cluster);
  const inboxes = [new Inbox(), new Inbox()];
  for (const inbox of inboxes) {
    const consumer = newConsumer(t, cluster, { messageModel: 'BROADCASTING' });
    await consumer
      .subscribe('Orders', (message) => {
        inbox.take(message);
        throw new Error('only logged');
      })
      .start();
  }
  for (let i = 0; i < 6; i += 1) append(group, 'Orders', i % 2, `m${i}`);
  for (const inbox of inboxes)
    t.deepEqual([...(await inbox.first(6))].sort(), ['m0', 'm1', 'm2', 'm3', 'm4', 'm5']);
  const codes = new Set(group.received.map(({ command }) => command.code));
  const unused = [
    RequestCode.QUERY_CONSUMER_OFFSET,
    RequestCode.UPDATE_CONSUMER_OFFSET,
    RequestCode.CONSUMER_SEND_MSG_BACK,
    RequestCode.GET_CONSUMER_LIST_BY_GROUP,
  ];
  for (const code of unused) t.false(codes.has(code), String(code));
});

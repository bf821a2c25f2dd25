// What programs that were written for c484ee7 use, on real processes.
import { DefaultMQProducer, DefaultMQPushConsumer, type ConsumeResult } from '@ledgermq/client';
import { runCli } from '@ledgermq/harness';
import type { TestCluster } from '@ledgermq/harness/cluster';
import test from 'ava';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startOneNode } from './one-node.ts';

let cluster: TestCluster;
test.before(async () => {
  cluster = await startOneNode({ store: { keyIndex: { enabled: false, filesMax: 8 } } });
});
test.after.always(() => cluster.stop());

test('a producer creates a topic and changes its number of queues', async (t) => {
  await using producer = new DefaultMQProducer('shop', { namesrvAddr: cluster.namesrvAddr });
  for (const queues of [3, 5, 2]) {
    await producer.createTopic('sized', queues);
    t.is((await producer.fetchPublishMessageQueues('sized')).length, queues);
  }
  await t.throwsAsync(producer.createTopic('no name', 1), { code: 'ERR_MQ_BROKER' });
});

test('clients with the options of an application send and receive a row of a database', async (t) => {
  const options = { namesrvAddr: cluster.namesrvAddr, logger: false, databaseUrl: 'none' } as const;
  await using producer = new DefaultMQProducer('shop', options);
  const row = { topic: 'rows', body: 'order 7', tags: 'new*', key: 7 };
  const request = { timeout: 5_000, userId: 1 };
  await producer.send(row, request);
  await using consumer = new DefaultMQPushConsumer('billing', {
    ...options,
    consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET',
  });
  const received = new Promise<string>((resolve) => {
    consumer.subscribe('rows', 'new*', ({ body }): ConsumeResult => resolve(body.toString()));
  });
  await consumer.start();
  t.is(await received, 'order 7');
});

test('without the key index, a query by key is refused', async (t) => {
  await using producer = new DefaultMQProducer('shop', { namesrvAddr: cluster.namesrvAddr });
  await producer.send({ topic: 'keyed', body: 'x', keys: 'k' });
  const { code, stderr } = await cluster.run(['messages', 'list', 'keyed', '--key', 'k']);
  t.is(code, 1);
  t.regex(stderr, /index/);
});

test('send --count 0 sends nothing', async (t) => {
  t.like(await cluster.run(['send', 'none', 'x', '--count', '0']), { code: 0, stdout: '', stderr: '' });
});

test('broker --config=FILE reads the file', async (t) => {
  const file = join(cluster.dataDir, 'n1.json');
  const settings = {
    ...{ nodeId: 'n1', dataDir: cluster.dataDir, peerListen: '127.0.0.1:0', adminListen: '127.0.0.1:0' },
    peers: [{ id: 'n1', peerAddress: '127.0.0.1:0' }],
    groups: [{ brokerName: 'broker-a', members: [{ id: 'n1', listenAddress: '127.0.0.1:0' }] }],
    limits: { coldReadYieldsAt: 5 },
  };
  writeFileSync(file, JSON.stringify(settings));
  const { code, stdout, stderr } = await runCli(['broker', `--config=${file}`, '-p']);
  t.like({ code, stderr }, { code: 0, stderr: '' });
  t.like(JSON.parse(stdout), settings);
});

test('demo failover --json FILE writes the result to the file and prints text', async (t) => {
  const file = join(cluster.dataDir, 'result.json');
  const size = ['--kills', '0', '--nodes', '1', '--groups', '1'];
  const { code, stdout } = await runCli(['demo', 'failover', '--json', file, ...size]);
  t.is(code, 0);
  t.regex(stdout, /^lost +0$/m);
  t.like(JSON.parse(readFileSync(file, 'utf8')), { kills: [], summary: { lost: 0 } });
});

import { DefaultMQProducer } from '@ledgermq/client';
import { runCli } from '@ledgermq/harness';
import type { TestCluster } from '@ledgermq/harness/cluster';
import test from 'ava';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startOneNode } from './one-node.ts';

let cluster: TestCluster;
test.before(async () => {
  cluster = await startOneNode({ store: { keyIndex: { enabled: false } } });
});
test.after.always(() => cluster.stop());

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

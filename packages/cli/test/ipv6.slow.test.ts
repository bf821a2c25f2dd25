import test from 'ava';
import { Admin, DefaultMQProducer } from '@ledgermq/client';
import { runCli, testIf, until } from '@ledgermq/harness';
import { startCluster } from '@ledgermq/harness/cluster';
import { createRequest, RequestCode, splitHostPort } from '@ledgermq/protocol';
import { isPortFree } from '@ledgermq/protocol/net';
import { connectTo } from './connect-to.ts';

const withIpv6 = testIf(test, await isPortFree('::1', 0), 'IPv6');

withIpv6('a cluster with a gateway runs on ::1', async (t) => {
  // Java's spelling of the address differs from the one that is read from a message id.
  const broker = { brokerIP1: '0:0:0:0:0:0:0:1' };
  const shape = { nodes: 2, groups: 1, gateway: true, host: '::1' };
  const cluster = await startCluster({ ...shape, flushDiskType: 'ASYNC_FLUSH', broker }, t);
  const { port } = splitHostPort(cluster.namesrvAddr);
  const spellings = ['[::1]', '::1', '[0:0:0:0:0:0:0:1]', '0:0:0:0:0:0:0:1'].map((host) => `${host}:${port}`);
  for (const namesrvAddr of spellings) {
    await using admin = new Admin({ namesrvAddr, logger: false });
    await until(() => admin.describeTopic('TBW102'), `${namesrvAddr} has a route`);
  }

  await using producer = new DefaultMQProducer('shop', { namesrvAddr: cluster.namesrvAddr, logger: false });
  await producer.start();
  const { offsetMsgId } = await producer.send({ topic: 'orders', body: 'over IPv6' });
  t.regex(offsetMsgId, /^0{31}1[\dA-F]{24}$/);

  const [shown, members] = await Promise.all([
    runCli(['messages', 'show', offsetMsgId, '--json', '-n', spellings.toReversed().join(';')]),
    runCli(['members', '--json', '-n', `::1:${port}`]),
  ]);
  t.like(shown.json[0], { body: 'over IPv6' }, shown.stderr);
  t.is(members.json.length, 2, members.stderr);

  // The Go client needs the brackets.
  const namesrv = await connectTo(cluster.namesrvAddr);
  t.teardown(() => namesrv.close());
  const { body } = await namesrv.request(createRequest(RequestCode.GET_BROKER_CLUSTER_INFO, {}), 10_000);
  t.regex(body.toString(), /"\[0:0:0:0:0:0:0:1\]:\d+"/);
});

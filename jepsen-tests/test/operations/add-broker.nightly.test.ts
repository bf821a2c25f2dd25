import test from 'ava';
import { freeClientPorts, RequestCode } from '@ledgermq/protocol';
import { CheckedLoad } from './checked-load.ts';
import { startOperated } from './operator.ts';

test('a broker group is added under load, with the settings of the cluster, its topics and its consumer groups', async (t) => {
  const { cluster, admin, run, attempt } = await startOperated(t, { nodes: 3, groups: 1 });
  const load = await CheckedLoad.start(t, { namesrvAddr: cluster.namesrvAddr, pollNameServerInterval: 500 });
  await admin.brokers.changeSettings('broker-a', new Map([['fileReservedTime', '100']]));
  await admin.groups.put('paused', { consumeEnable: false }, ['broker-a']);
  await run('topics', 'create', 'quotes', '--retention', '90h', '--order');

  const [port] = await freeClientPorts('127.0.0.1', 1);
  const add = ['brokers', 'add', 'broker-b', '--port', String(port), '--topics', load.topic];
  t.regex((await run(...add, '--dry-run')).stdout, /1\. create broker-b on n1, n2, n3/);
  await attempt(add, /\[3\//);
  await run(...add);
  t.deepEqual((await run(...add, '--json')).json[0]?.['steps'], []);

  const spread = ['brokers', 'spread', 'broker-b', '--all-topics', '--queues', '2'];
  t.regex((await attempt(spread)).stderr, /sharding keys of quotes[^]*--yes/);
  await run(...spread, '--yes');

  admin.cluster.forgetInfo();
  t.like((await run('brokers', 'list', '--json')).json[1], {
    brokerName: 'broker-b',
    state: 'active',
    topics: 2,
    retentionHours: 100,
  });
  t.like(await admin.groups.find('paused', ['broker-b']), [{ config: { consumeEnable: false } }]);
  t.like(await admin.topics.find('quotes', ['broker-b']), [
    { config: { writeQueueNums: 2, perm: 6, order: true, attributes: { 'reserve.time': '90' } } },
  ]);
  t.not((await admin.topics.stats(load.topic, ['broker-b'])).messages, 0);
  await load.finish();
});

test('a consumer group that was stopped meanwhile begins at the first message of the new queues', async (t) => {
  const { admin, run } = await startOperated(t, { nodes: 1, groups: 2 });
  await run('topics', 'create', 'orders', '--queues', '1', '--broker', 'broker-a');
  await admin.offsets.begin('billing', { topic: 'orders', brokerName: 'broker-a', queueId: 0 });

  await run('brokers', 'spread', 'broker-b', '--topics', 'orders');
  // Without a stored offset, such a client would start at the end of the queue.
  const query = { consumerGroup: 'billing', topic: 'orders', queueId: '0', setZeroIfNotFound: 'false' };
  t.like(await admin.cluster.askBroker('broker-b', RequestCode.QUERY_CONSUMER_OFFSET, query), {
    code: 0,
    extFields: { offset: '0' },
  });
});

import test from 'ava';
import { TransactionMQProducer } from '@ledgermq/client';
import { clientOptions } from '@ledgermq/harness/cluster';
import { freeClientPorts } from '@ledgermq/protocol';
import { CheckedLoad } from './checked-load.ts';
import { startOperated } from './operator.ts';

test('a secured cluster behind a gateway replaces its only broker group, which waits for an open transaction', async (t) => {
  const broker = { transactionTimeOut: 500, transactionCheckInterval: 500, transactionCheckMax: 1_000 };
  const { cluster, run, attempt } = await startOperated(t, {
    nodes: 1,
    groups: 1,
    gateway: true,
    secured: true,
    broker,
  });
  const load = await CheckedLoad.start(t, clientOptions(cluster));
  let decision: 'UNKNOW' | 'ROLLBACK_MESSAGE' = 'UNKNOW';
  const listener = { executeLocalTransaction: () => decision, checkLocalTransaction: () => decision };
  await using producer = new TransactionMQProducer('checkout', listener, clientOptions(cluster));
  await producer.start();
  await producer.sendMessageInTransaction({ topic: load.topic, body: 'undecided' });

  const [port, gatewayPort] = await freeClientPorts('127.0.0.1', 2);
  await run(
    'brokers',
    'add',
    'broker-b',
    '--port',
    String(port),
    '--advertised-address',
    `127.0.0.1:${gatewayPort}`,
  );
  const retire = ['brokers', 'retire', 'broker-a', '--grace', '1s', '--yes'];
  const waiting = await attempt(retire, /waiting for 1 open transaction/);
  t.is(waiting.code, null, waiting.stderr);
  decision = 'ROLLBACK_MESSAGE';
  await run(...retire);

  t.like((await run('brokers', 'list', '--json')).json, [{ brokerName: 'broker-b', topics: 1 }]);
  await load.finish({ isGone: (brokerName) => brokerName === 'broker-a' });
});

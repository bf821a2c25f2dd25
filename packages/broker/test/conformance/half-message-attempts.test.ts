import test from 'ava';
import { SysFlag } from '@ledgermq/protocol';
import { ServedCluster } from './served-cluster.ts';
import { TransactionClient } from './transaction-client.ts';

const HALF = {
  producerGroup: 'shop',
  sysFlag: SysFlag.TRANSACTION_PREPARED | SysFlag.UNIQ_KEY_PER_SEND,
  properties: `UNIQ_KEY\u0001${'A'.repeat(32)}\u0002TRAN_MSG\u0001true\u0002PGROUP\u0001shop\u0002`,
};

test('all attempts of one half message are one transaction', async (t) => {
  const served = await ServedCluster.start();
  const producer = new TransactionClient(served);
  const attempt = (): ReturnType<TransactionClient['sent']> =>
    producer.sent(served.post(producer.client, HALF, 'order'));
  const { transactions } = (await served.cluster.leader()).live;
  await attempt();
  await attempt();
  const half = await attempt();
  t.is(transactions.openCount, 1);
  t.is((await producer.end(half, 'commit')).code, 0);
  await attempt();
  t.is(transactions.openCount, 0);
});

import { RequestCode, ResponseCode } from '@ledgermq/protocol';
import test from 'ava';
import { Producer, type MQError } from '../../src/index.ts';
import { onlyGroup, startFakeCluster } from '../fake-cluster.ts';

const SENDS: readonly number[] = [RequestCode.SEND_MESSAGE_V2, RequestCode.SEND_BATCH_MESSAGE];

test('after a rejection for overload, no attempt starts that the deadline would cut short', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 1 } });
  const producer = new Producer('shop', { namesrvAddr: cluster.namesrvAddr });
  t.teardown(() => producer.shutdown());
  await producer.send({ topic: 'Orders', body: 'before' });
  const lateAt = performance.now() + 1_400;
  onlyGroup(cluster).intervene = ({ code }) => {
    if (!SENDS.includes(code)) return null;
    if (performance.now() > lateAt) return { type: 'silence' };
    return { type: 'answer', code: ResponseCode.SYSTEM_BUSY, remark: 'busy' };
  };
  const error = await t.throwsAsync<MQError>(
    producer.send({ topic: 'Orders', body: 'x' }, { timeout: 2_000 }),
  );
  t.is(error.outcome, 'unavailable');
});

import test from 'ava';
import { createProducer, createPushConsumer, createWorker } from '@ledgermq/client/ports';
import { ResponseCode } from '@ledgermq/protocol';
import { clientPortsOf } from '../../src/workload/client-process.ts';
import { NamedCluster } from './named-cluster.ts';
import { PORT, SmallServers } from './small-servers.ts';

test.serial('a producer leaves a name server that keeps naming a former master', (t) =>
  SmallServers.run(async (machines) => {
    const extFields = { msgId: '0'.repeat(32), queueId: '0', queueOffset: '7' };
    await machines.serve('former', () => ({ code: ResponseCode.SERVICE_NOT_AVAILABLE }));
    await machines.serve('present', () => ({ code: ResponseCode.SUCCESS, extFields }));
    for (const [i, master] of ['former', 'present'].entries()) {
      const known = { cluster: 'c', brokerName: 'known', brokerAddrs: { 0: `${master}:${PORT}` } };
      const queueDatas = [
        { brokerName: 'known', readQueueNums: 1, writeQueueNums: 1, perm: 6, topicSysFlag: 0 },
      ];
      const all = { brokerAddrTable: { known }, clusterAddrTable: {}, brokerDatas: [known], queueDatas };
      await machines.serve(`ns${i}`, () => ({ body: Buffer.from(JSON.stringify(all)) }));
    }
    const options = { namesrvAddr: `ns0:${PORT};ns1:${PORT}`, logger: false } as const;
    const { queueOffset, attempts } = await machines.on('app', (life) =>
      createProducer('shop', options, clientPortsOf({ ...life, id: 'app', life: 1 })).send({
        topic: 'orders',
        body: 'x',
      }),
    );
    t.is(queueOffset, 7);
    t.true(attempts > 1);
  }),
);

test.serial('pulls and leases go on while the route has no master and its first replica is cut off', (t) =>
  NamedCluster.run({}, async (cluster) => {
    let received = 0;
    await cluster.inApp((ports) => {
      const consumer = createPushConsumer('readers', { namesrvAddr: 'ns:9876', logger: false }, ports);
      consumer.subscribe('orders', () => void (received += 1));
      const worker = createWorker('workers', { namesrvAddr: 'ns:9876', logger: false }, ports);
      worker.subscribe('orders', () => void (received += 1));
      return Promise.all([consumer.start(), worker.start()]);
    });
    await cluster.pass(2_000);
    cluster.network.separate(['n1', 'ns'], ['n2', 'n3']);
    await cluster.pass(8_000);
    received = 0;
    t.true(await cluster.sendTo('n2'));
    t.true((await cluster.timeUntil(() => received === 2)) < 2_000);
  }),
);

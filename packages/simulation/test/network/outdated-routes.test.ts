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

for (const [cutOff, other] of [
  ['n2', 'n3'],
  ['n3', 'n2'],
] as const) {
  test.serial(`sends stay quick while the route has no master and ${cutOff} does not reach it`, (t) =>
    NamedCluster.run({}, async (cluster) => {
      const slowAmong = async (sends: number): Promise<number> => {
        let slow = 0;
        for (let sent = 0; sent < sends; sent += 1) {
          const from = cluster.now;
          t.true(await cluster.send());
          if (cluster.now - from > 100) slow += 1;
          await cluster.pass(2_000);
        }
        return slow;
      };
      cluster.network.separate(['n1'], ['ns', cutOff]);
      // The registration of n1 expires, and the producer refreshes its route.
      await cluster.pass(165_000);
      t.is(await cluster.registeredCount(), 2);
      t.true((await slowAmong(20)) <= 1);
      // The follower that forwards loses the master too, after the other has found it again.
      cluster.network.unblock('n1', cutOff);
      cluster.network.unblock(cutOff, 'n1');
      await cluster.until('all follow n1', () => cluster.masterOf() === 'n1');
      cluster.network.separate(['n1'], [other]);
      await cluster.pass(5_000);
      t.is(await slowAmong(10), 1);
      // It hangs, and the other one reaches the master.
      cluster.network.unblock('n1', other);
      cluster.network.unblock(other, 'n1');
      await cluster.until('all follow n1', () => cluster.masterOf() === 'n1');
      cluster.host(cutOff).pause();
      t.is(await slowAmong(10), 1);
    }),
  );
}

test.serial('ordered jobs keep their pace while the route has no master and n2 does not reach it', (t) =>
  NamedCluster.run({}, async (cluster) => {
    const options = { namesrvAddr: 'ns:9876', logger: false } as const;
    let received = 0;
    await cluster.inApp((ports) => {
      const worker = createWorker('workers', options, ports);
      worker.subscribe('orders', { order: 'key' }, () => void (received += 1));
      return worker.start();
    });
    const producer = await cluster.inApp((ports) => Promise.resolve(createProducer('keys', options, ports)));
    cluster.network.separate(['n1'], ['ns', 'n2']);
    await cluster.pass(165_000);
    received = 0;
    // Each job waits for the acknowledgement of the one before.
    const times: number[] = [];
    while (times.length < 30) {
      await cluster.inApp(() => producer.send({ topic: 'orders', body: 'x', shardingKey: 'k' }));
      times.push(await cluster.timeUntil(() => received > times.length));
      await cluster.pass(50);
    }
    t.true(times.slice(2).every((ms) => ms < 100));
  }),
);

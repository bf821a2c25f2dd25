import test from 'ava';
import { createProducer } from '@ledgermq/client/ports';
import { ResponseCode } from '@ledgermq/protocol';
import { clientPortsOf } from '../../src/workload/client-process.ts';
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

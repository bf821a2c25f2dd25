import test from 'ava';
import type { MQError } from '@ledgermq/client';
import { createProducer } from '@ledgermq/client/ports';
import { sleep } from '@ledgermq/platform';
import { KEYS_SWITCHING, ResponseCode } from '@ledgermq/protocol';
import { clientPortsOf } from '../../src/workload/client-process.ts';
import { PORT, SmallServers } from './small-servers.ts';

const STORED = {
  code: ResponseCode.SUCCESS,
  extFields: { msgId: '0'.repeat(32), queueId: '0', queueOffset: '0' },
};
const MESSAGE = { topic: 'orders', body: 'x' };

function route() {
  const known = { cluster: 'c', brokerName: 'known', brokerAddrs: { 0: `master:${PORT}` } };
  const queueDatas = [{ brokerName: 'known', readQueueNums: 1, writeQueueNums: 1, perm: 6, topicSysFlag: 0 }];
  const all = { brokerAddrTable: { known }, clusterAddrTable: {}, brokerDatas: [known], queueDatas };
  return { body: Buffer.from(JSON.stringify(all)) };
}

test.serial('after a rejection for overload, no attempt starts that the deadline would cut short', (t) =>
  SmallServers.run(async (machines) => {
    let isBusy = false;
    await machines.serve('ns', route);
    await machines.serve('master', () =>
      isBusy ? { code: ResponseCode.SYSTEM_BUSY, remark: 'busy' } : STORED,
    );
    const error = await machines.on('app', async (life) => {
      const options = { namesrvAddr: `ns:${PORT}`, logger: false } as const;
      const producer = createProducer('shop', options, clientPortsOf({ ...life, id: 'app', life: 1 }));
      await producer.send(MESSAGE);
      isBusy = true;
      life.clock.setTimer(1_400, () => machines.host('master').pause());
      return t.throwsAsync<MQError>(producer.send(MESSAGE, { timeout: 2_000 }));
    });
    t.is(error.outcome, 'unavailable');
  }),
);

for (const silent of ['ns0', 'ns1']) {
  test.serial(`a first send does not wait for the timeout of the unresponsive ${silent}`, (t) =>
    SmallServers.run(async (machines) => {
      for (const id of ['ns0', 'ns1']) await machines.serve(id, route);
      await machines.serve('master', () => STORED);
      machines.host(silent).pause();
      const options = { namesrvAddr: `ns0:${PORT};ns1:${PORT}`, logger: false } as const;
      const startedAt = machines.now;
      await machines.on('app', (life) =>
        createProducer('shop', options, clientPortsOf({ ...life, id: 'app', life: 1 })).send(MESSAGE),
      );
      t.true(machines.now - startedAt < 1_000, `${machines.now - startedAt} ms`);
    }),
  );
}

for (const remark of [
  `${KEYS_SWITCHING}the keys are moving`,
  'service not available now: the disk is full',
]) {
  test.serial(`sends that are refused with "${remark}" keep no other send from its master`, (t) =>
    SmallServers.run(async (machines) => {
      await machines.serve('ns', route);
      await machines.serve('master', ({ body }) =>
        body.length === MESSAGE.body.length ? STORED : { code: ResponseCode.SERVICE_NOT_AVAILABLE, remark },
      );
      const ms = await machines.on('app', async (life) => {
        const options = { namesrvAddr: `ns:${PORT}`, logger: false } as const;
        const producer = createProducer('shop', options, clientPortsOf({ ...life, id: 'app', life: 1 }));
        await producer.send(MESSAGE);
        // A slow response gives the window a size.
        machines.host('master').pause();
        life.clock.setTimer(2_000, () => machines.host('master').resume());
        await producer.send(MESSAGE);
        for (let key = 0; key < 300; key += 1)
          producer
            .send({ topic: 'refused', body: Buffer.alloc(4_000), shardingKey: `${key}` })
            .catch(() => null);
        await sleep(life.clock, 1_000);
        const startedAt = machines.now;
        await producer.send(MESSAGE);
        return machines.now - startedAt;
      });
      t.true(ms < 500, `${ms} ms`);
    }),
  );
}

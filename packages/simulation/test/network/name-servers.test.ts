import test from 'ava';
import { Cluster } from '@ledgermq/client/internal';
import { createRequest, RequestCode, ResponseCode } from '@ledgermq/protocol';
import { clientPortsOf } from '../../src/workload/client-process.ts';
import { PORT, SmallServers } from './small-servers.ts';

type Knowledge = 'nothing' | 'brokers' | 'topic';

const { GET_ROUTEINFO_BY_TOPIC, GET_BROKER_CLUSTER_INFO, GET_ALL_TOPIC_LIST_FROM_NAMESERVER } = RequestCode;
const BROKERS = { known: { cluster: 'c', brokerName: 'known', brokerAddrs: {} } };

/** Starts the servers `ns0` and `ns1`. The function tells whether a request finds something. */
async function start(
  machines: SmallServers,
  ...servers: Knowledge[]
): Promise<(code: number) => Promise<boolean>> {
  for (const [i, knows] of servers.entries()) {
    const [brokerAddrTable, topicList] = knows === 'nothing' ? [{}, []] : [BROKERS, ['known']];
    const body = Buffer.from(JSON.stringify({ brokerAddrTable, clusterAddrTable: {}, topicList }));
    await machines.serve(`ns${i}`, ({ code }) =>
      code === GET_ROUTEINFO_BY_TOPIC && knows !== 'topic'
        ? { code: ResponseCode.TOPIC_NOT_EXIST }
        : { body },
    );
  }
  const { nameServers } = await machines.on('app', (life) =>
    Promise.resolve(
      new Cluster([`ns0:${PORT}`, `ns1:${PORT}`], clientPortsOf({ ...life, id: 'app', life: 1 })),
    ),
  );
  return async (code) => {
    const response = await machines.on('app', () => nameServers.request(createRequest(code, {})));
    return response?.body.includes('known') === true;
  };
}

for (const [name, code] of Object.entries({
  GET_ROUTEINFO_BY_TOPIC,
  GET_BROKER_CLUSTER_INFO,
  GET_ALL_TOPIC_LIST_FROM_NAMESERVER,
})) {
  test.serial(`${name} waits for a distant name server if the first knows no broker`, (t) =>
    SmallServers.run(async (machines) => {
      const finds = await start(machines, 'nothing', 'topic');
      machines.network.slow('app', 'ns1', 600);
      t.true(await finds(code));
    }),
  );
}

for (const fault of ['lacks the topic', 'is frozen']) {
  test.serial(`the second name server is asked if the first ${fault}`, (t) =>
    SmallServers.run(async (machines) => {
      const finds = await start(machines, 'brokers', 'topic');
      if (fault === 'is frozen') machines.host('ns0').pause();
      const from = machines.now;
      t.true(await finds(GET_ROUTEINFO_BY_TOPIC));
      t.true(machines.now - from < 300);
    }),
  );
}

for (const id of ['ns0', 'ns1']) {
  test.serial(`a frozen ${id} delays only the first lookup of a missing topic`, (t) =>
    SmallServers.run(async (machines) => {
      const finds = await start(machines, 'brokers', 'brokers');
      machines.host(id).pause();
      for (const msMax of [800, 20, 20]) {
        const from = machines.now;
        t.false(await finds(GET_ROUTEINFO_BY_TOPIC));
        t.true(machines.now - from < msMax);
        await machines.pass(4_000);
      }
    }),
  );
}

import test from 'ava';
import { deepEqual } from 'node:assert/strict';
import { retryUntil } from '@ledgermq/harness';
import {
  createRequest,
  decodeClusterInfo,
  encodeSendHeaderV2,
  RequestCode,
  ResponseCode,
  type SendHeader,
} from '@ledgermq/protocol';
import { fetchClusterStatus, findLeader } from '../src/index.ts';
import { ANSWER_MS_MAX, connectTo, newCluster } from './cluster-fixture.ts';

const GROUP = 'broker-a';
const SENDS_MIN = 20;

function namesOf(addresses: readonly (readonly [number, string])[]): Record<string, string> {
  return Object.fromEntries(addresses);
}

function headerOf(number: number): SendHeader {
  return {
    producerGroup: 'p',
    topic: 'Steady',
    defaultTopic: 'TBW102',
    defaultTopicQueueNums: 1,
    queueId: 0,
    sysFlag: 0,
    bornTimestamp: 1 + number,
    flag: 0,
    properties: `UNIQ_KEY\u0001${number}\u0002`,
    reconsumeTimes: 0,
    unitMode: false,
    maxReconsumeTimes: null,
    batch: false,
    brokerName: GROUP,
  };
}

test('a client of the gateway keeps its connection when a master is killed, and routes stay true', async (t) => {
  // A master that stalls for less than 10 s stays master. A killed one is still replaced at once.
  const broker = { raft: { electionTimeoutTicks: 200 } };
  const cluster = await newCluster(t, { nodes: 3, gateway: true, broker });
  const { layout } = cluster;
  await cluster.start();
  const [group] = layout.groups;
  const groupAddress = group?.advertisedAddress ?? '';
  const namesrv = await connectTo(cluster.namesrvAddr);

  /** Addresses by broker id. */
  const registered = async (): Promise<Record<string, string>> => {
    const answer = await namesrv.request(
      createRequest(RequestCode.GET_BROKER_CLUSTER_INFO, {}),
      ANSWER_MS_MAX,
    );
    return namesOf([...(decodeClusterInfo(answer.body).brokerAddrTable.get(GROUP)?.brokerAddrs ?? [])]);
  };
  const expected = (master: string, down: string | null): Record<string, string> =>
    namesOf([
      [0, groupAddress],
      ...(group?.members ?? []).flatMap(({ id, listenAddress }, i): [number, string][] =>
        id === master || id === down ? [] : [[i + 1, listenAddress]],
      ),
    ]);
  /** Waits until the name server lists the master and its followers, and returns the master. */
  const registeredMaster = (down: string | null): Promise<string> =>
    retryUntil(async () => {
      const master = findLeader(await fetchClusterStatus(layout), GROUP);
      deepEqual(await registered(), expected(master ?? '', down));
      return master;
    }, 'the name server lists the master and its followers');

  const first = await registeredMaster(null);

  const client = await connectTo(groupAddress);
  let killed: Promise<void> | null = null;
  for (let sent = 0, after = 0; after < SENDS_MIN; sent += 1) {
    const header = encodeSendHeaderV2(headerOf(sent));
    const { code, extFields, remark } = await client.request(
      createRequest(RequestCode.SEND_MESSAGE_V2, header, Buffer.from(String(sent))),
      ANSWER_MS_MAX,
    );
    t.is(code, ResponseCode.SUCCESS, remark ?? '');
    t.is(extFields['queueOffset'], String(sent));
    if (sent === SENDS_MIN) killed = cluster.killNode(first);
    if (killed !== null) after += 1;
  }
  await killed;
  t.false(client.closed);
  await registeredMaster(first);
  client.close();
  namesrv.close();
});

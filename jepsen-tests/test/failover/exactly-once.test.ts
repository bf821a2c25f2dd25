import { DefaultMQAdmin } from '@ledgermq/client';
import {
  createRequest,
  decodeOffsetHeader,
  decodeSendResponseHeader,
  encodeMaxOffsetHeader,
  encodeSendHeaderV2,
  RequestCode,
  ResponseCode,
  SysFlag,
  type RemotingCommand,
} from '@ledgermq/protocol';
import type { LocalCluster } from '@ledgermq/cluster';
import { masterOf, startCluster, waitForCatchUp, waitForMasters } from '@ledgermq/harness/cluster';
import test from 'ava';
import { responseOf } from '../../src/cluster/node-request.ts';

const TOPIC = 'ExactlyOnce';
const BROKER = 'broker-a';

/** A send request, original or repeated, from a client that guarantees a unique key per send. */
function sendOf(uniqKey: string, body: string): RemotingCommand {
  const header = encodeSendHeaderV2({
    producerGroup: 'exactly_once',
    topic: TOPIC,
    defaultTopic: 'TBW102',
    defaultTopicQueueNums: 4,
    queueId: 1,
    sysFlag: SysFlag.UNIQ_KEY_PER_SEND,
    bornTimestamp: Date.now(),
    flag: 0,
    properties: `UNIQ_KEY\u0001${uniqKey}\u0002WAIT\u0001true\u0002`,
    reconsumeTimes: 0,
    unitMode: false,
    maxReconsumeTimes: null,
    batch: false,
    brokerName: null,
  });
  return createRequest(RequestCode.SEND_MESSAGE_V2, header, Buffer.from(body));
}

async function askMaster(cluster: LocalCluster, request: RemotingCommand): Promise<RemotingCommand> {
  const master = await masterOf(cluster, BROKER);
  const group = cluster.layout.groups.find(({ brokerName }) => brokerName === BROKER);
  const address = group?.members.find(({ id }) => id === master)?.listenAddress ?? '';
  return responseOf(address, request);
}

async function offsetOf(cluster: LocalCluster, uniqKey: string): Promise<number> {
  const response = await askMaster(cluster, sendOf(uniqKey, 'once'));
  if (response.code !== ResponseCode.SUCCESS) throw new Error(`${response.code}: ${response.remark ?? ''}`);
  return decodeSendResponseHeader(response.extFields).queueOffset;
}

test('a message sent twice with one key, before and after a failover, lies once in the queue', async (t) => {
  const cluster = await startCluster({ nodes: 3, groups: 1 }, t);
  await using admin = new DefaultMQAdmin({ namesrvAddr: cluster.namesrvAddr });
  await admin.ensureTopic(TOPIC, { queues: 2 });
  const key = 'C0A8010A1A2B18B4AAC20012D6870001';
  const other = 'C0A8010A1A2B18B4AAC20012D6870002';
  const first = await offsetOf(cluster, key);
  t.is(await offsetOf(cluster, key), first, 'the same master knows it');
  t.is(await offsetOf(cluster, other), first + 1);
  for (let round = 0; round < 2; round++) {
    const victim = await masterOf(cluster, BROKER);
    await cluster.killNode(victim);
    await waitForMasters(cluster);
    t.is(await offsetOf(cluster, key), first, 'the next master knows it');
    t.is(await offsetOf(cluster, other), first + 1);
    await cluster.startNode(victim);
    await waitForCatchUp(cluster);
  }
  const header = encodeMaxOffsetHeader({ topic: TOPIC, queueId: 1, brokerName: null, committed: null });
  const max = await askMaster(cluster, createRequest(RequestCode.GET_MAX_OFFSET, header));
  t.is(decodeOffsetHeader(max.extFields).offset, first + 2);
});

import { scratchFolder } from '@ledgermq/harness';
import { silentLogger, SystemClock, SystemRandom } from '@ledgermq/platform';
import { createRequest, decodeKvTable, freeClientPorts, RequestCode } from '@ledgermq/protocol';
import { connect, CONNECTION_DEFAULTS, freePorts, isPortFree, nodeNet } from '@ledgermq/protocol/net';
import { NodeDisk, nodeLevel } from '@ledgermq/store';
import test, { type ExecutionContext } from 'ava';
import { Broker } from '../src/broker.ts';
import { RaftReplicaHost } from '../src/node/raft-replica-host.ts';
import { brokerConfig, SHARED_DISK } from './broker-config.ts';

const HOST = '127.0.0.1';

interface Ports {
  readonly client: number;
  readonly peer?: number;
  readonly admin?: number;
  readonly namesrv?: number;
}

/** A node that knows no other, as with a properties file of RocketMQ. */
async function startNode(
  t: ExecutionContext,
  nodeId: string,
  given: Ports,
  more: object = {},
): Promise<void> {
  const free = await freePorts(HOST, 3);
  const { client, peer = free[0], admin = free[1], namesrv = free[2] } = given;
  const dataDir = scratchFolder(t);
  const config = brokerConfig({
    nodeId,
    dataDir,
    peerListen: `${HOST}:${peer}`,
    adminListen: `${HOST}:${admin}`,
    namesrvAddr: `${HOST}:${namesrv}`,
    peers: [{ id: nodeId, peerAddress: `${HOST}:${peer}` }],
    groups: [{ brokerName: nodeId, members: [{ id: nodeId, listenAddress: `${HOST}:${client}` }] }],
    store: { segmentBytes: 1_048_576, diskSpace: SHARED_DISK },
    ...more,
  });
  const ports = {
    loggers: { component: () => silentLogger },
    clock: new SystemClock(),
    random: new SystemRandom(),
  };
  const replicas = new RaftReplicaHost(config, {
    ...ports,
    disk: new NodeDisk(),
    level: nodeLevel,
    net: nodeNet,
  });
  const broker = new Broker(config, { ...ports, replicas, onFatal: (error) => t.fail(error.message) });
  t.teardown(() => broker.stop());
  await broker.start();
}

async function nodeAt(port: number): Promise<string | undefined> {
  const handler = { onFrames: () => undefined, onClose: () => undefined };
  const connection = await connect(HOST, port, CONNECTION_DEFAULTS, handler, 20_000);
  const { body } = await connection.request(createRequest(RequestCode.GET_BROKER_RUNTIME_INFO, {}), 20_000);
  connection.close();
  return decodeKvTable(body).get('nodeId');
}

for (const role of ['client', 'peer', 'admin'] as const) {
  test.serial(`a node that starts later gets its ${role} port from a VIP channel`, async (t) => {
    const [first = 0, second = 0] = await freeClientPorts(HOST, 2);
    await startNode(t, 'first', { client: first });
    t.is(await nodeAt(first - 2), 'first');
    const ports = { client: second, [role]: first - 2 };
    await startNode(t, 'second', ports, { vipChannel: false });
    t.deepEqual([await nodeAt(first), await nodeAt(ports.client)], ['first', 'second']);
    t.true(await isPortFree(HOST, second - 2));
  });
}

test.serial('the VIP channel leaves out a port that the configuration names', async (t) => {
  const [client = 0] = await freeClientPorts(HOST, 1);
  await startNode(t, 'first', { client, namesrv: client - 2 });
  t.true(await isPortFree(HOST, client - 2));
});

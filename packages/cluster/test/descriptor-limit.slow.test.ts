import { once } from 'node:events';
import { connect as connectSocket, type Socket } from 'node:net';
import test from 'ava';
import { testIf, until } from '@ledgermq/harness';
import { createRequest, encodeCommand, RequestCode, ResponseCode, splitHostPort } from '@ledgermq/protocol';
import { ANSWER_MS_MAX, connectTo, newCluster } from './cluster-fixture.ts';

const LIMIT = 256;
const onUnix = testIf(test, process.platform !== 'win32', 'ulimit');

/** Opens as many connections as the server has descriptors. With a request, each waits for its response or its refusal. */
async function idleClients(address: string, request: Buffer | null): Promise<Socket[]> {
  const sockets: Socket[] = [];
  while (sockets.length < LIMIT) {
    const socket = connectSocket(splitHostPort(address)).on('error', () => undefined);
    sockets.push(socket);
    await once(socket, 'connect');
    if (request === null) continue;
    socket.write(request);
    await new Promise((resolve) => socket.once('data', resolve).once('close', resolve));
  }
  return sockets;
}

onUnix('idle clients on all ports leave the servers the descriptors for their files', async (t) => {
  const cluster = await newCluster(t, {
    groups: 2,
    broker: { store: { segmentBytes: 1_024, snapshots: { intervalBytes: 8_192 } } },
    launcherOf: () => ['sh', '-c', `ulimit -n ${LIMIT} && exec "$@"`, 'sh'],
  });
  const { layout } = cluster;
  await cluster.start();
  const replicas = layout.groups.map(({ members }) => members[0]?.listenAddress ?? '');
  const [broker, namesrv] = [await connectTo(replicas[0] ?? ''), await connectTo(cluster.namesrvAddr)];
  const fields = { a: 'p', b: 'T', c: 'TBW102', d: '1', e: '0', f: '0', g: '1', h: '0', i: '' };
  const send = async (): Promise<number> =>
    (
      await broker.request(
        createRequest(RequestCode.SEND_MESSAGE_V2, fields, Buffer.alloc(1_024)),
        ANSWER_MS_MAX,
      )
    ).code;
  const put = async (value: string): Promise<number> =>
    (
      await namesrv.request(
        createRequest(RequestCode.PUT_KV_CONFIG, { namespace: 'N', key: 'K', value }),
        ANSWER_MS_MAX,
      )
    ).code;
  await until(async () => (await send()) === ResponseCode.SUCCESS, 'a message is stored');
  t.is(await put('before'), ResponseCode.SUCCESS);

  const sockets: Socket[] = [];
  t.teardown(() => {
    for (const socket of sockets) socket.destroy();
    broker.close();
    namesrv.close();
  });
  const request = encodeCommand(createRequest(RequestCode.GET_BROKER_CLUSTER_INFO, {}));
  for (const address of [...replicas, cluster.namesrvAddr])
    sockets.push(...(await idleClients(address, request)));
  for (const { adminAddress, peerAddress } of layout.nodes) {
    for (const address of [adminAddress, peerAddress]) sockets.push(...(await idleClients(address, null)));
  }
  for (let i = 0; i < 40; i += 1) t.is(await send(), ResponseCode.SUCCESS, 'each needs a new segment');
  t.is(await put('after'), ResponseCode.SUCCESS);
});

import test from 'ava';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { scratchFolder, testIf, until } from '@ledgermq/harness';
import {
  createRequest,
  encodeBrokerIdentityHeader,
  RequestCode,
  ResponseCode,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { ClusterError, type LocalCluster } from '../src/index.ts';
import { ANSWER_MS_MAX, connectTo, newCluster } from './cluster-fixture.ts';

const onUnix = testIf(test, process.platform !== 'win32', 'file modes');

onUnix('a local cluster has its own secret, and only brokers that know it can register', async (t) => {
  const dataDir = scratchFolder(t);
  const cluster = await newCluster(t, { dataDir });
  await cluster.start();
  const file = join(dataDir, 'config', 'cluster-secret');
  t.is(statSync(file).mode & 0o777, 0o600);
  t.regex(readFileSync(file, 'utf8'), /^[0-9a-f]{64}\n$/);

  const connection = await connectTo(cluster.namesrvAddr);
  const ask = (code: number, fields: Record<string, string>): Promise<RemotingCommand> =>
    connection.request(createRequest(code, fields), ANSWER_MS_MAX);
  // The first master creates this topic.
  const route = { topic: 'TBW102' };
  await until(
    async () => (await ask(RequestCode.GET_ROUTEINFO_BY_TOPIC, route)).code === ResponseCode.SUCCESS,
    'the node is registered',
  );
  const identity = { brokerName: 'broker-a', brokerAddr: 'x:1', clusterName: 'DefaultCluster', brokerId: 0 };
  const farewell = await ask(RequestCode.UNREGISTER_BROKER, encodeBrokerIdentityHeader(identity));
  t.is(farewell.code, ResponseCode.NO_PERMISSION);
  connection.close();
});

test('invalid settings are reported before anything starts', async (t) => {
  const cluster = await newCluster(t, { broker: { maxMesageSize: 1 } });
  const error = await t.throwsAsync(cluster.start(), { instanceOf: ClusterError });
  t.is(error.code, 'CONFIG_INVALID');
  t.regex(error.message, /maxMesageSize.*maxMessageSize/);
});

test('a name server that ended is reported by its name, and can be started again', async (t) => {
  const cluster = await newCluster(t, { ephemeral: true });
  await cluster.start();
  const ended = new Promise<string>((resolve) => cluster.onUnexpectedExit(resolve));
  const { pid } = cluster.namesrv(0);
  if (pid !== null) process.kill(pid, 'SIGKILL');
  const server = cluster.server(await ended);
  t.is(server, cluster.namesrv(0));
  await server.start();
  t.true(server.running);
  t.throws(() => cluster.server('n7'), { instanceOf: ClusterError });
});

test('an ephemeral cluster deletes no data of others', async (t) => {
  const dataDir = scratchFolder(t);
  writeFileSync(join(dataDir, 'thesis.txt'), 'mine');
  const cluster = await newCluster(t, { dataDir, ephemeral: true });
  const error = await t.throwsAsync(cluster.start(), { instanceOf: ClusterError });
  t.is(error.code, 'DATA_DIRECTORY_NOT_EMPTY');
  await cluster.stop();
  t.deepEqual(readdirSync(dataDir), ['thesis.txt']);
});

test('a second cluster with the same data fails and leaves the files of the running one alone', async (t) => {
  const dataDir = scratchFolder(t);
  const start = async (): Promise<LocalCluster> => {
    const cluster = await newCluster(t, { dataDir });
    await cluster.start();
    return cluster;
  };
  const first = await start();
  const file = join(dataDir, 'config', 'n1.json');
  const config = readFileSync(file, 'utf8');
  await t.throwsAsync(start(), { instanceOf: ClusterError, code: 'START_FAILED' });
  t.is(readFileSync(file, 'utf8'), config);
  t.true(first.node('n1').running);
});

test('only a node that was started for a test obeys its orders', async (t) => {
  const answered: boolean[] = [];
  for (const testControl of [false, true]) {
    const cluster = await newCluster(t, { testControl });
    await cluster.start();
    const node = cluster.node('n1');
    node.onMessage(() => answered.push(testControl));
    const state = { skippedMs: 0, deliveredTwice: [] };
    node.send({ type: 'test-order', id: 1, state, skips: [], subscriptions: [] });
  }
  await until(() => answered.includes(true), 'the second node answers', ANSWER_MS_MAX);
  t.deepEqual(answered, [true]);
});

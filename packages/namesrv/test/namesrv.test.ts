import { decodeRecordPage, encodeRecordPage } from '@ledgermq/access';
import {
  CAPACITIES,
  createRequest,
  decodeCapacities,
  decodeClusterInfo,
  decodeTopicList,
  decodeTopicRoute,
  laterMasterTerm,
  RequestCode,
  ResponseCode,
} from '@ledgermq/protocol';
import { connect, CONNECTION_DEFAULTS, nodeNet, type Connection } from '@ledgermq/protocol/net';
import { routeTableLimitsOf } from '../src/routes/route-limits.ts';
import test from 'ava';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Namesrv, namesrvDefaults } from '../src/index.ts';
import { parseNamesrvArgs, type NamesrvConfig } from '../src/config.ts';
import { member, permOf, quiet, registerRequest, SECRET, silent, startNamesrv } from './namesrv-fixture.ts';

for (const compressed of [false, true]) {
  test(`registration (compressed: ${compressed}), route, cluster info, and removal when the connection closes`, async (t) => {
    const { open } = await startNamesrv(t);
    const broker = await open();
    const client = await open();
    t.is((await broker.request(registerRequest(compressed), 1000)).code, ResponseCode.SUCCESS);
    const request = createRequest(RequestCode.GET_ROUTEINFO_BY_TOPIC, { topic: 'T' });
    const route = await client.request(request, 1000);
    t.is(route.body.toString().includes(' '), false);
    const { queueDatas, brokerDatas } = decodeTopicRoute(route.body);
    t.is(queueDatas[0]?.writeQueueNums, 4);
    t.is(brokerDatas[0]?.brokerAddrs.get(0), '127.0.0.1:10911');
    const cluster = await client.request(createRequest(RequestCode.GET_BROKER_CLUSTER_INFO, {}), 1000);
    t.deepEqual([...decodeClusterInfo(cluster.body).clusterAddrTable], [['C', ['broker-a']]]);
    broker.close();
    for (;;) {
      const again = await client.request(request, 1000);
      if (again.code === ResponseCode.TOPIC_NOT_EXIST) break;
    }
    client.close();
  });
}

test('topics by unit flag, and the members of a broker', async (t) => {
  const { open } = await startNamesrv(t);
  const broker = await open();
  t.teardown(() => broker.close());
  for (const [brokerName, topicSysFlag] of [
    ['broker-a', 1],
    ['broker-b', 2],
    ['broker-c', 3],
  ] as const) {
    // oxfmt-ignore
    const request = registerRequest(false, { brokerName, topicName: `T${topicSysFlag}`, topicSysFlag });
    t.is((await broker.request(request, 1000)).code, ResponseCode.SUCCESS);
  }
  const topics = async (code: number): Promise<readonly string[]> =>
    decodeTopicList((await broker.request(createRequest(code, {}), 1000)).body).topicList;
  t.deepEqual(await topics(RequestCode.GET_UNIT_TOPIC_LIST), ['T1', 'T3']);
  t.deepEqual(await topics(RequestCode.GET_HAS_UNIT_SUB_TOPIC_LIST), ['T2', 'T3']);
  t.deepEqual(await topics(RequestCode.GET_HAS_UNIT_SUB_UNUNIT_TOPIC_LIST), ['T2']);
  const members = async (clusterName: string): Promise<unknown> => {
    const request = createRequest(RequestCode.GET_BROKER_MEMBER_GROUP, {
      clusterName,
      brokerName: 'broker-a',
    });
    return JSON.parse((await broker.request(request, 1000)).body.toString());
  };
  const group = { cluster: 'C', brokerName: 'broker-a', brokerAddrs: { '0': '127.0.0.1:10911' } };
  t.deepEqual(await members('C'), { brokerMemberGroup: group });
  t.deepEqual(await members('D'), { brokerMemberGroup: { ...group, cluster: 'D', brokerAddrs: {} } });
});

test('old clients get unquoted ids, new ones quoted', async (t) => {
  const { open } = await startNamesrv(t);
  const connection = await open();
  await connection.request(registerRequest(false), 1000);
  const request = createRequest(RequestCode.GET_ROUTEINFO_BY_TOPIC, { topic: 'T' });
  const old = await connection.request({ ...request, version: 399 }, 1000);
  t.true(old.body.toString().includes('{0:"127.0.0.1:10911"}'));
  const fresh = await connection.request(request, 1000);
  t.true(fresh.body.toString().includes('{"0":"127.0.0.1:10911"}'));
  connection.close();
});

test('unknown codes, missing fields and damaged bodies get a response, and the server continues', async (t) => {
  const { open } = await startNamesrv(t);
  const connection = await open();
  t.is(
    (await connection.request(createRequest(9999, {}), 1000)).code,
    ResponseCode.REQUEST_CODE_NOT_SUPPORTED,
  );
  const noTopic = await connection.request(createRequest(RequestCode.GET_ROUTEINFO_BY_TOPIC, {}), 1000);
  t.is(noTopic.code, ResponseCode.SYSTEM_ERROR);
  t.regex(noTopic.remark ?? '', /topic/);
  const good = registerRequest(false);
  const damaged = await connection.request({ ...good, body: Buffer.from('{"topicConfigSerial') }, 1000);
  t.is(damaged.code, ResponseCode.SYSTEM_ERROR);
  t.is((await connection.request(good, 1000)).code, ResponseCode.SUCCESS);
  connection.close();
});

test('key-value settings survive a restart, and an unreadable file is quarantined', async (t) => {
  const first = await startNamesrv(t);
  const connection = await first.open();
  const put = createRequest(RequestCode.PUT_KV_CONFIG, { namespace: 'N', key: 'K', value: 'V' });
  t.is((await connection.request(put, 1000)).code, ResponseCode.SUCCESS);
  connection.close();
  await first.stop();
  const get = createRequest(RequestCode.GET_KV_CONFIG, { namespace: 'N', key: 'K' });
  const second = await startNamesrv(t, first.dataDir);
  const again = await second.open();
  t.is((await again.request(get, 1000)).extFields['value'], 'V');
  again.close();
  await second.stop();
  const file = join(first.dataDir, 'kvConfig.json');
  t.regex(readFileSync(file, 'utf8'), /"K"/);
  writeFileSync(file, '{"N": {');
  const third = await startNamesrv(t, first.dataDir);
  const last = await third.open();
  t.is((await last.request(get, 1000)).code, ResponseCode.QUERY_NOT_FOUND);
  last.close();
});

test('only request 327 restores the write permission of a broker, no registration or restart does', async (t) => {
  const wipe = createRequest(RequestCode.WIPE_WRITE_PERM_OF_BROKER, { brokerName: 'broker-a' });
  const first = await startNamesrv(t);
  const connection = await first.open();
  const withTerm = registerRequest(false);
  const registration = { ...withTerm, extFields: { ...withTerm.extFields, raftTerm: '3' } };
  await connection.request(registration, 1000);
  const wiped = await connection.request(wipe, 1000);
  t.is(wiped.extFields['wipeTopicCount'], '1');
  t.is(await permOf(connection), 4);
  await connection.request(registration, 1000);
  t.is(await permOf(connection), 4);
  connection.close();
  await first.stop();
  const second = await startNamesrv(t, first.dataDir);
  const again = await second.open();
  await again.request(registration, 1000);
  t.is(await permOf(again), 4);
  const added = await again.request(
    createRequest(RequestCode.ADD_WRITE_PERM_OF_BROKER, { brokerName: 'broker-a' }),
    1000,
  );
  t.is(added.extFields['addTopicCount'], '1');
  t.is(await permOf(again), 6);
  again.close();
});

test('write permissions of unknown brokers are not stored', async (t) => {
  const { open, dataDir } = await startNamesrv(t);
  const connection = await open();
  const wipe = createRequest(RequestCode.WIPE_WRITE_PERM_OF_BROKER, { brokerName: 'broker-x' });
  t.is((await connection.request(wipe, 1000)).extFields['wipeTopicCount'], '0');
  t.false(existsSync(join(dataDir, 'kvConfig.json')));
  connection.close();
});

test('settings have a total size limit, and deleting some makes room', async (t) => {
  const { open } = await startNamesrv(t);
  const connection = await open();
  const put = (key: string): Promise<{ readonly code: number }> =>
    connection.request(
      createRequest(RequestCode.PUT_KV_CONFIG, { namespace: 'N', key, value: 'v'.repeat(60_000) }),
      5000,
    );
  const codes: number[] = [];
  for (let i = 0; i < 18; i++) codes.push((await put(`k${i}`)).code);
  t.deepEqual(codes, [...Array<number>(17).fill(0), 1]);
  t.is((await put('k0')).code, 0, 'what is there may be put again');
  await connection.request(createRequest(RequestCode.DELETE_KV_CONFIG, { namespace: 'N', key: 'k0' }), 1000);
  t.is((await put('k17')).code, 0);
  connection.close();
});

test('with a cluster secret only members can register, whatever term others send', async (t) => {
  const { open } = await startNamesrv(t, undefined, { clusterSecret: SECRET });
  const good = registerRequest(false);
  const stranger = await open();
  const enormous = { ...good, extFields: { ...good.extFields, raftTerm: '999999999999999' } };
  const stolen = { ...enormous.extFields, brokerAddr: '10.6.6.6:10911' };
  const refused = await stranger.request({ ...enormous, extFields: stolen }, 1000);
  t.is(refused.code, ResponseCode.NO_PERMISSION);
  t.regex(refused.remark ?? '', /--register-from/);
  const broker = await member(open);
  const own = { ...good, extFields: { ...good.extFields, raftTerm: '3' } };
  t.is((await broker.request(own, 1000)).code, ResponseCode.SUCCESS);
  const identity = { brokerName: 'broker-a', brokerAddr: '127.0.0.1:10911', clusterName: 'C', brokerId: '0' };
  for (const code of [RequestCode.UNREGISTER_BROKER, RequestCode.QUERY_DATA_VERSION]) {
    t.is((await stranger.request(createRequest(code, identity), 1000)).code, ResponseCode.NO_PERMISSION);
  }
  t.is(await permOf(stranger), 6, 'reading is free');
  stranger.close();
  broker.close();
});

test('a restored group and its original neither replace nor fence each other', async (t) => {
  const original = { brokerAddr: '127.0.0.1:1', raftTerm: '3' };
  const restored = { brokerAddr: '127.0.0.1:2', raftTerm: String(2 ** 36 + 3), restoreId: 'a' };
  const recoveredCopy = { brokerAddr: '127.0.0.1:3', raftTerm: String(2 ** 36 + 2 ** 28), restoreId: 'b' };
  const connection = await (await startNamesrv(t)).open();
  t.teardown(() => connection.close());
  const masters: Record<string, string>[] = [original, restored, recoveredCopy];
  for (const [at, first] of masters.entries()) {
    const request = registerRequest(false, { brokerName: `broker-${at}` });
    const register = (fields: Record<string, string>): ReturnType<Connection['request']> =>
      connection.request({ ...request, extFields: { ...request.extFields, ...fields } }, 1000);
    t.is((await register(first)).code, ResponseCode.SUCCESS);
    for (const other of masters.filter((one) => one !== first)) {
      const { remark } = await register(other);
      t.regex(remark ?? '', /registered by another cluster/);
      t.is(laterMasterTerm(remark), null);
    }
    const slave = { brokerAddr: '127.0.0.1:4', brokerId: '1' };
    t.not((await register({ ...slave, restoreId: 'c' })).code, ResponseCode.SUCCESS);
    t.is((await register(slave)).code, ResponseCode.SUCCESS, 'an empty slave has no id');
    const successor = { ...first, brokerAddr: '127.0.0.1:5', raftTerm: String(2 ** 37) };
    t.is((await register(successor)).code, ResponseCode.SUCCESS);
    t.is(laterMasterTerm((await register(first)).remark), 2 ** 37, 'its own successor fences it');
  }
});

test('brokers and tools without a secret can be allowed by address', async (t) => {
  const put = createRequest(RequestCode.PUT_KV_CONFIG, { namespace: 'N', key: 'K', value: 'V' });
  const cases: [Partial<NamesrvConfig>, number, number][] = [
    [{}, ResponseCode.NO_PERMISSION, ResponseCode.SUCCESS],
    [{ adminFrom: ['10.0.0.0/8'] }, ResponseCode.NO_PERMISSION, ResponseCode.NO_PERMISSION],
    [{ adminFrom: [], registerFrom: ['127.0.0.1'] }, ResponseCode.SUCCESS, ResponseCode.NO_PERMISSION],
  ];
  for (const [change, registers, administers] of cases) {
    const { open } = await startNamesrv(t, undefined, { clusterSecret: SECRET, ...change });
    const connection = await open();
    t.is((await connection.request(registerRequest(false), 1000)).code, registers);
    t.is((await connection.request(put, 1000)).code, administers);
    connection.close();
  }
});

test('users are relayed in pages, and only between nodes that have proved the secret', async (t) => {
  const cells = [{ key: 'exists', stamp: 1, revision: 0, value: '' }];
  const records = Array.from({ length: 3_000 }, (_, i) => ({ name: `user${i}`, cells }));
  const exchange = (connection: Connection, count: number, more = false) => {
    const body = encodeRecordPage({ records: records.slice(0, count), more, ready: count > 0 });
    return connection.request(createRequest(RequestCode.LEDGERMQ_EXCHANGE_USERS, {}, body), 5_000);
  };
  for (const change of [{}, { clusterSecret: SECRET, registerFrom: ['127.0.0.1'] }]) {
    const stranger = await (await startNamesrv(t, undefined, change)).open();
    t.like(await exchange(stranger, 1), { code: ResponseCode.NO_PERMISSION, body: Buffer.alloc(0) });
    stranger.close();
  }
  const { open } = await startNamesrv(t, undefined, { clusterSecret: SECRET });
  const [one, other] = [await member(open), await member(open)];
  t.false(decodeRecordPage((await exchange(one, 1, true)).body).ready);
  await exchange(one, records.length);
  const first = decodeRecordPage((await exchange(other, 0)).body);
  const second = decodeRecordPage((await exchange(other, 0)).body);
  t.deepEqual([first.more, second.more, second.ready], [true, false, true]);
  t.deepEqual([...first.records, ...second.records], records);
  one.close();
  other.close();
});

test('a restored cluster shares users and routes with unrelated clusters, but not with its original', async (t) => {
  const connection = await member((await startNamesrv(t, undefined, { clusterSecret: SECRET })).open);
  t.teardown(() => connection.close());
  const accepts = async (
    request: ReturnType<typeof createRequest>,
    fields: Record<string, string>,
  ): Promise<boolean> =>
    (await connection.request({ ...request, extFields: { ...request.extFields, ...fields } }, 1_000)).code ===
    ResponseCode.SUCCESS;
  const users = createRequest(
    RequestCode.LEDGERMQ_EXCHANGE_USERS,
    {},
    encodeRecordPage({ records: [], more: false, ready: false }),
  );
  const original = { activeGroups: 'broker-a=true&retired=false' };
  const restored = { restoreId: 'a', haServerAddr: '127.0.0.1:2', brokerAddr: '127.0.0.1:3' };
  t.true(await accepts(registerRequest(false), original));
  t.false(await accepts(registerRequest(false, { brokerName: 'retired' }), restored));
  for (const request of [users, registerRequest(false, { brokerName: 'other' })]) {
    t.false(await accepts(request, { ...restored, activeGroups: 'broker-a=false&other=true' }));
    t.true(await accepts(request, { ...restored, activeGroups: 'other=true' }));
  }
  t.true(await accepts(users, original));
});

test('settings are stored on the given disk, and no other is accessed', async (t) => {
  const dataDir = join(tmpdir(), `namesrv-${process.pid}-that-is-never-made`);
  const saved: string[] = [];
  const kvStore = {
    load: () => ({ value: { N: { K: 'V' } }, quarantined: null }),
    save: (value: unknown) => void saved.push(JSON.stringify(value)),
  };
  const config = { ...namesrvDefaults, listen: '127.0.0.1:0', dataDir };
  const namesrv = new Namesrv(config, silent, { net: nodeNet, kvStore });
  t.teardown(() => namesrv.stop());
  const port = await namesrv.start();
  const connection = await connect('127.0.0.1', port, CONNECTION_DEFAULTS, quiet, 1000);
  const get = createRequest(RequestCode.GET_KV_CONFIG, { namespace: 'N', key: 'K' });
  t.is((await connection.request(get, 1000)).extFields['value'], 'V');
  const put = createRequest(RequestCode.PUT_KV_CONFIG, { namespace: 'N', key: 'K', value: 'W' });
  await connection.request(put, 1000);
  t.deepEqual(saved, ['{"N":{"K":"W"}}']);
  t.false(existsSync(dataDir));
  connection.close();
});

test('a change that cannot be saved has no effect, and its repetition saves it', async (t) => {
  const saved: string[] = [];
  let full = true;
  const kvStore = {
    load: () => ({ value: { N: { K: 'V' } }, quarantined: null }),
    save: (value: unknown) => {
      if (full) throw new Error('ENOSPC: no space left on device');
      saved.push(JSON.stringify(value));
    },
  };
  const config = { ...namesrvDefaults, listen: '127.0.0.1:0' };
  const warnings: string[] = [];
  const logger = { ...silent, warn: (fields: object) => void warnings.push(JSON.stringify(fields)) };
  const namesrv = new Namesrv(config, logger, { net: nodeNet, kvStore });
  t.teardown(() => namesrv.stop());
  const connection = await connect('127.0.0.1', await namesrv.start(), CONNECTION_DEFAULTS, quiet, 1000);
  t.teardown(() => connection.close());
  const ask = (code: number, fields = {}, body = '') =>
    connection.request(createRequest(code, fields, Buffer.from(body)), 1000);
  const key = { namespace: 'N', key: 'K' };
  for (const attempt of ['first', 'repeated']) {
    t.regex((await ask(RequestCode.PUT_KV_CONFIG, { ...key, value: 'W' })).remark ?? '', /ENOSPC/, attempt);
    t.regex((await ask(RequestCode.DELETE_KV_CONFIG, key)).remark ?? '', /ENOSPC/, attempt);
  }
  t.is(warnings.filter((line) => line.includes('ENOSPC')).length, 2, 'each kind of request is logged once');
  t.regex(
    (await ask(RequestCode.UPDATE_NAMESRV_CONFIG, {}, 'orderMessageEnable=true')).remark ?? '',
    /ENOSPC/,
  );
  t.regex((await ask(RequestCode.GET_NAMESRV_CONFIG)).body.toString(), /orderMessageEnable=false/);
  t.is((await ask(RequestCode.GET_KV_CONFIG, key)).extFields['value'], 'V');
  full = false;
  t.is((await ask(RequestCode.PUT_KV_CONFIG, { ...key, value: 'W' })).code, 0);
  t.deepEqual(saved, ['{"N":{"K":"W"}}']);
});

test('all errors in the arguments are reported together', (t) => {
  t.is(parseNamesrvArgs(['--listen', '127.0.0.1:9999']).listen, '127.0.0.1:9999');
  const error = t.throws(() => parseNamesrvArgs(['--listen', 'x', '--nonsense', '1', '--data']));
  for (const option of ['--listen', '--nonsense', '--data']) t.true(error.message.includes(option), option);
  const { registerFrom, adminFrom } = parseNamesrvArgs([
    '--register-from',
    '10.0.0.7, ::1',
    '--admin-from',
    '',
  ]);
  t.deepEqual([registerFrom, adminFrom], [['10.0.0.7', '::1'], []]);
  for (const wrong of ['10.0.0.0/33', 'host', '10.0.0.0/x', '::1/129']) {
    t.throws(() => parseNamesrvArgs(['--admin-from', wrong]), { message: /--admin-from/ });
  }
});

test('without --listen the server accepts only local connections, unless the environment specifies otherwise', (t) => {
  const listenOf = (args: string[], LEDGERMQ_NAMESRV_LISTEN?: string): string =>
    parseNamesrvArgs(args, { LEDGERMQ_NAMESRV_LISTEN }).listen;
  t.is(listenOf([]), '127.0.0.1:9876');
  t.is(listenOf([], '0.0.0.0:9876'), '0.0.0.0:9876');
  t.is(listenOf(['--listen', '[::1]:9999'], '0.0.0.0:9876'), '[::1]:9999');
  t.throws(() => listenOf([], 'nonsense'), { message: /LEDGERMQ_NAMESRV_LISTEN.*nonsense/ });
});

test('the limit of topics follows the memory or the setting, and tools learn when it is nearly reached', async (t) => {
  t.deepEqual(
    [2 ** 28, 2 ** 31, Infinity].map((bytes) => routeTableLimitsOf(0, bytes).topicsMax),
    [200_000, 524_288, 1_000_000],
  );
  const { open } = await startNamesrv(t, undefined, { topicsMax: 1 });
  const connection = await open();
  const reported = async (): Promise<unknown> => {
    const request = createRequest(RequestCode.GET_BROKER_CLUSTER_INFO, {});
    return decodeCapacities((await connection.request(request, 1000)).extFields[CAPACITIES]);
  };
  t.deepEqual(await reported(), []);
  await connection.request(registerRequest(false), 1000);
  t.deepEqual(await reported(), [{ kind: 'routed-topics', used: 1, max: 1 }]);
});

import { createCertificates } from '@ledgermq/cluster';
import { runCli, scratchFolder, until } from '@ledgermq/harness';
import { createCluster } from '@ledgermq/harness/cluster';
import {
  createRequest,
  RequestCode,
  ResponseCode,
  signCommand,
  type Credentials,
  type RemotingCommand,
} from '@ledgermq/protocol';
import test from 'ava';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { connectTo } from './connect-to.ts';

const MARK = 'MARKED';
const ROOT = { accessKey: 'root', secretKey: `${MARK}-initial` };
const TOKEN = `${MARK}-token-of-the-admin-port`;
const TIMEOUT_MS = 10_000;

type Entry = Readonly<Record<string, unknown>>;

function basic({ accessKey, secretKey }: Credentials): string {
  return Buffer.from(`${accessKey}:${secretKey}`).toString('base64');
}

function entriesIn(file: string): Entry[] {
  const lines = readFileSync(file, 'utf8').split('\n');
  return lines.filter((line) => line.includes('"audit":')).map((line) => JSON.parse(line) as Entry);
}

test('no secret appears in logs, audit log, responses, metrics, status, data or printed configuration', async (t) => {
  const dataDir = scratchFolder(t);
  const [configDir, auditLogFile] = [join(dataDir, 'config'), join(dataDir, 'audit', 'n1.log')];
  const [configFile, secretFile] = [join(configDir, 'n1.json'), join(configDir, 'cluster-secret')];
  mkdirSync(configDir);
  writeFileSync(secretFile, `${MARK}-secret-of-the-cluster\n`);
  const cluster = await createCluster(
    {
      ...{ nodes: 1, groups: 1, gateway: true, dataDir, logLevel: 'trace', tls: { mode: 'permissive' } },
      broker: {
        ...{ authenticationEnabled: true, authorizationEnabled: true, adminToken: TOKEN, auditLogFile },
        initAuthenticationUser: { username: ROOT.accessKey, password: ROOT.secretKey },
      },
    },
    t,
  );
  await cluster.start();
  const { layout } = cluster;
  const [gateway, admin] = [layout.groups[0]?.advertisedAddress ?? '', layout.nodes[0]?.adminAddress ?? ''];
  const outputs = new Map<string, string>();
  const keep = (source: string, text: string): void => void outputs.set(`${source} #${outputs.size}`, text);

  const ask = async (
    address: string,
    request: RemotingCommand,
    credentials: Credentials = ROOT,
  ): Promise<number> => {
    const connection = await connectTo(address);
    const { code, remark, extFields, body } = await connection.request(
      signCommand(request, credentials),
      TIMEOUT_MS,
    );
    connection.close();
    keep(`request ${request.code}`, `${remark} ${JSON.stringify(extFields)} ${body.toString()}`);
    return code;
  };
  const change = (code: number, body: string): Promise<number> =>
    ask(gateway, createRequest(code, { username: 'alice', subject: 'User:alice' }, Buffer.from(body)));
  const topics = createRequest(RequestCode.GET_ALL_TOPIC_CONFIG, {});
  await until(async () => (await ask(gateway, topics)) === ResponseCode.SUCCESS, 'the gateway has a master');

  const alice = { accessKey: 'alice', secretKey: `${MARK}-second` };
  const entries = [{ resource: 'Cluster:*', actions: ['Get'], decision: 'Allow' }];
  t.is(await change(RequestCode.AUTH_CREATE_USER, `{"password":"${MARK}-first"}`), 0);
  t.is(
    await change(
      RequestCode.AUTH_UPDATE_USER,
      `{"password":"${alice.secretKey}","keepPreviousPassword":true}`,
    ),
    0,
  );
  t.is(await change(RequestCode.AUTH_CREATE_ACL, JSON.stringify({ policies: [{ entries }] })), 0);
  for (const body of [
    `{"password":${MARK}}`,
    `{"password":["${MARK}"]}`,
    `{"password":"${MARK}\\n"}`,
    `["${MARK}"]`,
    `"${MARK}"`,
  ])
    t.not(await change(RequestCode.AUTH_UPDATE_USER, body), 0);
  for (const text of [
    `adminToken=${TOKEN}`,
    `clusterSecret=${MARK}`,
    `adminToken＝${TOKEN}`,
    `initAuthenticationUser={"password":"${MARK}"}`,
  ]) {
    t.not(await change(RequestCode.UPDATE_BROKER_CONFIG, text), 0);
    t.not(
      await ask(cluster.namesrvAddr, createRequest(RequestCode.UPDATE_NAMESRV_CONFIG, {}, Buffer.from(text))),
      0,
    );
  }
  const swapped = { accessKey: ROOT.secretKey, secretKey: ROOT.accessKey };
  for (const code of [
    RequestCode.GET_BROKER_CONFIG,
    RequestCode.GET_BROKER_RUNTIME_INFO,
    RequestCode.AUTH_LIST_USER,
    RequestCode.AUTH_GET_USER,
  ]) {
    const request = createRequest(code, { username: 'root' });
    t.is(await ask(gateway, request, alice), 0);
    t.is(await ask(gateway, request, swapped), ResponseCode.NO_PERMISSION);
  }
  t.is(await ask(gateway, createRequest(RequestCode.GET_BROKER_CONFIG, {})), 0);
  t.is(await ask(cluster.namesrvAddr, createRequest(RequestCode.GET_NAMESRV_CONFIG, {})), 0);

  const authorizations = [
    `Bearer ${TOKEN}`,
    `Bearer ${TOKEN}x`,
    ...[ROOT, alice, swapped].map((one) => `Basic ${basic(one)}`),
  ];
  for (const authorization of authorizations) {
    for (const path of ['/status', '/metrics', '/readyz', '/unknown', '/groups/broker-a/upgrade']) {
      const order = path.startsWith('/groups') ? { method: 'POST', body: '{}' } : {};
      const response = await fetch(`http://${admin}${path}`, {
        headers: { authorization, 'content-type': 'application/json' },
        ...order,
      });
      keep(path, await response.text());
    }
  }
  keep(
    'metrics of the gateway',
    await (await fetch(`http://${layout.gatewayMetricsAddress}/metrics`)).text(),
  );

  const run = async (
    args: readonly string[],
    { accessKey, secretKey }: Credentials = ROOT,
  ): Promise<string> => {
    const env = {
      LEDGERMQ_ACCESS_KEY: accessKey,
      LEDGERMQ_SECRET_KEY: secretKey,
      NAMESRV_ADDR: cluster.namesrvAddr,
    };
    const { code, stdout, stderr } = await runCli(args, { env });
    keep(args.join(' '), stdout + stderr);
    return `${code} ${stdout}${stderr}`;
  };
  const { key, ca } = await createCertificates(join(configDir, 'tls'));
  t.regex(
    await run(['mode', 'broker-a', 'classic-async', '--yes', '--tls-ca', ca], alice),
    /^1 .*User:alice needs Update on Cluster:/s,
  );
  t.regex(await run(['broker', '-c', configFile, '-p']), /^0 .*"adminToken": "\(not shown\)"/s);
  t.regex(await run(['namesrv', '--cluster-secret-file', secretFile, '-p']), /^0 /);
  // Files with secrets in the place of others.
  const config = JSON.parse(readFileSync(configFile, 'utf8')) as object;
  for (const wrong of [
    { tls: { cert: key, key: secretFile } },
    { migrateAuthFromV1Enabled: true, aclFile: configFile },
  ]) {
    writeFileSync(join(configDir, 'wrong.json'), JSON.stringify({ ...config, ...wrong }));
    t.regex(await run(['broker', '-c', join(configDir, 'wrong.json')]), /^2 /);
  }
  await cluster.stop();

  const audited = entriesIn(auditLogFile);
  t.like(
    audited.filter(({ request }) => request === 'AUTH_CREATE_USER'),
    [{ user: 'root', client: '127.0.0.1', resource: 'User:alice', outcome: 'done' }],
  );
  t.like(
    audited.find(({ request }) => request === 'POST /groups/:brokerName/mode'),
    { user: 'alice', client: '127.0.0.1', outcome: 'refused' },
  );
  t.true(audited.some(({ audit }) => audit === 'suppressed'));
  t.is(entriesIn(join(dataDir, 'logs', 'n1.log')).length, audited.length);
  for (const file of readdirSync(dataDir, { recursive: true, withFileTypes: true })) {
    const path = join(file.parentPath, file.name);
    if (file.isFile() && !path.startsWith(configDir + sep)) keep(path, readFileSync(path, 'latin1'));
  }
  const keyLines = readFileSync(key, 'utf8').split('\n').slice(2, -2);
  t.not(keyLines.length, 0);
  const secrets = [MARK, ...[ROOT, alice, swapped].map(basic), ...keyLines];
  const leaks = [...outputs].flatMap(([source, text]) =>
    secrets
      .filter((secret) => text.includes(secret))
      .map((secret) => `${source}: ${text.slice(Math.max(0, text.indexOf(secret) - 150)).slice(0, 200)}`),
  );
  t.deepEqual(leaks, []);
});

import { readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { AccessDeniedException, Consumer, Producer, type Credentials } from '@ledgermq/client';
import { portsWithTls } from '@ledgermq/client/internal';
import { runCli, scratchFolder, startCli, type Program, type RunResult } from '@ledgermq/harness';
import { freePortOfUp } from '@ledgermq/harness/cluster';
import { createRequest, RequestCode, signCommand } from '@ledgermq/protocol';
import { connect, CONNECTION_DEFAULTS } from '@ledgermq/protocol/net';
import test from 'ava';

const data = scratchFolder();
const adminFile = join(data, 'config', 'admin-credentials.json');
let port = 0;
let up: Program;
/** The variables that `up` tells its user to export. */
let env: Record<string, string> = {};
let welcome = '';

async function start(...options: string[]): Promise<void> {
  const shape = ['--nodes', '1', '--groups', '2', '--port', String(port), '--data', data];
  up = startCli(['up', ...shape, ...options]);
  await up.printed(/^Press Ctrl-C/);
  welcome = up.stdout;
  env = Object.fromEntries(
    [...welcome.matchAll(/export (\w+)=(\S+)/g)].map(([, name = '', value = '']) => [name, value]),
  );
}

function run(line: string, more: Record<string, string> = {}): Promise<RunResult> {
  return runCli(line.split(' '), { env: { ...env, ...more } });
}

function keysIn(file: string): Credentials {
  return JSON.parse(readFileSync(file, 'utf8')) as Credentials;
}

function optionsOf(credentials: Credentials) {
  const tls = { ca: readFileSync(env['LEDGERMQ_TLS_CA'] ?? '', 'utf8') };
  return { namesrvAddr: env['NAMESRV_ADDR'], tls, credentials, logger: false } as const;
}

/** To a queue of each broker group. */
async function send(credentials: Credentials): Promise<void> {
  await using producer = new Producer('shop', optionsOf(credentials));
  for (const brokerName of ['broker-a', 'broker-b'])
    await producer.send({
      topic: 'orders',
      body: 'order',
      messageQueue: { topic: 'orders', brokerName, queueId: 0 },
    });
}

const DENIED = { instanceOf: AccessDeniedException };
const shopFile = join(data, 'shop.json');

test.before(async () => {
  port = await freePortOfUp();
  await start('--secure');
});

test.after.always(async () => {
  await up.stop('SIGTERM');
  rmSync(data, { recursive: true, force: true });
});

test.serial('the first request after "is ready" is served', async (t) => {
  const { tls, credentials } = optionsOf(keysIn(adminFile));
  const net = portsWithTls(tls).net;
  const handlers = { onFrames(): void {}, onClose(): void {} };
  const connection = await connect('127.0.0.1', port, CONNECTION_DEFAULTS, handlers, 5_000, null, net);
  t.teardown(() => connection.close());
  const request = signCommand(createRequest(RequestCode.GET_NAMESRV_CONFIG, {}), credentials);
  t.like(await connection.request(request, 5_000), { code: 0 });
});

test.serial('a console that cannot start fails its requests, and the next request tries again', async (t) => {
  const url = /http:\/\/127\.0\.0\.1:\d+/.exec(welcome)?.[0] ?? '';
  const get = (): Promise<Response> => fetch(`${url}/livez`, { signal: AbortSignal.timeout(20_000) });
  const ca = env['LEDGERMQ_TLS_CA'] ?? '';
  renameSync(ca, `${ca}.away`);
  await t.throwsAsync(
    get().finally(() => renameSync(`${ca}.away`, ca)),
    { message: 'fetch failed' },
  );
  t.is((await get()).status, 200);
});

test.serial('other accounts cannot enter the directories of the servers', (t) => {
  const folders = readdirSync(data, { withFileTypes: true }).filter((one) => one.isDirectory());
  const names = [...folders.map(({ name }) => name), join('n1', 'broker-a')];
  t.deepEqual(
    names.filter((name) => (statSync(join(data, name)).mode & 0o077) !== 0 && name !== 'config'),
    [],
  );
});

test.serial('up says in words why a node does not start, and its new directory is private', async (t) => {
  const base = await freePortOfUp();
  const other = join(data, 'other');
  const { code, stderr } = await run(`up --nodes 1 --groups 1 --port ${base} --data ${other}`, {
    LEDGERMQ_GROUP_THREADS: 'many',
  });
  t.is(code, 1);
  t.regex(stderr, /LEDGERMQ_GROUP_THREADS: groupThreads must be .*, not "many"/);
  t.notRegex(stderr, /"level"/);
  t.is(statSync(other).mode & 0o777, 0o700);
});

test.serial('up --secure admits only those who follow what it prints', async (t) => {
  t.is(statSync(adminFile).mode & 0o777, 0o600);
  t.false(welcome.includes(keysIn(adminFile).secretKey));
  t.like(await run('topics create orders'), { code: 0 });
  t.like(await run('status'), { code: 0 });
  t.regex(
    (await run('topics delete orders --yes', { LEDGERMQ_CREDENTIALS_FILE: '' })).stderr,
    /access denied.*--credentials/,
  );
  t.regex((await run('status', { LEDGERMQ_TLS_CA: '' })).stderr, /TLS.*--tls-ca/);
  t.regex((await run('users update admin --disable')).stderr, /only Super user/);
});

test.serial('a user can do what was granted, on every broker group and at once', async (t) => {
  t.like(await run(`users create shop --output ${shopFile}`), { code: 0 });
  t.is(statSync(shopFile).mode & 0o777, 0o600);
  const { stderr } = await run(`send orders x --credentials ${shopFile}`);
  const [, remedy = ''] = /lacks the permission Pub on Topic:orders.*`ledgermq (.*)`/.exec(stderr) ?? [
    stderr,
  ];
  t.like(await run(remedy), { code: 0 });
  await send(keysIn(shopFile));
  t.regex((await run(`users create other --credentials ${shopFile}`)).stderr, /access denied/);

  await using consumer = new Consumer('billing', {
    ...optionsOf(keysIn(shopFile)),
    consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET',
  });
  const received = new Promise((resolve) =>
    consumer.subscribe('orders', '*', ({ body }) => resolve(body.toString())),
  );
  await t.throwsAsync(consumer.start(), DENIED);
  const { json } = await run('acl grant shop Sub Topic:orders Group:billing --json');
  t.like(json, [{ actions: ['Pub', 'Sub'] }, { actions: ['Sub'] }]);
  await consumer.start();
  t.is(await received, 'order');
});

test.serial(
  'acl check names the entry that decides, and a revocation names one that still allows',
  async (t) => {
    await run('acl grant shop Pub Topic:order*');
    t.regex(
      (await run('acl revoke shop Pub Topic:orders')).stderr,
      /still has access.*Allow Pub on Topic:order\*/,
    );
    t.regex((await run('acl deny shop Pub Topic:orders')).stderr, /only one entry per resource/);
    await run('acl deny shop Pub Topic:orders --replace --from 127.0.0.0/8');
    await t.throwsAsync(send(keysIn(shopFile)), DENIED);
    t.regex((await run('acl check shop Pub Topic:orders')).stderr, /add --from/);
    t.like(await run('acl check shop Pub Topic:orders --from 127.0.0.1'), {
      code: 1,
      stdout:
        'shop may not Pub Topic:orders: the entry "Deny Pub on Topic:orders from 127.0.0.0/8" decides\n',
    });
    t.like(await run('acl check shop pub Topic:orders --from 10.0.0.1'), { code: 0 });
    t.regex((await run('acl check shop Pub Topic:%RETRY%billing')).stdout, /^shop may Sub Group:billing/);
    t.regex((await run('acl revoke shop Pub Topic:orders')).stderr, /has no entry/);
    t.like(await run('acl revoke shop Pub Topic:orders --deny'), { code: 0 });
    t.like((await run('acl list --json')).json, [
      { resource: 'Group:billing' },
      { resource: 'Topic:order*' },
    ]);
  },
);

test.serial(
  'the first send to a topic creates it on all broker groups, without the permission Create',
  async (t) => {
    t.like(await run(`send order-changes x --credentials ${shopFile}`), { code: 0 });
    t.like((await run('topics list --json')).json, [
      { topic: 'order-changes', brokerNames: ['broker-a', 'broker-b'] },
    ]);
  },
);

test.serial('both secret keys are valid during a rotation, and only then', async (t) => {
  const before = keysIn(shopFile);
  t.regex((await run(`users rotate shop --output ${adminFile}`)).stderr, /does not hold the keys of shop/);
  await run(`users rotate shop --output ${shopFile}`);
  await Promise.all([before, keysIn(shopFile)].map(send));
  const { stdout, json } = await run('users list --json');
  t.like(json, [{ username: 'admin' }, { username: 'shop', secrets: 2 }]);
  t.notRegex(stdout, /password/);
  await run('users rotate shop --finish');
  await t.throwsAsync(send(before), DENIED);
});

test.serial('the cluster stays secure without the flag, also if the keys were moved', async (t) => {
  await up.stop('SIGTERM');
  const moved = join(data, 'moved.json');
  renameSync(adminFile, moved);
  // As an editor on Windows saves it.
  writeFileSync(moved, `\uFEFF${readFileSync(moved, 'utf8').replaceAll('\n', '\r\n')}`);
  await start();
  await t.throwsAsync(send({ accessKey: 'shop', secretKey: 'wrong' }), DENIED);
  await send(keysIn(shopFile));
  t.like(await run(`users delete shop --yes --credentials ${moved}`), { code: 0 });
  await t.throwsAsync(send(keysIn(shopFile)), DENIED);
});

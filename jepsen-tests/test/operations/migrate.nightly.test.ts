// A second LedgerMQ cluster stands in for RocketMQ here. `npm run interop:migrate` replaces the real one.
import { Admin, DefaultMQProducer, Worker } from '@ledgermq/client';
import { Administration, Cluster } from '@ledgermq/client/internal';
import type { ClusterLayout } from '@ledgermq/cluster';
import { LEDGERMQ, scratchFolder, until, type RunResult } from '@ledgermq/harness';
import { startCluster, waitForMasters, type TestCluster } from '@ledgermq/harness/cluster';
import { freeClientPorts } from '@ledgermq/protocol';
import test, { type ExecutionContext } from 'ava';
import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { CheckedLoad } from './checked-load.ts';
import { operatorWith } from './operator.ts';
import { environmentOf } from '../../src/cluster/first-user.ts';

const REFRESH_MS = 300;

/** Like RocketMQ's, it has no cluster secret. */
async function startOpenNameServer(t: ExecutionContext, folder: string): Promise<string> {
  const address = `127.0.0.1:${(await freeClientPorts('127.0.0.1', 1)).join()}`;
  const args = [LEDGERMQ, 'namesrv', '--listen', address, '--data', folder];
  const child = spawn(process.execPath, args, { stdio: 'ignore' });
  t.teardown(() => void child.kill('SIGKILL'));
  return address;
}

function startNamed(t: ExecutionContext, brokerName: string, extraNamesrvAddr = ''): Promise<TestCluster> {
  const arrange = (layout: ClusterLayout): ClusterLayout => ({
    ...layout,
    groups: layout.groups.map((group) => ({ ...group, brokerName })),
  });
  return startCluster({ nodes: 1, groups: 1, arrange, broker: { extraNamesrvAddr } }, t);
}

interface Clusters {
  readonly folder: string;
  readonly state: string;
  /** Of the cluster that is replaced. */
  readonly namesrvAddr: string;
  readonly old: TestCluster;
  readonly next: TestCluster;
  readonly routes: Cluster;
  readonly load: CheckedLoad;
  readonly migrate: (args: readonly string[]) => Promise<RunResult>;
  readonly change: (args: readonly string[], interruptAt?: RegExp) => Promise<RunResult>;
  readonly succeeds: (...args: string[]) => Promise<RunResult['json'][number] | undefined>;
  /** The brokers to which producers send. */
  readonly writable: () => Promise<string[]>;
}

/** The leases of a consumer group cannot be moved, so the load pulls. */
async function startClusters(
  t: ExecutionContext,
  orderBy: 'queue locks' | 'nothing' = 'nothing',
): Promise<Clusters> {
  t.timeout(180_000);
  const folder = scratchFolder(t);
  const namesrvAddr = await startOpenNameServer(t, folder);
  const [old, next] = await Promise.all([startNamed(t, 'old', namesrvAddr), startNamed(t, 'new')]);
  const state = join(folder, 'state.json');
  const migrate = (args: readonly string[], interruptAt?: RegExp): Promise<RunResult> =>
    operatorWith(t, environmentOf(next)).attempt(['migrate', ...args, '--json'], interruptAt);
  const change = (args: readonly string[], interruptAt?: RegExp): Promise<RunResult> =>
    migrate([...args, '--state', state, '--yes', '--route-refresh', '1500ms'], interruptAt);
  const succeeds = async (...args: string[]): Promise<RunResult['json'][number] | undefined> => {
    const { code, stderr, json } = await change(args);
    t.is(code, 0, stderr);
    return json[0];
  };
  const routes = new Cluster([namesrvAddr]);
  t.teardown(() => routes[Symbol.dispose]());
  const writable = async (): Promise<string[]> => [
    ...new Set((await routes.routes.refresh('orders'))?.publishQueues.map(({ brokerName }) => brokerName)),
  ];
  const intervals = { pollNameServerInterval: REFRESH_MS, heartbeatBrokerInterval: REFRESH_MS };
  const load = await CheckedLoad.start(t, { namesrvAddr, orderBy, ...intervals });
  return { folder, state, namesrvAddr, old, next, routes, load, migrate, change, succeeds, writable };
}

test('traffic moves in and back again under load, with interruptions', async (t) => {
  const { folder, state, namesrvAddr, old, next, routes, load, migrate, change, succeeds, writable } =
    await startClusters(t, 'queue locks');
  const interrupted = async (args: readonly string[]): Promise<void> => {
    const { code, stderr } = await change(args, /open orders/);
    t.is(code, null, stderr);
  };
  await old.run(['send', '%DLQ%billing', 'a dead letter']);

  const start = ['start', '--from', namesrvAddr, '--ordered', 'orders'];
  await succeeds(...start, '--dry-run');
  t.false(existsSync(state));
  await interrupted(start);
  t.deepEqual(await writable(), ['new']);
  t.regex((await change(['finish'])).stderr, /1 topic not moved to LedgerMQ yet \(orders\)/);
  const forgetful = await migrate(['plan', '--from', namesrvAddr, '--state', join(folder, 'other.json')]);
  t.regex(forgetful.stderr, /a migration is under way/);
  await succeeds('start');
  t.like(await succeeds('finish', '--wait'), { done: true, copiedLetters: 1 });
  const { messages } = new Administration(routes);
  const letters = [];
  for await (const letter of messages.read(await messages.ranges('%DLQ%billing'))) letters.push(letter);
  const original = letters.find(({ brokerName }) => brokerName === 'old');
  const copy = letters.find(({ brokerName }) => brokerName === 'new');
  t.regex(String(copy?.record.properties), new RegExp(`_DLQ_SINCE.${original?.storeTimestamp}`));
  await load.progress();

  await interrupted(['rollback']);
  t.like(await succeeds('rollback'), { done: true, direction: 'back', copiedLetters: 1 });
  t.deepEqual(await writable(), ['old']);
  t.is((await new Administration(routes).topics.stats('%DLQ%billing', ['old'])).messages, 1);
  await next.stop();
  await load.finish({ isGone: (brokerName) => brokerName === 'new' });
});

test('a forced rollback needs nothing of LedgerMQ, and a later one fetches what it still has', async (t) => {
  const { namesrvAddr, next, routes, load, succeeds, writable } = await startClusters(t);
  await succeeds('start', '--from', namesrvAddr);
  await succeeds('finish', '--wait');
  await next.run(['send', '%DLQ%billing', 'a dead letter']);
  const servers = [next.namesrv(0), ...next.layout.nodes.map(({ id }) => next.node(id))];
  for (const server of servers) await server.kill();

  t.like(await succeeds('rollback', '--force'), { forced: true });
  t.deepEqual(await writable(), ['old']);
  await using producer = new DefaultMQProducer('shop', { namesrvAddr });
  const forced = await load.traffic.send(producer, { topic: 'orders', body: 'forced' });
  t.regex(forced?.queue ?? '', /^old\//);

  for (const server of servers) await server.start();
  await waitForMasters(next);
  t.like(await succeeds('rollback'), { done: true, copiedLetters: 1 });
  t.deepEqual(await writable(), ['old']);
  t.is((await new Administration(routes).topics.stats('%DLQ%billing', ['old'])).messages, 1);
  // Sends have failed while LedgerMQ was down. Now the routes no longer lead to it.
  await load.finish({ sendsMayFail: true, isGone: (brokerName) => brokerName === 'new' });
});

test('topics keep their retention, and LedgerMQ leaves the old name servers only after the finish', async (t) => {
  const { namesrvAddr, old, next, routes, load, change, succeeds } = await startClusters(t);
  await old.run(['topics', 'update', 'orders', '--retention', '6h', '--yes']);
  await succeeds('start', '--from', namesrvAddr);
  t.like(await new Administration(routes).topics.find('orders', ['new']), [
    { config: { attributes: { 'reserve.time': '6' } } },
  ]);
  t.regex((await change(['finish', '--detach'])).stderr, /run `ledgermq migrate finish` first/);
  await succeeds('finish', '--wait');
  await load.finish();
  await old.stop();

  const own = await CheckedLoad.start(t, {
    namesrvAddr: next.namesrvAddr,
    topic: 'payments',
    group: 'books',
  });
  const isListed = async (): Promise<boolean> => {
    routes.forgetInfo();
    return (await routes.info()).brokerAddrTable.has('new');
  };
  await succeeds('finish', '--detach', '--dry-run');
  t.true(await isListed());
  for (const again of [false, true])
    t.like(await succeeds('finish', '--detach'), { detached: true }, `again: ${again}`);
  await until(async () => !(await isListed()), 'LedgerMQ has left the old name server');
  await own.finish();
});

test('a rollback is refused while a Worker runs, and names the job features that stay behind', async (t) => {
  const { namesrvAddr, next, load, change, succeeds, writable } = await startClusters(t);
  await succeeds('start', '--from', namesrvAddr);
  const options = { namesrvAddr: next.namesrvAddr, logger: false } as const;
  await using admin = new Admin(options);
  await admin.ensureTopic('jobs', { deduplicationWindow: 60_000 });
  await admin.ensureGroup('runners', { limits: { jobs: { concurrency: 1 } } });
  await admin.ensureSchedule('jobs', 'tick', { every: 3_600_000, message: { body: 'tick' } });
  {
    // Its only handler is busy, so it asks for no messages.
    let finish: (() => void) | undefined;
    await using worker = new Worker('runners', { ...options, concurrency: 1 });
    await worker.subscribe('jobs', () => new Promise<void>((resolve) => (finish = resolve))).start();
    await next.run(['send', 'jobs', 'a long job']);
    await until(() => finish !== undefined, 'the job runs');
    const { code, stderr } = await change(['rollback']);
    finish?.();
    t.is(code, 1);
    t.regex(stderr, /nothing was changed[^]*runners: these groups take leases/);
    t.deepEqual(await writable(), ['new']);
  }
  const { stdout, stderr } = await until(async () => {
    const plan = await change(['rollback', '--dry-run']);
    return plan.code === 0 && plan;
  }, 'the Worker has left');
  for (const line of [
    'runners: these groups have no consumer',
    '1 schedule: RocketMQ has no schedules',
    'runners: RocketMQ does not limit',
    'jobs: RocketMQ has no deduplication windows',
  ])
    t.true(`${stdout}${stderr}`.includes(line), `${line} in ${stdout}${stderr}`);
  await load.finish();
});

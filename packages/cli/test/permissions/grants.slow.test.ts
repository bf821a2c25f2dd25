import { readFileSync } from 'node:fs';
import { TASK_GRANTS } from '@ledgermq/admin';
import {
  DefaultMQAdmin,
  DefaultMQPushConsumer,
  TransactionMQProducer,
  Worker,
  type ClientOptions,
} from '@ledgermq/client';
import { Administration, brokerState, Cluster } from '@ledgermq/client/internal';
import { retryUntil, type RunResult } from '@ledgermq/harness';
import { startCluster, waitForRoutes, type TestCluster } from '@ledgermq/harness/cluster';
import test, { type ExecutionContext } from 'ava';
import { PERMISSIONS_PAGE } from './permissions-page.ts';

const ROOT = { accessKey: 'root', secretKey: 'a secret of the first user' };
const PASSWORD = 'a secret of all other users';
const CHECKS = { transactionTimeOut: 100, transactionCheckInterval: 200, transactionCheckMax: 1 };
const tried = new Set<string>();
let local: TestCluster;
let root: Administration;
let client: ClientOptions;

function userOf(task: string): string {
  return task.replaceAll(' ', '_');
}

async function createUser(
  name: string,
  grants: readonly [resource: string, actions: string][],
): Promise<void> {
  const entries = grants.map(([resource, actions]) => ({
    resource,
    actions: actions.split(','),
    sourceIps: [],
    decision: 'Allow',
  }));
  await root.users.create(name, { password: PASSWORD });
  await root.users.putEntries(name, { policyType: 'Custom', entries });
}

function runAs(task: string, line: string): Promise<RunResult> {
  const env = { LEDGERMQ_ACCESS_KEY: userOf(task), LEDGERMQ_SECRET_KEY: PASSWORD };
  return local.run(line.split(/ +/), { env });
}

/** Runs a task as a user who has only its grants. No part of it may be refused. */
async function run(t: ExecutionContext, task: string, args = '', codes = [0]): Promise<RunResult['json']> {
  tried.add(task);
  const result = await runAs(task, `${task} ${args} --json`);
  t.true(codes.includes(result.code ?? -1), `${task}: ${result.stderr}`);
  t.notRegex(result.stdout + result.stderr, /no permission|access denied/, task);
  return result.json;
}

test.before(async () => {
  const broker = { ...CHECKS, brokerClusterName: 'C' };
  local = await startCluster({
    nodes: 1,
    groups: 1,
    flushDiskType: 'ASYNC_FLUSH',
    accessControl: ROOT,
    broker,
  });
  await waitForRoutes(local);
  client = { namesrvAddr: local.namesrvAddr, credentials: ROOT, logger: false };
  root = new Administration(new Cluster(local.layout.namesrvAddresses, undefined, ROOT));
  for (const [task, grants] of Object.entries(TASK_GRANTS)) {
    if (grants === 'Super') continue;
    await createUser(userOf(task), Object.entries(grants));
  }
});
test.after.always(async () => {
  root.cluster.close();
  await local.stop();
});

test.serial('the grants suffice for topics, groups and dead letters', async (t) => {
  await run(t, 'topics create', 'T --queues 1');
  await run(t, 'groups create', 'G');
  await run(t, 'groups update', 'G --retries 0');
  for (const limit of ['5', 'none']) await run(t, 'groups update', `G -t T --concurrency ${limit}`);
  const [sent] = await run(t, 'send', 'T first');
  const id = String(sent?.['msgId']);
  {
    await using consumer = new DefaultMQPushConsumer('G', {
      ...client,
      maxReconsumeTimes: 0,
      consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET',
    });
    await consumer.subscribe('T', () => 'RECONSUME_LATER').start();
    await retryUntil(async () => (await root.topics.stats('%DLQ%G')).messages > 0, 'there is a dead letter');
    await run(t, 'groups show', 'G');
  }
  await run(t, 'topics update', 'T --queues 2 --yes');
  await run(t, 'topics show', 'T');
  await run(t, 'tail', 'T --from-start --count 1');
  await run(t, 'messages list', 'T');
  await run(t, 'timeline', 'none -t T');
  t.like(await run(t, 'messages show', id), [{ body: 'first' }]);
  t.like(await run(t, 'messages explain', id), [{ topic: 'T', group: 'G' }]);
  t.like(await run(t, 'groups replay', 'G -t T --from start --yes'), [{ replayed: 0 }]);
  await run(t, 'groups reset', 'G -t T --to-start --yes');
  t.like(await run(t, 'lag G'), [{ topic: 'T', lag: 1 }]);
  await run(t, 'dlq list');
  await run(t, 'dlq list G');
  await run(t, 'dlq show', `G ${id}`);
  t.like(await run(t, 'dlq resend', 'G --all --yes'), [{ result: 'resent' }]);
  t.like(await run(t, 'dlq resend --to-topic', `G ${id} --force --yes`), [{ result: 'resent' }]);
  await run(t, 'dlq delete', 'G --key none --yes');
  t.like(await run(t, 'dlq delete --resent', 'G --yes'), [{ letters: 1 }]);
  await run(t, 'dlq delete', 'G --yes');
});

test.serial('reading in the name of the tools still needs Sub on the topic', async (t) => {
  const { code, stderr } = await runAs('topics show', 'messages list T');
  t.is(code, 1);
  t.regex(stderr, /lacks the permission Sub on Topic:T/);
});

test.serial('the grants suffice for timers and transactions', async (t) => {
  for (const task of ['timers deliver', 'timers cancel']) {
    await run(t, 'send', 'T later --delay 1h');
    const [timer] = await run(t, 'timers list');
    await run(t, task, `${String(timer?.['id'])} ${task === 'timers cancel' ? '--yes' : ''}`);
  }
  await run(t, 'timers cancel --deduplication-key', 'unsent --topic T --yes', [1]);
  const undecided = (): 'UNKNOW' => 'UNKNOW';
  await using producer = new TransactionMQProducer(
    'bank',
    { executeLocalTransaction: undecided, checkLocalTransaction: undecided },
    client,
  );
  await producer.start();
  const verbs = ['commit', 'rollback', 'check'];
  for (const body of verbs) await producer.sendMessageInTransaction({ topic: 'T', body });
  await retryUntil(
    async () => (await root.transactions.summary('broker-a')).abandonedCount === verbs.length,
    'they are abandoned',
  );
  const abandoned = await run(t, 'transactions list');
  const unconfirmed = await runAs(
    'transactions rollback',
    `transactions rollback ${String(abandoned[1]?.['id'])}`,
  );
  t.regex(unconfirmed.stderr, /Roll back and discard \w+ of T\? Add --yes/);
  for (const [at, verb] of verbs.entries())
    await run(
      t,
      `transactions ${verb}`,
      `${String(abandoned[at]?.['id'])}${verb === 'rollback' ? ' --yes' : ''}`,
    );
});

test.serial('the grants suffice for schedules', async (t) => {
  await run(t, 'schedules set', 'T yearly --every 365d --body x');
  for (const verb of ['pause', 'resume', 'show']) await run(t, `schedules ${verb}`, 'T yearly');
  for (const task of ['schedules list T', 'schedules list']) t.like(await run(t, task), [{ name: 'yearly' }]);
  t.regex(
    (await runAs('schedules show', 'schedules pause T yearly')).stderr,
    /lacks the permission Pub on Topic:T/,
  );
  await run(t, 'schedules delete', 'T yearly --yes');
});

test.serial('the grants suffice for looking at the cluster', async (t) => {
  for (const kind of ['nodes', 'brokers', 'users', 'acl', 'topics', 'groups']) await run(t, `${kind} list`);
  for (const task of ['status', 'changes', 'lag']) await run(t, task);
  await run(t, 'acl check', 'send Pub Topic:T');
  await run(t, 'doctor', '', [0, 3]);
});

test.serial('the grants suffice for broker groups and for deletions', async (t) => {
  await run(t, 'upgrade finalize');
  await run(t, 'brokers update', '--retention 7d --yes');
  await run(t, 'brokers add', 'broker-b --grace 1ms --yes');
  await run(t, 'brokers spread', 'broker-b --topics T --grace 1ms --yes');
  await run(t, 'groups drop-filter', 'G --topic T --filter pdf --yes');
  await run(t, 'groups drop-topic', 'G --topic T --yes');
  await run(t, 'groups delete', 'G --yes');
  await run(t, 'groups delete --dead-letters', 'G --yes');
  await run(t, 'topics purge', 'T --yes');
  await run(t, 'topics delete', 'T --yes');
});

test.serial('the grants that the page lists for the methods of Admin suffice', async (t) => {
  const section = readFileSync(PERMISSIONS_PAGE, 'utf8').split('## Methods of `Admin`')[1] ?? '';
  const admins = new Map<string, DefaultMQAdmin>();
  for (const [, methods = '', grants = ''] of section.matchAll(/^\| (`.*`) \| (`.*`) \|$/gm)) {
    const credentials = { accessKey: `admin_${admins.size}`, secretKey: PASSWORD };
    await createUser(
      credentials.accessKey,
      Array.from(grants.matchAll(/`(\S+) (\S+)`/g), ([, actions = '', resource = '']) => [resource, actions]),
    );
    const admin = new DefaultMQAdmin({ ...client, credentials });
    t.teardown(() => admin.shutdown());
    for (const method of methods.match(/\w+/g) ?? []) admins.set(method, admin);
  }
  const called = new Set<string>();
  const adminFor = (method: string): DefaultMQAdmin => {
    const admin = admins.get(method);
    if (admin === undefined) throw new Error(`the page lacks ${method}`);
    called.add(method);
    return admin;
  };
  await adminFor('ensureTopic').ensureTopic('T', { queues: 2 });
  await adminFor('ensureTopic').ensureTopic('T', { oneBrokerGroup: true, deduplicationWindow: 60_000 });
  await adminFor('ensureGroup').ensureGroup('G', { maxReconsumeTimes: 1 });
  await adminFor('ensureGroup').ensureGroup('G', { limits: { T: { concurrency: 4 } } });
  await adminFor('ensureSchedule').ensureSchedule('T', 'yearly', { cron: '@yearly', message: { body: 'x' } });
  t.like(await adminFor('schedules').schedules('T'), [{ name: 'yearly' }]);
  for (const method of ['pauseSchedule', 'resumeSchedule', 'deleteSchedule'] as const)
    await adminFor(method)[method]('T', 'yearly');
  const [sent] = await run(t, 'send', 'T first');
  await adminFor('resetOffsets').resetOffsets('G', 'T', 'begin');
  t.like(await adminFor('lag').lag('G', 'T'), { lag: 1 });
  t.like(await adminFor('explain').explain(String(sent?.['msgId']), 'G'), { state: 'not-reached' });
  t.like(await adminFor('timeline').timeline('none', { topic: 'T' }), { messages: [] });
  t.is(await adminFor('recall').recall({ topic: 'T', deduplicationKey: 'none' }), 'not-found');
  const id = String(sent?.['msgId']);
  {
    await using worker = new Worker('G', { ...client, maxReconsumeTimes: 0 });
    await worker.subscribe('T', () => 'RECONSUME_LATER').start();
    const admin = adminFor('deadLetters');
    await retryUntil(async () => (await admin.deadLetters('G')).length > 0, 'there is a dead letter');
  }
  await adminFor('resendDeadLetters').resendDeadLetters('G', { all: true });
  await adminFor('correctDeadLetter').correctDeadLetter('G', id, { body: 'second' }, { force: true });
  t.like(await adminFor('replay').replay('G', 'T', { from: 'start' }), { unfinished: 1 });
  await adminFor('deleteDeadLetters').deleteDeadLetters('G', { resent: true });
  t.true((await adminFor('topics').topics()).includes('T'));
  t.true((await adminFor('groups').groups()).some(({ group }) => group === 'G'));
  for (const method of ['describeTopic', 'purgeTopic', 'deleteTopic'] as const)
    await adminFor(method)[method]('T');
  t.deepEqual([...called].sort(), [...admins.keys()].sort());
});

test.serial('the grants suffice for nodes', async (t) => {
  for (const id of ['n2', 'n3']) await local.addNode(id);
  await run(t, 'nodes add', 'n2 --brokers broker-a --yes');
  await run(t, 'transfer', 'broker-a n2');
  await run(t, 'nodes drain', 'n2 --yes');
  await run(t, 'nodes resume', 'n2 --yes');
  await run(t, 'nodes replace', 'n2 n3 --yes');
  await run(t, 'members', 'broker-a --voters n1,n3');
  // Otherwise the role could return to n1 before it is fixed.
  await run(t, 'transfer', 'broker-a n3 --prefer');
  await run(t, 'mode', 'broker-a classic-sync --yes');
});

test.serial('the grants suffice for a rescue', async (t) => {
  await local.killNode('n3');
  await run(t, 'promote', 'broker-a n1 --yes');
  await local.startNode('n3');
  await retryUntil(
    async () => (await brokerState(root.cluster, 'broker-a')).copies === 2,
    'n3 has caught up',
  );
  await run(t, 'mode', 'broker-a raft --yes');
  await local.killNode('n3');
  await retryUntil(
    async () => (await brokerState(root.cluster, 'broker-a')).master === null,
    'n1 has stepped down',
  );
  await run(t, 'recover', 'broker-a --yes');
  await run(t, 'nodes remove', 'n3 --yes');
});

test.serial('every task was tried, except those of a Super user, who may do everything', (t) => {
  const limited = Object.keys(TASK_GRANTS).filter((task) => TASK_GRANTS[task] !== 'Super');
  t.deepEqual([...tried].sort(), limited.sort());
});

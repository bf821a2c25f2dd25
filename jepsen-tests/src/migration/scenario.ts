import { Administration, Cluster } from '@ledgermq/client/internal';
import type { LocalCluster } from '@ledgermq/cluster';
import { LEDGERMQ, ROCKETMQ_NAMESRV, until } from '@ledgermq/harness';
import { startCluster } from '@ledgermq/harness/cluster';
import {
  dlqTopicOf,
  encodeAclInfo,
  encodeUserInfo,
  MASTER_ID,
  plainTopic,
  RequestCode,
  TopicPerm,
  userSubject,
  type BrokerData,
} from '@ledgermq/protocol';
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { runClient, type ClientEvent } from '../interop/client-program.ts';
import { applications, ROCKETMQ_ADMIN, ROCKETMQ_BROKERS, startRocketMQ } from './rocketmq-cluster.ts';
import type { RocketMQOptions } from './rocketmq-cluster.ts';
import { GROUP_OF_TOPIC, type Observations } from './verdict.ts';
import { storedLogs } from '../history/traffic.ts';

export interface Scenario extends RocketMQOptions {
  readonly ends: 'finish' | 'rollback';
  /** After the applications have ended: `finish --detach`, or the loss of LedgerMQ and `rollback --force`. */
  readonly afterwards?: 'detach' | 'force';
}

const TOPICS = Object.keys(GROUP_OF_TOPIC);
/** A topic that is read-only before and after. */
const FROZEN = 'frozen';
const APPLICATION = { username: 'shop', password: 'secret-of-the-shop' } as const;
const START_MS = 120_000;
/** How long the applications keep sending after the cluster that is no longer needed has stopped. */
const AFTERWARDS_MS = 5_000;

/** Replaces a RocketMQ cluster under load, with two interruptions. @throws Error if a command does not do what it should. */
export async function runScenario(
  scenario: Scenario,
  folder: string,
  log: (line: string) => void,
): Promise<Observations> {
  await using rocketmq = await startRocketMQ(folder, scenario);
  const stop = new AbortController();
  try {
    using theirs = new Cluster([ROCKETMQ_NAMESRV], undefined, scenario.accessControl ? ROCKETMQ_ADMIN : null);
    const old = new Administration(theirs);
    const brokers = await setUp(old, scenario);
    const permissions = await permissionsIn(old, brokers);
    await using ledgermq = await startCluster({
      nodes: 3,
      groups: 2,
      gateway: true,
      accessControl: scenario.accessControl,
    });
    const migrate = migrateCommand(ledgermq, scenario, folder, log);

    const seen = new Set<string>();
    const onEvent = ({ event, topic }: ClientEvent): void => void (event === 'received' && seen.add(topic));
    const args = [ROCKETMQ_NAMESRV, ...(scenario.accessControl ? Object.values(APPLICATION) : [])];
    const load = runClient(applications(folder), args, onEvent, stop.signal);
    await Promise.race([load, until(() => seen.size === TOPICS.length, 'all topics deliver', START_MS)]);

    const from = ['--from', ROCKETMQ_NAMESRV];
    const plan = await migrate(['plan', ...from]);
    assert.deepEqual(
      plan.topics.filter(({ ordered }) => ordered).map(({ topic }) => topic),
      ['ordered'],
    );
    // The producers still send to RocketMQ, so it has messages of each kind however long `status` takes.
    await migrate(['start', '--yes', ...from], { killAt: /wait until the consumers are connected/ });
    const { remainders } = await migrate(['status']);
    for (const kind of ['timers', 'open-transactions', 'dead-letters'])
      assert.ok(
        remainders.some((one) => one.kind === kind),
        `status counts no ${kind}`,
      );
    await migrate(['start', '--yes'], { killAt: /open ordered/ });
    const { topics } = await migrate(['status']);
    assert.equal(topics.find(({ topic }) => topic === 'ordered')?.phase, 'held');
    await migrate(['finish', '--yes'], { exitCode: 1 });

    using ours = new Cluster(ledgermq.layout.namesrvAddresses, undefined, ledgermq.credentials ?? null);
    if (scenario.ends === 'finish') {
      await migrate(['start', '--yes']);
      await migrate(['finish', '--yes', '--wait']);
      assert.deepEqual((await migrate(['status'])).remainders, []);
      await Promise.all(ROCKETMQ_BROKERS.map((name) => rocketmq.kill(name)));
    } else {
      await migrate(['rollback', '--yes']);
      assert.deepEqual(await permissionsIn(old, brokers), permissions);
      await ledgermq.stop();
    }
    await delay(AFTERWARDS_MS);
    stop.abort();
    const events = await load;
    theirs.forgetInfo();
    const remaining = scenario.ends === 'finish' ? new Administration(ours) : old;
    const deadLetters = await storedLogs(remaining, dlqTopicOf('billing'));
    if (scenario.afterwards === 'detach') {
      await migrate(['finish', '--yes', '--detach']);
      await untilListed(theirs, (groups) => groups.length === 0, "LedgerMQ has left RocketMQ's name server");
    } else if (scenario.afterwards === 'force') {
      await ledgermq.stop();
      await Promise.all(ROCKETMQ_BROKERS.map((name) => rocketmq.restart(name)));
      await untilListed(theirs, isWhole, 'RocketMQ has started again');
      await migrate(['rollback', '--yes', '--force']);
      assert.deepEqual(await permissionsIn(old, brokers), permissions);
    }
    return { events, deadLetters, oldBrokers: brokers };
  } finally {
    stop.abort();
  }
}

function isWhole(groups: readonly BrokerData[]): boolean {
  const replicas = groups.reduce((sum, { brokerAddrs }) => sum + brokerAddrs.size, 0);
  return replicas === 3 && groups.every(({ brokerAddrs }) => brokerAddrs.has(MASTER_ID));
}

function untilListed(
  cluster: Cluster,
  holds: (groups: readonly BrokerData[]) => boolean,
  what: string,
): Promise<boolean> {
  const listed = async (): Promise<boolean> => {
    await delay(1_000);
    cluster.forgetInfo();
    const info = await cluster.info().catch(() => null);
    return info !== null && holds([...info.brokerAddrTable.values()]);
  };
  return until(listed, what, START_MS);
}

/** Waits for RocketMQ, creates its topics and its user, and returns the names of its brokers. */
async function setUp(
  { cluster, topics }: Administration,
  { layout, accessControl }: Scenario,
): Promise<string[]> {
  await untilListed(cluster, isWhole, `RocketMQ (${layout}) has started`);
  const brokers = await cluster.brokers();
  for (const topic of [...TOPICS, FROZEN]) {
    const config = plainTopic(topic, 2, TopicPerm.read | (topic === FROZEN ? 0 : TopicPerm.write));
    await topics.put(brokers.map((brokerName) => ({ brokerName, config })));
  }
  const { username } = APPLICATION;
  const subject = userSubject(username);
  const entries = ['Topic:*', 'Group:*'].map((resource) => ({
    resource,
    actions: ['Pub', 'Sub', 'Get'],
    decision: 'Allow',
  }));
  const user = encodeUserInfo({ ...APPLICATION, userType: 'Normal' });
  const acl = encodeAclInfo({ subject, policies: [{ policyType: 'Custom', entries }] });
  // Each replica of RocketMQ has its own users.
  const replicas = [...(await cluster.info()).brokerAddrTable.values()].flatMap((one) => [
    ...one.brokerAddrs.values(),
  ]);
  for (const address of accessControl ? replicas : []) {
    for (const [code, header, body] of [
      [RequestCode.AUTH_CREATE_USER, { username }, user],
      [RequestCode.AUTH_CREATE_ACL, { subject }, acl],
    ] as const) {
      const response = await cluster.askServer(address, code, header, body);
      assert.equal(response.code, 0, response.remark ?? undefined);
    }
  }
  return brokers;
}

/** The configuration of each topic, and its route. */
async function permissionsIn(
  { cluster, topics }: Administration,
  brokers: readonly string[],
): Promise<unknown[]> {
  const found: unknown[] = [];
  for (const topic of [...TOPICS, FROZEN]) {
    const route = await cluster.routes.refresh(topic);
    found.push(await topics.find(topic, brokers), route?.publishQueues, route?.subscribeQueues.length);
  }
  return found;
}

interface Output {
  readonly topics: readonly { readonly topic: string; readonly ordered: boolean; readonly phase: string }[];
  readonly remainders: readonly { readonly kind: string }[];
}

type Migrate = (
  args: readonly string[],
  expected?: { readonly killAt?: RegExp; readonly exitCode?: number },
) => Promise<Output>;

function migrateCommand(
  { namesrvAddr, credentialsFile }: LocalCluster,
  { accessControl }: Scenario,
  folder: string,
  log: (line: string) => void,
): Migrate {
  const keys = join(folder, 'rocketmq-keys.json');
  writeFileSync(keys, JSON.stringify(ROCKETMQ_ADMIN), { mode: 0o600 });
  const access = accessControl ? ['--credentials', credentialsFile ?? '', '--from-credentials', keys] : [];
  return async (args, { killAt, exitCode = 0 } = {}) => {
    log(`$ ledgermq migrate ${args.join(' ')}`);
    const all = [LEDGERMQ, 'migrate', ...args, '--json', '-n', namesrvAddr, ...access];
    const child = spawn(process.execPath, all, { cwd: folder, stdio: ['ignore', 'pipe', 'pipe'] });
    createInterface({ input: child.stderr }).on('line', (line) => {
      log(line);
      if (killAt?.test(line) === true) child.kill('SIGKILL');
    });
    const [stdout] = await Promise.all([text(child.stdout), once(child, 'close')]);
    assert.equal(child.exitCode, killAt === undefined ? exitCode : null, stdout);
    return stdout === '' ? { topics: [], remainders: [] } : (JSON.parse(stdout) as Output);
  };
}

/** `npm run interop:java`: tests the official Java client and mqadmin, in two versions, with clusters that this program starts. */
import { GROUP_MODES, type LocalCluster } from '@ledgermq/cluster';
import { masterOf } from '@ledgermq/harness/cluster';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { optionsOrExit } from '../chaos/run/command-line.ts';
import { BACKLOG_MIB, runBacklogCases, type Backlog } from './backlog-cases.ts';
import { saveResults } from './case-results.ts';
import { CaseTable, type CaseResult } from './case-table.ts';
import { CheckingProgram } from './checking-program.ts';
import { runClient } from './client-program.ts';
import {
  compileJava,
  isJavaInstalled,
  JAVA_VERSIONS,
  javaProgram,
  LEGACY_SAMPLES,
  SAMPLES,
} from './java-programs.ts';
import { IDLE_GROUPS, runDefaultCases, runSamples, withGatewayCluster } from './default-cases.ts';
import { runDelayCases } from './delay-cases.ts';
import { runOrderCase } from './order-cases.ts';
import { runNoMasterCase, runOffsetCases } from './offset-cases.ts';
import { POP_VERSION, runPopCases, runPriorityCases, runProxyCases, runUpstreamTests } from './pop-cases.ts';
import { runResetCase } from './reset-cases.ts';
import { runRoleCases } from './role-cases.ts';
import { withSecuredCluster } from './secured-cluster.ts';
import { runSecurityCases } from './security-cases.ts';
import { runDistinctSends, runRetries, runMode } from './send-cases.ts';
import { waitUntilSettled, withSettledCluster } from './settled-cluster.ts';
import { runToolCases } from './tool-cases.ts';
import { runTransactions } from './transaction-cases.ts';
import { withSteadyCluster } from './steady-cluster.ts';

const MESSAGES_PER_MODE = '200';
const ADMIN_MESSAGES = '20';
const TWIN_MESSAGES = '400';
const RETURNED_MESSAGES = '10';
const DOWN_MS = 3000;
/** For cases that do not depend on the default intervals of the consumer of `Flow`. */
const TUNED = { 'flow.tuned': 'true' };

const USAGE = `npm run interop:java -- [--only PART] [--versions ${JAVA_VERSIONS.join(',')}] [--save] [--compile]
  [--backlog ${BACKLOG_MIB}] [--backlog-mode raft] [--groups ${IDLE_GROUPS}] [--dashboard JAR] [--exporter JAR] [--sample]
  [--rocketmq DIR] [--busy]
--busy: leave out legacy and backlog, which need an idle machine
--save: store the results, and write docs/reference/compatibility.md
--compile: only compile the Java programs, of all parts or of the one that --only names
parts, of which the last four run only with --only:
  counting   counts the stored messages of retried sends and of sends with equal ids
  failovers  kills masters during delays, orderly consumption and transactions
  outage     starts a consumer of 4.9.8 while there is no master
  clients    sends and consumes in every way with three groups, also while a master is killed
  mqadmin    runs every command of mqadmin
  backlog    reads --backlog MiB from a group of the --backlog-mode ${GROUP_MODES.join(', ')};
             two thirds must come from slaves, and a producer may lose 10 % of its rate
  roles      restarts fixed masters
  pop        runs push consumers of ${POP_VERSION} in POP mode; with --only and without --sample also Apache's proxy,
             and RocketMQ's tests for POP from the checkout --rocketmq
  legacy     runs Java 4.3.2 and the OpenMessaging API with their default settings
  defaults   runs Java 4.4.0, 5.5.0 and the Spring Boot starter, then ledgermq lag and groups list,
             beside --groups idle consumer groups
  security   runs all these clients and mqadmin with keys and TLS; with --sample only the refusals
             and the basic sends and consumers of the --versions, while a master is killed
  priorities runs Java 5.5.0 with priorities and POP, and with deduplication keys
  tools      runs RocketMQ's dashboard and exporter from the given JAR files, the dashboard also with keys and TLS
Succeeds with a message if Java or Maven is not installed.`;

const { values } = optionsOrExit(USAGE, (args) =>
  parseArgs({
    args,
    options: {
      only: { type: 'string' },
      backlog: { type: 'string', default: String(BACKLOG_MIB) },
      'backlog-mode': { type: 'string', default: 'raft' },
      versions: { type: 'string', default: JAVA_VERSIONS.join(',') },
      groups: { type: 'string', default: String(IDLE_GROUPS) },
      dashboard: { type: 'string' },
      exporter: { type: 'string' },
      rocketmq: { type: 'string' },
      sample: { type: 'boolean', default: false },
      busy: { type: 'boolean', default: false },
      save: { type: 'boolean' },
      compile: { type: 'boolean' },
    },
  }),
);
const VERSIONS = values.versions.split(',');

/** Runs a program of checks with one version of the client and adds its checks to the table. */
type Step = (version: string) => Promise<readonly CaseResult[]>;

function runChecks(name: string, cluster: LocalCluster, count: string): Step {
  return (version) => new CheckingProgram(javaProgram(name, version), [cluster.namesrvAddr, count]).results;
}

/** Runs the client again: all start to send together, and a master is killed with SIGKILL and restarted. */
async function runKilled(cluster: LocalCluster): Promise<Step> {
  const programs = new Map(
    VERSIONS.map((version) => [
      version,
      new CheckingProgram(javaProgram('Interop', version), [cluster.namesrvAddr, MESSAGES_PER_MODE, 'kill']),
    ]),
  );
  await Promise.all([...programs.values()].map(({ ready }) => ready));
  for (const program of programs.values()) program.go();
  const victim = await killMaster(cluster);
  await waitUntilSettled(cluster, victim);
  // The programs now continue with sends that the client cannot retry.
  for (const program of programs.values()) program.go();
  await delay(DOWN_MS);
  await cluster.startNode(victim);
  return (version) => programs.get(version)?.results ?? Promise.resolve([]);
}

async function killMaster(cluster: LocalCluster): Promise<string> {
  const group = cluster.layout.groups[0]?.brokerName ?? '';
  const victim = await masterOf(cluster, group);
  console.log(`killing ${victim}, master of ${group}`);
  await cluster.killNode(victim);
  return victim;
}

async function runAllModes(table: CaseTable, cluster: LocalCluster): Promise<void> {
  const check = async (title: string, step: Step, situation?: string): Promise<void> => {
    console.log(situation === undefined ? title : `${title}, ${situation}`);
    const results = await Promise.all(VERSIONS.map(step));
    for (const result of results.flat()) {
      table.add(situation === undefined ? result : { ...result, name: `${result.name}, ${situation}` });
    }
  };
  await check('every way to send and consume', runChecks('Interop', cluster, MESSAGES_PER_MODE));
  await check('SQL92 filters', runChecks('Filters', cluster, ADMIN_MESSAGES));
  await check('other features', runChecks('Features', cluster, ADMIN_MESSAGES));
  await check('mqadmin', runChecks('Admin', cluster, ADMIN_MESSAGES));
  await check('the same', await runKilled(cluster), 'while a master is killed');
  await waitUntilSettled(cluster);
  await waitUntilSettled(cluster, await killMaster(cluster));
  await check('mqadmin', runChecks('Admin', cluster, ADMIN_MESSAGES), 'with a node down');
}

/** Runs each command of mqadmin. Some change the whole cluster, so the versions run one after the other. */
async function runCommands(table: CaseTable, cluster: LocalCluster): Promise<void> {
  for (const version of VERSIONS) {
    const program = new CheckingProgram(javaProgram('Commands', version), [cluster.namesrvAddr]);
    for (const result of await program.results) table.add(result);
  }
}

async function countMessages(table: CaseTable): Promise<void> {
  await withSteadyCluster(async (cluster, steady) => {
    const offsets = Promise.all(
      VERSIONS.map((version) => runOffsetCases(table, cluster, javaProgram('Offsets', version))),
    );
    const worlds = VERSIONS.map((version) => ({
      table,
      cluster,
      steady,
      program: javaProgram('Sends', version),
    }));
    for (const world of worlds) {
      await runDistinctSends(world, async (topic) => ({
        events: await runClient(world.program, [cluster.namesrvAddr, topic, 'twins', TWIN_MESSAGES]),
        way: 'two copies of the client in one process',
      }));
      await runMode(world, 'received messages forwarded to their own topic', 'Returned', [
        'returned',
        RETURNED_MESSAGES,
      ]);
    }
    // These send one message after the other, which takes minutes while all other programs start.
    await Promise.all(
      VERSIONS.map((version) => runResetCase(table, cluster, javaProgram('Flow', version, TUNED))),
    );
    // No other test may be running when the master is killed.
    await offsets;
    for (const world of worlds) await runRetries(world);
  });
}

/** Each case kills the master, so each version has a cluster of its own. */
async function runFailovers(table: CaseTable): Promise<void> {
  await Promise.all(
    VERSIONS.map((version) =>
      withSteadyCluster(async (cluster) => {
        await runDelayCases(table, cluster, javaProgram('Delays', version));
        await runOrderCase(table, cluster, javaProgram('Orderly', version));
        await runTransactions({ table, cluster, program: javaProgram('Transactions', version) });
      }),
    ),
  );
}

/** Parts that can be run alone: `npm run interop:java -- --only mqadmin`. */
const PARTS: Readonly<Record<string, (table: CaseTable, backlog: Backlog) => Promise<void>>> = {
  counting: countMessages,
  failovers: runFailovers,
  // 5.x tells errors from a missing offset.
  outage: (table) => runNoMasterCase(table, javaProgram('NoMaster', '4.9.8')),
  clients: (table) => withSettledCluster({ groups: 3 }, (cluster) => runAllModes(table, cluster)),
  mqadmin: (table) => withSettledCluster({ groups: 2 }, (cluster) => runCommands(table, cluster)),
  backlog: (table, backlog) =>
    runBacklogCases(
      table,
      VERSIONS.map((version) => javaProgram('Flow', version, TUNED)),
      backlog,
    ),
  defaults: (table) =>
    withGatewayCluster((cluster) => runDefaultCases(table, cluster, Number(values.groups))),
  legacy: (table) => withGatewayCluster((cluster) => runSamples(table, cluster, LEGACY_SAMPLES)),
  security: (table) => runSecurityCases(table, VERSIONS, values.sample),
  tools: async (table) => {
    if ((values.dashboard ?? values.exporter) !== undefined)
      await withGatewayCluster((cluster) => runToolCases(table, cluster, values));
    if (values.dashboard !== undefined)
      await withSecuredCluster(2, (cluster) => runToolCases(table, cluster, { dashboard: values.dashboard }));
  },
  pop: async (table) => {
    if (!VERSIONS.includes(POP_VERSION)) return;
    await withGatewayCluster(async (cluster) => {
      if (values.only === 'pop' && !values.sample) await runProxyCases(table, cluster);
      if (values.rocketmq !== undefined) await runUpstreamTests(table, cluster, values.rocketmq);
      await runPopCases(table, cluster);
    });
  },
  priorities: (table) => withGatewayCluster((cluster) => runPriorityCases(table, cluster)),
  roles: (table) =>
    runRoleCases(
      table,
      // Only the sends are judged.
      VERSIONS.map((version) => javaProgram('Flow', version, { 'flow.drainMs': '0' })),
    ),
};

/** The clients mostly wait, so two parts at a time use the machine better than one. */
const LANES = [
  ['counting', 'failovers', 'outage', 'pop'],
  ['clients', 'mqadmin', 'roles'],
];
/** These run only with `--only`: the default timeouts of the clients need an idle machine. */
const PARTS_ON_REQUEST = ['defaults', 'security', 'priorities', 'tools'];
/** No other part runs beside them: one has default timeouts, and the other measures a send rate. */
const LAST_PARTS = ['legacy', 'backlog'];

/** Runs a part and prints its duration. An exception fails the part; the others continue. */
async function runPart(part: string, table: CaseTable, backlog: Backlog): Promise<void> {
  const startedAt = performance.now();
  try {
    await PARTS[part]?.(table, backlog);
  } catch (error) {
    const problem = error instanceof Error ? (error.stack ?? error.message) : String(error);
    const name = `the part ${part} runs to its end`;
    table.add({ name, client: 'LedgerMQ', acknowledged: null, stored: null, problem });
  }
  console.log(`the part ${part} took ${Math.round((performance.now() - startedAt) / 1_000)} s`);
}

async function main(): Promise<number> {
  const mode = GROUP_MODES.find((one) => one === values['backlog-mode']);
  if (mode === undefined) throw new Error(`--backlog-mode must be one of ${GROUP_MODES.join(', ')}`);
  const backlog = { mebibytes: Number(values.backlog), mode };
  if (!isJavaInstalled()) {
    console.log('SKIPPED interop:java: Java or Maven is not installed\n0 passed, 0 failed');
    return 0;
  }
  if (!['legacy', 'defaults', 'priorities', 'tools'].includes(values.only ?? ''))
    for (const version of VERSIONS) compileJava(version);
  if ((values.only ?? 'outage') === 'outage') compileJava('4.9.8');
  const usesSamples = values.only === 'defaults' || (values.only === 'security' && !values.sample);
  if (usesSamples || (values.only === undefined && values.compile === true))
    for (const sample of SAMPLES) compileJava(sample.version, sample);
  if ((values.only ?? 'legacy') === 'legacy')
    for (const sample of LEGACY_SAMPLES) compileJava(sample.version, sample);
  if (values.compile === true) return 0;
  const table = new CaseTable();
  const runLane = async (parts: readonly string[]): Promise<void> => {
    for (const part of parts) if ((values.only ?? part) === part) await runPart(part, table, backlog);
  };
  await Promise.all(LANES.map(runLane));
  if (!values.busy) await runLane(LAST_PARTS);
  if (values.only !== undefined) await runLane(PARTS_ON_REQUEST);
  // One case measures the sends of the LedgerMQ client.
  const official = table.results.filter(({ client }) => !client.startsWith('LedgerMQ'));
  if (values.save === true) saveResults(official, { complete: values.only === undefined && !values.busy });
  return table.print() === 0 ? 0 : 1;
}

process.exitCode = await main();

/**
 * `npm run chaos:failover`: how long clients are interrupted when a master is killed, paused, isolated or sick. Runs the shipped
 * programs; with `hung-disk`, on disks that fail on request.
 *
 * Exits with 1 if a send failed while its group had a majority, a message was lost, stored twice or not delivered, or a
 * group did not recover. A missed target for a time is only reported.
 */
import { judgeRun } from '@ledgermq/checker';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LEDGERMQ, LedgerMqLibrary } from './clients/ledgermq-library.ts';
import { buildOfficialClient } from './clients/official-clients.ts';
import { OfficialLibrary } from './clients/official-library.ts';
import { ElectionLog } from './failover/election-log.ts';
import { FAILOVER_TOPIC, FailoverClients, PRODUCERS_PER_GROUP } from './failover/failover-clients.ts';
import { parseFailoverOptions, PROFILES, USAGE, type FailoverOptions } from './failover/failover-options.ts';
import { figuresOf, STEPS, type FailoverResult } from './failover/failover-result.ts';
import { FailoverRun, FAULT_OF_LOSS, type Failover } from './failover/failover-run.ts';
import { targetsOf } from './failover/failover-targets.ts';
import { convergenceIn, lostIn, problemsIn, readSummary, repeatedIn } from './report/run-summary.ts';
import { ChaosCluster } from './run/chaos-cluster.ts';
import { optionsOrExit } from './run/command-line.ts';
import { FinalState } from './run/final-state.ts';
import { HistoryFile } from './run/history-file.ts';
import { commitOf, machineOf, writeRunFile } from './run/run-file.ts';

const NAMESRVS = 2;
/** The deadline of a send over all attempts. Forgotten connections take longer to notice, and get the client's default. */
const DEADLINE_MS = 3_000;

function describeRun(directory: string, commit: string, startedAt: number, options: FailoverOptions): void {
  const { command, losses, nodes, groups, flushDiskType, profile } = options;
  writeRunFile(directory, {
    ...{ commit, startedAt, command },
    seed: 0,
    workload: 'log',
    workloads: ['log'],
    faults: losses.map((loss) => FAULT_OF_LOSS[loss]),
    durationMs: 0,
    cluster: { nodes, groups, namesrvs: NAMESRVS, roles: 'elected', flushDiskType, profile },
    clients: [options.officialClient ?? LEDGERMQ],
    expected: { acknowledgedPerSecond: 10, faultsPerKind: 1, recoveryMs: 10_000, functions: ['send'] },
  });
}

function describe(failover: Failover, kills: number): string {
  const { fault, loss, node, group, firstAckMs, consumerGapMs } = failover;
  const after = (ms: number | null): string => (ms === null ? 'never' : `after ${Math.round(ms)} ms`);
  return (
    `${fault}/${kills} ${loss} ${node} ${group}: first acknowledgement ${after(firstAckMs)}, ` +
    `first delivery ${after(consumerGapMs)}`
  );
}

/** Fails one master after another, and writes history and logs. */
async function measure(
  directory: string,
  options: FailoverOptions,
): Promise<Omit<FailoverResult, 'failedSends' | 'lost' | 'repeated' | 'problems' | 'convergenceMs'>> {
  const { command, kills, losses, nodes, groups, flushDiskType, profile, gateway, officialClient } = options;
  const program = officialClient === null ? null : buildOfficialClient(officialClient);
  const history = new HistoryFile(join(directory, 'history.ndjson'));
  const { recorder, startedAt } = history;
  const commit = commitOf();
  describeRun(directory, commit, startedAt, options);
  const processes = join(directory, 'processes');
  const ticks = PROFILES[profile];
  const cluster = await ChaosCluster.start(
    {
      ...{ nodes, groups, namesrvs: NAMESRVS, directory: processes, flushDiskType, gateway, officialClient },
      faultyNodes: losses.includes('hung-disk'),
      served: history.served,
      network: 'proxies',
      broker: ticks === null ? {} : { raft: { electionTimeoutTicks: ticks } },
    },
    recorder,
  );
  const failovers: Failover[] = [];
  let undelivered: number;
  const logs = join(directory, 'logs');
  const onError = (error: unknown): void => console.error(error);
  const deadlineMs = losses.includes('forgotten-connections') ? undefined : DEADLINE_MS;
  const library =
    program === null
      ? new LedgerMqLibrary(cluster.namesrvAddr, deadlineMs)
      : new OfficialLibrary(program, cluster.namesrvAddr, recorder, onError);
  try {
    const clients = new FailoverClients(cluster, library, recorder, onError);
    await cluster.caughtUp();
    await clients.start();
    const run = new FailoverRun(cluster, clients, recorder);
    for (let fault = 1; fault <= kills; fault++) {
      const loss = losses[fault % losses.length] ?? 'kill';
      // Each group gets each kind of loss.
      const group = cluster.groups[Math.floor(fault / losses.length) % groups] ?? '';
      const failover = await run.lose(fault, loss, group);
      failovers.push(failover);
      console.log(describe(failover, kills));
    }
    undelivered = await clients.stop();
    await new FinalState(cluster, recorder, [{ topics: [FAILOVER_TOPIC], consumers: [] }]).record();
  } finally {
    await library.close();
    await cluster.stop();
    await history.close();
    cpSync(join(processes, 'logs'), logs, { recursive: true });
    rmSync(processes, { recursive: true, force: true });
  }
  const elections = new ElectionLog(cluster.nodes.map((id) => join(logs, `${id}.log`)));
  return {
    ...{ commit, command, startedAt, machine: machineOf(), profile, undelivered },
    unfinished: failovers.filter(
      ({ firstAckMs, consumerGapMs }) => firstAckMs === null || consumerGapMs === null,
    ).length,
    figures: figuresOf(failovers, elections),
  };
}

function print(result: FailoverResult): void {
  const { figures, failedSends, lost, repeated, unfinished, undelivered, machine } = result;
  console.log(`${PRODUCERS_PER_GROUP} producers per group, ${JSON.stringify(machine)}`);
  console.log(`${'ms after the loss'.padEnd(37)}    n    p50    p90    p99    max`);
  for (const [loss, steps] of Object.entries(figures)) {
    for (const step of STEPS) {
      const { count, p50, p90, p99, max } = steps[step] ?? { count: 0, p50: 0, p90: 0, p99: 0, max: 0 };
      const cells = [count, p50, p90, p99, max].map((cell) => String(cell).padStart(6));
      console.log(`${`${loss}: ${step}`.padEnd(36)}${cells.join(' ')}`);
    }
  }
  for (const { name, limitMs, measuredMs, outcome } of targetsOf(result))
    console.log(`target ${outcome}: ${name} <= ${limitMs} ms (${measuredMs ?? 'never'})`);
  console.log(
    `${failedSends} failed sends, ${lost} lost, ${repeated} stored twice, ${undelivered} not delivered, ${unfinished} losses without recovery`,
  );
}

const options = optionsOrExit(USAGE, parseFailoverOptions);
const directory = options.out ?? mkdtempSync(join(tmpdir(), 'ledgermq-failover-'));
mkdirSync(directory, { recursive: true });
const measured = await measure(directory, options);
const { cases } = await judgeRun(directory);
const summary = readSummary(directory);
const result: FailoverResult = {
  ...measured,
  failedSends: summary.availability.failed,
  lost: lostIn(summary),
  repeated: repeatedIn(summary),
  problems: problemsIn(summary),
  convergenceMs: convergenceIn(summary),
};
writeFileSync(join(directory, 'failover.json'), `${JSON.stringify(result, null, 2)}\n`);
print(result);
for (const { name, passed, detail } of cases) if (!passed) console.log(`FAILED ${name}: ${detail}`);
console.log(`results: ${directory}`);
const succeeded =
  result.failedSends + result.unfinished + result.undelivered === 0 && cases.every(({ passed }) => passed);
process.exitCode = succeeded ? 0 : 1;

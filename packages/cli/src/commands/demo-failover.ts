import {
  fetchClusterStatus,
  findLeader,
  layoutOnFreePorts,
  LocalCluster,
  type ClusterLayout,
} from '@ledgermq/cluster';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { countOf } from '@ledgermq/platform';
import { ErrorTally } from '../failover-demo/error-tally.ts';
import type { LedgerSummary } from '../failover-demo/ledger.ts';
import { Workload } from '../failover-demo/workload.ts';
import { print, warn } from '../screen/output.ts';
import { writeResult } from '../screen/result-file.ts';
import { printJson } from '../screen/results.ts';

export interface DemoFailoverOptions {
  readonly kills: number;
  readonly rate: number;
  readonly nodes: number;
  readonly groups: number;
  readonly flush: 'SYNC_FLUSH' | 'ASYNC_FLUSH';
  /** File for the result as JSON. */
  readonly summary?: string;
  /** Prints the result as JSON, and the progress to standard error. */
  readonly json: boolean;
}

export interface FailoverReport {
  readonly kills: readonly {
    readonly brokerName: string;
    readonly node: string;
    readonly firstAckMs: number;
  }[];
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
  readonly summary: LedgerSummary;
}

const TOPIC = 'FailoverDemo';
const QUEUES_PER_BROKER = 4;
/** Pause before each kill, so that every failover starts with a healthy cluster. */
const SETTLE_MS = 1000;
/** On a busy machine, a node may need most of a minute to start, and as long to catch up. */
const RECOVER_TIMEOUT_MS = 120_000;
const DRAIN_TIMEOUT_MS = 60_000;

/**
 * `ledgermq demo failover`: runs a separate cluster on free ports with a steady load on all groups, and kills and restarts
 * one master after the other. Returns exit code 0 only if no acknowledged message was lost, none was stored twice and no
 * send failed.
 */
export async function demoFailover(options: DemoFailoverOptions): Promise<number> {
  const dataDir = mkdtempSync(join(tmpdir(), 'ledgermq-failover-'));
  const layout = await layoutOnFreePorts({ nodes: options.nodes, groups: options.groups, dataDir });
  const cluster = new LocalCluster({
    layout,
    dataDir,
    ephemeral: true,
    flushDiskType: options.flush,
    readyTimeoutMs: RECOVER_TIMEOUT_MS,
    needsDiskSpace: true,
    onDiskWarning: (text) => warn(`warning: ${text}.`),
  });
  const brokerNames = layout.groups.map((group) => group.brokerName);
  const note = options.json ? warn : print;
  note(
    `starting ${options.nodes} nodes and ${countOf(options.groups, 'broker group')}; ` +
      `${options.rate} messages/s, ${options.kills} kills, ${options.flush}`,
  );
  await cluster.start();
  const errors = new ErrorTally();
  const noteErrors = (): void => {
    for (const line of errors.takeLines()) note(line);
  };
  const workload = new Workload(
    {
      namesrvAddr: cluster.namesrvAddr,
      topic: TOPIC,
      brokerNames,
      queuesPerBroker: QUEUES_PER_BROKER,
      rate: options.rate,
    },
    (message) => errors.add(message),
  );
  try {
    await waitHealthy(layout, RECOVER_TIMEOUT_MS);
    await workload.start();
    const kills: FailoverReport['kills'][number][] = [];
    for (let i = 0; i < options.kills; i++) {
      await delay(SETTLE_MS);
      kills.push(await killOnce(cluster, workload, brokerNames[i % brokerNames.length] ?? '', i + 1, note));
      noteErrors();
    }
    await workload.drain(DRAIN_TIMEOUT_MS);
    noteErrors();
    const report = summarize(kills, workload.ledger.summary());
    if (options.json) printJson(report);
    else printReport(report);
    if (options.summary !== undefined) await writeResult(options.summary, JSON.stringify(report, null, 2));
    return isClean(report.summary) ? 0 : 1;
  } finally {
    await workload.stop();
    noteErrors();
    await cluster.stop();
    rmSync(dataDir, { recursive: true, force: true });
  }
}

async function killOnce(
  cluster: LocalCluster,
  workload: Workload,
  brokerName: string,
  number: number,
  note: (text: string) => void,
): Promise<FailoverReport['kills'][number]> {
  const before = await waitHealthy(cluster.layout, RECOVER_TIMEOUT_MS);
  const victim = findLeader(before, brokerName);
  if (victim === null) throw new Error(`${brokerName} has no master to kill`);
  const since = performance.now();
  const acknowledged = workload.firstAcknowledgement(brokerName, since);
  const dead = cluster.killNode(victim);
  const firstAckMs = await acknowledged;
  await dead;
  const after = await fetchClusterStatus(cluster.layout);
  const successor = findLeader(after, brokerName) ?? '?';
  note(
    `kill ${String(number).padStart(3)}: killed ${victim}, master of ${brokerName}; first acknowledged send after ` +
      `${firstAckMs.toFixed(0)} ms, new master ${successor}`,
  );
  await cluster.startNode(victim);
  await waitHealthy(cluster.layout, RECOVER_TIMEOUT_MS);
  return { brokerName, node: victim, firstAckMs };
}

/** Waits until every node responds, every group has a leader, and no replica is far behind. Returns those statuses. */
async function waitHealthy(layout: ClusterLayout, timeoutMs: number): ReturnType<typeof fetchClusterStatus> {
  const lagMax = 100;
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    const statuses = await fetchClusterStatus(layout);
    const healthy = layout.groups.every(({ brokerName }) => {
      const leader = findLeader(statuses, brokerName);
      const replicas = [...statuses.values()].map((s) =>
        s?.groups.find((group) => group.brokerName === brokerName),
      );
      const commit = Math.max(...replicas.map((replica) => replica?.commitIndex ?? 0));
      return (
        leader !== null &&
        replicas.every((replica) => replica !== undefined && commit - replica.appliedIndex <= lagMax)
      );
    });
    if (healthy) return statuses;
    if (performance.now() > deadline)
      throw new Error(`the cluster did not become healthy within ${timeoutMs} ms`);
    await delay(50);
  }
}

function summarize(kills: FailoverReport['kills'], summary: LedgerSummary): FailoverReport {
  const sorted = kills.map((kill) => kill.firstAckMs).sort((a, b) => a - b);
  const at = (share: number): number =>
    sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? 0;
  return { kills, p50Ms: at(0.5), p99Ms: at(0.99), maxMs: sorted.at(-1) ?? 0, summary };
}

function printReport({ kills, p50Ms, p99Ms, maxMs, summary }: FailoverReport): void {
  print();
  print(
    `time to first acknowledged send after a kill (${kills.length} kills): p50 ${p50Ms.toFixed(0)} ms, p99 ${p99Ms.toFixed(0)} ms, ` +
      `max ${maxMs.toFixed(0)} ms`,
  );
  print(`sent          ${summary.sent}`);
  print(`acknowledged  ${summary.acknowledged}`);
  print(`failed        ${summary.failed}`);
  print(`received      ${summary.received} (${summary.redelivered} redelivered)`);
  print(`duplicated    ${summary.duplicated}`);
  print(`lost          ${summary.lost}`);
  if (summary.misplaced > 0) print(`misplaced     ${summary.misplaced}`);
}

function isClean({ lost, duplicated, failed, misplaced }: LedgerSummary): boolean {
  return lost === 0 && duplicated === 0 && failed === 0 && misplaced === 0;
}

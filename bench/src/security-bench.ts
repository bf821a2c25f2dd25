import { DefaultMQAdmin } from '@ledgermq/client';
import { Administration, Cluster, portsWithTls } from '@ledgermq/client/internal';
import { cpuSeconds, type LocalCluster } from '@ledgermq/cluster';
import { retryUntil } from '@ledgermq/harness';
import { startCluster } from '@ledgermq/harness/cluster';
import { Signer, type Credentials } from '@ledgermq/protocol';
import { randomUUID } from 'node:crypto';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { QUEUES_PER_BROKER, TOPIC } from './bench-cluster.ts';
import { masterPort } from './bench-master.ts';
import { runSendLoad } from './cluster-load.ts';
import { CostMeter, type LoadCost } from './cost-meter.ts';
import { geometricMean, printCells, sum, type Verdict } from './report.ts';
import { runStockLoad } from './stock-client.ts';
import { figures, inTurns, rotated, type Figures, type Timing } from './turns.ts';

export interface SecurityOptions {
  readonly directory: string;
  readonly rounds: number;
  readonly warmupMs: number;
  readonly durationMs: number;
  readonly bodyBytes: number;
}

interface Setup {
  readonly name: string;
  readonly accessControl: boolean;
  readonly tls: boolean;
  /** The lowest send rate that meets the goal, relative to the first setup. */
  readonly rateRatioMin: number | null;
}

const SETUPS: readonly Setup[] = [
  { name: 'off', accessControl: false, tls: false, rateRatioMin: null },
  { name: 'signed', accessControl: true, tls: false, rateRatioMin: 0.85 },
  { name: 'signed, TLS', accessControl: true, tls: true, rateRatioMin: 0.7 },
];
const CLIENTS = ['own', 'own, batched', 'stock'] as const;
type Client = (typeof CLIENTS)[number];
const IN_FLIGHT = 512;
/** A cluster needs this long until its functions are compiled and its rate is steady, and again when another client takes other paths. */
const COMPILING_MS = 6_000;
const SENDER: Credentials = { accessKey: 'bench-producer', secretKey: randomUUID() };

/** Geometric means over the rounds. */
export interface SecurityRow extends LoadCost {
  readonly client: Client;
  readonly setup: string;
  /** Relative to the cluster without access control in the same round. */
  readonly ratios: Figures;
  /** The ratio of the send rate in each round. */
  readonly rateRatios: readonly number[];
}

/** What one client has cost in one round, in the order of `SETUPS`. */
type RoundCosts = ReadonlyMap<Client, readonly LoadCost[]>;

/** Sends to three clusters in turn: without access control, with signed requests, and with signed requests over TLS. */
export async function benchSecurity(
  options: SecurityOptions,
): Promise<{ readonly verdicts: readonly Verdict[]; readonly rows: readonly SecurityRow[] }> {
  const rounds: RoundCosts[] = [];
  while (rounds.length < options.rounds) rounds.push(await measureRound(rounds.length, options));
  const rows = CLIENTS.flatMap((client) => SETUPS.map((_, at) => rowOf(rounds, client, at)));
  printRows(rows);
  return { verdicts: rows.flatMap(judge), rows };
}

/** Uses new processes, because their speed depends on when they start and on when their functions are compiled. */
async function measureRound(round: number, options: SecurityOptions): Promise<RoundCosts> {
  const { directory, bodyBytes } = options;
  const clusters = new Map<Setup, LocalCluster>();
  try {
    for (const setup of rotated(SETUPS, round)) {
      const { accessControl, tls } = setup;
      const dataDir = mkdtempSync(join(directory, 'cluster-'));
      const cluster = await startCluster({
        nodes: 3,
        groups: 1,
        dataDir,
        ephemeral: true,
        logLevel: 'warn',
        accessControl,
        tls,
      });
      clusters.set(setup, cluster);
      await prepare(cluster);
    }
    const inOrder = [...clusters].toSorted(([one], [other]) => SETUPS.indexOf(one) - SETUPS.indexOf(other));
    const costs = new Map<Client, LoadCost[]>();
    for (const client of CLIENTS) {
      for (const [setup, cluster] of clusters)
        await measure(cluster, setup, client, { warmupMs: 0, durationMs: COMPILING_MS, bodyBytes });
      const measured = await inTurns(inOrder, options, ([setup, cluster], timing) =>
        measure(cluster, setup, client, { ...timing, bodyBytes }),
      );
      costs.set(client, measured);
    }
    return costs;
  } finally {
    for (const cluster of clusters.values()) await cluster.stop();
  }
}

/** Creates the topic, and a Normal user that may send to it. */
async function prepare({ namesrvAddr, credentials, clientTls: tls }: LocalCluster): Promise<void> {
  await using admin = new DefaultMQAdmin({ namesrvAddr, credentials, tls });
  await retryUntil(() => admin.ensureTopic(TOPIC, { queues: QUEUES_PER_BROKER }), 'the topic exists');
  if (credentials === undefined) return;
  const cluster = new Cluster(namesrvAddr.split(';'), portsWithTls(tls), credentials);
  try {
    const { users } = new Administration(cluster);
    await users.create(SENDER.accessKey, { password: SENDER.secretKey, userType: 'Normal' });
    await users.putEntries(SENDER.accessKey, {
      entries: [{ resource: `Topic:${TOPIC}`, actions: ['Pub'], decision: 'Allow' }],
    });
  } finally {
    cluster.close();
  }
}

function rowOf(rounds: readonly RoundCosts[], client: Client, setup: number): SecurityRow {
  const values = (at: number, name: keyof LoadCost): number[] =>
    rounds.map((round) => round.get(client)?.[at]?.[name] ?? Number.NaN);
  const ratios = (name: keyof Figures): number[] =>
    values(setup, name).map((value, round) => value / (values(0, name)[round] ?? Number.NaN));
  return {
    client,
    setup: SETUPS[setup]?.name ?? '',
    failed: sum(values(setup, 'failed')),
    ...figures((name) => geometricMean(values(setup, name))),
    ratios: figures((name) => geometricMean(ratios(name))),
    rateRatios: ratios('messagesPerSecond'),
  };
}

async function measure(
  cluster: LocalCluster,
  setup: Setup,
  client: Client,
  { warmupMs, durationMs, bodyBytes }: Timing & Pick<SecurityOptions, 'bodyBytes'>,
): Promise<LoadCost> {
  const window = new CostMeter(cluster, cpuSeconds);
  const load = { inFlight: IN_FLIGHT, bodyBytes, warmupMs, durationMs, window };
  const { namesrvAddr, clientTls: tls } = cluster;
  const credentials = setup.accessControl ? SENDER : undefined;
  if (client === 'stock') {
    const signer = credentials && new Signer(credentials);
    return window.costOf(await runStockLoad({ ...load, port: await masterPort(cluster), signer, tls }));
  }
  const batch = client === 'own, batched';
  const security = { credentials, tls };
  return window.costOf(await runSendLoad({ ...load, namesrvAddr, topic: TOPIC, batch, security }));
}

function printRows(rows: readonly SecurityRow[]): void {
  const header = [
    'client',
    'security',
    'msg/s',
    'ratio',
    'least',
    'most',
    'cluster us',
    'ratio',
    'client us',
    'ratio',
    'failed',
  ];
  const cells = rows.map(({ client, setup, ratios, rateRatios, ...cost }) => [
    client,
    setup,
    cost.messagesPerSecond.toFixed(0),
    ratios.messagesPerSecond.toFixed(2),
    Math.min(...rateRatios).toFixed(2),
    Math.max(...rateRatios).toFixed(2),
    cost.clusterMicros.toFixed(1),
    ratios.clusterMicros.toFixed(2),
    cost.clientMicros.toFixed(1),
    ratios.clientMicros.toFixed(2),
    String(cost.failed),
  ]);
  printCells([header, ...cells], 2);
}

/** The limit of the CPU time is that at which a cluster that is bound by it still reaches the rate. */
function judge({ client, setup, ratios, failed }: SecurityRow): Verdict[] {
  const rateRatioMin = SETUPS.find(({ name }) => name === setup)?.rateRatioMin ?? null;
  if (rateRatioMin === null) return [];
  const load = `${setup}, client: ${client}`;
  return [
    {
      figure: `send rate, ${load}`,
      asked: `>= ${rateRatioMin.toFixed(2)}x of that without access control, no failed send`,
      reached: `${ratios.messagesPerSecond.toFixed(2)}x${failed === 0 ? '' : `, ${failed} failed`}`,
      met: ratios.messagesPerSecond >= rateRatioMin && failed === 0,
    },
    {
      figure: `CPU time of the cluster per message, ${load}`,
      asked: `<= ${(1 / rateRatioMin).toFixed(2)}x`,
      reached: `${ratios.clusterMicros.toFixed(2)}x`,
      met: ratios.clusterMicros <= 1 / rateRatioMin,
    },
  ];
}

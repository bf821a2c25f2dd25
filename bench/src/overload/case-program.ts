/** Reads a `CaseOrder`, runs it with the `@ledgermq/*` packages found from here, and prints its `CaseResult`. */
import { Admin } from '@ledgermq/client';
import { fetchClusterStatus, findLeader, type LocalCluster } from '@ledgermq/cluster';
import { startCli } from '@ledgermq/harness';
import { ensureTopic, startCluster } from '@ledgermq/harness/cluster';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { QUEUES_PER_BROKER, TOPIC } from '../bench-cluster.ts';
import { sum } from '../report.ts';
import { Bystander, type BystanderResult } from './bystander.ts';
import type { LastingLoad, OverloadCase } from './cases.ts';
import { LoadGenerator, type Counts } from './generator.ts';

export interface CaseOrder extends OverloadCase {
  readonly dataDir: string;
  readonly durationMs: number;
  /** Starts the generator; null for that of Node.js. */
  readonly command: readonly string[] | null;
}

interface Measured {
  /** The beginning and the end of the time that counts. */
  readonly from: Counts;
  readonly to: Counts;
  /** Acknowledged messages; for one-way sends and steps, stored ones. */
  readonly perSecond: number;
}

export interface CaseResult extends Measured {
  readonly capacity: number;
  /** Before the first send of the load. */
  readonly before: Counts;
  readonly bystander: BystanderResult;
  /** New terms; null if no node has told its term. */
  readonly elections: number | null;
}

/** The share of the duration in which queues fill, and which does not count. */
const FILLING = 0.4;
/** It consumes nothing, so its lag is the number of stored messages. */
const IDLE_GROUP = 'bench_idle';
const CAPACITY_IN_FLIGHT = 512;
const CAPACITY_MS = 6_000;
const DRAIN_MS_MAX = 120_000;
const STATUS_MS_MAX = 10_000;

async function runCase(order: CaseOrder): Promise<CaseResult> {
  const { client, dataDir, groups = 1, mode = 'raft' } = order;
  const throttle = new URL('throttle.js', import.meta.url);
  for (const [name, value] of Object.entries(order.throttle)) throttle.searchParams.set(name, String(value));
  const shape = { nodes: 3, groups, mode, gateway: order.isDirect !== true, grpc: client === 'grpc' };
  await using cluster = await startCluster({
    ...shape,
    dataDir,
    ephemeral: true,
    nodeArguments: ['--import', throttle.href],
  });
  const { namesrvAddr, layout } = cluster;
  const web = client === 'http' ? startCli(['console', '-n', namesrvAddr, '--listen', '127.0.0.1:0']) : null;
  try {
    await ensureTopic(namesrvAddr, TOPIC, groups * QUEUES_PER_BROKER);
    const address = (await web?.printed(/http:\S+/))?.[0] ?? layout.grpcAddress ?? namesrvAddr;
    const own = fileURLToPath(new URL('generator-program.js', import.meta.url));
    const [command = '', ...args] = order.command ?? [process.execPath, own, client, String(order.instances)];
    await using generator = new LoadGenerator(command, [...args, address, TOPIC, String(order.bodyBytes)]);
    return await measure(order, cluster, generator);
  } finally {
    // A graceful stop would work off the backlog.
    await web?.stop('SIGKILL');
    await cluster.gateway?.kill();
    await Promise.all(layout.nodes.map(({ id }) => cluster.killNode(id)));
  }
}

async function measure(
  order: CaseOrder,
  cluster: LocalCluster,
  generator: LoadGenerator,
): Promise<CaseResult> {
  const { lasting, burst = 0 } = order;
  const bystander = await Bystander.connect(cluster.namesrvAddr);
  await generator.start(order.instances);
  if ((await generator.drain(DRAIN_MS_MAX)).acknowledged === 0)
    throw new Error('sends fail without any load');
  // With a share of a core, compiling would take the whole run.
  if (order.throttle.coreShare !== undefined) await measureCapacity(generator, CAPACITY_MS / 2);
  for (const { id } of cluster.layout.nodes) cluster.node(id).signal('SIGUSR2');
  const capacity =
    lasting === undefined ? 0 : (lasting.capacity ?? (await measureCapacity(generator, CAPACITY_MS)));
  const terms = await sumOfTerms(cluster);
  bystander.start();
  const before = await generator.start(0);
  await generator.start(burst);
  const measured =
    lasting === undefined
      ? between(before, await generator.drain(DRAIN_MS_MAX))
      : await offerLasting(order, { ...lasting, capacity }, cluster, generator);
  const result = { ...measured, capacity, before, bystander: bystander.result() };
  await generator[Symbol.asyncDispose]();
  const elections = (await sumOfTerms(cluster)) - terms;
  return { ...result, elections: Number.isFinite(elections) ? elections : null };
}

/** Waits for the last send, because acknowledgements come in few large batches. */
async function measureCapacity(generator: LoadGenerator, ms: number): Promise<number> {
  const from = await generator.start(0);
  await generator.offer(ms, 0, CAPACITY_IN_FLIGHT);
  return between(from, await generator.drain(DRAIN_MS_MAX)).perSecond;
}

async function offerLasting(
  { client, durationMs }: CaseOrder,
  { capacity = 0, factor = 0, inFlight = 0, killsMaster = false }: LastingLoad,
  cluster: LocalCluster,
  generator: LoadGenerator,
): Promise<Measured> {
  const offer = (share: number): Promise<Counts> =>
    generator.offer(share * durationMs, factor * capacity, inFlight);
  const from = await offer(FILLING);
  const [to, stored] = await Promise.all([
    offer(1 - FILLING),
    client === 'one-way' || client === 'steps' ? countStored(cluster) : null,
    killsMaster ? killMaster(cluster) : null,
  ]);
  if (stored === null) return between(from, to);
  return { from, to, perSecond: rate(stored, await countStored(cluster)) };
}

type Progress = Pick<Counts, 'acknowledged' | 'atMs'>;

function rate(from: Progress, to: Progress): number {
  return (1_000 * (to.acknowledged - from.acknowledged)) / (to.atMs - from.atMs);
}

function between(from: Counts, to: Counts): Measured {
  return { from, to, perSecond: rate(from, to) };
}

async function countStored({ namesrvAddr }: LocalCluster): Promise<Progress> {
  await using admin = new Admin({ namesrvAddr });
  const { lag } = await admin.lag(IDLE_GROUP, TOPIC);
  return { acknowledged: lag, atMs: performance.now() };
}

async function killMaster(cluster: LocalCluster): Promise<void> {
  const { layout } = cluster;
  const { brokerName = '', preferredLeader = '' } = layout.groups[0] ?? {};
  // A master that is short of CPU may not answer in time.
  await cluster.killNode(findLeader(await fetchClusterStatus(layout), brokerName) ?? preferredLeader);
}

async function sumOfTerms({ layout }: LocalCluster): Promise<number> {
  const statuses = await fetchClusterStatus(layout, STATUS_MS_MAX);
  const replicas = [...statuses.values()].flatMap((node) => node?.groups ?? []);
  const termOf = (name: string): number =>
    Math.max(...replicas.filter(({ brokerName }) => brokerName === name).map(({ term }) => term));
  return sum(layout.groups.map(({ brokerName }) => termOf(brokerName)));
}

const input = createInterface({ input: process.stdin }).on('close', () => process.exit());
const [line] = (await once(input, 'line')) as [string];
console.log(JSON.stringify(await runCase(JSON.parse(line) as CaseOrder)));

import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { geometricMean, median, printCells, type Verdict } from '../report.ts';
import { inTurns } from '../turns.ts';
import { forgetRevision, loadProgramOf, ownLoadProgram } from './checkout.ts';
import type { LoadCost } from '../cost-meter.ts';
import type { ComparedLoad } from './load-program.ts';
import { LoadedTree } from './loaded-tree.ts';

export interface ComparisonOptions {
  readonly revision: string;
  /** The clients whose loads are measured. */
  readonly clients: readonly string[];
  readonly rounds: number;
  readonly durationMs: number;
  readonly warmupMs: number;
  readonly bodyBytes: number;
}

export interface ComparedRow {
  readonly client: ComparedLoad['client'];
  readonly inFlight: number;
  /** Medians over all rounds. */
  readonly revision: LoadCost;
  readonly tree: LoadCost;
  /** Value of this tree divided by that of the revision, for each round. */
  readonly ratios: Readonly<Record<Measured, readonly number[]>>;
}

type Measured = 'messagesPerSecond' | 'clusterMicros' | 'clientMicros';

const LOADS: readonly Pick<ComparedLoad, 'client' | 'inFlight'>[] = [
  { client: 'own', inFlight: 1 },
  { client: 'own', inFlight: 64 },
  { client: 'own', inFlight: 512 },
  { client: 'own, batched', inFlight: 512 },
  { client: 'own, sharding key', inFlight: 512 },
  { client: 'stock', inFlight: 512 },
  { client: 'pulls', inFlight: 4 },
];

export const COMPARED_CLIENTS: readonly string[] = [...new Set(LOADS.map(({ client }) => client))];

function loadsOf(clients: readonly string[]): typeof LOADS {
  return LOADS.filter(({ client }) => clients.includes(client));
}

/** Runs first and is not counted: code that runs once per entry is compiled only after a few thousand entries. */
const COMPILING_LOAD = { client: 'own', inFlight: 1, durationMs: 12_000 } as const;

/** A higher ratio of CPU time per message is a regression, not measurement noise. */
const COST_RATIO_MAX = 1.03;

/**
 * Builds the revision, then measures clusters of both trees alternately. Cleans up everything, also after Ctrl-C, in which
 * case the result is null.
 */
export async function compareWithRevision(options: ComparisonOptions): Promise<ComparedRow[] | null> {
  const interrupted = new AbortController();
  const interrupt = (): void => interrupted.abort(new Error('interrupted'));
  process.on('SIGINT', interrupt).on('SIGTERM', interrupt);
  const directory = mkdtempSync(join(tmpdir(), 'ledgermq-compare-'));
  try {
    const program = await loadProgramOf(options.revision, directory, interrupted.signal);
    const rounds: (readonly [revision: LoadCost, tree: LoadCost])[][] = [];
    while (rounds.length < options.rounds) {
      const treeFirst = rounds.length % 2 === 1;
      rounds.push(await measureRound(program, treeFirst, directory, options, interrupted.signal));
    }
    return loadsOf(options.clients).map((load, i) =>
      rowOf(
        load,
        rounds.map((round) => round[i] as (typeof round)[number]),
      ),
    );
  } catch (error) {
    if (interrupted.signal.aborted) return null;
    throw error;
  } finally {
    await forgetRevision(directory);
    rmSync(directory, { recursive: true, force: true });
    process.off('SIGINT', interrupt).off('SIGTERM', interrupt);
  }
}

/**
 * Uses new processes in each round, because their speed depends on when functions were compiled. The client that starts
 * second needs up to a quarter more CPU time, so the trees take turns in starting first.
 */
async function measureRound(
  program: string,
  treeFirst: boolean,
  directory: string,
  { clients, durationMs, warmupMs, bodyBytes }: ComparisonOptions,
  signal: AbortSignal,
): Promise<(readonly [revision: LoadCost, tree: LoadCost])[]> {
  const data = join(directory, 'data');
  mkdirSync(data, { recursive: true });
  const started: LoadedTree[] = [];
  const stopped = new Promise<never>((_, reject) => {
    if (signal.aborted) reject(signal.reason as Error);
    signal.addEventListener('abort', () => reject(signal.reason as Error), { once: true });
  });
  const measured = async (): Promise<(readonly [LoadCost, LoadCost])[]> => {
    for (const path of treeFirst ? [ownLoadProgram, program] : [program, ownLoadProgram]) {
      const loaded = new LoadedTree(path, data);
      started.push(loaded);
      await loaded.ready();
    }
    const [revision, tree] = (treeFirst ? started.toReversed() : started) as [LoadedTree, LoadedTree];
    for (const loaded of started) await loaded.measure({ ...COMPILING_LOAD, warmupMs: 0, bodyBytes });
    const costs: (readonly [LoadCost, LoadCost])[] = [];
    for (const load of loadsOf(clients)) {
      const both = await inTurns([revision, tree], { warmupMs, durationMs }, (loaded, timing) =>
        loaded.measure({ ...load, ...timing, bodyBytes }),
      );
      costs.push(both as [LoadCost, LoadCost]);
    }
    return costs;
  };
  try {
    return await Promise.race([measured(), stopped]);
  } finally {
    await Promise.all(started.map((tree) => tree.stop()));
    rmSync(data, { recursive: true, force: true });
  }
}

function rowOf(
  { client, inFlight }: (typeof LOADS)[number],
  rounds: readonly (readonly [revision: LoadCost, tree: LoadCost])[],
): ComparedRow {
  const ratios = (what: Measured): number[] => rounds.map(([revision, tree]) => tree[what] / revision[what]);
  return {
    client,
    inFlight,
    revision: medians(rounds.map(([revision]) => revision)),
    tree: medians(rounds.map(([, tree]) => tree)),
    ratios: {
      messagesPerSecond: ratios('messagesPerSecond'),
      clusterMicros: ratios('clusterMicros'),
      clientMicros: ratios('clientMicros'),
    },
  };
}

function medians(costs: readonly LoadCost[]): LoadCost {
  return {
    messagesPerSecond: median(costs.map((cost) => cost.messagesPerSecond)),
    failed: costs.reduce((sum, { failed }) => sum + failed, 0),
    clusterMicros: median(costs.map((cost) => cost.clusterMicros)),
    clientMicros: median(costs.map((cost) => cost.clientMicros)),
  };
}

export function printComparison(rows: readonly ComparedRow[]): void {
  const header = [
    'client',
    'in flight',
    'msg/s',
    'ratio',
    'cluster us',
    'ratio',
    'least',
    'most',
    'client us',
    'ratio',
    'failed',
  ];
  const cells = rows.map(({ client, inFlight, revision, tree, ratios }) => [
    client,
    String(inFlight),
    tree.messagesPerSecond.toFixed(0),
    geometricMean(ratios.messagesPerSecond).toFixed(3),
    tree.clusterMicros.toFixed(1),
    geometricMean(ratios.clusterMicros).toFixed(3),
    Math.min(...ratios.clusterMicros).toFixed(3),
    Math.max(...ratios.clusterMicros).toFixed(3),
    tree.clientMicros.toFixed(1),
    geometricMean(ratios.clientMicros).toFixed(3),
    String(revision.failed + tree.failed),
  ]);
  printCells([header, ...cells], 1);
}

export function judgeComparison(rows: readonly ComparedRow[]): Verdict[] {
  return rows.map(({ client, inFlight, ratios }) => {
    const ratio = geometricMean(ratios.clusterMicros);
    return {
      figure: `CPU time of the cluster per message, client: ${client}, ${inFlight} in flight`,
      asked: `<= ${COST_RATIO_MAX.toFixed(2)}x the revision's`,
      reached: `${ratio.toFixed(3)}x`,
      met: ratio <= COST_RATIO_MAX,
    };
  });
}

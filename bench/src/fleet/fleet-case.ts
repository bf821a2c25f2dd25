import { masterOf } from '@ledgermq/harness/cluster';
import { setTimeout as delay } from 'node:timers/promises';
import type { Verdict } from '../report.ts';
import { judgeRemains, judgeTurns, readServers, type Readings } from './server-readings.ts';
import type { Observed, Stage, StageSetup } from './stage.ts';

export interface CaseOptions {
  readonly clients: number;
  /** For files of the case. */
  readonly directory: string;
  /** The folder `bench` of this tree, also if another checkout is measured. */
  readonly benchRoot: string;
}

export interface FleetCase {
  readonly setup?: StageSetup;
  /** Gets a new cluster. */
  readonly run: (stage: Stage, options: CaseOptions) => Promise<Verdict[]>;
}

/** The `clients` with which every case has its full size. */
const FULL_CLIENTS = 2_000;
/** All clients of a benchmark have one address, whose quotas would end the cases that create groups and topics. */
export const NO_QUOTAS: Readonly<Record<string, unknown>> = {
  addressQuotas: Object.fromEntries(
    ['newTopicsMax', 'topicsMax', 'newGroupsMax', 'groupsMax', 'newOffsetRowsMax', 'offsetRowsMax'].map(
      (name) => [name, 1_000_000],
    ),
  ),
};
/** How long the servers have to forget clients that have gone. */
const FORGET_MS = 10_000;

/** A size of a case, in proportion to `clients`. */
export function scaled(full: number, { clients }: CaseOptions): number {
  return Math.ceil((full * clients) / FULL_CLIENTS);
}

/** Calls `work` with the numbers below `count`, and keeps `atOnce` calls in flight. */
export async function inParallel(
  count: number,
  atOnce: number,
  work: (number: number) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  const lane = async (): Promise<void> => {
    while (next < count) await work(next++);
  };
  await Promise.all(Array.from({ length: atOnce }, lane));
}

/** The addresses of the broker groups at the gateway. */
export function masterAddresses({ cluster }: Stage): string[] {
  return cluster.layout.groups.map(({ advertisedAddress }) => advertisedAddress ?? '');
}

/** Kills the node that is master of the first broker group. */
export async function killMaster({ cluster }: Stage): Promise<void> {
  await cluster.killNode(await masterOf(cluster, cluster.layout.groups[0]?.brokerName ?? ''));
}

export function costPerUnit(unit: string, count: number, observed: Observed): Verdict {
  const each = (seconds: number): string => `${((seconds * 1_000) / count).toPrecision(3)} ms`;
  return {
    figure: `CPU time of the servers for each ${unit}`,
    asked: '',
    reached: `${each(observed.serverSeconds)}, of which the gateway ${each(observed.gatewaySeconds)}; ${count} in ${observed.seconds.toFixed(1)} s`,
    met: true,
  };
}

/** To be called when the clients have gone. */
export async function judgeAftermath({ cluster }: Stage, before: Readings): Promise<Verdict[]> {
  await delay(FORGET_MS);
  const after = await readServers(cluster);
  return [judgeTurns('afterwards', after), judgeRemains(before, after)];
}

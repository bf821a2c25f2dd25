import { fetchClusterStatus, findLeader } from '@ledgermq/cluster';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { waitForCatchUp } from '../default-cluster.ts';
import { LOADS, type Load } from './loads.ts';
import type { Stage } from './stage.ts';
import { startSystem, type Surroundings, type System, type SystemName } from './systems.ts';

export const RAMP_SECONDS = 5;
export const BURST: Load = {
  title: '1,500 sends at once to a cold cluster',
  action: 'send',
  inFlight: 1_500,
  batch: 1,
};
const UNMETERED = { open: (): void => undefined, close: (): void => undefined };
/** For the members to find each other after their suspension. */
const RESUME_MS = 500;

/** How a warm client with 512 sends in flight, or with a burst, fares with servers whose code is not compiled yet. */
export interface Ramp {
  readonly event: 'a cold start' | 'a burst' | 'a new master';
  readonly system: SystemName;
  readonly bySecond: readonly number[];
  readonly failed: number;
}

/** Starts a second cluster like `default`. */
export async function rampAfterStart(
  stage: Stage,
  event: 'a cold start' | 'a burst',
  surroundings: Surroundings,
): Promise<Ramp> {
  await stage.give(null, surroundings.client);
  const directory = join(surroundings.directory, 'cold');
  try {
    await using system = await startSystem('default', { ...surroundings, directory });
    return await ramp(event, system, surroundings);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Kills the master of the first group, and restarts it afterwards. With one group, its successor has never served a send. */
export async function rampAfterKill(stage: Stage, system: System, surroundings: Surroundings): Promise<Ramp> {
  const { cluster } = system;
  if (cluster === undefined) throw new Error(`${system.name} is no cluster of LedgerMQ`);
  await stage.give(system, surroundings.client);
  await delay(RESUME_MS);
  await waitForCatchUp(cluster);
  const master = findLeader(
    await fetchClusterStatus(cluster.layout),
    cluster.layout.groups[0]?.brokerName ?? '',
  );
  if (master === null) throw new Error(`${system.name} has no master`);
  await cluster.killNode(master);
  const result = await ramp('a new master', system, surroundings);
  await cluster.startNode(master);
  await waitForCatchUp(cluster);
  return result;
}

async function ramp(
  event: Ramp['event'],
  { name, address }: System,
  { client }: Surroundings,
): Promise<Ramp> {
  const isBurst = event === 'a burst';
  const timing = { leadInMs: 0, ms: isBurst ? 1000 : RAMP_SECONDS * 1000 };
  const { bySecond = [], failed } = await client.turn(
    address,
    isBurst ? BURST : LOADS['send-512'],
    'defaults',
    timing,
    UNMETERED,
  );
  return { event, system: name, bySecond, failed };
}

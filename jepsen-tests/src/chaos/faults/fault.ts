import type { ChaosCluster } from '../run/chaos-cluster.ts';
import type { ScheduledFault } from './fault-schedule.ts';

/** The observed effect of a fault. A run counts only faults that took effect. */
export interface Effect {
  readonly effective: boolean;
  readonly text: string;
  /** False if the cluster should have recovered while the fault lasted, and did not. */
  readonly recovered?: boolean;
}

/** A fault whose targets are known. */
export interface Fault {
  /** Names of processes, or links such as "n1>n2". */
  readonly targets: readonly string[];
  readonly detail?: Readonly<Record<string, unknown>>;
  begin(): Promise<void>;
  /** Undoes the fault. Resolves when the processes run again. */
  end(): Promise<Effect>;
}

/** Finds the targets of a scheduled fault. Returns the reason if there are none at the moment. */
export type FaultPlanner = (cluster: ChaosCluster, scheduled: ScheduledFault) => Promise<Fault | string>;

export const NO_MASTER = 'the group has no master';

/** The group that a fault affects, with its master and its other members. */
export interface GroupRoles {
  readonly group: string;
  readonly master: string;
  readonly followers: readonly string[];
}

export async function rolesOf(cluster: ChaosCluster, scheduled: ScheduledFault): Promise<GroupRoles | null> {
  const group = pickOne(cluster.groups, scheduled.group);
  const master = await cluster.masterOf(group);
  if (master === null) return null;
  return { group, master, followers: cluster.nodes.filter((id) => id !== master) };
}

export function pickOne<T>(from: readonly T[], pick: number): T {
  const picked = from[pick % from.length];
  if (picked === undefined) throw new RangeError('nothing to pick from');
  return picked;
}

/** The elements in an order that depends on `pick`. */
export function rotate<T>(from: readonly T[], pick: number): readonly T[] {
  const start = pick % Math.max(1, from.length);
  return [...from.slice(start), ...from.slice(0, start)];
}

export function majorityOf(count: number): number {
  return Math.floor(count / 2) + 1;
}

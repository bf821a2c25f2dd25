import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { replaceFile } from '@ledgermq/platform/program';
import type { GroupMode } from '@ledgermq/protocol';
import type { ClusterLayout } from './cluster-layout.ts';
import { ClusterError } from '../errors.ts';

/** What the logs in a data directory depend on. */
interface ClusterShape {
  readonly nodes: number;
  readonly groups: number;
  /** The role of fixed masters at the first start; `ledgermq mode` can change it later. */
  readonly role?: string;
}

const SHAPE_FILE = 'cluster.json';

/** The mode with which the cluster in this directory was first started; null if there is no cluster. */
export function firstModeOf(dataDir: string): GroupMode | null {
  const known = readShape(dataDir);
  return known === null ? null : modeOf(known);
}

/** The numbers of nodes and broker groups with which the cluster in this directory was created; null if there is no cluster. */
export function firstSizeOf(dataDir: string): { readonly nodes: number; readonly groups: number } | null {
  return readShape(dataDir);
}

/**
 * Stores the shape of a new cluster in its data directory.
 *
 * @throws ClusterError DATA_LAYOUT_MISMATCH if the directory contains a cluster with a different shape.
 */
export function pinShape(dataDir: string, { nodes, groups }: ClusterLayout): void {
  const role = groups[0]?.members.find(({ brokerRole = 'SLAVE' }) => brokerRole !== 'SLAVE')?.brokerRole;
  const shape = { nodes: nodes.length, groups: groups.length, ...(role === undefined ? {} : { role }) };
  const known = readShape(dataDir);
  if (known === null) {
    mkdirSync(dataDir, { recursive: true, mode: 0o700 });
    replaceFile(join(dataDir, SHAPE_FILE), JSON.stringify(shape));
    return;
  }
  const [had, wanted] = [optionsOf(known), optionsOf(shape)];
  const kept = had.filter((option) => !wanted.includes(option)).join(' ');
  if (kept === '') return;
  const requested = wanted.filter((option) => !had.includes(option)).join(' ');
  throw new ClusterError(
    'DATA_LAYOUT_MISMATCH',
    `${dataDir} contains a cluster that was created with ${kept}, not ${requested}.\n` +
      `Start it with ${kept}, or start a new cluster with another --data directory or with --ephemeral.`,
  );
}

function optionsOf(shape: ClusterShape): string[] {
  return [`--nodes ${shape.nodes}`, `--groups ${shape.groups}`, `--mode ${modeOf(shape)}`];
}

function modeOf({ role }: ClusterShape): GroupMode {
  if (role === undefined) return 'raft';
  return role === 'SYNC_MASTER' ? 'classic-sync' : 'classic-async';
}

function readShape(dataDir: string): ClusterShape | null {
  try {
    return JSON.parse(readFileSync(join(dataDir, SHAPE_FILE), 'utf8')) as ClusterShape;
  } catch {
    return null;
  }
}

import type { GroupMode, ReplicaStatus } from '@ledgermq/cluster';
import { styleText } from 'node:util';
import { countText } from '@ledgermq/platform';
import type { LocalGroup, LocalState } from './local-state.ts';

/** Renders the state of a cluster as text: one row per broker group, one column per node. */
export function renderCluster(
  { nodes, otherNodes, groups }: LocalState,
  pids: ReadonlyMap<string, number | null>,
): string[] {
  const header = [
    'broker group',
    ...nodes.map((id) => {
      const pid = pids.get(id) ?? null;
      return pid === null ? `${id} (down)` : `${id} (pid ${pid})`;
    }),
    ...otherNodes.map((id) => `${id} (elsewhere)`),
    'committed',
    'mode',
    'term',
  ];
  const rows = groups.map((group) => {
    const { brokerName, witness } = group;
    return [
      brokerName,
      ...nodes.map((id) => replicaCell(group, id, group.replicas.get(id) ?? 'unreachable')),
      ...otherNodes.map((id) => replicaCell(group, id, 'member')),
      witness === null ? '-' : countText(witness.commitIndex),
      witness?.mode ?? '-',
      // Terms count elections, and a fixed master has none.
      witness?.mode === 'raft' ? String(witness.term) : '-',
    ];
  });
  return renderTable([header, ...rows]);
}

/** Names the groups only if their modes differ. */
export function modesText(modes: ReadonlyMap<string, GroupMode>): string {
  const distinct = [...new Set(modes.values())];
  if (distinct.length <= 1) return distinct[0] ?? 'no master yet';
  const groupsIn = (mode: GroupMode): string[] =>
    [...modes.keys()].filter((name) => modes.get(name) === mode);
  return distinct.map((mode) => `${mode} (${groupsIn(mode).join(', ')})`).join(' and ');
}

/** @param replica its status, or the text for a member of which there is none */
function replicaCell({ members, witness }: LocalGroup, id: string, replica: ReplicaStatus | string): string {
  if (id === witness?.leader) return 'master';
  if (!members.includes(id)) return '-';
  if (typeof replica === 'string') return replica;
  if (witness === null) return 'no master';
  const lag = witness.commitIndex - replica.appliedIndex;
  return lag <= 0 ? 'up to date' : `${countText(lag)} behind`;
}

/** Pads columns to their widest cell, separated by two spaces; the first row is a heading. */
export function renderTable(rows: readonly (readonly string[])[]): string[] {
  const widths: number[] = [];
  for (const row of rows) row.forEach((cell, i) => (widths[i] = Math.max(widths[i] ?? 0, cell.length)));
  return rows.map((row, index) => {
    const line = row
      .map((cell, i) => cell.padEnd(widths[i] ?? 0))
      .join('  ')
      .trimEnd();
    if (index === 0) return styleText('bold', line);
    return line;
  });
}
